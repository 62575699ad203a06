// Validates the scale target, metrics and scaling behavior of a HorizontalPodAutoscaler
// (pkg/apis/autoscaling/validation).

import { dns1123LabelErrors, type NameCheck, parseQuantity, pathSegmentErrors, quantity } from '../../object/index.js'
import { checkContainerResourceName } from '../core/pod-spec-validation/resources.js'
import { type FieldValidator, nonNegativeMessage } from '../field-validator.js'
import type {
  HorizontalPodAutoscalerSpec,
  MetricAmount,
  MetricName,
  MetricSpec,
  ScaleTarget,
  ScalingRules
} from './horizontal-pod-autoscaler.js'

const validatePathSegment: NameCheck = text => pathSegmentErrors(text, false)

export function checkObjectReference(validator: FieldValidator, { apiVersion = '', kind, name }: ScaleTarget): void {
  validator.matchRequired('kind', kind, validatePathSegment)
  validator.matchRequired('name', name, validatePathSegment)
  if (apiVersion.split('/').length > 2)
    validator.invalid('apiVersion', apiVersion, `unexpected GroupVersion string: ${apiVersion}`)
}

/**
 * The target must specify an API group, unless it is a ReplicationController, the only scalable kind in the core group.
 */
export function checkScaleTarget(validator: FieldValidator, target: ScaleTarget): void {
  checkObjectReference(validator, target)
  if (target.kind !== 'ReplicationController' && !target.apiVersion?.includes('/'))
    validator.invalid('apiVersion', target.apiVersion ?? '', 'apiVersion must specify API group')
}

// Metrics ------------------------------------------------------------------------------------------

type Source = 'containerResource' | 'external' | 'object' | 'pods' | 'resource'

const sourceOfType: Readonly<Record<string, Source>> = {
  ContainerResource: 'containerResource',
  External: 'external',
  Object: 'object',
  Pods: 'pods',
  Resource: 'resource'
}
const types = Object.keys(sourceOfType)
/** The order is upstream's. If a metric has several sources, only the first is validated. */
const sources: readonly Source[] = ['object', 'external', 'pods', 'resource', 'containerResource']

export function checkMetrics(
  validator: FieldValidator,
  metrics: readonly MetricSpec[] | undefined,
  minReplicas: number | undefined
): void {
  validator.each('metrics', metrics, checkMetric)
  if (minReplicas === 0 && !metrics?.some(({ type }) => type === 'Object' || type === 'External')) {
    validator.forbidden(
      'metrics',
      'must specify at least one Object or External metric to support scaling to zero replicas'
    )
  }
}

function checkMetric(validator: FieldValidator, metric: MetricSpec): void {
  const { type = '' } = metric
  const expected = Object.hasOwn(sourceOfType, type) ? sourceOfType[type] : undefined
  if (type === '') validator.required('type', 'must specify a metric source type')
  if (expected === undefined) validator.notSupported('type', type, types)
  const present = sources.filter(source => metric[source] !== undefined)
  const [first] = present
  if (first !== undefined) validator.within(first, metric, checkSource, first)
  if (expected === undefined) validator.notSupported('type', type, types)
  else if (metric[expected] === undefined)
    validator.required(expected, 'must populate information for the given metric source')
  if (present.length === 1) return
  for (const source of present)
    if (source !== expected) validator.forbidden(source, 'must populate the given metric source only')
}

function checkSource(validator: FieldValidator, metric: MetricSpec, source: Source): void {
  switch (source) {
    case 'object':
      validator.within(
        'describedObject',
        metric.object?.describedObject ?? { kind: '', name: '' },
        checkObjectReference
      )
      checkNamedMetric(validator, metric.object)
      return requireValueOrAverage(validator, metric.object?.target, 'must set either a target value or averageValue')
    case 'external':
      checkNamedMetric(validator, metric.external)
      requireValueOrAverage(
        validator,
        metric.external?.target,
        'must set either a target value for metric or a per-pod target'
      )
      if (metric.external?.target?.value !== undefined && metric.external.target.averageValue !== undefined) {
        validator.forbidden('target.value', 'may not set both a target value for metric and a per-pod target')
      }
      return
    case 'pods':
      checkNamedMetric(validator, metric.pods)
      if (metric.pods?.target?.averageValue === undefined) {
        validator.required('target.averageValue', 'must specify a positive target averageValue')
      }
      return
    case 'resource':
      if (!metric.resource?.name) validator.required('name', 'must specify a resource name')
      return checkUtilization(validator, metric.resource?.target)
    case 'containerResource':
      if (!metric.containerResource?.name) validator.required('name', 'must specify a resource name')
      else validator.within('name', metric.containerResource.name, checkContainerResourceName)
      if (!metric.containerResource?.container) validator.required('container', 'must specify a container')
      else validator.match('container', metric.containerResource.container, dns1123LabelErrors)
      return checkUtilization(validator, metric.containerResource?.target)
  }
}

