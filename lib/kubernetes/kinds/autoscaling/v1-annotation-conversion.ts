// Converts an autoscaler's metrics and behavior between v2 and the format of the v1 annotations. Upstream uses the
// format of a removed API version there (pkg/apis/autoscaling/v1/conversion.go). The input is not validated, so the
// caller must check the shape of the result.

import { isMap } from '../../object/index.js'

type Struct = Record<string, unknown>
/** The name of a v1 field, its path in v2, and the zero value that Go serializes if it is unset. */
type FieldMapping = readonly [name: string, path: string, zero?: string]
type Side = 'target' | 'current'

function fieldMappingsOf(side: Side): Readonly<Record<string, readonly FieldMapping[]>> {
  const zeroValue = side === 'current' ? '0' : undefined
  const average = (absent: string | undefined): FieldMapping =>
    absent === undefined
      ? [`${side}AverageValue`, `${side}.averageValue`]
      : [`${side}AverageValue`, `${side}.averageValue`, absent]
  const value: FieldMapping = [`${side}Value`, `${side}.value`, '0']
  const name: FieldMapping = ['metricName', 'metric.name']
  const selector: FieldMapping = ['selector', 'metric.selector']
  const resource: readonly FieldMapping[] = [
    ['name', 'name'],
    [`${side}AverageUtilization`, `${side}.averageUtilization`],
    average(zeroValue)
  ]
  return {
    object: [['target', 'describedObject'], name, value, selector, ['averageValue', `${side}.averageValue`]],
    pods: [name, average('0'), selector],
    resource,
    containerResource: [...resource, ['container', 'container']],
    external: [
      name,
      ['metricSelector', 'metric.selector'],
      zeroValue === undefined ? [value[0], value[1]] : value,
      average(undefined)
    ]
  }
}

function convertSources(
  metrics: unknown,
  side: Side,
  convert: (source: Struct, mappings: readonly FieldMapping[]) => Struct
): unknown {
  const sources = Object.entries(fieldMappingsOf(side))
  const convertMetric = (metric: Struct): Struct => ({
    type: metric.type,
    ...Object.fromEntries(
      sources.flatMap(([name, mappings]) => (isMap(metric[name]) ? [[name, convert(metric[name], mappings)]] : []))
    )
  })
  return Array.isArray(metrics) ? metrics.map(metric => (isMap(metric) ? convertMetric(metric) : metric)) : metrics
}

export const metricsToV1 = (metrics: unknown, side: Side): unknown =>
  convertSources(metrics, side, (source, mappings) => {
    const valueAt = (path: string): unknown =>
      path.split('.').reduce<unknown>((part, step) => (isMap(part) ? part[step] : undefined), source)
    return Object.fromEntries(mappings.map(([name, path, zeroValue]) => [name, valueAt(path) ?? zeroValue]))
  })

export const metricsToV2 = (metrics: unknown, side: Side): unknown =>
  convertSources(metrics, side, (source, mappings) => {
    // Earlier kabuki releases wrote the v2 format into the annotation.
    if (isMap(source[side]) && !('metricName' in source)) return source
    const converted: Struct = {}
    for (const [name, path, zeroValue] of mappings) {
      const [part = '', field] = path.split('.')
      const value = source[name] ?? undefined
      // If another amount is set, a zero is just Go's serialization of an unset field.
      if (
        value === undefined ||
        (value === zeroValue && Object.keys(source).some(other => other !== name && /verage/.test(other)))
      )
        continue
      converted[part] = field === undefined ? value : { ...(converted[part] as Struct | undefined), [field]: value }
    }
    if (side === 'target') converted.target = withTargetType((converted.target as Struct | undefined) ?? {})
    return converted
  })

const withTargetType = (target: Struct): Struct => ({
  type:
    target.averageUtilization !== undefined
      ? 'Utilization'
      : target.averageValue !== undefined
        ? 'AverageValue'
        : 'Value',
  ...target
})

const ruleFields = ['stabilizationWindowSeconds', 'selectPolicy', 'policies', 'tolerance']
const behaviorFields = [['scaleUp', 'scaleDown'], ruleFields, ['type', 'value', 'periodSeconds']]

/** Upstream serializes its internal struct, so all fields are present and have their Go names. */
export function behaviorToV1(value: unknown, depth = 0): unknown {
  if (Array.isArray(value)) return value.map(item => behaviorToV1(item, depth))
  if (!isMap(value)) return value ?? null
  const fields = behaviorFields[depth] ?? []
  return Object.fromEntries(
    fields.map(name => [name.charAt(0).toUpperCase() + name.slice(1), behaviorToV1(value[name], depth + 1)])
  )
}

export function behaviorToV2(value: unknown, depth = 0): unknown {
  if (depth > 2 * behaviorFields.length) return value
  if (Array.isArray(value)) return value.map(item => behaviorToV2(item, depth + 1))
  if (!isMap(value)) return value
  const entries = Object.entries(value).filter(([, part]) => part !== null)
  return Object.fromEntries(
    entries.map(([name, part]) => [name.charAt(0).toLowerCase() + name.slice(1), behaviorToV2(part, depth + 1)])
  )
}
