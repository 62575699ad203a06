// Defines the DaemonSet kind, which runs one pod on every eligible node.
//
// The template generation is a field of upstream's internal type, and clients see it as an annotation.

import type { Gates } from '../../feature-gates/index.js'
import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  type Condition,
  column,
  type FieldError,
  formatLabelSelector,
  type IntOrString,
  type LabelSelector,
  nameColumn,
  semanticEqual,
  templatesEqual,
  wideColumn
} from '../../object/index.js'
import { defaultPodTemplate } from '../core/pod-defaults.js'
import type { PodTemplateSpec } from '../core/pod-spec-interfaces.js'
import { workloadWarnings } from '../core/pod-warnings.js'
import { defineKind, keepAllButStatus, keepStatus, specChanged, statusSubresource } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import {
  checkAtMost100Percent,
  checkCountOrPercent,
  checkNotDecremented,
  intOrPercentValue,
  validateImmutable
} from '../validation.js'
import {
  checkSelectorAndTemplate,
  containerCells,
  containerColumns,
  toInternalStrategy
} from './workload-validation.js'

export interface DaemonSet extends ApiObject {
  spec: DaemonSetSpec
  status?: DaemonSetStatus
}

export interface DaemonSetSpec {
  minReadySeconds?: number
  revisionHistoryLimit?: number
  selector: LabelSelector
  template: PodTemplateSpec
  updateStrategy?: DaemonSetUpdateStrategy
}

export interface DaemonSetUpdateStrategy {
  type?: string // OnDelete, RollingUpdate
  rollingUpdate?: { maxSurge?: IntOrString; maxUnavailable?: IntOrString }
}

export interface DaemonSetStatus {
  collisionCount?: number
  conditions?: Condition[]
  currentNumberScheduled: number
  desiredNumberScheduled: number
  numberAvailable?: number
  numberMisscheduled: number
  numberReady: number
  numberUnavailable?: number
  observedGeneration?: number
  updatedNumberScheduled?: number
}

const emptyStatus = (): DaemonSetStatus => ({
  currentNumberScheduled: 0,
  numberMisscheduled: 0,
  desiredNumberScheduled: 0,
  numberReady: 0
})

export const daemonSetKind: Kind<DaemonSet> = defineKind<DaemonSet>({
  ...names.daemonSets,
  subresources: [statusSubresource('DaemonSet')],
  defaults: defaultDaemonSet,
  prepareForCreate: set => {
    set.status = emptyStatus()
    setTemplateGeneration(set, Math.max(1, templateGeneration(set)))
  },
  prepareForUpdate: (set, old) => {
    keepStatus(set, old)
    setTemplateGeneration(
      set,
      templateGeneration(old) + (templatesEqual(set.spec.template, old.spec.template, 'semantic') ? 0 : 1)
    )
  },
  prepareForStatusUpdate: (set, old) => {
    keepAllButStatus(set, old)
    // Upstream stores this number in the spec, so a status update cannot change it.
    setTemplateGeneration(set, templateGeneration(old))
  },
  generationChanged: specChanged,
  validate: validateDaemonSet,
  validateUpdate: (set, old) => validateImmutable('spec.selector', set.spec.selector, old.spec.selector),
  validateStatusUpdate: validateDaemonSetStatus,
  warnings: (set, old) =>
    old !== undefined && semanticEqual(set.spec.template, old.spec.template)
      ? []
      : workloadWarnings(undefined, set.spec.template, false),
  columns: [
    nameColumn,
    column('Desired', 'How many nodes should run its pod.', 'integer'),
    column('Current', 'How many of them do.', 'integer'),
    column('Ready', 'How many of those pods are ready.', 'integer'),
    column('Up-to-date', 'How many are of the newest template.', 'integer'),
    column('Available', 'How many have been ready for long enough.', 'integer'),
    column('Node Selector', 'The labels of nodes that run its pod.'),
    ageColumn,
    ...containerColumns,
    wideColumn('Selector', 'The labels of the pods it keeps.')
  ],
  cells: ({ metadata, spec, status = emptyStatus() }, nowMs) => [
    metadata.name ?? '',
    status.desiredNumberScheduled ?? 0,
    status.currentNumberScheduled ?? 0,
    status.numberReady ?? 0,
    status.updatedNumberScheduled ?? 0,
    status.numberAvailable ?? 0,
    formatLabelSelector({ matchLabels: spec.template.spec.nodeSelector ?? {} }),
    age(metadata.creationTimestamp, nowMs),
    ...containerCells(spec.template),
    formatLabelSelector(spec.selector)
  ]
})

