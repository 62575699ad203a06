// Formats metrics for `kubectl get hpa`, such as `cpu: 23%/80%, <unknown>/10 (avg) + 1 more...`.

import { canonicalQuantity } from '../../object/index.js'
import type { MetricAmount, MetricSpec, MetricStatus } from './horizontal-pod-autoscaler.js'

const shownMax = 2
const unknown = '<unknown>'

export function formatMetrics(specs: readonly MetricSpec[] = [], statuses: readonly MetricStatus[] = []): string {
  if (specs.length === 0) return '<none>'
  const shown = specs.slice(0, shownMax).map((spec, index) => formatMetric(spec, statuses[index]))
  return shown.join(', ') + (specs.length > shownMax ? ` + ${specs.length - shownMax} more...` : '')
}

function formatMetric(spec: MetricSpec, status: MetricStatus | undefined): string {
  switch (spec.type) {
    case 'External':
      return ofValue(spec.external?.target, status?.external?.current)
    case 'Object':
      return ofValue(spec.object?.target, status?.object?.current)
    case 'Pods':
      return `${text(status?.pods?.current.averageValue)}/${text(spec.pods?.target?.averageValue)}`
    case 'Resource':
      return `${spec.resource?.name ?? ''}: ${ofUse(spec.resource?.target, status?.resource?.current)}`
    case 'ContainerResource':
      return `${spec.containerResource?.name ?? ''}: ${ofUse(spec.containerResource?.target, status?.containerResource?.current)}`
    default:
      return '<unknown type>'
  }
}

const text = (quantity: string | undefined): string => (quantity === undefined ? unknown : canonicalQuantity(quantity))
const percent = (value: number | undefined, otherwise: string): string => (value === undefined ? otherwise : `${value}%`)

const ofValue = (target: MetricAmount | undefined, current: MetricAmount | undefined): string =>
  target?.averageValue === undefined
    ? `${text(current?.value)}/${text(target?.value)}`
    : `${text(current?.averageValue)}/${text(target.averageValue)} (avg)`

const ofUse = (target: MetricAmount | undefined, current: MetricAmount | undefined): string =>
  target?.averageValue === undefined
    ? `${percent(current?.averageUtilization, unknown)}/${percent(target?.averageUtilization, '<auto>')}`
    : `${text(current?.averageValue)}/${text(target.averageValue)}`
