// Serves autoscaling/v1 HorizontalPodAutoscaler as a view of v2. Version 1 has fields only for CPU utilization.
//
// As in upstream, the other v2 fields are carried in annotations, so that nothing is lost when a v1 object is written
// back.

import { names } from '../../names/index.js'
import { type ApiObject, replaceMembers, setOwn } from '../../object/index.js'
import { defineKind, keepAllButStatus, keepStatus, specChanged, statusSubresource } from '../define-kind.js'
import type { Kind } from '../kind.js'
import {
  defaultMetrics,
  type HorizontalPodAutoscaler,
  type HorizontalPodAutoscalerSpec,
  type HorizontalPodAutoscalerStatus,
  horizontalPodAutoscalerKind,
  type MetricSpec,
  type MetricStatus,
  type ScaleTarget
} from './horizontal-pod-autoscaler.js'
import { behaviorToV1, behaviorToV2, metricsToV1, metricsToV2 } from './v1-annotation-conversion.js'
import { annotationShapes, parseWithShape } from './v1-annotation-validation.js'

export interface HorizontalPodAutoscalerV1 extends ApiObject {
  spec: {
    maxReplicas: number
    minReplicas?: number
    scaleTargetRef: ScaleTarget
    targetCPUUtilizationPercentage?: number
  }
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
  viewOf: {
    kind: horizontalPodAutoscalerKind,
    toStored: toVersion2,
    fromStored: object => toVersion1(object as HorizontalPodAutoscaler)
  },
  subresources: [statusSubresource('HorizontalPodAutoscaler')],
  defaults: autoscaler => {
    autoscaler.spec ??= {} as HorizontalPodAutoscalerV1['spec']
    autoscaler.spec.scaleTargetRef ??= { kind: '', name: '' }
    autoscaler.spec.maxReplicas ??= 0
    autoscaler.spec.minReplicas ??= 1
    // Upstream converts every request to its internal version and back, which fills in the target and the annotations.
    modifyAsVersion2(autoscaler, () => undefined)
  },
  // Some spec and status fields are carried in annotations, so these steps run on the v2 form.
  prepareForCreate: autoscaler => modifyAsVersion2(autoscaler, horizontalPodAutoscalerKind.prepareForCreate),
  prepareForUpdate: (autoscaler, old) =>
    modifyAsVersion2(autoscaler, converted => keepStatus(converted, toVersion2(old))),
  prepareForStatusUpdate: (autoscaler, old) =>
    modifyAsVersion2(autoscaler, converted => keepAllButStatus(converted, toVersion2(old))),
  overridesForGates: gates =>
    gates.has('HPAGeneration')
      ? { generationChanged: (converted, old) => specChanged(toVersion2(converted), toVersion2(old)) }
      : {},
  validate: (autoscaler, gates) => horizontalPodAutoscalerKind.validate(toVersion2(autoscaler), gates),
  validateStatusUpdate: (autoscaler, old) =>
    horizontalPodAutoscalerKind.validateStatusUpdate(toVersion2(autoscaler), toVersion2(old)),
  columns: horizontalPodAutoscalerKind.columns,
  cells: (autoscaler, nowMs) => horizontalPodAutoscalerKind.cells(toVersion2(autoscaler), nowMs)
})

function modifyAsVersion2(
  autoscaler: HorizontalPodAutoscalerV1,
  change: (converted: HorizontalPodAutoscaler) => void
): void {
  const converted = toVersion2(autoscaler)
  change(converted)
  const { metadata, spec, status } = toVersion1(converted)
  replaceMembers(autoscaler.metadata, metadata)
  Object.assign(autoscaler, { spec, status })
}

const prefix = 'autoscaling.alpha.kubernetes.io/'
const annotationKeys = {
  metrics: `${prefix}metrics`,
  behavior: `${prefix}behavior`,
  current: `${prefix}current-metrics`,
  conditions: `${prefix}conditions`
}

const isCpu = ({ type, resource }: MetricSpec | MetricStatus): boolean =>
  type === 'Resource' && resource?.name === 'cpu'

