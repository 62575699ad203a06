// Finds the current members of the store, in a cluster where members can be added and removed.

import { ask, type Flow, type Ref } from '../../../runtime/actor/index.js'
import type { StoreRef } from '../../../store/storage/index.js'

/** The one message of the cluster's supervisor (actors/supervisor.ts) that discovery uses. */
interface ClusterSupervisor {
  placed(query: { readonly actor: string }): readonly string[]
}

const discoveryTimeoutMs = 2_000

/** Asks the cluster's supervisor for the addresses of the store members. Returns an empty list if the request fails. */
export function* discoverStores(supervisor: Ref<ClusterSupervisor>): Flow<readonly StoreRef[]> {
  const reply = yield* ask(supervisor, discoveryTimeoutMs, 'placed', { actor: 'store' })
  return reply.ok ? reply.value.map(address => address as StoreRef) : []
}
