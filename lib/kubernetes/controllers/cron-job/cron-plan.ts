// Pure functions that decide whether a CronJob should create a Job now, and when to sync it next. They follow
// upstream's cronjob/utils.go.

import { type CronJob, type CronSchedule, type Job, parseSchedule } from '../../kinds/index.js'
import { controllerReference, formatTime, parseTime, zoneOffsetMinutes } from '../../object/index.js'
import { compareText, createdMs } from '../pods/pod-status-predicates.js'
import { nextRunMs } from './next-run.js'

export interface CronPlan {
  readonly startMs?: number // The scheduled time of the Job to create. It may be in the past.
  /** The time of the next sync, or undefined if no sync is needed until the CronJob changes. */
  readonly nextSyncMs?: number
  readonly notes: readonly CronJobEvent[]
  /** The runs after `settledMs` that were due, and that can no longer start. */
  readonly missed?: MissedRuns | undefined
}

export interface MissedRuns {
  readonly firstMs: number
  readonly lastMs: number
  /** Whether the last one is past its starting deadline. Otherwise a later run has taken its place. */
  readonly isPastDeadline: boolean
}

export interface CronJobEvent {
  readonly type: 'Normal' | 'Warning'
  readonly reason: string
  readonly message: string
}

const warning = (reason: string, message: string): CronJobEvent => ({ type: 'Warning', reason, message })
const nextScheduleDeltaMs = 100 // Upstream adds the same delay to tolerate clock skew.
const missedMax = 100

/** The runs up to `settledMs` do not count as missed. It does not affect which run starts. */
export function planCronJob(cronJob: CronJob, nowMs: number, settledMs = 0): CronPlan {
  const { spec, status, metadata } = cronJob
  const idlePlan = (...events: readonly CronJobEvent[]): CronPlan => ({ notes: events })
  const schedule = parseSchedule(spec.schedule)
  if (typeof schedule === 'string')
    return idlePlan(warning('UnparseableSchedule', `unparseable schedule: "${spec.schedule}" : ${schedule}`))
  const zone = spec.timeZone ?? ('zone' in schedule ? schedule.zone : undefined) ?? ''
  if (zoneOffsetMinutes(zone, nowMs) === undefined) {
    return idlePlan(warning('UnknownTimeZone', `invalid timeZone: "${zone}": unknown time zone ${zone}`))
  }
  if (spec.suspend === true || metadata.deletionTimestamp !== undefined) return idlePlan()
  const nextRunAfter = (ms: number): number | undefined => nextRunMs(schedule, zone, ms)
  if (nextRunAfter(nowMs) === undefined) {
    return idlePlan(
      warning(
        'InvalidSchedule',
        `invalid schedule: ${spec.schedule} : time difference between two schedules is less than 1 second`
      )
    )
  }
  const sinceMs = parseTime(status?.lastScheduleTime ?? '') ?? createdMs(cronJob)
  const deadlineMs =
    spec.startingDeadlineSeconds === undefined ? Number.NEGATIVE_INFINITY : nowMs - spec.startingDeadlineSeconds * 1000
  const { startMs, missed } = findMostRecentRun(nextRunAfter, Math.max(sinceMs, deadlineMs), nowMs)
  // `@every` counts from the last run, not from now.
  const followingRunMs = nextRunAfter(startMs ?? sinceMs) ?? nowMs
  const next = {
    nextSyncMs: (followingRunMs > nowMs ? followingRunMs : (nextRunAfter(nowMs) as number)) + nextScheduleDeltaMs,
    missed: findMissedRuns(schedule, zone, Math.max(sinceMs, settledMs), deadlineMs, startMs)
  }
  if (startMs === undefined) return { ...next, notes: [] }
  const tooManyMissedMessage =
    'too many missed start times. Set or decrease .spec.startingDeadlineSeconds or check clock skew'
  const events = missed > missedMax ? [warning('TooManyMissedTimes', tooManyMissedMessage)] : []
  const isAlreadyStarted =
    formatTime(startMs) === status?.lastScheduleTime ||
    (status?.active ?? []).some(({ name }) => name === jobName(cronJob, startMs))
  if (isAlreadyStarted) return { ...next, notes: events }
  if (spec.concurrencyPolicy === 'Forbid' && (status?.active ?? []).length > 0) {
    const message = 'Not starting job because prior execution is running and concurrency policy is Forbid'
    return { ...next, notes: [...events, { type: 'Normal', reason: 'JobAlreadyActive', message }] }
  }
  return { ...next, startMs, notes: events }
}