const revisionHistoryLimit = 10

function defaultDaemonSet(set: DaemonSet): void {
  set.spec ??= {} as DaemonSetSpec
  set.status ??= emptyStatus()
  const { spec } = set
  spec.template ??= { spec: { containers: [] } }
  defaultPodTemplate(spec.template)
  spec.updateStrategy ??= {}
  spec.updateStrategy.type ||= 'RollingUpdate'
  if (spec.updateStrategy.type === 'RollingUpdate') {
    spec.updateStrategy.rollingUpdate ??= {}
    spec.updateStrategy.rollingUpdate.maxUnavailable ??= 1
    spec.updateStrategy.rollingUpdate.maxSurge ??= 0
  }
  spec.revisionHistoryLimit ??= revisionHistoryLimit
  // Upstream converts the annotation to an integer field and back, so a manifest without it gets the value 0.
  if (set.metadata.annotations?.[generationAnnotation] === undefined) setTemplateGeneration(set, 0)
}

const generationAnnotation = 'deprecated.daemonset.template.generation'

function templateGeneration({ metadata }: DaemonSet): number {
  const text = metadata.annotations?.[generationAnnotation] ?? ''
  return /^\d{1,15}$/.test(text) ? Number(text) : 0
}

function setTemplateGeneration({ metadata }: DaemonSet, generation: number): void {
  metadata.annotations = { ...metadata.annotations, [generationAnnotation]: String(generation) }
}

function validateDaemonSet({ spec }: DaemonSet, gates?: Gates): readonly FieldError[] {
  const validator = new FieldValidator('spec', gates)
  checkSelectorAndTemplate(validator, spec.selector, spec.template, 'DaemonSet')
  validator.nonNegative('minReadySeconds', spec.minReadySeconds)
  validator.within('updateStrategy', spec.updateStrategy, checkUpdateStrategy)
  validator.nonNegative('revisionHistoryLimit', spec.revisionHistoryLimit)
  return validator.errors
}

function checkUpdateStrategy(validator: FieldValidator, { type = '', rollingUpdate }: DaemonSetUpdateStrategy): void {
  if (type === 'OnDelete') return
  if (type !== 'RollingUpdate') {
    return validator.notSupported('', toInternalStrategy({ type, rollingUpdate }), ['RollingUpdate', 'OnDelete'])
  }
  const { maxUnavailable, maxSurge } = rollingUpdate ?? {}
  validator.enter('rollingUpdate')
  checkCountOrPercent(validator, 'maxUnavailable', maxUnavailable)
  checkCountOrPercent(validator, 'maxSurge', maxSurge)
  checkAtMost100Percent(validator, 'maxUnavailable', maxUnavailable)
  checkAtMost100Percent(validator, 'maxSurge', maxSurge)
  const isUnavailable = intOrPercentValue(maxUnavailable) !== 0
  const isSurging = intOrPercentValue(maxSurge) !== 0
  if (isUnavailable && isSurging)
    validator.invalid('maxSurge', maxSurge, 'may not be set when maxUnavailable is non-zero')
  if (!isUnavailable && !isSurging) validator.required('maxUnavailable', 'cannot be 0 when maxSurge is 0')
  validator.leave()
}

const countFields = [
  'currentNumberScheduled',
  'numberMisscheduled',
  'desiredNumberScheduled',
  'numberReady',
  'observedGeneration',
  'updatedNumberScheduled',
  'numberAvailable',
  'numberUnavailable',
  'collisionCount'
] as const

function validateDaemonSetStatus({ status = emptyStatus() }: DaemonSet, old: DaemonSet): readonly FieldError[] {
  const validator = new FieldValidator('status')
  for (const name of countFields) validator.nonNegative(name, status[name])
  checkNotDecremented(validator, 'collisionCount', status.collisionCount, old.status?.collisionCount)
  return validator.errors
}
