// Tests DNS lookups from a user's module. The host's resolver is mocked, so no real query is sent.

import dns, { lookup } from 'node:dns'
import { lookup as promisedLookup } from 'node:dns/promises'
import { syncBuiltinESMExports } from 'node:module'
import { promisify } from 'node:util'
import t from 'tap'
import { routeLookups } from '../../../../lib/containers/js-module/node/dns-lookup.js'

const hostResult = { address: '192.0.2.1', family: 4 }
const [ipv4, ipv6] = [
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
  Object.assign(dns, { lookup: (...args) => args.at(-1)(null, hostResult.address, hostResult.family) })
  Object.assign(dns.promises, { lookup: async () => hostResult })
  syncBuiltinESMExports()
  routeLookups(async (name, family) => (name === 'web' ? [family === 6 ? ipv6.address : ipv4.address] : []))

  const callWithCallback = (lookupWith, ...args) =>
    new Promise(resolve =>
      lookupWith(...args, (_error, address, family) => resolve(family === undefined ? address : { address, family }))
    )
  const forms = {
    'dns.lookup': (...args) => callWithCallback(dns.lookup, ...args),
    'imported by name': (...args) => callWithCallback(lookup, ...args),
    promisified: promisify(dns.lookup),
    'dns.promises.lookup': dns.promises.lookup,
    'node:dns/promises': promisedLookup
  }
  for (const [form, lookupWith] of Object.entries<(...args: any[]) => Promise<unknown>>(forms)) {
    const results = [
      lookupWith('web'),
      lookupWith('web', 6),
      lookupWith('web', { family: 'IPv6' }),
      lookupWith('web', { all: true }),
      lookupWith('other')
    ]
    t.strictSame(await Promise.all(results), [ipv4, ipv6, ipv6, [ipv4], hostResult], form)
  }
})
