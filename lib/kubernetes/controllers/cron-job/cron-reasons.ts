// Says why a CronJob creates or deletes a Job, and what keeps it from starting one.

import { formatCount } from '../../../runtime/std/index.js'
import { type Hold, lastChangeOf, nameInSentence, resources, withoutRejectedName } from '../../client/index.js'
import type { CronJob, Job } from '../../kinds/index.js'
import { formatTime, isConditionTrue } from '../../object/index.js'
import { type Failure, objectOf, type Why } from '../reasons.js'
import type { CronJobEvent } from './cron-plan.js'
import type { Obstacle } from './missed-runs.js'

const scheduleErrors = new Set(['UnparseableSchedule', 'UnknownTimeZone', 'InvalidSchedule'])

const describeRun = (cronJob: CronJob, startMs: number): string =>
  `${nameInSentence(cronJob)} was due at ${formatTime(startMs).slice('YYYY-MM-DDT'.length, -1)}`

export const explainRun = (cronJob: CronJob, startMs: number): Why => ({
  reason: `${describeRun(cronJob, startMs)}, by its schedule "${cronJob.spec.schedule}"`,
  causes: [lastChangeOf(cronJob, 'schedule', 'suspended')]
})

export const explainReplacement = (cronJob: CronJob, startMs: number): Why => ({
  ...explainRun(cronJob, startMs),
  reason: `${describeRun(cronJob, startMs)}, and its concurrencyPolicy was Replace`
})

/** `jobs` are all Jobs of the CronJob. */
export function explainHistoryLimit(cronJob: CronJob, job: Job, jobs: readonly Job[]): Why {
  const type = isConditionTrue(job.status?.conditions, 'Complete') ? 'Complete' : 'Failed'
  const field = type === 'Complete' ? 'successfulJobsHistoryLimit' : 'failedJobsHistoryLimit'
  const finished = jobs.filter(({ status }) => isConditionTrue(status?.conditions, type))
  const count = formatCount(finished.length, type === 'Complete' ? 'completed Job' : 'failed Job')
  const reason = `${nameInSentence(cronJob)} had ${count} and a ${field} of ${cronJob.spec[field]}`
  // A Job that the status still lists has only just finished. Without one, the limit may have changed instead.
  const latest = finished.find(({ metadata }) => cronJob.status?.active?.some(({ uid }) => uid === metadata.uid))
  return latest === undefined ? { reason } : { reason, causes: [lastChangeOf(latest, type)] }
}

/**
 * Why a sync has started no run. `hold` says it in the present tense, and `obstacle` for a run that is missed later.
 */
export interface Refusal {
  readonly hold: Hold
  readonly obstacle: Obstacle
}

/** `notes` are the events of the CronJob's plan, and `jobs` are all its Jobs. */
export function refusalOfPlan(
  cronJob: CronJob,
  notes: readonly CronJobEvent[],
  jobs: readonly Job[]
): Refusal | undefined {
  if (cronJob.spec.suspend === true) {
    const causes = [lastChangeOf(cronJob, 'suspended')]
    return {
      hold: { text: 'starts no Jobs for {}, because it is suspended', causes },
      obstacle: { reason: 'it was suspended', causes, isLasting: true }
    }
  }
  const error = notes.find(({ reason }) => scheduleErrors.has(reason))
  if (error !== undefined)
    return {
      hold: { text: `starts no Jobs for {}: ${error.message}` },
      obstacle: { reason: 'its schedule was invalid', causes: [lastChangeOf(cronJob, 'spec')], isLasting: true }
    }
  return notes.some(({ reason }) => reason === 'JobAlreadyActive') ? refusalOfActiveJob(cronJob, jobs) : undefined
}

/** Returns undefined unless an active Job forbids another one. */
export function refusalOfActiveJob(cronJob: CronJob, jobs: readonly Job[]): Refusal | undefined {
  const [active] = cronJob.status?.active ?? []
  if (active === undefined || cronJob.spec.concurrencyPolicy !== 'Forbid') return undefined
  const job = objectOf(resources.jobs, { namespace: cronJob.metadata.namespace ?? '', name: active.name ?? '' })
  const known = jobs.find(({ metadata }) => metadata.uid === active.uid)
  return {
    hold: {
      text: `starts no Job for {} while ${nameInSentence(job)} runs, because the concurrencyPolicy is Forbid`,
      waitsFor: [job]
    },
    obstacle: {
      reason: `${nameInSentence(job)} was still active under the concurrencyPolicy Forbid`,
      causes: known === undefined ? [] : [lastChangeOf(known)]
    }
  }
}

/** `task` is what has failed, as in `create a Job for`. */
export function refusalOfFailure(task: string, { message, causes = [] }: Failure): Refusal {
  const detail = withoutRejectedName(message)
  return {
    hold: { text: `cannot ${task} {}: ${detail}`, causes },
    obstacle: { reason: `it could not ${task} it (${detail})`, causes }
  }
}