function toVersion2({ metadata, spec, status, ...rest }: HorizontalPodAutoscalerV1): HorizontalPodAutoscaler {
  const {
    [annotationKeys.metrics]: metrics,
    [annotationKeys.behavior]: behavior,
    [annotationKeys.current]: current,
    [annotationKeys.conditions]: conditions,
    ...annotations
  } = metadata.annotations ?? {}
  const { targetCPUUtilizationPercentage: percent, ...sharedFields } = spec
  const target = { type: 'Utilization', averageUtilization: percent ?? 0 }
  const cpu: MetricSpec[] = percent === undefined ? [] : [{ type: 'Resource', resource: { name: 'cpu', target } }]
  const allMetrics = [
    ...cpu,
    ...(parseWithShape<MetricSpec[]>(metrics, annotationShapes.metrics, value => metricsToV2(value, 'target')) ?? [])
  ]
  const rules = parseWithShape<NonNullable<HorizontalPodAutoscalerSpec['behavior']>>(
    behavior,
    annotationShapes.behavior,
    behaviorToV2
  )
  const converted: HorizontalPodAutoscaler = {
    ...rest,
    apiVersion: 'autoscaling/v2',
    metadata: withAnnotations(metadata, annotations),
    spec: {
      ...sharedFields,
      metrics: allMetrics.length === 0 ? defaultMetrics() : allMetrics,
      ...(rules === undefined ? {} : { behavior: rules })
    }
  }
  // The status is always set, because the conversion to v1 always produces one.
  converted.status = statusOf(
    status ?? { currentReplicas: 0, desiredReplicas: 0 },
    parseWithShape(current, annotationShapes.current, value => metricsToV2(value, 'current')) ?? [],
    parseWithShape(conditions, annotationShapes.conditions) ?? []
  )
  return converted
}

function statusOf(
  {
    currentCPUUtilizationPercentage: percent,
    currentReplicas,
    ...sharedFields
  }: NonNullable<HorizontalPodAutoscalerV1['status']>,
  current: MetricStatus[],
  conditions: NonNullable<HorizontalPodAutoscalerStatus['conditions']>
): HorizontalPodAutoscalerStatus {
  const cpu: MetricStatus[] =
    percent === undefined
      ? []
      : [{ type: 'Resource', resource: { name: 'cpu', current: { averageUtilization: percent } } }]
  const metrics = current.length > 0 ? current : cpu
  return {
    ...sharedFields,
    ...(currentReplicas ? { currentReplicas } : {}),
    ...(metrics.length > 0 ? { currentMetrics: metrics } : {}),
    ...(conditions.length > 0 ? { conditions } : {})
  }
}

function toVersion1({ metadata, spec, status, ...rest }: HorizontalPodAutoscaler): HorizontalPodAutoscalerV1 {
  const { metrics = [], behavior, ...sharedFields } = spec
  const percent = metrics.find(isCpu)?.resource?.target?.averageUtilization
  const others = metrics.filter(metric => !isCpu(metric) || metric.resource?.target?.averageUtilization === undefined)
  const annotations = { ...metadata.annotations }
  const setAnnotation = (name: string, value: unknown, isPresent: boolean): void => {
    if (isPresent) setOwn(annotations, name, JSON.stringify(value))
  }
  setAnnotation(annotationKeys.metrics, metricsToV1(others, 'target'), others.length > 0)
  setAnnotation(annotationKeys.behavior, behaviorToV1(behavior), behavior !== undefined)
  const { currentMetrics = [], conditions = [], ...state } = status ?? { desiredReplicas: 0 }
  setAnnotation(annotationKeys.current, metricsToV1(currentMetrics, 'current'), currentMetrics.length > 0)
  setAnnotation(annotationKeys.conditions, conditions, conditions.length > 0)
  const currentUtilization = currentMetrics.find(isCpu)?.resource?.current?.averageUtilization
  return {
    ...rest,
    apiVersion: 'autoscaling/v1',
    metadata: withAnnotations(metadata, annotations),
    spec: { ...sharedFields, ...(percent === undefined ? {} : { targetCPUUtilizationPercentage: percent }) },
    status: {
      currentReplicas: 0,
      ...state,
      ...(currentUtilization === undefined ? {} : { currentCPUUtilizationPercentage: currentUtilization })
    }
  }
}

function withAnnotations(
  { annotations: _old, ...metadata }: ApiObject['metadata'],
  annotations: Record<string, string>
): ApiObject['metadata'] {
  return Object.keys(annotations).length === 0 ? metadata : { ...metadata, annotations }
}
