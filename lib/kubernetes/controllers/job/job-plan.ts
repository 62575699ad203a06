// Pure functions that decide whether a Job has finished, and which pods to create or delete. They follow upstream's
// syncJob and manageJob.

import type { Job, Pod } from '../../kinds/index.js'
import { type Condition, findCondition, formatTime, parseTime } from '../../object/index.js'
import { jobDeletionOrder } from '../pods/pod-status-predicates.js'
import {
  completionIndexOf,
  hasFailed,
  isSuspended,
  type JobSnapshot,
  podIndexes,
  priorFailuresOf,
  replacesOnlyFailed
} from './classify-and-count-pods.js'
import { indexCount, missingIndexes, unionIndexSets } from './index-set.js'
import { type BackoffRecord, podFinishTimeMs, remainingBackoffMs } from './job-back-off.js'
import { matchPodFailurePolicy, matchSuccessPolicy } from './job-policies.js'

export const jobCondition = (type: string, reason: string, message: string, nowMs: number): Condition => {
  const now = formatTime(nowMs)
  return { type, status: 'True', lastProbeTime: now, lastTransitionTime: now, reason, message }
}

/**
 * Returns the condition that ends the Job, if any. This is SuccessCriteriaMet or FailureTarget, which are set before
 * the pods are gone, or Failed if the status already has FailureTarget. It does not check whether the Job has reached
 * its completions; `isComplete` does that.
 */
export function evaluateFinishedCondition(snapshot: JobSnapshot, nowMs: number): Condition | undefined {
  const { job, pods, indexes, failed } = snapshot
  const { conditions } = job.status ?? {}
  const successCriteriaMet = findCondition(conditions, 'SuccessCriteriaMet')
  if (successCriteriaMet?.status === 'True') return successCriteriaMet
  const failureTarget = findCondition(conditions, 'FailureTarget')
  if (failureTarget?.status === 'True')
    return jobCondition('Failed', failureTarget.reason ?? '', failureTarget.message ?? '', nowMs)
  const fail = (reason: string, message: string): Condition => jobCondition('FailureTarget', reason, message, nowMs)
  const fatal = findFatalPod(snapshot)
  if (fatal !== undefined) return fail('PodFailurePolicy', fatal.message)
  if (failed > (job.spec.backoffLimit ?? 0) || hasRestartedTooOften(job, pods)) {
    return fail('BackoffLimitExceeded', 'Job has reached the specified backoff limit')
  }
  if (nowMs >= activeDeadlineAtMs(job)) return fail('DeadlineExceeded', 'Job was active longer than specified deadline')
  if (indexes === undefined) return undefined
  if (indexes.failed !== undefined) {
    const { maxFailedIndexes = Number.POSITIVE_INFINITY, completions = 0 } = job.spec
    const count = indexCount(indexes.failed)
    if (count > maxFailedIndexes)
      return fail('MaxFailedIndexesExceeded', 'Job has exceeded the specified maximal number of failed indexes')
    if (count > 0 && count + indexCount(indexes.succeeded) >= completions)
      return fail('FailedIndexes', 'Job has failed indexes')
  }
  const successMessage = matchSuccessPolicy(job, indexes.succeeded)
  return successMessage === undefined
    ? undefined
    : jobCondition('SuccessCriteriaMet', 'SuccessPolicy', successMessage, nowMs)
}

/** Returns the first pod that fails the Job by a rule of its `podFailurePolicy`. */
export function findFatalPod({ job, pods }: JobSnapshot): { readonly pod: Pod; readonly message: string } | undefined {
  for (const pod of job.spec.podFailurePolicy === undefined ? [] : pods) {
    const { jobFailureMessage } = hasFailed(pod, job) ? matchPodFailurePolicy(job, pod) : {}
    if (jobFailureMessage !== undefined) return { pod, message: jobFailureMessage }
  }
  return undefined
}

/**
 * Returns the time at which `activeDeadlineSeconds` expires, in Unix milliseconds. Returns Infinity if the Job has no
 * deadline, has not started or is suspended.
 */
export function activeDeadlineAtMs(job: Job): number {
  const { activeDeadlineSeconds } = job.spec
  const startMs = parseTime(job.status?.startTime ?? '')
  if (activeDeadlineSeconds === undefined || startMs === undefined || isSuspended(job)) return Number.POSITIVE_INFINITY
  return startMs + activeDeadlineSeconds * 1000
}

/** With the restart policy OnFailure, container restarts also count towards the backoff limit. */
function hasRestartedTooOften({ spec }: Job, pods: readonly Pod[]): boolean {
  if (spec.template.spec.restartPolicy !== 'OnFailure') return false
  const restarts = countRestarts(pods)
  const { backoffLimit = 0 } = spec
  return backoffLimit === 0 ? restarts > 0 : restarts >= backoffLimit
}

