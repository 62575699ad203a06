// Tests which link a thread uses for an address, and how long it caches that route.

import { setImmediate } from 'node:timers/promises'
import t from 'tap'
import type { Envelope } from '../../../../lib/runtime/actor/index.js'
import type { ThreadDirectory } from '../../../../lib/runtime/threads/control-protocol.js'
import type { Link } from '../../../../lib/runtime/threads/links/link.js'
import { type NetworkEvents, ThreadNetwork } from '../../../../lib/runtime/threads/links/network.js'

/**
 * Creates the network of thread 1, whose only link records what is sent. Route lookups return thread 2 for the
 * addresses in `running`, and null for all others.
 */
function setUp(running: readonly string[] = []) {
  const sent: unknown[] = []
  const lookups: string[] = []
  const link = { send: ({ body }: Envelope) => sent.push(body) > 0 } as Link
  const route = async (_from: number, address: string) => {
    lookups.push(address)
    return running.includes(address) ? 2 : null
  }
  const events = { received() {}, pending() {}, handleNotRemote() {} } as unknown as NetworkEvents
  const network = new ThreadNetwork({ ordinal: 1, directory: { route } as ThreadDirectory, seed: 1 }, events)
  return {
    sent,
    lookups,
    send: (to: string, body: number) => network.send({ kind: 'tell', to, body } as Envelope),
    receive: (from: string) => network.received([{ kind: 'tell', from } as Envelope], link)
  }
}

t.test('messages stay in order when their route becomes known during a lookup', async t => {
  const { sent, send, receive } = setUp()
  send('m/b', 1)
  receive('m/b')
  send('m/b', 2)
  await setImmediate()
  t.strictSame(sent, [1, 2])
})

t.test('the routes of actors that exited long ago are evicted', async t => {
  const { sent, lookups, send, receive } = setUp(['m/kubelet'])
  receive('m/kubelet')
  for (let n = 0; n < 4000; n++) receive(`m/container-${n}`)
  t.strictSame(lookups, [], 'a few thousand cached routes cause no lookups')
  for (let n = 4000; n < 10_000; n++) {
    receive(`m/container-${n}`)
    if (n % 100 === 0) await setImmediate()
  }
  await setImmediate()
  send('m/kubelet', 1)
  send('m/container-0', 2)
  send('m/container-9999', 3)
  t.strictSame(sent, [1, 3])
})
