// Defines the DaemonSet kind, which runs one pod on every eligible node.
//
// The template generation is a field of upstream's internal type, and clients see it as an annotation.

import type { Gates } from '../../gates/index.js'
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
import type { PodTemplateSpec } from '../core/pod-spec.js'
import { workloadWarnings } from '../core/pod-warnings.js'
import { defineKind, keepAllButStatus, keepStatus, specChanged, statusSubresource } from '../definition.js'
import { Faults } from '../faults.js'
import type { Kind } from '../kind.js'
import { amountOf, checkAtMostWhole, checkCountOrPercent, checkNotDecremented, immutable } from '../validation.js'
import { checkSelectorAndTemplate, containerCells, containerColumns, shownStrategy } from './workload-validation.js'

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

const noStatus = (): DaemonSetStatus => ({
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
    set.status = noStatus()
    setTemplateGeneration(set, Math.max(1, templateGeneration(set)))
  },
  prepareForUpdate: (set, old) => {
    keepStatus(set, old)
    setTemplateGeneration(set, templateGeneration(old) + (templatesEqual(set.spec.template, old.spec.template, 'semantic') ? 0 : 1))
  },
  prepareForStatusUpdate: (set, old) => {
    keepAllButStatus(set, old)
    setTemplateGeneration(set, templateGeneration(old)) // Upstream stores this number in the spec, so a status update cannot change it.
  },
  generationChanged: specChanged,
  validate: validateDaemonSet,
  validateUpdate: (set, old) => immutable('spec.selector', set.spec.selector, old.spec.selector),
  validateStatusUpdate: validateDaemonSetStatus,
  warnings: (set, old) =>
    old !== undefined && semanticEqual(set.spec.template, old.spec.template) ? [] : workloadWarnings(undefined, set.spec.template, false),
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
  cells: ({ metadata, spec, status = noStatus() }, nowMs) => [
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
  set.status ??= noStatus()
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
  const faults = new Faults('spec', gates)
  checkSelectorAndTemplate(faults, spec.selector, spec.template, 'DaemonSet')
  faults.nonNegative('minReadySeconds', spec.minReadySeconds)
  faults.within('updateStrategy', spec.updateStrategy, checkUpdateStrategy)
  faults.nonNegative('revisionHistoryLimit', spec.revisionHistoryLimit)
  return faults.errors
}

function checkUpdateStrategy(faults: Faults, { type = '', rollingUpdate }: DaemonSetUpdateStrategy): void {
  if (type === 'OnDelete') return
  if (type !== 'RollingUpdate') {
    return faults.notSupported('', shownStrategy({ type, rollingUpdate }), ['RollingUpdate', 'OnDelete'])
  }
  const { maxUnavailable, maxSurge } = rollingUpdate ?? {}
  faults.enter('rollingUpdate')
  checkCountOrPercent(faults, 'maxUnavailable', maxUnavailable)
  checkCountOrPercent(faults, 'maxSurge', maxSurge)
  checkAtMostWhole(faults, 'maxUnavailable', maxUnavailable)
  checkAtMostWhole(faults, 'maxSurge', maxSurge)
  const isUnavailable = amountOf(maxUnavailable) !== 0
  const isSurging = amountOf(maxSurge) !== 0
  if (isUnavailable && isSurging) faults.invalid('maxSurge', maxSurge, 'may not be set when maxUnavailable is non-zero')
  if (!isUnavailable && !isSurging) faults.required('maxUnavailable', 'cannot be 0 when maxSurge is 0')
  faults.leave()
}

const counts = [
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

function validateDaemonSetStatus({ status = noStatus() }: DaemonSet, old: DaemonSet): readonly FieldError[] {
  const faults = new Faults('status')
  for (const name of counts) faults.nonNegative(name, status[name])
  checkNotDecremented(faults, 'collisionCount', status.collisionCount, old.status?.collisionCount)
  return faults.errors
}
