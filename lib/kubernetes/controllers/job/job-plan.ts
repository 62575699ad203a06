// Pure functions that decide whether a Job has finished, and which pods to create or delete. They follow upstream's
// syncJob and manageJob.

import type { Job, Pod } from '../../kinds/index.js'
import { type Condition, findCondition, formatTime, parseTime } from '../../object/index.js'
import { plainDeletionOrder } from '../pods/pod-state.js'
import { indexCount, missingIndexes, unite } from './index-set.js'
import { type FailureRecord, finishedMs, remainingMs } from './job-back-off.js'
import { failuresOf, hasFailed, indexOf, isSuspended, type JobLook, podIndexes, replacesOnlyFailed } from './job-look.js'
import { judgeFailure, judgeSuccess } from './job-policies.js'

export const jobCondition = (type: string, reason: string, message: string, nowMs: number): Condition => {
  const now = formatTime(nowMs)
  return { type, status: 'True', lastProbeTime: now, lastTransitionTime: now, reason, message }
}

/**
 * Returns the condition that ends the Job, if any. This is SuccessCriteriaMet or FailureTarget, which are set before
 * the pods are gone, or Failed if the status already has FailureTarget. It does not check whether the Job has reached
 * its completions; `isComplete` does that.
 */
export function endOfJob(look: JobLook, nowMs: number): Condition | undefined {
  const { job, pods, indexes, failed } = look
  const { conditions } = job.status ?? {}
  const known = findCondition(conditions, 'SuccessCriteriaMet')
  if (known?.status === 'True') return known
  const target = findCondition(conditions, 'FailureTarget')
  if (target?.status === 'True') return jobCondition('Failed', target.reason ?? '', target.message ?? '', nowMs)
  const fail = (reason: string, message: string): Condition => jobCondition('FailureTarget', reason, message, nowMs)
  for (const pod of job.spec.podFailurePolicy === undefined ? [] : pods) {
    const { failsJob } = hasFailed(pod, job) ? judgeFailure(job, pod) : {}
    if (failsJob !== undefined) return fail('PodFailurePolicy', failsJob)
  }
  if (failed > (job.spec.backoffLimit ?? 0) || hasRestartedTooOften(job, pods)) {
    return fail('BackoffLimitExceeded', 'Job has reached the specified backoff limit')
  }
  if (nowMs >= deadlineMs(job)) return fail('DeadlineExceeded', 'Job was active longer than specified deadline')
  if (indexes === undefined) return undefined
  if (indexes.failed !== undefined) {
    const { maxFailedIndexes = Number.POSITIVE_INFINITY, completions = 0 } = job.spec
    const count = indexCount(indexes.failed)
    if (count > maxFailedIndexes) return fail('MaxFailedIndexesExceeded', 'Job has exceeded the specified maximal number of failed indexes')
    if (count > 0 && count + indexCount(indexes.succeeded) >= completions) return fail('FailedIndexes', 'Job has failed indexes')
  }
  const enough = judgeSuccess(job, indexes.succeeded)
  return enough === undefined ? undefined : jobCondition('SuccessCriteriaMet', 'SuccessPolicy', enough, nowMs)
}

/**
 * Returns the time at which `activeDeadlineSeconds` expires, in Unix milliseconds. Returns Infinity if the Job has no
 * deadline or is suspended.
 */
export function deadlineMs(job: Job): number {
  const { activeDeadlineSeconds } = job.spec
  const startMs = parseTime(job.status?.startTime ?? '')
  if (activeDeadlineSeconds === undefined || startMs === undefined || isSuspended(job)) return Number.POSITIVE_INFINITY
  return startMs + activeDeadlineSeconds * 1000
}

/** With the restart policy OnFailure, container restarts also count towards the backoff limit. */
function hasRestartedTooOften({ spec }: Job, pods: readonly Pod[]): boolean {
  if (spec.template.spec.restartPolicy !== 'OnFailure') return false
  let restarts = 0
  for (const { status } of pods) {
    if (status?.phase !== 'Running' && status?.phase !== 'Pending') continue
    for (const one of [...(status.initContainerStatuses ?? []), ...(status.containerStatuses ?? [])]) restarts += one.restartCount
  }
  const { backoffLimit = 0 } = spec
  return backoffLimit === 0 ? restarts > 0 : restarts >= backoffLimit
}

