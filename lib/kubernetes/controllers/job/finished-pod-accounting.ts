// Pure functions that count finished pods in a Job's status, following upstream's trackJobStatusAndRemoveFinalizers. A
// pod's UID is first added to `uncountedTerminatedPods`. After its tracking finalizer is removed, the pod moves from
// that list into the succeeded or failed count.

import type { JobStatus, Pod } from '../../kinds/index.js'
import { type Condition, findCondition, formatTime } from '../../object/index.js'
import { completionIndexOf, hasFailed, hasSucceeded, type JobSnapshot, uidOf } from './classify-and-count-pods.js'
import { formatIndexSet, hasIndex, indexCount, indexSetOf, unionIndexSets } from './index-set.js'
import { jobCondition } from './job-plan.js'
import { matchPodFailurePolicy } from './job-policies.js'

export interface TrackingResult {
  readonly status: JobStatus
  /** The pods whose tracking finalizer can be removed once the status is stored. */
  readonly podsToRelease: readonly Pod[]
  /**
   * True if this status update records the maximum number of finished pods, so another sync is needed for any others.
   */
  readonly isFull: boolean
  /** The Complete or Failed condition to set once all pods have terminated. */
  readonly finishedCondition: Condition | undefined
}

const uncountedPodsMax = 500 // Upstream has the same limit, which keeps the UIDs within 20 KB.

/**
 * Records the finished pods in the status. `finishedCondition` is the result of `evaluateFinishedCondition`, or a
 * SuccessCriteriaMet condition if the Job has reached its completions.
 */
export function recordFinishedPods(
  snapshot: JobSnapshot,
  status: JobStatus,
  finishedCondition: Condition | undefined,
  nowMs: number
): TrackingResult {
  const { job, indexes, tracked } = snapshot
  const countedStatus = countReleasedPods(status, tracked)
  const succeeded = [...(countedStatus.uncountedTerminatedPods?.succeeded ?? [])]
  const failed = [...(countedStatus.uncountedTerminatedPods?.failed ?? [])]
  const podsToRelease: Pod[] = []
  const newIndexes = new Set<number>()
  let isFull = false
  for (const pod of indexes === undefined ? snapshot.pods : sortPodsByIndex(snapshot)) {
    if (!tracked.has(uidOf(pod)) || !canRemoveFinalizer(snapshot, pod, finishedCondition)) continue
    podsToRelease.push(pod)
    const index = indexes === undefined ? undefined : completionIndexOf(pod, job)
    const isValid = indexes === undefined || index !== undefined
    if (hasSucceeded(pod) && !failed.includes(uidOf(pod))) {
      if (index !== undefined && !hasIndex(indexes?.previouslySucceeded ?? [], index)) newIndexes.add(index)
      if (indexes === undefined && !succeeded.includes(uidOf(pod))) succeeded.push(uidOf(pod))
    } else if (
      isValid &&
      !failed.includes(uidOf(pod)) &&
      (hasFailed(pod, job) || (finishedCondition !== undefined && finishedCondition.type !== 'SuccessCriteriaMet'))
    ) {
      // Pods that are still running when the Job fails also count as failed.
      if (matchPodFailurePolicy(job, pod).countsAsFailure) failed.push(uidOf(pod))
    }
    isFull = newIndexes.size + succeeded.length + failed.length >= uncountedPodsMax
    if (isFull) break
  }
  const next: JobStatus = { ...countedStatus, uncountedTerminatedPods: toUncountedPods(succeeded, failed) }
  if (indexes !== undefined) {
    const completed = unionIndexSets(indexes.previouslySucceeded, indexSetOf(newIndexes))
    next.succeeded = indexCount(completed)
    next.completedIndexes = formatIndexSet(completed)
    if (indexes.failed !== undefined) next.failedIndexes = formatIndexSet(indexes.failed)
  }
  return { ...withInterimCondition(next, finishedCondition, nowMs), podsToRelease, isFull }
}

/** Moves pods whose finalizer has been removed from `uncountedTerminatedPods` into the succeeded and failed counts. */
export function countReleasedPods(status: JobStatus, tracked: ReadonlySet<string>): JobStatus {
  const { succeeded = [], failed = [] } = status.uncountedTerminatedPods ?? {}
  const remaining = {
    succeeded: succeeded.filter(uid => tracked.has(uid)),
    failed: failed.filter(uid => tracked.has(uid))
  }
  return {
    ...status,
    succeeded: (status.succeeded ?? 0) + succeeded.length - remaining.succeeded.length,
    failed: (status.failed ?? 0) + failed.length - remaining.failed.length,
    uncountedTerminatedPods: toUncountedPods(remaining.succeeded, remaining.failed)
  }
}

/**
 * Returns the Job's final status. Returns undefined if the Job is not finishing, or still has uncounted or terminating
 * pods.
 */
export function finishJob(
  status: JobStatus,
  finishedCondition: Condition | undefined,
  nowMs: number
): JobStatus | undefined {
  const { succeeded = [], failed = [] } = status.uncountedTerminatedPods ?? {}
  if (finishedCondition === undefined || succeeded.length + failed.length > 0 || (status.terminating ?? 0) > 0)
    return undefined
  const now = formatTime(nowMs)
  const conditions = [
    ...(status.conditions ?? []),
    { ...finishedCondition, lastProbeTime: now, lastTransitionTime: now }
  ]
  return { ...status, conditions, ...(finishedCondition.type === 'Complete' ? { completionTime: now } : {}) }
}

/**
 * Adds the interim condition (FailureTarget or SuccessCriteriaMet), which must be stored before finalizers are removed.
 * Also returns the terminal condition to store afterwards.
 */
function withInterimCondition(
  status: JobStatus,
  finishedCondition: Condition | undefined,
  nowMs: number
): Pick<TrackingResult, 'status' | 'finishedCondition'> {
  if (finishedCondition === undefined || finishedCondition.type === 'Failed') return { status, finishedCondition }
  const conditions = status.conditions ?? []
  const updated =
    findCondition(conditions, finishedCondition.type) === undefined
      ? { ...status, conditions: [...conditions, finishedCondition] }
      : status
  const type = finishedCondition.type === 'FailureTarget' ? 'Failed' : 'Complete'
  return {
    status: updated,
    finishedCondition: jobCondition(type, finishedCondition.reason ?? '', finishedCondition.message ?? '', nowMs)
  }
}

function canRemoveFinalizer(
  { job, indexes }: JobSnapshot,
  pod: Pod,
  finishedCondition: Condition | undefined
): boolean {
  if (job.metadata.deletionTimestamp !== undefined || finishedCondition !== undefined || hasSucceeded(pod)) return true
  if (!hasFailed(pod, job)) return false
  return indexes?.awaitingReplacement.get(completionIndexOf(pod, job) ?? -1)?.metadata.uid !== pod.metadata.uid
}

const sortPodsByIndex = ({ pods, job }: JobSnapshot): readonly Pod[] =>
  pods.toSorted((a, b) => (completionIndexOf(a, job) ?? -1) - (completionIndexOf(b, job) ?? -1))

const toUncountedPods = (succeeded: string[], failed: string[]): { succeeded?: string[]; failed?: string[] } => ({
  ...(succeeded.length === 0 ? {} : { succeeded }),
  ...(failed.length === 0 ? {} : { failed })
})