/** Counts the container restarts of the pods that have not ended. That includes terminating pods. */
export function countRestarts(pods: readonly Pod[]): number {
  let restarts = 0
  for (const { status } of pods) {
    if (status?.phase !== 'Running' && status?.phase !== 'Pending') continue
    for (const container of [...(status.initContainerStatuses ?? []), ...(status.containerStatuses ?? [])])
      restarts += container.restartCount
  }
  return restarts
}

export function isComplete({ job, succeeded }: JobSnapshot, active: number): boolean {
  const { completions } = job.spec
  return active === 0 && (completions === undefined ? succeeded > 0 : succeeded >= completions)
}

export interface JobPodsPlan {
  readonly remove: readonly Pod[]
  /** The completion index of each pod to create. The entries are undefined if the Job is not Indexed. */
  readonly create: readonly (number | undefined)[]
  readonly afterMs?: number // The remaining backoff before the missing pods may be created.
}

/**
 * The maximum number of pods created or deleted in one sync, except that suspending a Job deletes all its active pods
 * at once. Upstream has the same limit.
 */
const burstPods = 500

/** Decides which pods to create or delete. A single plan never does both. */
export function planPods(snapshot: JobSnapshot, backoff: BackoffRecord | undefined, nowMs: number): JobPodsPlan {
  const { job, active, terminating } = snapshot
  const desired = isSuspended(job) ? 0 : desiredActiveCount(snapshot)
  const remove = surplusPods(snapshot, active.length - desired).slice(0, isSuspended(job) ? undefined : burstPods)
  if (remove.length > 0 || isSuspended(job)) return { remove, create: [] }
  const missing = Math.min(burstPods, desired - active.length - (replacesOnlyFailed(job) ? terminating.length : 0))
  if (missing <= 0) return { remove, create: [] }
  if (snapshot.indexes?.failed === undefined) {
    const afterMs = remainingBackoffMs(backoff, nowMs)
    if (afterMs > 0) return { remove, create: [], afterMs }
  }
  if (snapshot.indexes === undefined) return { remove, create: new Array<undefined>(missing).fill(undefined) }
  return { remove, ...planIndexes(snapshot, missing, nowMs) }
}

export function desiredActiveCount({ job, active, succeeded }: JobSnapshot): number {
  const { parallelism = 1, completions } = job.spec
  // Without `completions`, no new pods start after the first success, but running pods may finish.
  if (completions === undefined) return succeeded > 0 ? active.length : parallelism
  return Math.max(0, Math.min(parallelism, completions - succeeded))
}

function planIndexes(snapshot: JobSnapshot, missing: number, nowMs: number): Omit<JobPodsPlan, 'remove'> {
  const { job, active, terminating, indexes } = snapshot
  const { succeeded = [], failed = [], awaitingReplacement } = indexes ?? {}
  const taken = unionIndexSets(
    unionIndexSets(succeeded, failed),
    podIndexes(replacesOnlyFailed(job) ? [...active, ...terminating] : active, job)
  )
  const next = missingIndexes(taken, missing, job.spec.completions ?? 0)
  if (indexes?.failed === undefined) return { create: next }
  const backoffsMs = next.map(index => {
    const failedPod = awaitingReplacement?.get(index)
    return failedPod === undefined
      ? 0
      : remainingBackoffMs(
          { failures: priorFailuresOf(failedPod) + 1, lastFailureMs: podFinishTimeMs(failedPod) },
          nowMs
        )
  })
  const create = next.filter((_, position) => backoffsMs[position] === 0)
  return create.length > 0 || next.length === 0 ? { create } : { create, afterMs: Math.min(...backoffsMs) }
}

/**
 * Selects at least `atLeast` active pods to delete. For an Indexed Job, this always includes the pods with an invalid
 * or duplicate index.
 */
function surplusPods({ job, active, indexes }: JobSnapshot, atLeast: number): readonly Pod[] {
  const ranked = active.toSorted(jobDeletionOrder)
  if (indexes === undefined) return ranked.slice(0, Math.max(0, atLeast))
  const survivorByIndex = new Map<number, Pod>()
  // For each index, keep the pod that comes last in the deletion order.
  for (const pod of ranked) {
    const index = completionIndexOf(pod, job)
    if (index !== undefined) survivorByIndex.set(index, pod)
  }
  const survivors = new Set(survivorByIndex.values())
  const remove = ranked.filter(pod => !survivors.has(pod))
  return [...remove, ...ranked.filter(pod => survivors.has(pod)).slice(0, Math.max(0, atLeast - remove.length))]
}
