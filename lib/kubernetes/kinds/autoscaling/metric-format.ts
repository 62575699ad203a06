// Formats metrics for `kubectl get hpa`, such as `cpu: 23%/80%, <unknown>/10 (avg) + 1 more...`.

import { canonicalQuantity } from '../../object/index.js'
import type { MetricAmount, MetricSpec, MetricStatus } from './horizontal-pod-autoscaler.js'

const displayedMetricsMax = 2
const unknown = '<unknown>'

export function formatMetrics(specs: readonly MetricSpec[] = [], statuses: readonly MetricStatus[] = []): string {
  if (specs.length === 0) return '<none>'
  const formatted = specs.slice(0, displayedMetricsMax).map((spec, index) => formatMetric(spec, statuses[index]))
  return (
    formatted.join(', ') +
    (specs.length > displayedMetricsMax ? ` + ${specs.length - displayedMetricsMax} more...` : '')
  )
}

function formatMetric(spec: MetricSpec, status: MetricStatus | undefined): string {
  switch (spec.type) {
    case 'External':
      return formatValueMetric(spec.external?.target, status?.external?.current)
    case 'Object':
      return formatValueMetric(spec.object?.target, status?.object?.current)
    case 'Pods':
      return `${formatAmount(status?.pods?.current.averageValue)}/${formatAmount(spec.pods?.target?.averageValue)}`
    case 'Resource':
      return `${spec.resource?.name ?? ''}: ${formatResourceMetric(spec.resource?.target, status?.resource?.current)}`
    case 'ContainerResource':
      return `${spec.containerResource?.name ?? ''}: ${formatResourceMetric(spec.containerResource?.target, status?.containerResource?.current)}`
    default:
      return '<unknown type>'
  }
}

const formatAmount = (quantity: string | undefined): string =>
  quantity === undefined ? unknown : canonicalQuantity(quantity)
const percent = (value: number | undefined, otherwise: string): string =>
  value === undefined ? otherwise : `${value}%`

const formatValueMetric = (target: MetricAmount | undefined, current: MetricAmount | undefined): string =>
  target?.averageValue === undefined
    ? `${formatAmount(current?.value)}/${formatAmount(target?.value)}`
    : `${formatAmount(current?.averageValue)}/${formatAmount(target.averageValue)} (avg)`

const formatResourceMetric = (target: MetricAmount | undefined, current: MetricAmount | undefined): string =>
  target?.averageValue === undefined
    ? `${percent(current?.averageUtilization, unknown)}/${percent(target?.averageUtilization, '<auto>')}`
    : `${formatAmount(current?.averageValue)}/${formatAmount(target.averageValue)}`
