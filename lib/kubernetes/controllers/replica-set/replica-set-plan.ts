// Pure functions that decide how many pods a ReplicaSet creates, which pods it deletes, and what its status is.

import type { Pod, ReplicaSet, ReplicaSetStatus } from '../../kinds/index.js'
import { type Condition, matchesLabels, removeCondition, selectorOf } from '../../object/index.js'
import type { PodControlFailure } from '../pods/pod-control.js'
import { isPodActive, rankedDeletionOrder } from '../pods/pod-status-predicates.js'
import type { PodCounts } from './pod-counter.js'

const burstReplicas = 500 // The maximum number of pods created or deleted in one sync. Upstream has the same limit.

/** Returns how many pods to create, given the number of active pods. */
export const podsToCreate = ({ spec }: ReplicaSet, active: number): number =>
  Math.max(0, Math.min((spec.replicas ?? 1) - active, burstReplicas))

/**
 * Selects the pods to delete. `related` holds the pods of all ReplicaSets with the same owner. Pods on nodes with more
 * active related pods are preferred for deletion.
 */
export function podsToRemove(
  replicaSet: ReplicaSet,
  active: readonly Pod[],
  related: readonly Pod[],
  nowMs: number
): readonly Pod[] {
  const surplus = active.length - (replicaSet.spec.replicas ?? 1)
  if (surplus <= 0) return []
  if (surplus >= active.length) return active.slice(0, burstReplicas)
  const podCountByNode = new Map<string, number>()
  for (const pod of related) {
    if (!isPodActive(pod)) continue
    const node = pod.spec.nodeName ?? ''
    podCountByNode.set(node, (podCountByNode.get(node) ?? 0) + 1)
  }
  const order = rankedDeletionOrder(pod => podCountByNode.get(pod.spec.nodeName ?? '') ?? 0, nowMs)
  return selectFirstBurst(active, order).slice(0, surplus)
}

/**
 * Returns the first `burstReplicas` pods in the given order, without sorting them all. Sorting tens of thousands of
 * pods for each burst would take seconds, and would block the thread that renews the controller manager's Lease.
 */
function selectFirstBurst(pods: readonly Pod[], order: (a: Pod, b: Pod) => number): Pod[] {
  const candidates: Pod[] = []
  let cutoff: Pod | undefined
  for (const pod of pods) {
    if (cutoff === undefined || order(pod, cutoff) < 0) candidates.push(pod)
    if (candidates.length < 2 * burstReplicas) continue
    candidates.sort(order).length = burstReplicas
    cutoff = candidates.at(-1)
  }
  return candidates.sort(order).slice(0, burstReplicas)
}

export function replicaSetStatus(
  replicaSet: ReplicaSet,
  { replicas, fullyLabeledReplicas, readyReplicas, availableReplicas }: PodCounts,
  failure: PodControlFailure | undefined,
  now: string
): ReplicaSetStatus {
  const conditions = failureConditions(replicaSet.status?.conditions ?? [], failure, now)
  return {
    replicas,
    ...omitZeros({ fullyLabeledReplicas, readyReplicas, availableReplicas }),
    observedGeneration: replicaSet.metadata.generation ?? 0,
    ...(conditions.length === 0 ? {} : { conditions: [...conditions] })
  }
}

export const selectsPod = (replicaSet: ReplicaSet, pod: Pod): boolean =>
  matchesLabels(selectorOf(replicaSet.spec.selector), pod.metadata.labels)

// The ReplicaFailure condition is removed, not set to False, when the failure ends.
function failureConditions(
  old: readonly Condition[],
  failure: PodControlFailure | undefined,
  now: string
): readonly Condition[] {
  if (failure === undefined) return removeCondition(old, 'ReplicaFailure')
  if (old.some(({ type }) => type === 'ReplicaFailure')) return old
  return [...old, { type: 'ReplicaFailure', status: 'True', lastTransitionTime: now, ...failure }]
}

function omitZeros<R extends Record<string, number>>(counts: R): Partial<R> {
  return Object.fromEntries(Object.entries(counts).filter(([, count]) => count > 0)) as Partial<R>
}
