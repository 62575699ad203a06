// Defines the Job kind, which runs pods until enough of them have succeeded.

import { getOwn } from '../../../runtime/std/index.js'
import type { Gates } from '../../feature-gates/index.js'
import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  type Condition,
  cloneJson,
  column,
  dns1123LabelErrors,
  type FieldError,
  formatLabelSelector,
  humanDuration,
  immutableMessage,
  isConditionTrue,
  type LabelSelector,
  matchesLabels,
  nameColumn,
  parseTime,
  selectorOf,
  semanticEqual,
  wideColumn
} from '../../object/index.js'
import { containerCells, containerColumns } from '../apps/workload-validation.js'
import { defaultPodTemplate } from '../core/pod-defaults.js'
import type { PodTemplateSpec } from '../core/pod-spec-interfaces.js'
import { warnOfPodNames, warnOfTemplate } from '../core/pod-warnings.js'
import { defineKind, resetStatus, specChanged, statusSubresource } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { checkImmutable, int32Max } from '../validation.js'
import { WarningCollector } from '../warnings.js'
import { checkJobSpec, indexedMode } from './job-spec-validation.js'
import { validateJobStatus } from './job-status-validation.js'

export interface Job extends ApiObject {
  spec: JobSpec
  status?: JobStatus
}

export interface JobSpec {
  activeDeadlineSeconds?: number
  backoffLimit?: number
  backoffLimitPerIndex?: number
  completionMode?: string // Indexed, NonIndexed
  completions?: number
  managedBy?: string
  manualSelector?: boolean
  maxFailedIndexes?: number
  parallelism?: number
  podFailurePolicy?: { rules?: PodFailurePolicyRule[] }
  podReplacementPolicy?: string // Failed, TerminatingOrFailed
  selector?: LabelSelector
  successPolicy?: { rules?: SuccessPolicyRule[] }
  suspend?: boolean
  template: PodTemplateSpec
  ttlSecondsAfterFinished?: number
}

export interface PodFailurePolicyRule {
  action?: string // Count, FailIndex, FailJob, Ignore
  onExitCodes?: { containerName?: string; operator?: string; values?: number[] }
  onPodConditions?: PodConditionPattern[]
}

export interface PodConditionPattern {
  status?: string
  type?: string
}

export interface SuccessPolicyRule {
  succeededCount?: number
  succeededIndexes?: string
}

export interface JobStatus {
  active?: number
  completedIndexes?: string
  completionTime?: string
  conditions?: Condition[]
  failed?: number
  failedIndexes?: string
  ready?: number
  startTime?: string
  succeeded?: number
  terminating?: number
  uncountedTerminatedPods?: { failed?: string[]; succeeded?: string[] }
}

export const jobKind: Kind<Job> = defineKind<Job>({
  ...names.jobs,
  orphansDependents: true,
  orphanWarning:
    'child pods are preserved by default when jobs are deleted; set propagationPolicy=Background to remove them or set propagationPolicy=Orphan to suppress this warning',
  subresources: [statusSubresource('Job')],
  defaults: defaultJob,
  prepareForCreate: job => {
    resetStatus(job)
    if (job.spec.manualSelector !== true) generateSelector(job)
  },
  generationChanged: specChanged,
  validate: validateJob,
  validateUpdate: validateJobUpdate,
  validateStatusUpdate: validateJobStatus,
  warnings: (job, old) => {
    const warnings = new WarningCollector()
    if (old === undefined) warnOfPodNames(warnings, job.metadata.name)
    if (old === undefined || specChanged(job, old)) warnings.within('spec', job.spec, warnOfJobSpec)
    return warnings.messages
  },
  selectableFields: ['status.successful'],
  unsupportedFieldMessage: name => `field label ${JSON.stringify(name)} not supported for Job`,
  fields: ({ status }) => ({ 'status.successful': String(status?.succeeded ?? 0) }),
  columns: [
    nameColumn,
    column('Status', 'Status of the job.'),
    column('Completions', 'How many pods succeeded, of how many.'),
    column('Duration', 'Time required to complete the job.'),
    ageColumn,
    ...containerColumns,
    wideColumn('Selector', 'The labels of the pods it runs.')
  ],
  cells: (job, nowMs) => [
    job.metadata.name ?? '',
    statusOf(job),
    completionsOf(job),
    durationOf(job, nowMs),
    age(job.metadata.creationTimestamp, nowMs),
    ...containerCells(job.spec.template),
    formatLabelSelector(job.spec.selector)
  ]
})

// Defaults ----------------------------------------------------------------------------------------

const backoffLimit = 6

