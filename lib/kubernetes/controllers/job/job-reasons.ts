// Says why a Job finishes, why it creates or deletes pods, and what it is waiting for.

import { formatCount } from '../../../runtime/std/index.js'
import { type Hold, lastChangeOf, nameInSentence } from '../../client/index.js'
import type { Job, Pod } from '../../kinds/index.js'
import { type Condition, isConditionTrue } from '../../object/index.js'
import { endOf } from '../pods/pod-departures.js'
import { isPodReady, isPodTerminal } from '../pods/pod-status-predicates.js'
import type { Why } from '../reasons.js'
import { isSuspended, type JobSnapshot, replacesOnlyFailed } from './classify-and-count-pods.js'
import { indexCount } from './index-set.js'
import type { BackoffRecord } from './job-back-off.js'
import { countRestarts, desiredActiveCount, findFatalPod, type JobPodsPlan } from './job-plan.js'

const podCausesMax = 3
const decidingConditions = ['FailureTarget', 'SuccessCriteriaMet']

export const wantedCountOf = (snapshot: JobSnapshot): number =>
  isSuspended(snapshot.job) ? 0 : desiredActiveCount(snapshot)

export const describeSize = (snapshot: JobSnapshot): string =>
  `${nameInSentence(snapshot.job)} had ${formatCount(snapshot.active.length, 'active pod')} and wanted ${wantedCountOf(snapshot)}`

/** A pod that has succeeded is followed by another only while the Job needs more completions than it runs pods. */
export function needsSuccessor(pod: Pod, job: Job | undefined): boolean {
  if (pod.status?.phase !== 'Succeeded' || job === undefined) return true
  const { completions = 0, parallelism = 1 } = job.spec
  return completions - (job.status?.succeeded ?? 0) > parallelism
}

export function explainSurplus(snapshot: JobSnapshot, isScaledDown: boolean): Why {
  const { job, active } = snapshot
  if (isSuspended(job))
    return { reason: `${nameInSentence(job)} was suspended`, causes: [lastChangeOf(job, 'suspended')] }
  if (active.length <= wantedCountOf(snapshot))
    return { reason: 'its completion index was invalid, or another pod had it too' }
  const reason = describeSize(snapshot)
  const isOverParallelism = isScaledDown && active.length > (job.spec.parallelism ?? 1)
  return isOverParallelism ? { reason, causes: [lastChangeOf(job, 'parallelism')] } : { reason }
}

/** Explains the writes of a sync in which the Job ends with this condition. */
export function explainFinish(snapshot: JobSnapshot, condition: Condition): Why {
  const { job } = snapshot
  const decided = decidingConditions.find(type => isConditionTrue(job.status?.conditions, type))
  if (decided !== undefined) return { causes: [lastChangeOf(job, decided)] }
  const name = nameInSentence(job)
  const { backoffLimit = 0, activeDeadlineSeconds, maxFailedIndexes } = job.spec
  const failedIndexes = indexCount(snapshot.indexes?.failed ?? [])
  switch (condition.reason) {
    case 'DeadlineExceeded':
      return {
        reason: `${name} had been active for longer than its deadline of ${activeDeadlineSeconds} s`,
        causes: [lastChangeOf(job, 'deadline', 'suspended')]
      }
    case 'BackoffLimitExceeded':
      if (snapshot.failed <= backoffLimit) return explainRestarts(snapshot)
      return withEnds(
        `${name} had ${formatCount(snapshot.failed, 'failed pod')} and a backoffLimit of ${backoffLimit}`,
        [...new Set([...snapshot.pods.filter(({ status }) => status?.phase === 'Failed'), ...snapshot.newFailed])]
      )
    case 'CompletionsReached':
      return withEnds(`${formatCount(snapshot.succeeded, 'pod')} had succeeded`, snapshot.newSucceeded)
    case 'SuccessPolicy':
      return withEnds(`${name} had met its successPolicy`, snapshot.newSucceeded)
    case 'PodFailurePolicy': {
      const fatal = findFatalPod(snapshot)
      return withEnds(`the podFailurePolicy of ${name} applied: ${condition.message}`, fatal ? [fatal.pod] : [])
    }
    case 'MaxFailedIndexesExceeded':
      return withEnds(
        `${failedIndexes} of the indexes of ${name} had failed, with a maxFailedIndexes of ${maxFailedIndexes}`,
        snapshot.newFailed
      )
    case 'FailedIndexes':
      return withEnds(
        `all indexes of ${name} had finished, and ${failedIndexes} of them had failed`,
        snapshot.newFailed
      )
    default:
      return {}
  }
}

/** Explains why the pods that still run are deleted when their Job ends. */
export const explainCleanup = (job: Job, finish: Why): Why => ({
  reason: `${nameInSentence(job)} was ending`,
  ...finish
})

/** A pod that has finished may have been deleted later, which is not why it counts. */
const outcomeOf = (pod: Pod) => (isPodTerminal(pod) ? lastChangeOf(pod, 'phase') : endOf(pod))

const withEnds = (reason: string, pods: readonly Pod[]): Why =>
  pods.length === 0 ? { reason } : { reason, causes: pods.slice(-podCausesMax).map(outcomeOf) }

function explainRestarts({ job, pods }: JobSnapshot): Why {
  const restarted = pods.filter(pod => countRestarts([pod]) > 0)
  const restarts = countRestarts(restarted)
  return {
    reason: `${nameInSentence(job)} had ${formatCount(restarts, 'container restart')} and a backoffLimit of ${job.spec.backoffLimit ?? 0}`,
    causes: restarted.slice(-podCausesMax).map(pod => lastChangeOf(pod, 'restarts'))
  }
}

export function holdOfJob(
  snapshot: JobSnapshot,
  plan: JobPodsPlan,
  backoff: BackoffRecord | undefined
): Hold | undefined {
  const { job, active, terminating } = snapshot
  if (isSuspended(job))
    return { text: 'runs no pods for {}, because it is suspended', causes: [lastChangeOf(job, 'suspended')] }
  if (job.spec.parallelism === 0)
    return { text: 'runs no pods for {}, because its parallelism is 0', causes: [lastChangeOf(job, 'parallelism')] }
  if (plan.afterMs !== undefined && snapshot.indexes?.failed !== undefined)
    return { text: 'retries the failed indexes of {} only after a back-off' }
  if (plan.afterMs !== undefined) {
    const failures = backoff === undefined ? 'failed pods' : formatCount(backoff.failures, 'failed pod')
    return { text: `creates the next pod of {} only after a back-off, because of ${failures}` }
  }
  const leaving = replacesOnlyFailed(job) && active.length < wantedCountOf(snapshot) ? terminating.at(-1) : undefined
  if (leaving !== undefined)
    return {
      text: `replaces pod ${leaving.metadata.name} only once it has terminated (podReplacementPolicy)`,
      waitsFor: [leaving]
    }
  // The text names no pod, so that it stays the same while a healthy Job runs.
  const unready = active.findLast(pod => !isPodReady(pod))
  return active.length === 0
    ? undefined
    : { text: 'waits for the pods of {} to finish', waitsFor: unready && [unready] }
}

export const holdOfEndingJob = ({ terminating }: JobSnapshot): Hold | undefined =>
  terminating.length === 0
    ? undefined
    : { text: 'marks {} as finished only once its pods have terminated', waitsFor: terminating.slice(-1) }
