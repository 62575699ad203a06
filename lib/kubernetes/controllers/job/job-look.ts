// JobLook: a Job and its pods, counted. Pure. All that is decided of a Job is decided from this.
//
// Pods are counted by their finalizer: one that is over is noted in the Job's status before it loses the finalizer, and only after that it can
// be deleted. So each counts once, whoever dies in between (upstream's tracking with finalizers).

import { getOwn } from '../../../runtime/std/index.js'
import type { Job, Pod } from '../../kinds/index.js'
import { isBeingDeleted } from '../../object/index.js'
import { isPodActive, isPodReady, isPodTerminal } from '../pods/pod-state.js'
import { hasIndex, type IndexSet, indexCount, indexSetOf, parseIndexSet, unite } from './index-set.js'
import { finishedMs } from './job-back-off.js'
import { judgeFailure } from './job-policies.js'

export const trackingFinalizer = 'batch.kubernetes.io/job-tracking'
export const indexAnnotation = 'batch.kubernetes.io/job-completion-index' // And a label.
export const failureCountAnnotation = 'batch.kubernetes.io/job-index-failure-count'
export const ignoredCountAnnotation = 'batch.kubernetes.io/job-index-ignored-failure-count'

export interface JobLook {
  readonly job: Job
  readonly pods: readonly Pod[]
  readonly active: readonly Pod[]
  readonly terminating: readonly Pod[]
  readonly ready: number
  /** With the finalizer: what becomes of them is not counted yet, or noted and not yet counted. */
  readonly tracked: ReadonlySet<string>
  readonly newSucceeded: readonly Pod[]
  readonly newFailed: readonly Pod[]
  readonly succeeded: number
  readonly failed: number
  readonly indexes: JobIndexes | undefined // Set for an indexed Job.
}

export interface JobIndexes {
  readonly before: IndexSet // Succeeded, as the status has them.
  readonly succeeded: IndexSet
  readonly failed: IndexSet | undefined // With a back-off limit for each index.
  /** Failed pods that stay until there is another for their index, which takes over their count of failures. */
  readonly awaited: ReadonlyMap<number, Pod>
}

export function lookAtJob(job: Job, pods: readonly Pod[]): JobLook {
  const { status = {} } = job
  const { succeeded: notedSucceeded = [], failed: notedFailed = [] } = status.uncountedTerminatedPods ?? {}
  const valid = pods.filter(pod => hasFinalizer(pod) && (!isIndexed(job) || indexOf(pod, job) !== undefined))
  const newSucceeded = valid.filter(pod => hasSucceeded(pod) && !notedSucceeded.includes(uidOf(pod)))
  const newFailed = valid.filter(pod => hasFailed(pod, job) && !notedFailed.includes(uidOf(pod)))
  const active = pods.filter(isPodActive)
  const indexes = isIndexed(job) ? indexesOf(job, pods, valid, active) : undefined
  return {
    job,
    pods,
    active,
    terminating: pods.filter(isPodTerminating),
    ready: active.filter(isPodReady).length,
    tracked: new Set(pods.filter(hasFinalizer).map(uidOf)),
    newSucceeded,
    newFailed,
    succeeded:
      indexes === undefined ? (status.succeeded ?? 0) + newSucceeded.length + notedSucceeded.length : indexCount(indexes.succeeded),
    failed: (status.failed ?? 0) + newFailed.filter(pod => judgeFailure(job, pod).counts).length + notedFailed.length,
    indexes
  }
}

function indexesOf(job: Job, pods: readonly Pod[], valid: readonly Pod[], active: readonly Pod[]): JobIndexes {
  const { completions = 0, backoffLimitPerIndex } = job.spec
  const { completedIndexes = '', failedIndexes = '' } = job.status ?? {}
  const held = pods.filter(pod => hasFinalizer(pod) && indexOf(pod, job) !== undefined)
  const before = parseIndexSet(completedIndexes, completions)
  const succeeded = unite(before, podIndexes(held.filter(hasSucceeded), job))
  if (backoffLimitPerIndex === undefined) return { before, succeeded, failed: undefined, awaited: new Map() }
  const failed = unite(parseIndexSet(failedIndexes, completions), podIndexes(held.filter(pod => failsIndex(pod, job)), job)) // biome-ignore format: one thought
  const settled = unite(unite(succeeded, failed), podIndexes(active, job))
  const awaited = new Map<number, Pod>()
  for (const pod of valid.filter(one => hasFailed(one, job))) {
    const index = indexOf(pod, job) as number
    const known = awaited.get(index)
    if (hasIndex(settled, index)) continue
    if (known === undefined || (failuresOf(known) <= failuresOf(pod) && finishedMs(pod) >= finishedMs(known))) awaited.set(index, pod)
  }
  return { before, succeeded, failed, awaited }
}

function failsIndex(pod: Pod, job: Job): boolean {
  if (!hasFailed(pod, job)) return false
  const { action, counts } = judgeFailure(job, pod)
  return action === 'FailIndex' || (counts && countOf(pod, failureCountAnnotation) >= (job.spec.backoffLimitPerIndex ?? 0))
}

/** How often pods of its index failed before it, those that did not count included. */
export const failuresOf = (pod: Pod): number => countOf(pod, failureCountAnnotation) + countOf(pod, ignoredCountAnnotation)

export function countOf({ metadata }: Pod, annotation: string): number {
  const text = getOwn(metadata.annotations, annotation) ?? ''
  return /^\d{1,9}$/.test(text) ? Number(text) : 0
}

export const isIndexed = ({ spec }: Job): boolean => spec.completionMode === 'Indexed'
export const isSuspended = ({ spec }: Job): boolean => spec.suspend === true
export const isJobFinished = ({ status }: Job): boolean =>
  status?.conditions?.some(({ type, status: is }) => (type === 'Complete' || type === 'Failed') && is === 'True') === true

/** Its completion index; undefined without a valid one. */
export function indexOf({ metadata }: Pod, { spec }: Job): number | undefined {
  const text = metadata.annotations?.[indexAnnotation] ?? ''
  return /^\d{1,10}$/.test(text) && Number(text) < (spec.completions ?? 0) ? Number(text) : undefined
}

export const podIndexes = (pods: readonly Pod[], job: Job): IndexSet =>
  indexSetOf(pods.map(pod => indexOf(pod, job)).filter(index => index !== undefined))

export const uidOf = ({ metadata }: Pod): string => metadata.uid ?? ''
export const hasFinalizer = ({ metadata }: Pod): boolean => metadata.finalizers?.includes(trackingFinalizer) === true
export const hasSucceeded = ({ status }: Pod): boolean => status?.phase === 'Succeeded'

/** A pod that is being deleted counts as failed, unless its replacement waits until it is over. */
export const hasFailed = (pod: Pod, job: Job): boolean =>
  pod.status?.phase === 'Failed' || (!replacesOnlyFailed(job) && isBeingDeleted(pod) && !hasSucceeded(pod))

export const replacesOnlyFailed = ({ spec }: Job): boolean => spec.podReplacementPolicy === 'Failed' || spec.podFailurePolicy !== undefined

const isPodTerminating = (pod: Pod): boolean => isBeingDeleted(pod) && !isPodTerminal(pod)
