// A `JobSnapshot` holds a Job together with its classified and counted pods. It is computed without side effects, and
// all decisions about the Job are based on it.
//
// As in upstream, pods are tracked with a finalizer. A finished pod is recorded in the Job's status before its
// finalizer is removed, and only then can it disappear. Each pod is therefore counted exactly once, even if a component
// crashes in between.

import { getOwn } from '../../../runtime/std/index.js'
import type { Job, Pod } from '../../kinds/index.js'
import { isBeingDeleted } from '../../object/index.js'
import { isPodActive, isPodReady, isPodTerminal } from '../pods/pod-status-predicates.js'
import { hasIndex, type IndexSet, indexCount, indexSetOf, parseIndexSet, unionIndexSets } from './index-set.js'
import { podFinishTimeMs } from './job-back-off.js'
import { matchPodFailurePolicy } from './job-policies.js'

export const trackingFinalizer = 'batch.kubernetes.io/job-tracking'
export const indexAnnotation = 'batch.kubernetes.io/job-completion-index' // The same key is also used as a label.
export const failureCountAnnotation = 'batch.kubernetes.io/job-index-failure-count'
export const ignoredCountAnnotation = 'batch.kubernetes.io/job-index-ignored-failure-count'

export interface JobSnapshot {
  readonly job: Job
  readonly pods: readonly Pod[]
  readonly active: readonly Pod[]
  readonly terminating: readonly Pod[]
  readonly ready: number
  /**
   * The UIDs of the pods that still have the tracking finalizer. They are not yet included in the status counts, though
   * they may be listed in `uncountedTerminatedPods`.
   */
  readonly tracked: ReadonlySet<string>
  readonly newSucceeded: readonly Pod[]
  readonly newFailed: readonly Pod[]
  readonly succeeded: number
  readonly failed: number
  readonly indexes: JobIndexes | undefined // This is only set for an Indexed Job.
}

export interface JobIndexes {
  readonly previouslySucceeded: IndexSet // The succeeded indexes that the status already records.
  readonly succeeded: IndexSet
  readonly failed: IndexSet | undefined // This is only set if the Job has `backoffLimitPerIndex`.
  /**
   * The failed pods that keep their finalizer until a replacement exists for their index, because the replacement
   * inherits their failure count.
   */
  readonly awaitingReplacement: ReadonlyMap<number, Pod>
}

export function buildJobSnapshot(job: Job, pods: readonly Pod[]): JobSnapshot {
  const { status = {} } = job
  const { succeeded: uncountedSucceeded = [], failed: uncountedFailed = [] } = status.uncountedTerminatedPods ?? {}
  const valid = pods.filter(
    pod => hasTrackingFinalizer(pod) && (!isIndexed(job) || completionIndexOf(pod, job) !== undefined)
  )
  const newSucceeded = valid.filter(pod => countsAsSuccess(pod, job) && !uncountedSucceeded.includes(uidOf(pod)))
  const newFailed = valid.filter(pod => hasFailed(pod, job) && !uncountedFailed.includes(uidOf(pod)))
  const active = pods.filter(isPodActive)
  const indexes = isIndexed(job) ? indexesOf(job, pods, valid, active) : undefined
  return {
    job,
    pods,
    active,
    terminating: pods.filter(isPodTerminating),
    ready: active.filter(isPodReady).length,
    tracked: new Set(pods.filter(hasTrackingFinalizer).map(uidOf)),
    newSucceeded,
    newFailed,
    succeeded:
      indexes === undefined
        ? (status.succeeded ?? 0) + newSucceeded.length + uncountedSucceeded.length
        : indexCount(indexes.succeeded),
    failed:
      (status.failed ?? 0) +
      newFailed.filter(pod => matchPodFailurePolicy(job, pod).countsAsFailure).length +
      uncountedFailed.length,
    indexes
  }
}

/**
 * A deleted pod can succeed after it was recorded as failed. It stays a failure, or the Job would be complete with too
 * few successes. Upstream has that race.
 */
const countsAsSuccess = (pod: Pod, { status }: Job): boolean =>
  hasSucceeded(pod) && status?.uncountedTerminatedPods?.failed?.includes(uidOf(pod)) !== true

