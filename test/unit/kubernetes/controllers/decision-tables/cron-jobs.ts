// Tests when CronJobs run, and which finished Jobs they keep.

import t from 'tap'
import {
  buildJob,
  jobsOverHistoryLimit,
  planCronJob
} from '../../../../../lib/kubernetes/controllers/cron-job/cron-plan.js'
import { nextRunMs } from '../../../../../lib/kubernetes/controllers/cron-job/next-run.js'
import { type CronJob, type Job, parseSchedule } from '../../../../../lib/kubernetes/kinds/index.js'
import { formatTime, parseTime } from '../../../../../lib/kubernetes/object/index.js'

const utcMs = (text: string): number => parseTime(`${text}Z`) as number

t.test('the next run time follows the cron schedule and the time zone', async t => {
  const table: [schedule: string, zone: string, after: string, next: string | undefined][] = [
    ['* * * * *', '', '2026-01-01T00:00:30', '2026-01-01T00:01:00'],
    ['* * * * *', '', '2026-01-01T00:01:00', '2026-01-01T00:02:00'],
    ['*/15 * * * *', '', '2026-01-01T00:46:00', '2026-01-01T01:00:00'],
    ['30 2 * * *', '', '2026-01-01T03:00:00', '2026-01-02T02:30:00'],
    ['0 0 29 2 *', '', '2026-01-01T00:00:00', '2028-02-29T00:00:00'],
    ['0 0 31 2 *', '', '2026-01-01T00:00:00', undefined],
    ['0 9 * * mon-fri', '', '2026-01-02T10:00:00', '2026-01-05T09:00:00'],
    ['0 0 13 * fri', '', '2026-01-03T00:00:00', '2026-01-09T00:00:00'],
    ['0 0 */2 * fri', '', '2026-01-03T00:00:00', '2026-01-05T00:00:00'],
    ['@monthly', '', '2026-01-03T00:00:00', '2026-02-01T00:00:00'],
    ['@weekly', '', '2026-01-03T00:00:00', '2026-01-04T00:00:00'],
    ['@every 90s', '', '2026-01-03T00:00:10.5', '2026-01-03T00:01:40'],
    ['0 9 * * *', 'Europe/Berlin', '2026-01-03T00:00:00', '2026-01-03T08:00:00'],
    ['0 9 * * *', 'Europe/Berlin', '2026-07-03T00:00:00', '2026-07-03T07:00:00'],
    ['0 9 * * *', 'Asia/Kolkata', '2026-01-03T04:00:00', '2026-01-04T03:30:00'],
    // Daylight saving time skips 02:30 on March 29.
    ['30 2 * * *', 'Europe/Berlin', '2026-03-28T12:00:00', '2026-03-30T00:30:00'],
    // 02:30 occurs twice when daylight saving time ends.
    ['30 2 * * *', 'Europe/Berlin', '2026-10-25T00:30:00', '2026-10-25T01:30:00'],
    ['0 0 * * sun', 'America/New_York', '2026-11-01T05:00:00', '2026-11-08T05:00:00']
  ]
  for (const [text, zone, after, next] of table) {
    const schedule = parseSchedule(text)
    if (typeof schedule === 'string') throw new Error(schedule)
    const nextMs = nextRunMs(schedule, zone, utcMs(after))
    t.equal(nextMs === undefined ? undefined : formatTime(nextMs).slice(0, -1), next, `${text} ${zone} after ${after}`)
  }
})

const cronJob = (spec: Partial<CronJob['spec']> = {}, status: CronJob['status'] = {}): CronJob => ({
  apiVersion: 'batch/v1',
  kind: 'CronJob',
  metadata: { name: 'c', namespace: 'default', uid: 'u', creationTimestamp: '2026-01-01T10:00:30Z' },
  spec: { schedule: '0 * * * *', jobTemplate: { spec: { template: { spec: { containers: [] } } } }, ...spec },
  status
})