function checkNamedMetric(
  validator: FieldValidator,
  source: { readonly metric?: MetricName; readonly target?: MetricAmount } | undefined
): void {
  if (!source?.metric?.name) validator.required('metric.name', 'must specify a metric name')
  else validator.match('metric.name', source.metric.name, validatePathSegment)
  checkMetricTarget(validator, source?.target)
}

function requireValueOrAverage(validator: FieldValidator, target: MetricAmount | undefined, detail: string): void {
  if (target?.value === undefined && target?.averageValue === undefined)
    validator.required('target.averageValue', detail)
}

function checkUtilization(validator: FieldValidator, target: MetricAmount | undefined): void {
  checkMetricTarget(validator, target)
  const { averageUtilization, averageValue } = target ?? {}
  if (averageUtilization === undefined && averageValue === undefined) {
    validator.required('target.averageUtilization', 'must set either a target raw value or a target utilization')
  }
  if (averageUtilization !== undefined && averageValue !== undefined) {
    validator.forbidden('target.averageValue', 'may not set both a target raw value and a target utilization')
  }
}

const targetTypes = ['Utilization', 'Value', 'AverageValue']

function checkMetricTarget(validator: FieldValidator, target: MetricAmount = {}): void {
  const { type = '', averageUtilization } = target
  if (type === '') validator.required('target.type', 'must specify a metric target type')
  if (!targetTypes.includes(type))
    validator.invalid('target.type', type, 'must be either Utilization, Value, or AverageValue')
  for (const name of ['value', 'averageValue'] as const) {
    const amount = parseQuantity(target[name] ?? '1')
    if (amount.ok && amount.quantity.nano <= 0n) validator.invalid(`target.${name}`, target[name], 'must be positive')
  }
  if (averageUtilization !== undefined && averageUtilization < 1) {
    validator.invalid('target.averageUtilization', averageUtilization, 'must be greater than 0')
  }
}

// Scaling behavior ---------------------------------------------------------------------------------

const windowSecondsMax = 3600
const periodSecondsMax = 1800
const selectPolicies = ['Disabled', 'Max', 'Min']
const policyTypes = ['Percent', 'Pods']

export function checkBehavior(
  validator: FieldValidator,
  { scaleUp, scaleDown }: NonNullable<HorizontalPodAutoscalerSpec['behavior']>
): void {
  validator.within('scaleUp', scaleUp, checkScalingRules)
  validator.within('scaleDown', scaleDown, checkScalingRules)
}

function checkScalingRules(
  validator: FieldValidator,
  { stabilizationWindowSeconds: seconds, selectPolicy, policies, tolerance }: ScalingRules
): void {
  if (seconds !== undefined && seconds < 0) {
    validator.invalid('stabilizationWindowSeconds', seconds, 'must be greater than or equal to zero')
  }
  if (seconds !== undefined && seconds > windowSecondsMax) {
    validator.invalid('stabilizationWindowSeconds', seconds, `must be less than or equal to ${windowSecondsMax}`)
  }
  validator.oneOfIfSet('selectPolicy', selectPolicy, selectPolicies)
  if ((policies ?? []).length === 0) validator.required('policies', 'must specify at least one Policy')
  validator.each('policies', policies, (_validator, { type = '', value = 0, periodSeconds = 0 }) => {
    if (!policyTypes.includes(type)) validator.notSupported('type', type, policyTypes)
    if (value <= 0) validator.invalid('value', value, 'must be greater than zero')
    if (periodSeconds <= 0) validator.invalid('periodSeconds', periodSeconds, 'must be greater than zero')
    if (periodSeconds > periodSecondsMax) {
      validator.invalid('periodSeconds', periodSeconds, `must be less than or equal to ${periodSecondsMax}`)
    }
  })
  if (tolerance !== undefined && quantity(tolerance).nano < 0n)
    validator.invalid('tolerance', tolerance, nonNegativeMessage)
}
