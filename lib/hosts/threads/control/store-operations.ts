// Performs the operations of `kabuki store` and of an experiment's `store` steps on a cluster's threads.

import { setTimeout as sleep } from 'node:timers/promises'
import {
  type MemberOperation,
  type RestoreOperation,
  type StoreOperation,
  type StoreOperationResult,
  StoreOperator
} from '../../../store/operations/index.js'
import type { ClusterRuntime } from '../cluster-runtime.js'
import type { ClusterActors } from '../read-only-cluster-views.js'
import type { LiveRestore, RestorableCluster } from './live-restore.js'
import { runningStoreMembers } from './store-members.js'

/** The requests of the `kabuki store` commands that take one round trip. */
export type MembersParams = { readonly action: 'list' } | Exclude<MemberOperation, { readonly action: 'replace' }>

interface RunningRestore {
  readonly restore: LiveRestore
  readonly result: Promise<StoreOperationResult>
  isFinished: boolean
}

/** A request about a restore is answered after this time at the latest, unless the main thread is busy with it. */
const progressAfterMs = 200
const restores = new WeakMap<ClusterRuntime, RunningRestore>()
const operators = new WeakMap<ClusterRuntime, StoreOperator>()

export function listStoreMembers(cluster: ClusterActors): Promise<StoreOperationResult> {
  const operator = operatorOf(cluster)
  return cluster.runtime.perform(() => operator.listMembers())
}

export function operateStore(cluster: RestorableCluster, operation: StoreOperation): Promise<StoreOperationResult> {
  const operator = operatorOf(cluster)
  if (operation.action === 'restore') return followRestore(cluster, operation)
  if (operation.action === 'save') return cluster.runtime.perform(() => operator.save(operation.backup))
  return cluster.runtime.perform(() => operator.changeMembers(operation))
}

/** The restore goes on if its caller leaves. */
async function followRestore(cluster: RestorableCluster, operation: RestoreOperation): Promise<StoreOperationResult> {
  const running = operation.hasBegun === true ? restores.get(cluster.runtime) : await startRestore(cluster, operation)
  if (running === undefined) return { ok: false, error: 'the cluster has been restarted during the restore' }
  const result = await Promise.race([running.result, sleep(progressAfterMs)])
  const { progress } = running.restore
  const advice = 'The restore goes on; `kabuki status` shows when the store is back'
  return result ?? { ok: true, remainder: { operation: { ...operation, hasBegun: true }, progress, advice } }
}

async function startRestore(cluster: RestorableCluster, operation: RestoreOperation): Promise<RunningRestore> {
  const { LiveRestore } = await import('./live-restore.js')
  if (restores.get(cluster.runtime)?.isFinished === false)
    throw new Error('another restore is running: wait until it has finished')
  const restore = new LiveRestore(cluster, operatorOf(cluster), operation)
  const result = cluster
    .enqueueChange(() => restore.run())
    .then(
      (restored): StoreOperationResult => ({ ok: true, restored }),
      ({ message }: Error): StoreOperationResult => ({ ok: false, error: message })
    )
  const running: RunningRestore = { restore, result, isFinished: false }
  void result.then(() => Object.assign(running, { isFinished: true }))
  restores.set(cluster.runtime, running)
  return running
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