export function isComplete({ job, succeeded }: JobLook, active: number): boolean {
  const { completions } = job.spec
  return active === 0 && (completions === undefined ? succeeded > 0 : succeeded >= completions)
}

export interface PodsPlan {
  readonly remove: readonly Pod[]
  /** The completion index of each pod to create. The entries are undefined if the Job is not Indexed. */
  readonly create: readonly (number | undefined)[]
  readonly afterMs?: number // The remaining backoff before the missing pods may be created.
}

const burstPods = 500 // The maximum number of pods created or deleted in one sync. Upstream has the same limit.

/** Decides which pods to create or delete. A single plan never does both. */
export function planPods(look: JobLook, record: FailureRecord | undefined, nowMs: number): PodsPlan {
  const { job, active, terminating } = look
  const wanted = isSuspended(job) ? 0 : wantedActive(look)
  const remove = surplusPods(look, active.length - wanted).slice(0, isSuspended(job) ? undefined : burstPods)
  if (remove.length > 0 || isSuspended(job)) return { remove, create: [] }
  const missing = Math.min(burstPods, wanted - active.length - (replacesOnlyFailed(job) ? terminating.length : 0))
  if (missing <= 0) return { remove, create: [] }
  if (look.indexes?.failed === undefined) {
    const afterMs = remainingMs(record, nowMs)
    if (afterMs > 0) return { remove, create: [], afterMs }
  }
  if (look.indexes === undefined) return { remove, create: new Array<undefined>(missing).fill(undefined) }
  return { remove, ...planIndexes(look, missing, nowMs) }
}

function wantedActive({ job, active, succeeded }: JobLook): number {
  const { parallelism = 1, completions } = job.spec
  // Without `completions`, no new pods start after the first success, but running pods may finish.
  if (completions === undefined) return succeeded > 0 ? active.length : parallelism
  return Math.max(0, Math.min(parallelism, completions - succeeded))
}

function planIndexes(look: JobLook, missing: number, nowMs: number): Omit<PodsPlan, 'remove'> {
  const { job, active, terminating, indexes } = look
  const { succeeded = [], failed = [], awaited } = indexes ?? {}
  const taken = unite(unite(succeeded, failed), podIndexes(replacesOnlyFailed(job) ? [...active, ...terminating] : active, job))
  const next = missingIndexes(taken, missing, job.spec.completions ?? 0)
  if (indexes?.failed === undefined) return { create: next }
  const waits = next.map(index => {
    const before = awaited?.get(index)
    return before === undefined ? 0 : remainingMs({ failures: failuresOf(before) + 1, lastMs: finishedMs(before) }, nowMs)
  })
  const create = next.filter((_, at) => waits[at] === 0)
  return create.length > 0 || next.length === 0 ? { create } : { create, afterMs: Math.min(...waits) }
}

/**
 * Selects at least `atLeast` active pods to delete. For an Indexed Job, this always includes the pods with an invalid
 * or duplicate index.
 */
function surplusPods({ job, active, indexes }: JobLook, atLeast: number): readonly Pod[] {
  const ranked = [...active].sort(plainDeletionOrder)
  if (indexes === undefined) return ranked.slice(0, Math.max(0, atLeast))
  const kept = new Map<number, Pod>()
  // For each index, keep the pod that comes last in the deletion order.
  for (const pod of ranked) {
    const index = indexOf(pod, job)
    if (index !== undefined) kept.set(index, pod)
  }
  const keepers = new Set(kept.values())
  const remove = ranked.filter(pod => !keepers.has(pod))
  return [...remove, ...ranked.filter(pod => keepers.has(pod)).slice(0, Math.max(0, atLeast - remove.length))]
}
