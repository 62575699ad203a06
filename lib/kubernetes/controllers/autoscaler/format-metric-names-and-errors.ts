// Pure functions that format metric names and metric errors for events and conditions. The wording follows upstream's
// horizontal.go.

import type { MetricName, MetricSpec } from '../../kinds/index.js'
import { formatSelectorAsGo } from '../../object/index.js'

/** Returns the `FailedGet…Metric` reason that is reported when a metric cannot be fetched. */
export const metricFailureReason = ({ type }: MetricSpec): string => `FailedGet${type}Metric`

/** Prefixes an error with the metric that failed, for the `FailedComputeMetricsReplicas` event. */
export function formatMetricFailure(spec: MetricSpec, message: string): string {
  const { containerResource, external, object, resource } = spec
  switch (spec.type) {
    case 'Resource':
      return `failed to get ${resource?.name} resource metric value: ${message}`
    case 'ContainerResource':
      return `failed to get ${containerResource?.container} container metric value: ${message}`
    case 'Pods':
      return `failed to get pods metric value: ${message}`
    case 'Object': {
      const isAverageValue = object?.target.averageValue !== undefined
      return `failed to get object metric value: ${isAverageValue ? `failed to get ${object?.metric.name} object metric: ` : ''}${message}`
    }
    case 'External': {
      const name = external?.metric.name
      const isAverageValue = external?.target.averageValue !== undefined
      const description = isAverageValue ? `${name} external metric` : `external metric ${name}`
      return `failed to get ${name} external metric value: failed to get ${description}: ${message}`
    }
    default:
      return message
  }
}

/**
 * Formats a name such as `external metric queue(&LabelSelector{…})`. Object metrics with an `averageValue` target are
 * named the same way.
 */
export const formatExternalMetricName = ({ name, selector }: MetricName): string =>
  `external metric ${name}(${formatSelectorAsGo(selector)})`
