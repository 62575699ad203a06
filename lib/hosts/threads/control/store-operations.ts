// Performs the operations of `kabuki store` and of an experiment's `store` steps on a cluster's threads.

import {
  type MemberOperation,
  type StoreOperation,
  type StoreOperationResult,
  StoreOperator
} from '../../../store/operations/index.js'
import type { ClusterRuntime } from '../cluster-runtime.js'
import type { ClusterActors } from '../read-only-cluster-views.js'
import { runningStoreMembers } from './store-members.js'

/** The requests of the `kabuki store` commands that take one round trip. */
export type MembersParams = { readonly action: 'list' } | Exclude<MemberOperation, { readonly action: 'replace' }>

const operators = new WeakMap<ClusterRuntime, StoreOperator>()

export function listStoreMembers(cluster: ClusterActors): Promise<StoreOperationResult> {
  const operator = operatorOf(cluster)
  return cluster.runtime.perform(() => operator.listMembers())
}

export function operateStore(cluster: ClusterActors, operation: StoreOperation): Promise<StoreOperationResult> {
  const operator = operatorOf(cluster)
  return cluster.runtime.perform(() => operator.changeMembers(operation))
}

function operatorOf(cluster: ClusterActors): StoreOperator {
  if (cluster.config.etcd !== undefined) throw new Error('this cluster has no store of its own')
  return operators.getOrInsertComputed(cluster.runtime, () => createOperator(cluster))
}

function createOperator(cluster: ClusterActors): StoreOperator {
  const { runtime } = cluster
  return new StoreOperator({
    nowMs: () => performance.now(),
    runningMembers: () => runningStoreMembers(cluster),
    claimsToLead: address => runtime.facts.of(address)?.role === 'leader',
    // A member that is removed while it is down cannot report that, so the dashboard would keep showing it as missing.
    onRemoved: removed =>
      runtime.archive?.retired(address => removed.includes(address), 'it was removed from the store'),
    record: entry => runtime.record(entry, 'faults')
  })
}
