// Defines the autoscaling/v2 HorizontalPodAutoscaler kind, which sets a workload's replica count based on metrics.
// Version 1 is served as a view of it.

import type { Gates } from '../../gates/index.js'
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
import { defineKind, keepStatus, specChanged, statusSubresource } from '../definition.js'
import { Faults } from '../faults.js'
import type { Kind } from '../kind.js'
import { checkBehavior, checkMetrics, checkScaled } from './autoscaler-rules.js'
import { formatMetrics } from './metric-text.js'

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
  varies: gates => (gates.has('HPAGeneration') ? { generationChanged: specChanged } : {}),
  validate: validateAutoscaler,
  validateStatusUpdate: ({ status }) => {
    const faults = new Faults('status')
    faults.each('conditions', status?.conditions, (_faults, one) => faults.nonNegative('observedGeneration', one.observedGeneration))
    faults.nonNegative('currentReplicas', status?.currentReplicas)
    faults.nonNegative('desiredReplicas', status?.desiredReplicas)
    return faults.errors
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

const cpuPercent = 80
const period = { periodSeconds: 15 }
const upRules: ScalingRules = {
  stabilizationWindowSeconds: 0,
  selectPolicy: 'Max',
  policies: [
    { type: 'Pods', value: 4, ...period },
    { type: 'Percent', value: 100, ...period }
  ]
}
const downRules: ScalingRules = { selectPolicy: 'Max', policies: [{ type: 'Percent', value: 100, ...period }] }

export const usualMetrics = (): MetricSpec[] => [
  { type: 'Resource', resource: { name: 'cpu', target: { type: 'Utilization', averageUtilization: cpuPercent } } }
]

function defaultAutoscaler(autoscaler: HorizontalPodAutoscaler): void {
  autoscaler.spec ??= {} as HorizontalPodAutoscalerSpec
  const { spec } = autoscaler
  spec.scaleTargetRef ??= { kind: '', name: '' }
  spec.maxReplicas ??= 0
  spec.minReplicas ??= 1
  if ((spec.metrics ?? []).length === 0) spec.metrics = usualMetrics()
  if (spec.behavior === undefined) return
  spec.behavior.scaleUp = { ...upRules, ...spec.behavior.scaleUp }
  spec.behavior.scaleDown = { ...downRules, ...spec.behavior.scaleDown }
}

function validateAutoscaler({ spec }: HorizontalPodAutoscaler, gates?: Gates): readonly FieldError[] {
  const faults = new Faults('spec', gates)
  const least = faults.gates.has('HPAScaleToZero') ? 0 : 1
  const { minReplicas, maxReplicas = 0 } = spec
  if (minReplicas !== undefined && minReplicas < least)
    faults.invalid('minReplicas', minReplicas, `must be greater than or equal to ${least}`)
  if (maxReplicas < 1) {
    if (!faults.gates.has('EmptyValuesRequired')) faults.invalid('maxReplicas', maxReplicas, 'must be greater than 0')
    else if (maxReplicas === 0) faults.required('maxReplicas', 'must be set and greater than 0')
    else faults.invalid('maxReplicas', maxReplicas, 'must be greater than or equal to 1')
  }
  if (minReplicas !== undefined && maxReplicas < minReplicas) {
    faults.invalid('maxReplicas', maxReplicas, 'must be greater than or equal to `minReplicas`')
  }
  faults.within('scaleTargetRef', spec.scaleTargetRef, checkScaled)
  checkMetrics(faults, spec.metrics, minReplicas)
  faults.within('behavior', spec.behavior, checkBehavior)
  return faults.errors
}
