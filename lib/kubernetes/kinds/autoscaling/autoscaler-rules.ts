// Validates the scale target, metrics and scaling behavior of a HorizontalPodAutoscaler (pkg/apis/autoscaling/validation).

import { dns1123LabelFaults, type NameCheck, parseQuantity, pathSegmentFaults, quantity } from '../../object/index.js'
import { checkContainerResourceName } from '../core/pod-rules/resources.js'
import { type Faults, negativeFault } from '../faults.js'
import type {
  HorizontalPodAutoscalerSpec,
  MetricAmount,
  MetricName,
  MetricSpec,
  ScaleTarget,
  ScalingRules
} from './horizontal-pod-autoscaler.js'

const segment: NameCheck = text => pathSegmentFaults(text, false)

export function checkTarget(faults: Faults, { apiVersion = '', kind, name }: ScaleTarget): void {
  faults.matchNeeded('kind', kind, segment)
  faults.matchNeeded('name', name, segment)
  if (apiVersion.split('/').length > 2) faults.invalid('apiVersion', apiVersion, `unexpected GroupVersion string: ${apiVersion}`)
}

/** The target must specify an API group, unless it is a ReplicationController, the only scalable kind in the core group. */
export function checkScaled(faults: Faults, target: ScaleTarget): void {
  checkTarget(faults, target)
  if (target.kind !== 'ReplicationController' && !target.apiVersion?.includes('/'))
    faults.invalid('apiVersion', target.apiVersion ?? '', 'apiVersion must specify API group')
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

export function checkMetrics(faults: Faults, metrics: readonly MetricSpec[] | undefined, minReplicas: number | undefined): void {
  faults.each('metrics', metrics, checkMetric)
  if (minReplicas === 0 && !metrics?.some(({ type }) => type === 'Object' || type === 'External')) {
    faults.forbidden('metrics', 'must specify at least one Object or External metric to support scaling to zero replicas')
  }
}

function checkMetric(faults: Faults, metric: MetricSpec): void {
  const { type = '' } = metric
  const expected = Object.hasOwn(sourceOfType, type) ? sourceOfType[type] : undefined
  if (type === '') faults.required('type', 'must specify a metric source type')
  if (expected === undefined) faults.notSupported('type', type, types)
  const present = sources.filter(source => metric[source] !== undefined)
  const [first] = present
  if (first !== undefined) faults.within(first, metric, checkSource, first)
  if (expected === undefined) faults.notSupported('type', type, types)
  else if (metric[expected] === undefined) faults.required(expected, 'must populate information for the given metric source')
  if (present.length === 1) return
  for (const source of present) if (source !== expected) faults.forbidden(source, 'must populate the given metric source only')
}

function checkSource(faults: Faults, metric: MetricSpec, source: Source): void {
  switch (source) {
    case 'object':
      faults.within('describedObject', metric.object?.describedObject ?? { kind: '', name: '' }, checkTarget)
      checkNamed(faults, metric.object)
      return needAny(faults, metric.object?.target, 'must set either a target value or averageValue')
    case 'external':
      checkNamed(faults, metric.external)
      needAny(faults, metric.external?.target, 'must set either a target value for metric or a per-pod target')
      if (metric.external?.target?.value !== undefined && metric.external.target.averageValue !== undefined) {
        faults.forbidden('target.value', 'may not set both a target value for metric and a per-pod target')
      }
      return
    case 'pods':
      checkNamed(faults, metric.pods)
      if (metric.pods?.target?.averageValue === undefined) {
        faults.required('target.averageValue', 'must specify a positive target averageValue')
      }
      return
    case 'resource':
      if (!metric.resource?.name) faults.required('name', 'must specify a resource name')
      return checkUtilization(faults, metric.resource?.target)
    case 'containerResource':
      if (!metric.containerResource?.name) faults.required('name', 'must specify a resource name')
      else faults.within('name', metric.containerResource.name, checkContainerResourceName)
      if (!metric.containerResource?.container) faults.required('container', 'must specify a container')
      else faults.match('container', metric.containerResource.container, dns1123LabelFaults)
      return checkUtilization(faults, metric.containerResource?.target)
  }
}

function checkNamed(faults: Faults, source: { readonly metric?: MetricName; readonly target?: MetricAmount } | undefined): void {
  if (!source?.metric?.name) faults.required('metric.name', 'must specify a metric name')
  else faults.match('metric.name', source.metric.name, segment)
  checkAmount(faults, source?.target)
}

function needAny(faults: Faults, target: MetricAmount | undefined, detail: string): void {
  if (target?.value === undefined && target?.averageValue === undefined) faults.required('target.averageValue', detail)
}

function checkUtilization(faults: Faults, target: MetricAmount | undefined): void {
  checkAmount(faults, target)
  const { averageUtilization, averageValue } = target ?? {}
  if (averageUtilization === undefined && averageValue === undefined) {
    faults.required('target.averageUtilization', 'must set either a target raw value or a target utilization')
  }
  if (averageUtilization !== undefined && averageValue !== undefined) {
    faults.forbidden('target.averageValue', 'may not set both a target raw value and a target utilization')
  }
}

const amountTypes = ['Utilization', 'Value', 'AverageValue']

function checkAmount(faults: Faults, target: MetricAmount = {}): void {
  const { type = '', averageUtilization } = target
  if (type === '') faults.required('target.type', 'must specify a metric target type')
  if (!amountTypes.includes(type)) faults.invalid('target.type', type, 'must be either Utilization, Value, or AverageValue')
  for (const name of ['value', 'averageValue'] as const) {
    const amount = parseQuantity(target[name] ?? '1')
    if (amount.ok && amount.quantity.nano <= 0n) faults.invalid(`target.${name}`, target[name], 'must be positive')
  }
  if (averageUtilization !== undefined && averageUtilization < 1) {
    faults.invalid('target.averageUtilization', averageUtilization, 'must be greater than 0')
  }
}

// Scaling behavior ---------------------------------------------------------------------------------

const windowSecondsMax = 3600
const periodSecondsMax = 1800
const choices = ['Disabled', 'Max', 'Min']
const policyTypes = ['Percent', 'Pods']

export function checkBehavior(faults: Faults, { scaleUp, scaleDown }: NonNullable<HorizontalPodAutoscalerSpec['behavior']>): void {
  faults.within('scaleUp', scaleUp, checkRules)
  faults.within('scaleDown', scaleDown, checkRules)
}

function checkRules(faults: Faults, { stabilizationWindowSeconds: seconds, selectPolicy, policies, tolerance }: ScalingRules): void {
  if (seconds !== undefined && seconds < 0) {
    faults.invalid('stabilizationWindowSeconds', seconds, 'must be greater than or equal to zero')
  }
  if (seconds !== undefined && seconds > windowSecondsMax) {
    faults.invalid('stabilizationWindowSeconds', seconds, `must be less than or equal to ${windowSecondsMax}`)
  }
  faults.oneOfGiven('selectPolicy', selectPolicy, choices)
  if ((policies ?? []).length === 0) faults.required('policies', 'must specify at least one Policy')
  faults.each('policies', policies, (_faults, { type = '', value = 0, periodSeconds = 0 }) => {
    if (!policyTypes.includes(type)) faults.notSupported('type', type, policyTypes)
    if (value <= 0) faults.invalid('value', value, 'must be greater than zero')
    if (periodSeconds <= 0) faults.invalid('periodSeconds', periodSeconds, 'must be greater than zero')
    if (periodSeconds > periodSecondsMax) {
      faults.invalid('periodSeconds', periodSeconds, `must be less than or equal to ${periodSecondsMax}`)
    }
  })
  if (tolerance !== undefined && quantity(tolerance).nano < 0n) faults.invalid('tolerance', tolerance, negativeFault)
}
