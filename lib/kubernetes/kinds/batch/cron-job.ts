// Defines the CronJob kind, which creates Jobs on a schedule.

import type { Gates } from '../../gates/index.js'
import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  byteLength,
  column,
  type FieldError,
  formatLabelSelector,
  nameColumn,
  type ObjectMeta,
  type ObjectReference,
  wideColumn,
  zoneNameFault
} from '../../object/index.js'
import { containerCells, containerColumns } from '../apps/workload-validation.js'
import { warnOfPodNames } from '../core/pod-warnings.js'
import { defineKind, specChanged, statusSubresource } from '../definition.js'
import { Faults } from '../faults.js'
import type { Kind } from '../kind.js'
import { Warnings } from '../warnings.js'
import { defaultJobTemplate, type JobSpec, warnOfJobSpec } from './job.js'
import { checkJobSpec } from './job-rules.js'
import { scheduleFault } from './schedule.js'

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
  anyFinalizer: 'status',
  subresources: [statusSubresource('CronJob')],
  defaults: defaultCronJob,
  generationChanged: specChanged,
  validate: validateCronJob,
  validateNew: validateNewCronJob,
  validateUpdate: ({ spec }, { spec: old }) => {
    const faults = new Faults('spec')
    if (!namesZone(old)) checkNoZone(faults, spec)
    else if (namesZone(spec) && spec.timeZone !== undefined) {
      faults.invalid('schedule', spec.schedule, 'cannot use both timeZone field and TZ or CRON_TZ in schedule')
    }
    return faults.errors
  },
  warnings: (job, old) => {
    const warnings = new Warnings()
    if (old === undefined) warnOfPodNames(warnings, job.metadata.name)
    if (old === undefined || specChanged(job, old)) warnings.within('spec.jobTemplate.spec', job.spec.jobTemplate.spec, warnOfJobSpec)
    return warnings.texts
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

const succeededMax = 3
const failedMax = 1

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
  spec.successfulJobsHistoryLimit ??= succeededMax
  spec.failedJobsHistoryLimit ??= failedMax
}

const concurrencyPolicies = ['Allow', 'Forbid', 'Replace']

function validateCronJob({ spec }: CronJob, gates?: Gates): readonly FieldError[] {
  const faults = new Faults('spec', gates)
  if (!spec.schedule) faults.required('schedule')
  else {
    const fault = scheduleFault(spec.schedule)
    if (fault !== undefined) faults.invalid('schedule', spec.schedule, fault)
  }
  faults.nonNegative('startingDeadlineSeconds', spec.startingDeadlineSeconds)
  checkTimeZone(faults, spec.timeZone)
  faults.oneOf('concurrencyPolicy', spec.concurrencyPolicy, concurrencyPolicies)
  faults.enter('jobTemplate.spec')
  const { spec: template } = spec.jobTemplate
  checkJobSpec(faults, template)
  if (template.selector !== undefined) faults.invalid('selector', template.selector, '`selector` will be auto-generated')
  if (template.manualSelector === true) faults.notSupported('manualSelector', true, ['nil', 'false'])
  faults.leave()
  faults.nonNegative('successfulJobsHistoryLimit', spec.successfulJobsHistoryLimit)
  faults.nonNegative('failedJobsHistoryLimit', spec.failedJobsHistoryLimit)
  return faults.errors
}

const nameBytesMax = 52 // A Job's name may have 63 characters, and consists of this name plus the scheduled time.

function validateNewCronJob({ metadata: { name = '' }, spec }: CronJob): readonly FieldError[] {
  const faults = new Faults()
  faults.within('spec', spec, checkNoZone)
  if (byteLength(name) > nameBytesMax) faults.invalid('metadata.name', name, `must be no more than ${nameBytesMax} characters`)
  return faults.errors
}

const namesZone = ({ schedule }: CronJobSpec): boolean => (schedule ?? '').includes('TZ')

function checkNoZone(faults: Faults, spec: CronJobSpec): void {
  if (!namesZone(spec)) return
  faults.invalid('schedule', spec.schedule, 'cannot use TZ or CRON_TZ in schedule, use timeZone field instead')
}

const zonePart = /^(?!-)[A-Za-z._0-9+-]{1,14}$/

function checkTimeZone(faults: Faults, zone: string | undefined): void {
  if (zone === undefined) return
  if (zone === '') return faults.invalid('timeZone', zone, 'timeZone must be nil or non-empty string')
  const isPath = zone.split('/').every(part => part !== '.' && part !== '..' && zonePart.test(part))
  if (isPath && zone.toLowerCase() === 'local') {
    faults.invalid('timeZone', zone, 'timeZone must be an explicit time zone as defined in https://www.iana.org/time-zones')
  }
  const fault = isPath ? zoneNameFault(zone) : `unknown time zone ${zone}`
  if (fault !== undefined) faults.invalid('timeZone', zone, fault)
}
