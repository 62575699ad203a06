// Says why a CronJob creates or deletes a Job, and what keeps it from starting one.

import { formatCount } from '../../../runtime/std/index.js'
import { type Hold, lastChangeOf, resources } from '../../client/index.js'
import type { CronJob, Job } from '../../kinds/index.js'
import { formatTime, isConditionTrue } from '../../object/index.js'
import { nameInSentence, objectOf, type Why } from '../reasons.js'
import type { CronJobEvent } from './cron-plan.js'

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

/** `notes` are the events of the CronJob's plan. */
export function holdOfCronJob(cronJob: CronJob, notes: readonly CronJobEvent[]): Hold | undefined {
  if (cronJob.spec.suspend === true)
    return { text: 'starts no Jobs for {}, because it is suspended', causes: [lastChangeOf(cronJob, 'suspended')] }
  const error = notes.find(({ reason }) => scheduleErrors.has(reason))
  if (error !== undefined) return { text: `starts no Jobs for {}: ${error.message}` }
  const [active] = cronJob.status?.active ?? []
  if (active === undefined || !notes.some(({ reason }) => reason === 'JobAlreadyActive')) return undefined
  const job = objectOf(resources.jobs, { namespace: cronJob.metadata.namespace ?? '', name: active.name ?? '' })
  return {
    text: `starts no Job for {} while ${nameInSentence(job)} runs, because the concurrencyPolicy is Forbid`,
    waitsFor: [job]
  }
}
