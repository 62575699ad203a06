// Decides whether a cluster has settled: its pods have stopped changing, and no timer of Kubernetes will change one.

import { controllerOf, isBeingDeleted } from '../../../kubernetes/object/index.js'
import { hasEvictionTaint, isNodeReady, type NodeTracker } from './node-tracker.js'
import {
  beforeRunMs,
  isActive,
  isOfJob,
  isPresent,
  isReadyNow,
  type PodRecord,
  type PodTracker
} from './pod-tracker.js'
import { toleratedMs } from './tolerations.js'

export interface SettlingCluster {
  readonly nowMs: number
  readonly pods: PodTracker
  readonly nodes: NodeTracker
  /** When the last step acted. */
  readonly actedMs: number
  /** A quota can make a controller wait for minutes before it creates a pod. */
  readonly hasQuotas: boolean
}

/** This is twice the scheduler's longest back-off, and twice the time after which a drain repeats an eviction. */
const quietMs = 20_000
/** Kubernetes takes a minute by default, and never notices some partitions. */
const detectionMsMax = 600_000
/** A large zone that is partly down gets one taint every 100 s. A small one gets none. */
const taintIntervalMsMax = 110_000
/** A volume is detached from a lost node by force after six minutes. */
const startMsMax = 600_000
/** A pod that tolerates a lost node for longer counts as staying there. */
const awaitedTolerationMsMax = 1_800_000

/** Says what is still to come. Returns undefined if the cluster has settled. */
export function findAwaitedChange(cluster: SettlingCluster): string | undefined {
  const { nowMs, pods, nodes, actedMs } = cluster
  if (nowMs < Math.max(pods.changedMs, nodes.changedMs, actedMs) + quietMs) return 'the cluster still changes'
  for (const [name, node] of nodes.byName)
    if (nodes.isDown(name) && isNodeReady(node) && nowMs < nodes.changedMs + detectionMsMax)
      return `Kubernetes has not noticed the loss of ${name}`
  const lasting = pods.all.filter(record => !isOfJob(record))
  for (const [workload, records] of Map.groupBy(lasting, record => record.workload)) {
    const leaving = records.find(record => isAboutToLeave(record, cluster))
    if (leaving !== undefined) return `${leaving.pod.metadata.name} has not left its node`
    if (isAboutToGrow(records, cluster)) return `a pod of ${workload} has not started`
  }
  return undefined
}

function isAboutToLeave(record: PodRecord, { nowMs, nodes }: SettlingCluster): boolean {
  const { pod, changedMs } = record
  const { nodeName, terminationGracePeriodSeconds = 30 } = pod.spec
  if (!isPresent(record) || nodeName === undefined) return false
  if (!nodes.isDown(nodeName))
    return isBeingDeleted(pod) && nowMs < changedMs + 1_000 * terminationGracePeriodSeconds + quietMs
  // The garbage collector removes the pods of a deleted node within a minute.
  if (!nodes.byName.has(nodeName)) return nowMs < nodes.changedMs + taintIntervalMsMax
  if (isBeingDeleted(pod) || toleratedMs(pod) > awaitedTolerationMsMax) return false
  return hasEvictionTaint(nodes.byName.get(nodeName)) || nowMs < nodes.changedMs + taintIntervalMsMax
}

/** `records` are the pods of one workload. */
function isAboutToGrow(records: readonly PodRecord[], { nowMs, pods, nodes, hasQuotas }: SettlingCluster): boolean {
  const initial = records.filter(({ createdMs }) => createdMs === beforeRunMs)
  const active = records.filter(isActive)
  const isReplaceable = initial.some(({ pod }) => controllerOf(pod)?.kind === 'ReplicaSet')
  if (hasQuotas && isReplaceable && active.length < initial.length && nowMs < pods.changedMs + startMsMax) return true
  const initialReadyCount = initial.filter(({ readyChangesMs }) => readyChangesMs[0] === beforeRunMs).length
  // The new pods of a workload that was already broken may never start.
  if (initialReadyCount < initial.length && active.filter(isReadyNow).length >= initialReadyCount) return false
  return active.some(
    record =>
      !isReadyNow(record) &&
      record.pod.spec.nodeName !== undefined &&
      !nodes.isDown(record.pod.spec.nodeName) &&
      record.changedMs !== beforeRunMs &&
      nowMs < record.changedMs + startMsMax
  )
}
