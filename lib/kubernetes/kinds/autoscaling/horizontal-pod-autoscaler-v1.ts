// Serves autoscaling/v1 HorizontalPodAutoscaler as a view of v2. Version 1 has fields only for CPU utilization.
//
// As in upstream, the other v2 fields are carried in annotations, so that nothing is lost when a v1 object is written
// back.

import { names } from '../../names/index.js'
import { type ApiObject, replaceMembers, setOwn } from '../../object/index.js'
import { defineKind, keepAllButStatus, keepStatus, specChanged, statusSubresource } from '../definition.js'
import type { Kind } from '../kind.js'
import {
  type HorizontalPodAutoscaler,
  type HorizontalPodAutoscalerSpec,
  type HorizontalPodAutoscalerStatus,
  horizontalPodAutoscalerKind,
  type MetricSpec,
  type MetricStatus,
  type ScaleTarget,
  usualMetrics
} from './horizontal-pod-autoscaler.js'
import { shaped, shapes } from './metric-shapes.js'
import { behaviorOfVersion1, behaviorOfVersion2, metricsOfVersion1, metricsOfVersion2 } from './version-1-parts.js'

export interface HorizontalPodAutoscalerV1 extends ApiObject {
  spec: { maxReplicas: number; minReplicas?: number; scaleTargetRef: ScaleTarget; targetCPUUtilizationPercentage?: number }
  status?: {
    currentCPUUtilizationPercentage?: number
    currentReplicas: number
    desiredReplicas: number
    lastScaleTime?: string
    observedGeneration?: number
  }
}

export const horizontalPodAutoscalerV1Kind: Kind<HorizontalPodAutoscalerV1> = defineKind<HorizontalPodAutoscalerV1>({
  ...names.horizontalPodAutoscalersV1,
  viewOf: { kind: horizontalPodAutoscalerKind, toStored: toVersion2, fromStored: object => toVersion1(object as HorizontalPodAutoscaler) },
  subresources: [statusSubresource('HorizontalPodAutoscaler')],
  defaults: autoscaler => {
    autoscaler.spec ??= {} as HorizontalPodAutoscalerV1['spec']
    autoscaler.spec.scaleTargetRef ??= { kind: '', name: '' }
    autoscaler.spec.maxReplicas ??= 0
    autoscaler.spec.minReplicas ??= 1
    // Upstream converts every request to its internal version and back, which fills in the target and the annotations.
    inVersion2(autoscaler, () => undefined)
  },
  // Some spec and status fields are carried in annotations, so these steps run on the v2 form.
  prepareForCreate: autoscaler => inVersion2(autoscaler, horizontalPodAutoscalerKind.prepareForCreate),
  prepareForUpdate: (autoscaler, old) => inVersion2(autoscaler, made => keepStatus(made, toVersion2(old))),
  prepareForStatusUpdate: (autoscaler, old) => inVersion2(autoscaler, made => keepAllButStatus(made, toVersion2(old))),
  varies: gates => (gates.has('HPAGeneration') ? { generationChanged: (made, old) => specChanged(toVersion2(made), toVersion2(old)) } : {}),
  validate: (autoscaler, gates) => horizontalPodAutoscalerKind.validate(toVersion2(autoscaler), gates),
  validateStatusUpdate: (autoscaler, old) => horizontalPodAutoscalerKind.validateStatusUpdate(toVersion2(autoscaler), toVersion2(old)),
  columns: horizontalPodAutoscalerKind.columns,
  cells: (autoscaler, nowMs) => horizontalPodAutoscalerKind.cells(toVersion2(autoscaler), nowMs)
})

function inVersion2(autoscaler: HorizontalPodAutoscalerV1, change: (made: HorizontalPodAutoscaler) => void): void {
  const made = toVersion2(autoscaler)
  change(made)
  const { metadata, spec, status } = toVersion1(made)
  replaceMembers(autoscaler.metadata, metadata)
  Object.assign(autoscaler, { spec, status })
}

const prefix = 'autoscaling.alpha.kubernetes.io/'
const parts = {
  metrics: `${prefix}metrics`,
  behavior: `${prefix}behavior`,
  current: `${prefix}current-metrics`,
  conditions: `${prefix}conditions`
}

