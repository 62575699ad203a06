// Pure functions that count finished pods in a Job's status, following upstream's trackJobStatusAndRemoveFinalizers. A
// pod's UID is first added to `uncountedTerminatedPods`. After its tracking finalizer is removed, the pod moves from
// that list into the succeeded or failed count.

import type { JobStatus, Pod } from '../../kinds/index.js'
import { type Condition, findCondition, formatTime } from '../../object/index.js'
import { hasIndex, indexCount, indexSetOf, indexSetText, unite } from './index-set.js'
import { hasFailed, hasSucceeded, indexOf, type JobLook, uidOf } from './job-look.js'
import { jobCondition } from './job-plan.js'
import { judgeFailure } from './job-policies.js'

export interface Noted {
  readonly status: JobStatus
  /** The pods whose tracking finalizer can be removed once the status is stored. */
  readonly release: readonly Pod[]
  /** True if more pods have finished than one status update can record, so another sync is needed. */
  readonly isFull: boolean
  /** The Complete or Failed condition to set once all pods have terminated. */
  readonly end: Condition | undefined
}

const notedMax = 500 // Upstream has the same limit, which keeps the UIDs within 20 KB.

/**
 * Records the finished pods in the status. `end` is the result of `endOfJob`, or a SuccessCriteriaMet condition if the
 * Job has reached its completions.
 */
export function notePods(look: JobLook, status: JobStatus, end: Condition | undefined, nowMs: number): Noted {
  const { job, indexes, tracked } = look
  const noted = settleNoted(status, tracked)
  const succeeded = [...(noted.uncountedTerminatedPods?.succeeded ?? [])]
  const failed = [...(noted.uncountedTerminatedPods?.failed ?? [])]
  const release: Pod[] = []
  const newIndexes = new Set<number>()
  let isFull = false
  for (const pod of indexes === undefined ? look.pods : byIndex(look)) {
    if (!tracked.has(uidOf(pod)) || !isReleasable(look, pod, end)) continue
    release.push(pod)
    const index = indexes === undefined ? undefined : indexOf(pod, job)
    const isValid = indexes === undefined || index !== undefined
    if (hasSucceeded(pod) && !failed.includes(uidOf(pod))) {
      if (index !== undefined && !hasIndex(indexes?.before ?? [], index)) newIndexes.add(index)
      if (indexes === undefined && !succeeded.includes(uidOf(pod))) succeeded.push(uidOf(pod))
    } else if (
      isValid &&
      !failed.includes(uidOf(pod)) &&
      (hasFailed(pod, job) || (end !== undefined && end.type !== 'SuccessCriteriaMet'))
    ) {
      // Pods that are still running when the Job fails also count as failed.
      if (judgeFailure(job, pod).counts) failed.push(uidOf(pod))
    }
    isFull = newIndexes.size + succeeded.length + failed.length >= notedMax
    if (isFull) break
  }
  const next: JobStatus = { ...noted, uncountedTerminatedPods: uncounted(succeeded, failed) }
  if (indexes !== undefined) {
    const done = unite(indexes.before, indexSetOf(newIndexes))
    next.succeeded = indexCount(done)
    next.completedIndexes = indexSetText(done)
    if (indexes.failed !== undefined) next.failedIndexes = indexSetText(indexes.failed)
  }
  return { ...withEnd(next, end, nowMs), release, isFull }
}

/** Moves pods whose finalizer has been removed from `uncountedTerminatedPods` into the succeeded and failed counts. */
export function settleNoted(status: JobStatus, tracked: ReadonlySet<string>): JobStatus {
  const { succeeded = [], failed = [] } = status.uncountedTerminatedPods ?? {}
  const left = { succeeded: succeeded.filter(uid => tracked.has(uid)), failed: failed.filter(uid => tracked.has(uid)) }
  return {
    ...status,
    succeeded: (status.succeeded ?? 0) + succeeded.length - left.succeeded.length,
    failed: (status.failed ?? 0) + failed.length - left.failed.length,
    uncountedTerminatedPods: uncounted(left.succeeded, left.failed)
  }
}

/** Returns the Job's final status. Returns undefined if the Job is not finishing, or still has uncounted or terminating pods. */
export function finishJob(status: JobStatus, end: Condition | undefined, nowMs: number): JobStatus | undefined {
  const { succeeded = [], failed = [] } = status.uncountedTerminatedPods ?? {}
  if (end === undefined || succeeded.length + failed.length > 0 || (status.terminating ?? 0) > 0) return undefined
  const now = formatTime(nowMs)
  const conditions = [...(status.conditions ?? []), { ...end, lastProbeTime: now, lastTransitionTime: now }]
  return { ...status, conditions, ...(end.type === 'Complete' ? { completionTime: now } : {}) }
}

/**
 * Adds the interim condition (FailureTarget or SuccessCriteriaMet), which must be stored before finalizers are removed.
 * Also returns the terminal condition to store afterwards.
 */
function withEnd(status: JobStatus, end: Condition | undefined, nowMs: number): Pick<Noted, 'status' | 'end'> {
  if (end === undefined || end.type === 'Failed') return { status, end }
  const conditions = status.conditions ?? []
  const told = findCondition(conditions, end.type) === undefined ? { ...status, conditions: [...conditions, end] } : status
  const type = end.type === 'FailureTarget' ? 'Failed' : 'Complete'
  return { status: told, end: jobCondition(type, end.reason ?? '', end.message ?? '', nowMs) }
}

function isReleasable({ job, indexes }: JobLook, pod: Pod, end: Condition | undefined): boolean {
  if (job.metadata.deletionTimestamp !== undefined || end !== undefined || hasSucceeded(pod)) return true
  if (!hasFailed(pod, job)) return false
  return indexes?.awaited.get(indexOf(pod, job) ?? -1)?.metadata.uid !== pod.metadata.uid
}

const byIndex = ({ pods, job }: JobLook): readonly Pod[] => [...pods].sort((a, b) => (indexOf(a, job) ?? -1) - (indexOf(b, job) ?? -1))

const uncounted = (succeeded: string[], failed: string[]): { succeeded?: string[]; failed?: string[] } => ({
  ...(succeeded.length === 0 ? {} : { succeeded }),
  ...(failed.length === 0 ? {} : { failed })
})