function indexesOf(job: Job, pods: readonly Pod[], valid: readonly Pod[], active: readonly Pod[]): JobIndexes {
  const { completions = 0, backoffLimitPerIndex } = job.spec
  const { completedIndexes = '', failedIndexes = '' } = job.status ?? {}
  const trackedPods = pods.filter(pod => hasTrackingFinalizer(pod) && completionIndexOf(pod, job) !== undefined)
  const previouslySucceeded = parseIndexSet(completedIndexes, completions)
  const succeededPods = trackedPods.filter(pod => countsAsSuccess(pod, job))
  const succeeded = unionIndexSets(previouslySucceeded, podIndexes(succeededPods, job))
  if (backoffLimitPerIndex === undefined)
    return { previouslySucceeded, succeeded, failed: undefined, awaitingReplacement: new Map() }
  // biome-ignore format: one thought
  const failed = unionIndexSets(parseIndexSet(failedIndexes, completions), podIndexes(trackedPods.filter(pod => failsIndex(pod, job)), job))
  const coveredIndexes = unionIndexSets(unionIndexSets(succeeded, failed), podIndexes(active, job))
  const awaitingReplacement = new Map<number, Pod>()
  for (const pod of valid.filter(candidate => hasFailed(candidate, job))) {
    const index = completionIndexOf(pod, job) as number
    const latest = awaitingReplacement.get(index)
    if (hasIndex(coveredIndexes, index)) continue
    if (
      latest === undefined ||
      (priorFailuresOf(latest) <= priorFailuresOf(pod) && podFinishTimeMs(pod) >= podFinishTimeMs(latest))
    )
      awaitingReplacement.set(index, pod)
  }
  return { previouslySucceeded, succeeded, failed, awaitingReplacement }
}

function failsIndex(pod: Pod, job: Job): boolean {
  if (!hasFailed(pod, job)) return false
  const { action, countsAsFailure } = matchPodFailurePolicy(job, pod)
  return (
    action === 'FailIndex' ||
    (countsAsFailure && parseCountAnnotation(pod, failureCountAnnotation) >= (job.spec.backoffLimitPerIndex ?? 0))
  )
}

/**
 * Returns how many earlier pods with the same index have failed, including failures that the pod failure policy
 * ignored.
 */
export const priorFailuresOf = (pod: Pod): number =>
  parseCountAnnotation(pod, failureCountAnnotation) + parseCountAnnotation(pod, ignoredCountAnnotation)

export function parseCountAnnotation({ metadata }: Pod, annotation: string): number {
  const text = getOwn(metadata.annotations, annotation) ?? ''
  return /^\d{1,9}$/.test(text) ? Number(text) : 0
}

export const isIndexed = ({ spec }: Job): boolean => spec.completionMode === 'Indexed'
export const isSuspended = ({ spec }: Job): boolean => spec.suspend === true
export const isJobFinished = ({ status }: Job): boolean =>
  status?.conditions?.some(
    ({ type, status: conditionStatus }) => (type === 'Complete' || type === 'Failed') && conditionStatus === 'True'
  ) === true

/** Returns the pod's completion index, or undefined if it is missing or invalid. */
export function completionIndexOf({ metadata }: Pod, { spec }: Job): number | undefined {
  const text = metadata.annotations?.[indexAnnotation] ?? ''
  return /^\d{1,10}$/.test(text) && Number(text) < (spec.completions ?? 0) ? Number(text) : undefined
}

export const podIndexes = (pods: readonly Pod[], job: Job): IndexSet =>
  indexSetOf(pods.map(pod => completionIndexOf(pod, job)).filter(index => index !== undefined))

export const uidOf = ({ metadata }: Pod): string => metadata.uid ?? ''
export const hasTrackingFinalizer = ({ metadata }: Pod): boolean =>
  metadata.finalizers?.includes(trackingFinalizer) === true
export const hasSucceeded = ({ status }: Pod): boolean => status?.phase === 'Succeeded'

/** A terminating pod also counts as failed, unless the Job replaces pods only after they reach the Failed phase. */
export const hasFailed = (pod: Pod, job: Job): boolean =>
  pod.status?.phase === 'Failed' || (!replacesOnlyFailed(job) && isBeingDeleted(pod) && !hasSucceeded(pod))

export const replacesOnlyFailed = ({ spec }: Job): boolean =>
  spec.podReplacementPolicy === 'Failed' || spec.podFailurePolicy !== undefined

const isPodTerminating = (pod: Pod): boolean => isBeingDeleted(pod) && !isPodTerminal(pod)