/** `startMs` is the run that can still start, if there is one. */
function findMissedRuns(
  schedule: CronSchedule | { readonly everyMs: number },
  zone: string,
  fromMs: number,
  deadlineMs: number,
  startMs: number | undefined
): MissedRuns | undefined {
  const nextRunAfter = (ms: number): number | undefined => nextRunMs(schedule, zone, ms)
  const toMs = startMs === undefined ? deadlineMs : startMs - 1
  const firstMs = nextRunAfter(fromMs)
  if (firstMs === undefined || firstMs > toMs) return undefined
  const lastMs =
    'everyMs' in schedule ? toMs - ((toMs - firstMs) % schedule.everyMs) : findLastRun(nextRunAfter, firstMs, toMs)
  return { firstMs, lastMs, isPastDeadline: lastMs <= deadlineMs }
}

/** Bisects the time between a run and `toMs`, so that a long outage costs little, and any schedule is exact. */
function findLastRun(nextRunAfter: (ms: number) => number | undefined, firstMs: number, toMs: number): number {
  let lastMs = firstMs
  let endMs = toMs
  while (lastMs < endMs) {
    const middleMs = Math.floor((lastMs + endMs) / 2)
    const runMs = nextRunAfter(middleMs)
    if (runMs !== undefined && runMs <= toMs) lastMs = runMs
    else endMs = middleMs
  }
  return lastMs
}

/**
 * Returns the most recent run that is due, and an estimate of how many runs are due. Like upstream, this assumes that
 * all intervals are as long as the first, and searches only the last two. An irregular schedule therefore does not
 * catch up on a run that was missed long ago.
 */
function findMostRecentRun(
  nextRunAfter: (ms: number) => number | undefined,
  fromMs: number,
  nowMs: number
): { readonly startMs?: number; readonly missed: number } {
  const firstMs = nextRunAfter(fromMs)
  if (firstMs === undefined || firstMs > nowMs) return { missed: 0 }
  const intervalMs = (nextRunAfter(firstMs) ?? Number.POSITIVE_INFINITY) - firstMs
  const missed = Math.floor((nowMs - firstMs) / Math.max(1000, intervalMs)) + 1
  if (missed === 1) return { startMs: firstMs, missed }
  let startMs: number | undefined
  for (
    let ms = nextRunAfter(firstMs + (missed - 2) * intervalMs);
    ms !== undefined && ms <= nowMs;
    ms = nextRunAfter(ms)
  )
    startMs = ms
  return startMs === undefined ? { missed } : { startMs, missed }
}

/** Derives the Job's name from its scheduled time, so that the same run cannot be created twice. */
export const jobName = ({ metadata }: CronJob, startMs: number): string =>
  `${metadata.name}-${Math.floor(startMs / 60_000)}`

export function buildJob(cronJob: CronJob, startMs: number): Omit<Job, 'apiVersion' | 'kind'> {
  const { metadata = {}, spec } = cronJob.spec.jobTemplate
  const offset = zoneOffsetMinutes(cronJob.spec.timeZone ?? '', startMs) ?? 0
  return {
    metadata: {
      name: jobName(cronJob, startMs),
      namespace: cronJob.metadata.namespace ?? '',
      ...(metadata.labels === undefined ? {} : { labels: metadata.labels }),
      annotations: {
        ...metadata.annotations,
        'batch.kubernetes.io/cronjob-scheduled-timestamp': formatZonedTime(startMs, offset)
      },
      ownerReferences: [controllerReference(cronJob)]
    },
    spec
  }
}

function formatZonedTime(ms: number, offsetMinutes: number): string {
  const local = formatTime(ms + offsetMinutes * 60_000)
  if (offsetMinutes === 0) return local
  const padTwoDigits = (value: number): string => String(value).padStart(2, '0')
  const minutes = Math.abs(offsetMinutes)
  return `${local.slice(0, -1)}${offsetMinutes < 0 ? '-' : '+'}${padTwoDigits(Math.floor(minutes / 60))}:${padTwoDigits(minutes % 60)}`
}

/** Returns the oldest completed Jobs and the oldest failed Jobs, as many as exceed each history limit. */
export function jobsOverHistoryLimit({ spec }: CronJob, jobs: readonly Job[]): readonly Job[] {
  const surplus = (type: string, limit = jobs.length): readonly Job[] => {
    const finished = jobs.filter(({ status }) =>
      status?.conditions?.some(condition => condition.type === type && condition.status === 'True')
    )
    const startedMs = ({ status }: Job): number => parseTime(status?.startTime ?? '') ?? Number.POSITIVE_INFINITY
    return finished
      .sort((a, b) => startedMs(a) - startedMs(b) || compareText(a.metadata.name, b.metadata.name))
      .slice(0, Math.max(0, finished.length - limit))
  }
  return [...surplus('Complete', spec.successfulJobsHistoryLimit), ...surplus('Failed', spec.failedJobsHistoryLimit)]
}