t.test('a CronJob starts a Job only when one is due and allowed', async t => {
  const active = [{ name: 'x', uid: 'x' }]
  const last = { lastScheduleTime: '2026-01-01T11:00:00Z' }
  const table: [
    what: string,
    CronJob,
    now: string,
    start: string | undefined,
    next: string | undefined,
    reason?: string
  ][] = [
    ['no Job starts before the scheduled time', cronJob(), '10:59:59', undefined, '11:00:00'],
    ['now', cronJob(), '11:00:00', '11:00:00', '12:00:00'],
    ['a Job starts late if there is no deadline', cronJob(), '11:20:00', '11:00:00', '12:00:00'],
    ['a scheduled time runs only once', cronJob({}, last), '11:20:00', undefined, '12:00:00'],
    ['only the latest missed time runs', cronJob(), '14:20:00', '14:00:00', '15:00:00'],
    [
      'too many missed times cause a warning',
      cronJob({ schedule: '* * * * *' }),
      '18:20:05',
      '18:20:00',
      '18:21:00',
      'TooManyMissedTimes'
    ],
    [
      'an irregular schedule, hours after its last scheduled time',
      cronJob({ schedule: '*/10 11 * * *' }),
      '18:00:00',
      undefined,
      '11:00:00'
    ],
    [
      'an irregular schedule, minutes after its last scheduled time',
      cronJob({ schedule: '*/10 11 * * *' }),
      '11:55:00',
      '11:50:00',
      '11:00:00'
    ],
    [
      'no Job starts after the starting deadline',
      cronJob({ startingDeadlineSeconds: 60 }),
      '11:20:00',
      undefined,
      '12:00:00'
    ],
    [
      'a Job starts within the starting deadline',
      cronJob({ startingDeadlineSeconds: 60 }),
      '11:00:30',
      '11:00:00',
      '12:00:00'
    ],
    ['a suspended CronJob starts no Job', cronJob({ suspend: true }), '11:00:00', undefined, undefined],
    [
      'the Forbid policy waits for the active Job',
      cronJob({ concurrencyPolicy: 'Forbid' }, { active }),
      '11:00:00',
      undefined,
      '12:00:00',
      'JobAlreadyActive'
    ],
    ['concurrent Jobs are allowed by default', cronJob({}, { active }), '11:00:00', '11:00:00', '12:00:00'],
    [
      'an active Job is not started again if lastScheduleTime is missing',
      cronJob({}, { active: [{ name: 'c-29454420' }] }),
      '11:00:00',
      undefined,
      '12:00:00'
    ],
    [
      'a schedule that never fires is invalid',
      cronJob({ schedule: '0 0 31 2 *' }),
      '11:00:00',
      undefined,
      undefined,
      'InvalidSchedule'
    ],
    [
      'a time zone that an earlier release accepted still works',
      cronJob({ timeZone: 'PST' }),
      '11:00:00',
      '11:00:00',
      '12:00:00'
    ],
    [
      'an unknown time zone is reported',
      cronJob({ timeZone: 'Europe/Nowhere' }),
      '11:00:00',
      undefined,
      undefined,
      'UnknownTimeZone'
    ],
    ['an @every schedule that is not due yet', cronJob({ schedule: '@every 7m' }), '10:05:00', undefined, '10:07:30'],
    ['an @every schedule that is due', cronJob({ schedule: '@every 7m' }), '10:08:00', '10:07:30', '10:14:30']
  ]
  const timeOfDay = (ms: number | undefined): string | undefined =>
    ms === undefined ? undefined : formatTime(ms).slice(11, 19)
  for (const [title, input, now, start, next, reason] of table) {
    const plan = planCronJob(input, utcMs(`2026-01-01T${now}`))
    t.strictSame(
      [timeOfDay(plan.startMs), timeOfDay(plan.nextSyncMs), plan.notes[0]?.reason],
      [start, next, reason],
      title
    )
  }
  t.hasStrict(buildJob(cronJob({ timeZone: 'Asia/Kolkata' }), utcMs('2026-01-01T11:00:00')).metadata, {
    name: 'c-29454420',
    annotations: { 'batch.kubernetes.io/cronjob-scheduled-timestamp': '2026-01-01T16:30:00+05:30' },
    ownerReferences: [{ kind: 'CronJob' }]
  })
})

t.test('the oldest finished Jobs beyond the history limits are deleted', async t => {
  const finishedJob = (name: string, type: string, startTime: string): Job => ({
    ...(buildJob(cronJob(), 0) as Job),
    metadata: { name },
    status: { startTime: `2026-01-01T${startTime}:00Z`, conditions: [{ type, status: 'True' }] }
  })
  const jobs = [
    finishedJob('c', 'Complete', '12:00'),
    finishedJob('a', 'Complete', '10:00'),
    finishedJob('b', 'Complete', '11:00'),
    finishedJob('f', 'Failed', '09:00')
  ]
  const surplus = (spec: Partial<CronJob['spec']>): string =>
    jobsOverHistoryLimit(cronJob(spec), jobs)
      .map(({ metadata }) => metadata.name)
      .join('')
  t.equal(surplus({ successfulJobsHistoryLimit: 1, failedJobsHistoryLimit: 1 }), 'ab')
  t.equal(surplus({ successfulJobsHistoryLimit: 3, failedJobsHistoryLimit: 0 }), 'f')
  t.equal(surplus({}), '')
})

t.test('the plan of a CronJob lists the runs that can no longer start', async t => {
  const at = (time: string): number => utcMs(`2026-01-01T${time}`)
  const missedOf = (spec: Partial<CronJob['spec']>, now: string, settled = '00:00:00') => {
    const input = {
      metadata: { name: 'c', creationTimestamp: '2026-01-01T09:30:00Z' },
      spec: { schedule: '0 * * * *', ...spec }
    } as CronJob
    const { missed } = planCronJob(input, at(now), at(settled))
    const timeOf = (ms: number): string => formatTime(ms).slice(11, 16)
    return missed && `${timeOf(missed.firstMs)}-${timeOf(missed.lastMs)}${missed.isPastDeadline ? ' late' : ''}`
  }
  t.equal(missedOf({}, '10:59:00'), undefined)
  t.equal(missedOf({}, '13:10:00'), '10:00-12:00')
  t.equal(missedOf({}, '13:10:00', '11:00:00'), '12:00-12:00')
  t.equal(missedOf({ startingDeadlineSeconds: 60 }, '10:00:30'), undefined)
  t.equal(missedOf({ startingDeadlineSeconds: 60 }, '13:10:00'), '10:00-13:00 late')
  t.equal(missedOf({ schedule: '0,5 10,15 * * *', startingDeadlineSeconds: 60 }, '14:00:00'), '10:00-10:05 late')
  t.equal(missedOf({ schedule: '@every 1h' }, '13:10:00'), '10:30-11:30')
})