function defaultJob(job: Job): void {
  job.spec ??= {} as JobSpec
  job.status ??= {}
  const { metadata, spec } = job
  defaultJobTemplate(spec)
  if (spec.parallelism === undefined) spec.completions ??= 1
  spec.parallelism ??= 1
  spec.backoffLimit ??= spec.backoffLimitPerIndex === undefined ? backoffLimit : int32Max
  spec.completionMode ??= 'NonIndexed'
  spec.suspend ??= false
  spec.podReplacementPolicy ??= spec.podFailurePolicy === undefined ? 'TerminatingOrFailed' : 'Failed'
  spec.manualSelector ??= false
  // As in upstream, the Job shares the template's label map, so labels that are later generated for the template also
  // appear on the Job.
  const { labels } = spec.template.metadata ?? {}
  if (labels !== undefined && Object.keys(metadata?.labels ?? {}).length === 0)
    job.metadata = Object.assign(metadata ?? {}, { labels })
}

/** Applies the defaults that also apply to the Job template of a CronJob. */
export function defaultJobTemplate(spec: JobSpec): void {
  spec.template ??= { spec: { containers: [] } }
  defaultPodTemplate(spec.template)
  for (const { onPodConditions } of spec.podFailurePolicy?.rules ?? []) {
    for (const pattern of onPodConditions ?? []) pattern.status ||= 'True'
  }
}

const uidLabel = 'batch.kubernetes.io/controller-uid'
const nameLabel = 'batch.kubernetes.io/job-name'
const oldUidLabel = 'controller-uid'
const oldNameLabel = 'job-name'

const generatedLabels = ({ name = '', uid = '' }: Job['metadata']): Record<string, string> => ({
  [uidLabel]: uid,
  [nameLabel]: name,
  [oldUidLabel]: uid,
  [oldNameLabel]: name
})

/**
 * Generates labels and a selector that identify the Job's pods by its UID. Existing labels are kept, and validation
 * rejects them if their values differ.
 */
function generateSelector({ metadata, spec }: Job): void {
  spec.template.metadata ??= {}
  const labels = spec.template.metadata.labels ?? {}
  Object.assign(labels, { ...generatedLabels(metadata), ...labels })
  spec.template.metadata.labels = labels
  if (Object.keys(metadata.labels ?? {}).length === 0) metadata.labels = labels
  spec.selector ??= {}
  spec.selector.matchLabels = { [uidLabel]: metadata.uid ?? '', ...spec.selector.matchLabels }
}

// Validation --------------------------------------------------------------------------------------

function validateJob(job: Job, gates?: Gates): readonly FieldError[] {
  const validator = new FieldValidator('', gates)
  const { metadata, spec } = job
  const isExempt = metadata.resourceVersion !== undefined && validator.gates.has('JobSelectorCheckedOnlyOnCreate')
  if (spec.manualSelector !== true && spec.selector !== undefined && !isExempt) checkGeneratedSelector(validator, job)
  validator.within('spec', spec, checkJobSpec)
  if (spec.selector === undefined) validator.required('spec.selector')
  const errorCount = validator.errors.length
  validator.labelSelector('spec.selector', spec.selector)
  const { labels } = spec.template.metadata ?? {}
  const isSelectorValid = validator.errors.length === errorCount
  if (isSelectorValid && !matchesLabels(selectorOf(spec.selector), labels))
    validator.selectorMismatch('spec.template.metadata.labels', labels)
  if (spec.completionMode === indexedMode && (spec.completions ?? 0) > 0) {
    const hostname = `${metadata.name ?? ''}-${(spec.completions ?? 0) - 1}`
    if (dns1123LabelErrors(hostname).length > 0) {
      validator.invalid(
        'metadata.name',
        metadata.name ?? '',
        `will not able to create pod with invalid DNS label: ${hostname}`
      )
    }
  }
  return validator.errors
}

function checkGeneratedSelector(validator: FieldValidator, { metadata, spec }: Job): void {
  const expected = generatedLabels(metadata)
  const labels = spec.template.metadata?.labels ?? {}
  for (const [key, value] of Object.entries(expected)) {
    const path = `spec.template.metadata.labels[${key}]`
    if (!Object.hasOwn(labels, key)) validator.required(path, `must be '${value}'`)
    else if (getOwn(labels, key) !== value) validator.invalid(path, labels, `must be '${value}'`)
  }
  const selectorValidator = new FieldValidator()
  selectorValidator.labelSelector('spec.selector', spec.selector)
  if (selectorValidator.errors.length > 0) return // `validateJob` reports these.
  if (!matchesLabels(selectorOf(spec.selector), expected))
    validator.invalid('spec.selector', spec.selector, '`selector` not auto-generated')
}

