// ReplicaSet plan: how many pods to create, which to delete, and what the status says. Pure.

import type { Pod, ReplicaSet, ReplicaSetStatus } from '../../kinds/index.js'
import { type Condition, matchesLabels, removeCondition, selectorOf } from '../../object/index.js'
import type { Failure } from '../pods/pod-control.js'
import { deletionOrder, isPodActive } from '../pods/pod-state.js'
import type { PodCounts } from './pod-tally.js'

const burstReplicas = 500 // As upstream: pods created or deleted in one go.

/** How many pods to create beside so many active ones. */
export const podsToCreate = ({ spec }: ReplicaSet, active: number): number =>
  Math.max(0, Math.min((spec.replicas ?? 1) - active, burstReplicas))

/** `related`: active pods of all replica sets of the same owner; pods that share a node with them are the first to go. */
export function podsToRemove(replicaSet: ReplicaSet, active: readonly Pod[], related: readonly Pod[], nowMs: number): readonly Pod[] {
  const surplus = active.length - (replicaSet.spec.replicas ?? 1)
  if (surplus <= 0) return []
  if (surplus >= active.length) return active.slice(0, burstReplicas)
  const onNode = new Map<string, number>()
  for (const pod of related) {
    if (!isPodActive(pod)) continue
    const node = pod.spec.nodeName ?? ''
    onNode.set(node, (onNode.get(node) ?? 0) + 1)
  }
  const order = deletionOrder(pod => onNode.get(pod.spec.nodeName ?? '') ?? 0, nowMs)
  return firstBurst(active, order).slice(0, surplus)
}

/** In order. To sort tens of thousands for each burst would take seconds of the thread that renews the manager's Lease. */
function firstBurst(pods: readonly Pod[], order: (a: Pod, b: Pod) => number): Pod[] {
  const first: Pod[] = []
  let last: Pod | undefined
  for (const pod of pods) {
    if (last === undefined || order(pod, last) < 0) first.push(pod)
    if (first.length < 2 * burstReplicas) continue
    first.sort(order).length = burstReplicas
    last = first.at(-1)
  }
  return first.sort(order).slice(0, burstReplicas)
}

export function replicaSetStatus(
  replicaSet: ReplicaSet,
  { replicas, fullyLabeledReplicas, readyReplicas, availableReplicas }: PodCounts,
  failure: Failure | undefined,
  now: string
): ReplicaSetStatus {
  const conditions = failureConditions(replicaSet.status?.conditions ?? [], failure, now)
  return {
    replicas,
    ...positive({ fullyLabeledReplicas, readyReplicas, availableReplicas }),
    observedGeneration: replicaSet.metadata.generation ?? 0,
    ...(conditions.length === 0 ? {} : { conditions: [...conditions] })
  }
}

export const selects = (replicaSet: ReplicaSet, pod: Pod): boolean =>
  matchesLabels(selectorOf(replicaSet.spec.selector), pod.metadata.labels)

// ReplicaFailure is there only while it is true.
function failureConditions(old: readonly Condition[], failure: Failure | undefined, now: string): readonly Condition[] {
  if (failure === undefined) return removeCondition(old, 'ReplicaFailure')
  if (old.some(({ type }) => type === 'ReplicaFailure')) return old
  return [...old, { type: 'ReplicaFailure', status: 'True', lastTransitionTime: now, ...failure }]
}

function positive<R extends Record<string, number>>(counts: R): Partial<R> {
  return Object.fromEntries(Object.entries(counts).filter(([, count]) => count > 0)) as Partial<R>
}
