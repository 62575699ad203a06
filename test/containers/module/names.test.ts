// Tests DNS lookups from a user's module. The host's resolver is mocked, so no real query is sent.

import dns, { lookup } from 'node:dns'
import { lookup as promisedLookup } from 'node:dns/promises'
import { syncBuiltinESMExports } from 'node:module'
import { promisify } from 'node:util'
import t from 'tap'
import { routeLookups } from '../../../lib/containers/module/node/names.js'

const ofHost = { address: '192.0.2.1', family: 4 }
const [four, six] = [
  { address: '10.96.0.7', family: 4 },
  { address: 'fd00::7', family: 6 }
]

t.test('every form of dns.lookup tries the cluster first and then the host', async t => {
  const [real, realPromised] = [dns.lookup, dns.promises.lookup]
  t.teardown(() => {
    Object.assign(dns, { lookup: real })
    Object.assign(dns.promises, { lookup: realPromised })
    syncBuiltinESMExports()
  })
  Object.assign(dns, { lookup: (...args) => args.at(-1)(null, ofHost.address, ofHost.family) })
  Object.assign(dns.promises, { lookup: async () => ofHost })
  syncBuiltinESMExports()
  routeLookups(async (name, family) => (name === 'web' ? [family === 6 ? six.address : four.address] : []))

  const called = (ask, ...args) =>
    new Promise(resolve => ask(...args, (_error, address, family) => resolve(family === undefined ? address : { address, family })))
  const forms = {
    'dns.lookup': (...args) => called(dns.lookup, ...args),
    'imported by name': (...args) => called(lookup, ...args),
    promisified: promisify(dns.lookup),
    'dns.promises.lookup': dns.promises.lookup,
    'node:dns/promises': promisedLookup
  }
  for (const [form, ask] of Object.entries<(...args: any[]) => Promise<unknown>>(forms)) {
    const answers = [ask('web'), ask('web', 6), ask('web', { family: 'IPv6' }), ask('web', { all: true }), ask('other')]
    t.strictSame(await Promise.all(answers), [four, six, six, [four], ofHost], form)
  }
})