function validateJobUpdate({ spec }: Job, { spec: old, status }: Job, gates?: Gates): readonly FieldError[] {
  const validator = new FieldValidator('spec', gates)
  if (spec.completionMode !== indexedMode) checkImmutable(validator, 'completions', spec.completions, old.completions)
  else if (
    spec.completions !== undefined &&
    spec.completions !== old.completions &&
    spec.completions !== spec.parallelism
  ) {
    validator.invalid('completions', spec.completions, 'can only be modified in tandem with spec.parallelism')
  }
  checkImmutable(validator, 'selector', spec.selector, old.selector)
  if (old.suspend === true) checkSuspendedTemplate(validator, spec.template, old.template, status ?? {})
  else checkImmutable(validator, 'template', spec.template, old.template)
  for (const name of [
    'completionMode',
    'podFailurePolicy',
    'backoffLimitPerIndex',
    'managedBy',
    'successPolicy'
  ] as const) {
    checkImmutable(validator, name, spec[name], old[name])
  }
  return validator.errors
}

/**
 * Depending on the feature gates, the scheduling directives and resources of a suspended Job may change while it has no
 * active pods, because queueing systems decide them late.
 */
function checkSuspendedTemplate(
  validator: FieldValidator,
  template: PodTemplateSpec,
  old: PodTemplateSpec,
  status: JobStatus
): void {
  const isNew = status.startTime === undefined
  const isIdle = (isNew || isConditionTrue(status.conditions, 'Suspended')) && !status.active
  const mayChangeScheduling = validator.gates.has('MutableSchedulingDirectivesForSuspendedJobs') ? isIdle : isNew
  const allowed = mayChangeScheduling ? withScheduling(old, template) : old
  if (!isIdle || !validator.gates.has('MutablePodResourcesForSuspendedJobs'))
    checkImmutable(validator, 'template', template, allowed)
  else if (!semanticEqual(withoutResources(template), withoutResources(allowed)))
    validator.invalid('template.spec', template.spec, immutableMessage)
}

function withoutResources({ spec }: PodTemplateSpec): object {
  const [containers, initContainers] = [spec.containers, spec.initContainers].map(list =>
    list?.map(({ resources: _, ...rest }) => rest)
  )
  return { ...spec, containers, initContainers }
}

function withScheduling(old: PodTemplateSpec, template: PodTemplateSpec): PodTemplateSpec {
  const merged = cloneJson(old)
  const { spec, metadata = {} } = template
  const { nodeAffinity: _mutable, ...affinity } = merged.spec.affinity ?? {}
  const nodeAffinity = spec.affinity?.nodeAffinity
  if (spec.affinity === undefined && Object.keys(affinity).length === 0) delete merged.spec.affinity
  else merged.spec.affinity = nodeAffinity === undefined ? affinity : { ...affinity, nodeAffinity }
  for (const name of ['nodeSelector', 'tolerations', 'schedulingGates'] as const) {
    if (spec[name] === undefined) delete merged.spec[name]
    else Object.assign(merged.spec, { [name]: spec[name] })
  }
  merged.metadata = { ...merged.metadata }
  for (const name of ['annotations', 'labels'] as const) {
    if (metadata[name] === undefined) delete merged.metadata[name]
    else merged.metadata[name] = metadata[name]
  }
  return merged
}

const indexesMax = 100_000
const parallelMax = 10_000

/** The collector must already be positioned at the spec. */
export function warnOfJobSpec(warnings: WarningCollector, spec: JobSpec): void {
  if (
    spec.completionMode === indexedMode &&
    (spec.completions ?? 0) > indexesMax &&
    (spec.parallelism ?? 0) > parallelMax
  ) {
    const text =
      'In Indexed Jobs with a number of completions higher than 10^5 and a parallelism higher than 10^4, Kubernetes might not be able to track completedIndexes when a big number of indexes fail'
    warnings.warn('', text)
  }
  warnings.within('template', spec.template, warnOfTemplate)
}

// Columns -----------------------------------------------------------------------------------------

function statusOf({ metadata, status }: Job): string {
  const is = (type: string): boolean => isConditionTrue(status?.conditions, type)
  if (is('Complete')) return 'Complete'
  if (is('Failed')) return 'Failed'
  if (metadata.deletionTimestamp !== undefined) return 'Terminating'
  if (is('Suspended')) return 'Suspended'
  return is('FailureTarget') ? 'FailureTarget' : 'Running'
}

function completionsOf({ spec, status }: Job): string {
  const succeeded = status?.succeeded ?? 0
  if (spec.completions !== undefined) return `${succeeded}/${spec.completions}`
  const { parallelism = 0 } = spec
  return parallelism > 1 ? `${succeeded}/1 of ${parallelism}` : `${succeeded}/1`
}

function durationOf({ status }: Job, nowMs: number): string {
  const startMs = parseTime(status?.startTime ?? '')
  if (startMs === undefined) return ''
  return humanDuration((parseTime(status?.completionTime ?? '') ?? nowMs) - startMs)
}
