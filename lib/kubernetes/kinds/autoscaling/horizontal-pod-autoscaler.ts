// Defines the autoscaling/v2 HorizontalPodAutoscaler kind, which sets a workload's replica count based on metrics.
// Version 1 is served as a view of it.

import type { Gates } from '../../feature-gates/index.js'
import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  type Condition,
  column,
  type FieldError,
  type LabelSelector,
  nameColumn
} from '../../object/index.js'
import { defineKind, keepStatus, specChanged, statusSubresource } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { checkBehavior, checkMetrics, checkScaleTarget } from './autoscaler-validation.js'
import { formatMetrics } from './metric-format.js'

export interface HorizontalPodAutoscaler extends ApiObject {
  spec: HorizontalPodAutoscalerSpec
  status?: HorizontalPodAutoscalerStatus
}

export interface HorizontalPodAutoscalerSpec {
  behavior?: { scaleDown?: ScalingRules; scaleUp?: ScalingRules }
  maxReplicas: number
  metrics?: MetricSpec[]
  minReplicas?: number
  scaleTargetRef: ScaleTarget
}

export interface ScaleTarget {
  apiVersion?: string
  kind: string
  name: string
}

export interface ScalingRules {
  policies?: { periodSeconds: number; type: string; value: number }[] // Percent, Pods
  selectPolicy?: string // Disabled, Max, Min
  stabilizationWindowSeconds?: number
  tolerance?: string
}

/** Exactly one source is set, and `type` names it. */
export interface MetricSpec {
  containerResource?: { container: string; name: string; target: MetricAmount }
  external?: { metric: MetricName; target: MetricAmount }
  object?: { describedObject: ScaleTarget; metric: MetricName; target: MetricAmount }
  pods?: { metric: MetricName; target: MetricAmount }
  resource?: { name: string; target: MetricAmount }
  type: string // ContainerResource, External, Object, Pods, Resource
}

export interface MetricName {
  name: string
  selector?: LabelSelector
}

export interface MetricAmount {
  averageUtilization?: number
  averageValue?: string
  type?: string // AverageValue, Utilization, Value
  value?: string
}

export interface HorizontalPodAutoscalerStatus {
  conditions?: Condition[]
  currentMetrics?: MetricStatus[]
  currentReplicas?: number
  desiredReplicas: number
  lastScaleTime?: string
  observedGeneration?: number
}

export interface MetricStatus {
  containerResource?: { container: string; current: MetricAmount; name: string }
  external?: { current: MetricAmount; metric?: MetricName }
  object?: { current: MetricAmount; describedObject?: ScaleTarget; metric?: MetricName }
  pods?: { current: MetricAmount; metric?: MetricName }
  resource?: { current: MetricAmount; name: string }
  type: string
}

export const horizontalPodAutoscalerKind: Kind<HorizontalPodAutoscaler> = defineKind<HorizontalPodAutoscaler>({
  ...names.horizontalPodAutoscalers,
  subresources: [statusSubresource('HorizontalPodAutoscaler')],
  defaults: defaultAutoscaler,
  prepareForCreate: autoscaler => {
    autoscaler.status = { desiredReplicas: 0 }
  },
  prepareForUpdate: keepStatus,
  overridesForGates: gates => (gates.has('HPAGeneration') ? { generationChanged: specChanged } : {}),
  validate: validateAutoscaler,
  validateStatusUpdate: ({ status }) => {
    const validator = new FieldValidator('status')
    validator.each('conditions', status?.conditions, (_validator, condition) =>
      validator.nonNegative('observedGeneration', condition.observedGeneration)
    )
    validator.nonNegative('currentReplicas', status?.currentReplicas)
    validator.nonNegative('desiredReplicas', status?.desiredReplicas)
    return validator.errors
  },
  columns: [
    nameColumn,
    column('Reference', 'What is scaled.'),
    column('Targets', 'What is used, and what should be.'),
    column('MinPods', 'The fewest replicas.'),
    column('MaxPods', 'The most replicas.'),
    column('Replicas', 'How many there are.'),
    ageColumn
  ],
  cells: ({ metadata, spec, status }, nowMs) => [
    metadata.name ?? '',
    `${spec.scaleTargetRef.kind ?? ''}/${spec.scaleTargetRef.name ?? ''}`,
    formatMetrics(spec.metrics, status?.currentMetrics),
    String(spec.minReplicas ?? '<unset>'),
    spec.maxReplicas,
    status?.currentReplicas ?? 0,
    age(metadata.creationTimestamp, nowMs)
  ]
})

const defaultCpuPercent = 80
const period = { periodSeconds: 15 }
const defaultScaleUpRules: ScalingRules = {
  stabilizationWindowSeconds: 0,
  selectPolicy: 'Max',
  policies: [
    { type: 'Pods', value: 4, ...period },
    { type: 'Percent', value: 100, ...period }
  ]
}
const defaultScaleDownRules: ScalingRules = {
  selectPolicy: 'Max',
  policies: [{ type: 'Percent', value: 100, ...period }]
}

export const defaultMetrics = (): MetricSpec[] => [
  {
    type: 'Resource',
    resource: { name: 'cpu', target: { type: 'Utilization', averageUtilization: defaultCpuPercent } }
  }
]

function defaultAutoscaler(autoscaler: HorizontalPodAutoscaler): void {
  autoscaler.spec ??= {} as HorizontalPodAutoscalerSpec
  const { spec } = autoscaler
  spec.scaleTargetRef ??= { kind: '', name: '' }
  spec.maxReplicas ??= 0
  spec.minReplicas ??= 1
  if ((spec.metrics ?? []).length === 0) spec.metrics = defaultMetrics()
  if (spec.behavior === undefined) return
  spec.behavior.scaleUp = { ...defaultScaleUpRules, ...spec.behavior.scaleUp }
  spec.behavior.scaleDown = { ...defaultScaleDownRules, ...spec.behavior.scaleDown }
}

function validateAutoscaler({ spec }: HorizontalPodAutoscaler, gates?: Gates): readonly FieldError[] {
  const validator = new FieldValidator('spec', gates)
  const lowerBound = validator.gates.has('HPAScaleToZero') ? 0 : 1
  const { minReplicas, maxReplicas = 0 } = spec
  if (minReplicas !== undefined && minReplicas < lowerBound)
    validator.invalid('minReplicas', minReplicas, `must be greater than or equal to ${lowerBound}`)
  if (maxReplicas < 1) {
    if (!validator.gates.has('EmptyValuesRequired'))
      validator.invalid('maxReplicas', maxReplicas, 'must be greater than 0')
    else if (maxReplicas === 0) validator.required('maxReplicas', 'must be set and greater than 0')
    else validator.invalid('maxReplicas', maxReplicas, 'must be greater than or equal to 1')
  }
  if (minReplicas !== undefined && maxReplicas < minReplicas) {
    validator.invalid('maxReplicas', maxReplicas, 'must be greater than or equal to `minReplicas`')
  }
  validator.within('scaleTargetRef', spec.scaleTargetRef, checkScaleTarget)
  checkMetrics(validator, spec.metrics, minReplicas)
  validator.within('behavior', spec.behavior, checkBehavior)
  return validator.errors
}
