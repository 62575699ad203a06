// Predicates on pod status that the controllers share, and the order in which they delete excess pods.

import { getOwn } from '../../../runtime/std/index.js'
import type { ContainerStatus, Pod } from '../../kinds/index.js'
import { type ApiObject, findCondition, isBeingDeleted, parseTime } from '../../object/index.js'

export const isPodReady = (pod: Pod): boolean => findCondition(pod.status?.conditions, 'Ready')?.status === 'True'

export const isPodTerminal = (pod: Pod): boolean => pod.status?.phase === 'Succeeded' || pod.status?.phase === 'Failed'

/** Returns whether the pod is neither in a terminal phase nor being deleted. */
export const isPodActive = (pod: Pod): boolean => !isPodTerminal(pod) && !isBeingDeleted(pod)

/**
 * Returns the time at which the pod will have been ready for `minReadySeconds`, in Unix milliseconds. Returns undefined
 * if it is not ready.
 */
export function availableAtMs(pod: Pod, minReadySeconds: number): number | undefined {
  const ready = findCondition(pod.status?.conditions, 'Ready')
  if (ready?.status !== 'True') return undefined
  if (minReadySeconds === 0) return Number.NEGATIVE_INFINITY
  const sinceMs = parseTime(ready.lastTransitionTime ?? '')
  return sinceMs === undefined ? undefined : sinceMs + minReadySeconds * 1000
}

export function isPodAvailable(pod: Pod, minReadySeconds: number, nowMs: number): boolean {
  const atMs = availableAtMs(pod, minReadySeconds)
  return atMs !== undefined && atMs <= nowMs
}

/** Returns the time at which the next ready pod becomes available, or undefined if no pod is waiting for that. */
export function nextAvailableMs(pods: readonly Pod[], minReadySeconds: number, nowMs: number): number | undefined {
  const futureTimes = pods.map(pod => availableAtMs(pod, minReadySeconds) ?? 0).filter(atMs => atMs > nowMs)
  return futureTimes.length === 0 ? undefined : Math.min(...futureTimes)
}

export const createdMs = (object: ApiObject): number => parseTime(object.metadata.creationTimestamp ?? '') ?? 0

/** Sorts objects oldest first. Objects created in the same second are sorted by name. */
export const byCreation = (a: ApiObject, b: ApiObject): number =>
  createdMs(a) - createdMs(b) || compareText(a.metadata.name, b.metadata.name)

export const compareText = (a: string | undefined, b: string | undefined): number => {
  const left = a ?? ''
  const right = b ?? ''
  return left < right ? -1 : left > right ? 1 : 0
}

const deletionCostAnnotation = 'controller.kubernetes.io/pod-deletion-cost'
const phaseRank: Readonly<Record<string, number>> = { Pending: 0, Unknown: 1, Running: 2 }

/**
 * Returns the comparator for deleting excess pods (upstream's ActivePodsWithRanks). In order of precedence, it puts
 * first the pods that are unscheduled, are in an earlier phase, are not ready, have a lower deletion cost, share a node
 * with more related pods, became ready more recently, restarted more often, or are newer.
 *
 * Ages are compared on a base-2 logarithmic scale, so that pods of similar age tie (LogarithmicScaleDown). Ties are
 * broken by UID.
 */
export function rankedDeletionOrder(rankOf: (pod: Pod) => number, nowMs: number): (a: Pod, b: Pod) => number {
  return (a, b) => {
    const primaryOrder = byProgress(a, b) || deletionCostOf(a) - deletionCostOf(b) || rankOf(b) - rankOf(a)
    if (primaryOrder !== 0) return primaryOrder
    if (isPodReady(a)) {
      const readyOrder = newerFirst(readySinceMs(a), readySinceMs(b), nowMs)
      if (readyOrder !== undefined) return readyOrder !== 0 ? readyOrder : compareText(a.metadata.uid, b.metadata.uid)
    }
    return (
      byRestarts(a, b) || newerFirst(createdMs(a), createdMs(b), nowMs) || compareText(a.metadata.uid, b.metadata.uid)
    )
  }
}

/**
 * The order in which Jobs delete pods (upstream's ActivePods). Unlike `rankedDeletionOrder`, it ignores deletion costs
 * and ranks, and compares exact times.
 */
export const jobDeletionOrder = (a: Pod, b: Pod): number =>
  byProgress(a, b) ||
  (isPodReady(a) ? readySinceMs(b) - readySinceMs(a) : 0) ||
  byRestarts(a, b) ||
  createdMs(b) - createdMs(a) ||
  compareText(a.metadata.uid, b.metadata.uid)

const byProgress = (a: Pod, b: Pod): number =>
  Number(isAssigned(a)) - Number(isAssigned(b)) ||
  (getOwn(phaseRank, a.status?.phase ?? '') ?? 0) - (getOwn(phaseRank, b.status?.phase ?? '') ?? 0) ||
  Number(isPodReady(a)) - Number(isPodReady(b))

const byRestarts = (a: Pod, b: Pod): number =>
  mostRestarts(b.status?.containerStatuses) - mostRestarts(a.status?.containerStatuses) ||
  mostRestarts(sidecarStatuses(b)) - mostRestarts(sidecarStatuses(a))

export const sidecarStatuses = ({ spec, status }: Pod): ContainerStatus[] =>
  (status?.initContainerStatuses ?? []).filter(({ name }) =>
    spec.initContainers?.some(container => container.name === name && container.restartPolicy === 'Always')
  )

const isAssigned = (pod: Pod): boolean => (pod.spec.nodeName ?? '') !== ''

function deletionCostOf(pod: Pod): number {
  const text = pod.metadata.annotations?.[deletionCostAnnotation] ?? ''
  return /^(0|-?[1-9]\d*)$/.test(text) ? Number(text) : 0
}

const readySinceMs = (pod: Pod): number =>
  parseTime(findCondition(pod.status?.conditions, 'Ready')?.lastTransitionTime ?? '') ?? 0

const mostRestarts = (statuses: readonly ContainerStatus[] = []): number =>
  Math.max(0, ...statuses.map(({ restartCount }) => restartCount))

/**
 * Compares two times by the order of magnitude of their age, and returns 0 if that is the same. Returns undefined for
 * identical times, so that the next criterion decides.
 */
function newerFirst(aMs: number, bMs: number, nowMs: number): number | undefined {
  if (aMs === bMs) return undefined
  if (aMs === 0 || bMs === 0) return aMs === 0 ? -1 : 1
  return ageMagnitude(nowMs - aMs) - ageMagnitude(nowMs - bMs)
}

// The age is converted to nanoseconds to get the same logarithm as upstream.
const ageMagnitude = (ageMs: number): number => (ageMs > 0 ? Math.floor(Math.log2(ageMs * 1e6)) : -1)
