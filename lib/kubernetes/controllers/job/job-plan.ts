// Job plan: whether a Job is over, and which pods it needs or can do without. Pure. Upstream's syncJob and manageJob.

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
 * Why the Job ends: SuccessCriteriaMet or FailureTarget, which come before its pods are gone, or Failed once FailureTarget was told. Undefined:
 * nothing ends it but that it has all its successes.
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

/** When its time is over, in Unix milliseconds. A suspended Job has time. */
export function deadlineMs(job: Job): number {
  const { activeDeadlineSeconds } = job.spec
  const startMs = parseTime(job.status?.startTime ?? '')
  if (activeDeadlineSeconds === undefined || startMs === undefined || isSuspended(job)) return Number.POSITIVE_INFINITY
  return startMs + activeDeadlineSeconds * 1000
}

/** Containers that are started again in their pod count as failures, too. */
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
  /** One entry for each new pod: its index, or undefined if the Job has none. */
  readonly create: readonly (number | undefined)[]
  readonly afterMs?: number // Pods are missing, and made after that time.
}

const burstPods = 500 // As upstream: pods created or deleted in one go.

/** Which pods to create or delete now; never both at once. */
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
  // Without a number of completions, the first success ends it, and who still runs may finish.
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

/** At least that many active pods that can go; of an indexed Job also those whose index is none, or another pod's. */
function surplusPods({ job, active, indexes }: JobLook, atLeast: number): readonly Pod[] {
  const ranked = [...active].sort(plainDeletionOrder)
  if (indexes === undefined) return ranked.slice(0, Math.max(0, atLeast))
  const kept = new Map<number, Pod>()
  // The last in the order of deletion is the one to keep.
  for (const pod of ranked) {
    const index = indexOf(pod, job)
    if (index !== undefined) kept.set(index, pod)
  }
  const keepers = new Set(kept.values())
  const remove = ranked.filter(pod => !keepers.has(pod))
  return [...remove, ...ranked.filter(pod => keepers.has(pod)).slice(0, Math.max(0, atLeast - remove.length))]
}
