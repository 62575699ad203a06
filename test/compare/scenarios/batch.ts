// Scenarios for the Job and CronJob controllers.

import type { ClusterScenarioContext } from '../cluster-scenario-context.js'
import type { Scenario } from '../scenario-context.js'
import { isGone, jobSpec, template } from './sample-objects.js'

const job = (image: string, spec: object = {}) => ({ metadata: { name: 'work' }, spec: jobSpec(image, spec) })
const hasCondition =
  (type: string) =>
  ({ status }: any): boolean =>
    status.conditions?.some((condition: any) => condition.type === type) === true

export const batchScenarios: readonly Scenario<ClusterScenarioContext>[] = [
  {
    name: 'job-complete',
    async play(s) {
      await s.post('jobs', job('succeeds', { completions: 3, parallelism: 2 }))
      await s.compareState('begun')
      await s.runPodsAndCompare('complete')
      await s.patch('jobs/work', { spec: { ttlSecondsAfterFinished: 0 } })
      await s.until('jobs/work', isGone)
      await s.runPodsAndCompare('the Job is deleted after its TTL')
    }
  },
  {
    name: 'job-indexed',
    async play(s) {
      const successPolicy = { rules: [{ succeededIndexes: '0-1' }] }
      await s.post(
        'jobs',
        job('succeeds', { completionMode: 'Indexed', completions: 2, parallelism: 2, successPolicy })
      )
      await s.compareState('begun')
      await s.runPodsAndCompare('complete')
    }
  },
  {
    name: 'job-failed',
    async play(s) {
      await s.post('jobs', job('fails', { backoffLimit: 0 }))
      await s.runPodsAndCompare('failed')
    }
  },
  {
    name: 'job-failed-indexes',
    async play(s) {
      await s.post(
        'jobs',
        job('fails', { completionMode: 'Indexed', completions: 2, parallelism: 2, backoffLimitPerIndex: 0 })
      )
      await s.runPodsAndCompare('failed')
    }
  },
  {
    name: 'job-failure-policy',
    async play(s) {
      const podFailurePolicy = { rules: [{ action: 'FailJob', onExitCodes: { operator: 'In', values: [42] } }] }
      await s.post('jobs', job('fails', { podFailurePolicy }))
      await s.runPodsAndCompare('failed')
    }
  },
  {
    name: 'job-deadline',
    async play(s) {
      await s.post('jobs', job('v1'))
      await s.runPodsAndCompare('running')
      await s.patch('jobs/work', { spec: { activeDeadlineSeconds: 1 } })
      await s.until('jobs/work', hasCondition('FailureTarget'))
      await s.compareState('its pod is deleted')
      await s.runPodsAndCompare('failed')
    }
  },
  {
    name: 'job-suspended',
    async play(s) {
      await s.post('jobs', job('v1', { suspend: true }))
      await s.compareState('suspended from the start')
      await s.patch('jobs/work', { spec: { suspend: false } })
      await s.runPodsAndCompare('resumed')
      await s.patch('jobs/work', { spec: { suspend: true } })
      await s.runPodsAndCompare('suspended')
    }
  },
  {
    name: 'job-refused',
    async play(s) {
      await s.post(
        'jobs',
        job('v1', { template: template('v1', { restartPolicy: 'Never', serviceAccountName: 'none' }) })
      )
      await s.compareState("the Job's pod is rejected")
    }
  },
  {
    name: 'cronjob',
    async play(s) {
      // The CronJob runs hourly, and its status is patched so that it has missed its last run.
      const schedule = `${(new Date().getUTCMinutes() + 58) % 60} * * * *`
      const jobTemplate = { metadata: { labels: { of: 'job' }, annotations: { a: 'b' } }, spec: jobSpec('succeeds') }
      await s.post('cronjobs', {
        metadata: { name: 'hourly' },
        spec: { schedule, timeZone: 'UTC', suspend: true, jobTemplate }
      })
      await s.patch('cronjobs/hourly/status', {
        status: { lastScheduleTime: new Date(Date.now() - 5 * 3_600_000).toISOString() }
      })
      await s.compareState('suspended')
      await s.patch('cronjobs/hourly', { spec: { suspend: false } })
      await s.compareState('resumed')
      await s.runPodsAndCompare('its Job is complete')
      await s.patch('cronjobs/hourly', { spec: { successfulJobsHistoryLimit: 0 } })
      await s.runPodsAndCompare('without history')
    }
  }
]
