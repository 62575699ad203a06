// Tracks the allocated node ports, and lets one transaction allocate any number of them.
//
// The Services themselves record which ports are allocated. Each allocating transaction also writes one shared key, and
// checks that the key has not changed since the cache's revision. That proves that the cache knew every allocation. One
// key per port would not work, because a transaction is limited to 128 operations.

import type { Flow } from '../../../../runtime/actor/index.js'
import { type Service, serviceKind } from '../../../kinds/index.js'
import { entriesOf, memoizePerEntry } from '../../storage/cache-lookup.js'
import type { PluginContext, TxnPart } from '../plugin.js'

/** The key differs from `servicenodeports`, which a kube-apiserver on the same etcd would read as its own. */
const key = '/registry/ranges/nodeports-taken'
const value = new TextEncoder().encode('{}')

export function portsOf(service: Service | undefined): ReadonlySet<number> {
  const { ports = [], healthCheckNodePort } = service?.spec ?? {}
  return new Set([...ports.map(({ nodePort }) => nodePort), healthCheckNodePort].flatMap(port => port || []))
}

const portsOfEntry = memoizePerEntry(entry => [...portsOf(entry.object() as Service)])

/** Returns the allocated ports according to the cache. */
export function takenPorts(context: PluginContext): ReadonlySet<number> {
  const taken = new Set<number>()
  for (const entry of entriesOf(context, serviceKind)) for (const port of portsOfEntry(entry)) taken.add(port)
  return taken
}

/** Allocations are serialized, because only one of several concurrent transactions could succeed. */
export function* portsTxnPart(context: PluginContext, ports: readonly number[]): Flow<TxnPart> {
  const { keyedQueue, cache } = context
  const services = cache.cacherOf(serviceKind)
  const ticket = yield* keyedQueue.acquire('node ports', services.prefix)
  const taken = takenPorts(context)
  // If a port was allocated after we picked it, use a comparison that always fails, so that the next attempt picks
  // again.
  const operand = ports.some(port => taken.has(port)) ? 0 : services.revision + 1
  return {
    keys: [],
    compares: [{ key, target: 'mod', result: 'less', operand }],
    ops: [{ type: 'put', key, value }],
    onSettled: revision => keyedQueue.release(ticket, revision ?? Number.POSITIVE_INFINITY)
  }
}
