// Defines the CronJob kind, which creates Jobs on a schedule.

import type { Gates } from '../../feature-gates/index.js'
import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  byteLength,
  checkZoneName,
  column,
  type FieldError,
  formatLabelSelector,
  nameColumn,
  type ObjectMeta,
  type ObjectReference,
  wideColumn
} from '../../object/index.js'
import { containerCells, containerColumns } from '../apps/workload-validation.js'
import { warnOfPodNames } from '../core/pod-warnings.js'
import { defineKind, specChanged, statusSubresource } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { WarningCollector } from '../warnings.js'
import { validateSchedule } from './cron-schedule.js'
import { defaultJobTemplate, type JobSpec, warnOfJobSpec } from './job.js'
import { checkJobSpec } from './job-spec-validation.js'

export interface CronJob extends ApiObject {
  spec: CronJobSpec
  status?: { active?: ObjectReference[]; lastScheduleTime?: string; lastSuccessfulTime?: string }
}

export interface CronJobSpec {
  concurrencyPolicy?: string // Allow, Forbid, Replace
  failedJobsHistoryLimit?: number
  jobTemplate: { metadata?: ObjectMeta; spec: JobSpec }
  schedule: string
  startingDeadlineSeconds?: number
  successfulJobsHistoryLimit?: number
  suspend?: boolean
  timeZone?: string
}

export const cronJobKind: Kind<CronJob> = defineKind<CronJob>({
  ...names.cronJobs,
  allowsUnqualifiedFinalizers: 'status',
  subresources: [statusSubresource('CronJob')],
  defaults: defaultCronJob,
  generationChanged: specChanged,
  validate: validateCronJob,
  validateNew: validateNewCronJob,
  validateUpdate: ({ spec }, { spec: old }) => {
    const validator = new FieldValidator('spec')
    if (!hasZoneInSchedule(old)) checkNoZone(validator, spec)
    else if (hasZoneInSchedule(spec) && spec.timeZone !== undefined) {
      validator.invalid('schedule', spec.schedule, 'cannot use both timeZone field and TZ or CRON_TZ in schedule')
    }
    return validator.errors
  },
  warnings: (job, old) => {
    const warnings = new WarningCollector()
    if (old === undefined) warnOfPodNames(warnings, job.metadata.name)
    if (old === undefined || specChanged(job, old))
      warnings.within('spec.jobTemplate.spec', job.spec.jobTemplate.spec, warnOfJobSpec)
    return warnings.messages
  },
  columns: [
    nameColumn,
    column('Schedule', 'When it makes Jobs, in Cron format.'),
    column('Timezone', 'The time zone that the schedule is in.'),
    column('Suspend', 'Whether it makes none for now.', 'boolean'),
    column('Active', 'How many of its Jobs run.', 'integer'),
    column('Last Schedule', 'When it last made one.'),
    ageColumn,
    ...containerColumns,
    wideColumn('Selector', 'The labels of the pods that its Jobs run.')
  ],
  cells: ({ metadata, spec, status }, nowMs) => [
    metadata.name ?? '',
    spec.schedule ?? '',
    spec.timeZone ?? '<none>',
    spec.suspend === true ? 'True' : 'False',
    status?.active?.length ?? 0,
    status?.lastScheduleTime === undefined ? '<none>' : age(status.lastScheduleTime, nowMs),
    age(metadata.creationTimestamp, nowMs),
    ...containerCells(spec.jobTemplate.spec.template),
    formatLabelSelector(spec.jobTemplate.spec.selector)
  ]
})

const successfulJobsHistoryDefault = 3
const failedJobsHistoryDefault = 1

function defaultCronJob(job: CronJob): void {
  job.spec ??= {} as CronJobSpec
  job.status ??= {}
  const { spec } = job
  spec.jobTemplate ??= {} as CronJobSpec['jobTemplate']
  spec.jobTemplate.metadata ??= {}
  spec.jobTemplate.spec ??= {} as JobSpec
  defaultJobTemplate(spec.jobTemplate.spec)
  spec.concurrencyPolicy ||= 'Allow'
  spec.suspend ??= false
  spec.successfulJobsHistoryLimit ??= successfulJobsHistoryDefault
  spec.failedJobsHistoryLimit ??= failedJobsHistoryDefault
}

const concurrencyPolicies = ['Allow', 'Forbid', 'Replace']

function validateCronJob({ spec }: CronJob, gates?: Gates): readonly FieldError[] {
  const validator = new FieldValidator('spec', gates)
  if (!spec.schedule) validator.required('schedule')
  else {
    const error = validateSchedule(spec.schedule)
    if (error !== undefined) validator.invalid('schedule', spec.schedule, error)
  }
  validator.nonNegative('startingDeadlineSeconds', spec.startingDeadlineSeconds)
  checkTimeZone(validator, spec.timeZone)
  validator.oneOf('concurrencyPolicy', spec.concurrencyPolicy, concurrencyPolicies)
  validator.enter('jobTemplate.spec')
  const { spec: template } = spec.jobTemplate
  checkJobSpec(validator, template)
  if (template.selector !== undefined)
    validator.invalid('selector', template.selector, '`selector` will be auto-generated')
  if (template.manualSelector === true) validator.notSupported('manualSelector', true, ['nil', 'false'])
  validator.leave()
  validator.nonNegative('successfulJobsHistoryLimit', spec.successfulJobsHistoryLimit)
  validator.nonNegative('failedJobsHistoryLimit', spec.failedJobsHistoryLimit)
  return validator.errors
}

const nameBytesMax = 52 // A Job's name may have 63 characters, and consists of this name plus the scheduled time.

function validateNewCronJob({ metadata: { name = '' }, spec }: CronJob): readonly FieldError[] {
  const validator = new FieldValidator()
  validator.within('spec', spec, checkNoZone)
  if (byteLength(name) > nameBytesMax)
    validator.invalid('metadata.name', name, `must be no more than ${nameBytesMax} characters`)
  return validator.errors
}

const hasZoneInSchedule = ({ schedule }: CronJobSpec): boolean => (schedule ?? '').includes('TZ')

function checkNoZone(validator: FieldValidator, spec: CronJobSpec): void {
  if (!hasZoneInSchedule(spec)) return
  validator.invalid('schedule', spec.schedule, 'cannot use TZ or CRON_TZ in schedule, use timeZone field instead')
}

const zoneSegmentPattern = /^(?!-)[A-Za-z._0-9+-]{1,14}$/

function checkTimeZone(validator: FieldValidator, zone: string | undefined): void {
  if (zone === undefined) return
  if (zone === '') return validator.invalid('timeZone', zone, 'timeZone must be nil or non-empty string')
  const isPath = zone.split('/').every(part => part !== '.' && part !== '..' && zoneSegmentPattern.test(part))
  if (isPath && zone.toLowerCase() === 'local') {
    validator.invalid(
      'timeZone',
      zone,
      'timeZone must be an explicit time zone as defined in https://www.iana.org/time-zones'
    )
  }
  const error = isPath ? checkZoneName(zone) : `unknown time zone ${zone}`
  if (error !== undefined) validator.invalid('timeZone', zone, error)
}
