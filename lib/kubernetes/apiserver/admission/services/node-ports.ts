// Node ports: which are taken, and how a transaction takes more, however many.
//
// The Services themselves say which are taken. Whoever takes some also writes one key, and compares that nobody has written it since the
// revision of its cache: so the cache knew all that are taken. A key for each port would not do, as a transaction has 128 operations at most.

import type { Flow } from '../../../../runtime/actor/index.js'
import { type Service, serviceKind } from '../../../kinds/index.js'
import { entriesOf, oncePerEntry } from '../../storage/lookup.js'
import type { PluginContext, TxnPart } from '../plugin.js'

/** Not `servicenodeports`, which a kube-apiserver on the same etcd reads as its own. */
const key = '/registry/ranges/nodeports-taken'
const value = new TextEncoder().encode('{}')

export function portsOf(service: Service | undefined): ReadonlySet<number> {
  const { ports = [], healthCheckNodePort } = service?.spec ?? {}
  return new Set([...ports.map(({ nodePort }) => nodePort), healthCheckNodePort].flatMap(port => port || []))
}

const portsOfEntry = oncePerEntry(entry => [...portsOf(entry.object() as Service)])

/** As far as the cache knows. */
export function takenPorts(context: PluginContext): ReadonlySet<number> {
  const taken = new Set<number>()
  for (const entry of entriesOf(context, serviceKind)) for (const port of portsOfEntry(entry)) taken.add(port)
  return taken
}

/** Those who take ports wait in one line, since of several at once only one could succeed. */
export function* portsTxnPart(context: PluginContext, ports: readonly number[]): Flow<TxnPart> {
  const { keyedQueue, cache } = context
  const ticket = yield* keyedQueue.take('node ports')
  const taken = takenPorts(context)
  // If one was taken since it was picked, no revision will do, and the next attempt picks anew.
  const operand = ports.some(port => taken.has(port)) ? 0 : cache.revision + 1
  return {
    keys: [],
    compares: [{ key, target: 'mod', result: 'less', operand }],
    ops: [{ type: 'put', key, value }],
    settled: revision => keyedQueue.leave(ticket, revision ?? Number.POSITIVE_INFINITY)
  }
}