const isCpu = ({ type, resource }: MetricSpec | MetricStatus): boolean => type === 'Resource' && resource?.name === 'cpu'

function toVersion2({ metadata, spec, status, ...rest }: HorizontalPodAutoscalerV1): HorizontalPodAutoscaler {
  const {
    [parts.metrics]: metrics,
    [parts.behavior]: behavior,
    [parts.current]: current,
    [parts.conditions]: conditions,
    ...annotations
  } = metadata.annotations ?? {}
  const { targetCPUUtilizationPercentage: percent, ...kept } = spec
  const target = { type: 'Utilization', averageUtilization: percent ?? 0 }
  const cpu: MetricSpec[] = percent === undefined ? [] : [{ type: 'Resource', resource: { name: 'cpu', target } }]
  const all = [...cpu, ...(shaped<MetricSpec[]>(metrics, shapes.metrics, value => metricsOfVersion2(value, 'target')) ?? [])]
  const rules = shaped<NonNullable<HorizontalPodAutoscalerSpec['behavior']>>(behavior, shapes.behavior, behaviorOfVersion2)
  const made: HorizontalPodAutoscaler = {
    ...rest,
    apiVersion: 'autoscaling/v2',
    metadata: withAnnotations(metadata, annotations),
    spec: { ...kept, metrics: all.length === 0 ? usualMetrics() : all, ...(rules === undefined ? {} : { behavior: rules }) }
  }
  // The status is always set, because the conversion to v1 always produces one.
  made.status = statusOf(
    status ?? { currentReplicas: 0, desiredReplicas: 0 },
    shaped(current, shapes.current, value => metricsOfVersion2(value, 'current')) ?? [],
    shaped(conditions, shapes.conditions) ?? []
  )
  return made
}

function statusOf(
  { currentCPUUtilizationPercentage: percent, currentReplicas, ...kept }: NonNullable<HorizontalPodAutoscalerV1['status']>,
  current: MetricStatus[],
  conditions: NonNullable<HorizontalPodAutoscalerStatus['conditions']>
): HorizontalPodAutoscalerStatus {
  const cpu: MetricStatus[] =
    percent === undefined ? [] : [{ type: 'Resource', resource: { name: 'cpu', current: { averageUtilization: percent } } }]
  const metrics = current.length > 0 ? current : cpu
  return {
    ...kept,
    ...(currentReplicas ? { currentReplicas } : {}),
    ...(metrics.length > 0 ? { currentMetrics: metrics } : {}),
    ...(conditions.length > 0 ? { conditions } : {})
  }
}

function toVersion1({ metadata, spec, status, ...rest }: HorizontalPodAutoscaler): HorizontalPodAutoscalerV1 {
  const { metrics = [], behavior, ...kept } = spec
  const percent = metrics.find(isCpu)?.resource?.target?.averageUtilization
  const others = metrics.filter(metric => !isCpu(metric) || metric.resource?.target?.averageUtilization === undefined)
  const annotations = { ...metadata.annotations }
  const tell = (name: string, value: unknown, isThere: boolean): void => {
    if (isThere) setOwn(annotations, name, JSON.stringify(value))
  }
  tell(parts.metrics, metricsOfVersion1(others, 'target'), others.length > 0)
  tell(parts.behavior, behaviorOfVersion1(behavior), behavior !== undefined)
  const { currentMetrics = [], conditions = [], ...state } = status ?? { desiredReplicas: 0 }
  tell(parts.current, metricsOfVersion1(currentMetrics, 'current'), currentMetrics.length > 0)
  tell(parts.conditions, conditions, conditions.length > 0)
  const use = currentMetrics.find(isCpu)?.resource?.current?.averageUtilization
  return {
    ...rest,
    apiVersion: 'autoscaling/v1',
    metadata: withAnnotations(metadata, annotations),
    spec: { ...kept, ...(percent === undefined ? {} : { targetCPUUtilizationPercentage: percent }) },
    status: { currentReplicas: 0, ...state, ...(use === undefined ? {} : { currentCPUUtilizationPercentage: use }) }
  }
}

function withAnnotations(
  { annotations: _old, ...metadata }: ApiObject['metadata'],
  annotations: Record<string, string>
): ApiObject['metadata'] {
  return Object.keys(annotations).length === 0 ? metadata : { ...metadata, annotations }
}
