// Converts an autoscaler's metrics and behavior between v2 and the format of the v1 annotations. Upstream uses the
// format of a removed API version there (pkg/apis/autoscaling/v1/conversion.go). The input is not validated, so the
// caller must check the shape of the result.

import { isMap } from '../../object/index.js'

type Struct = Record<string, unknown>
/** The name of a v1 field, its path in v2, and the zero value that Go serializes if it is unset. */
type Row = readonly [name: string, path: string, zero?: string]
type Side = 'target' | 'current'

function rowsOf(side: Side): Readonly<Record<string, readonly Row[]>> {
  const zero = side === 'current' ? '0' : undefined
  const average = (absent: string | undefined): Row =>
    absent === undefined ? [`${side}AverageValue`, `${side}.averageValue`] : [`${side}AverageValue`, `${side}.averageValue`, absent]
  const value: Row = [`${side}Value`, `${side}.value`, '0']
  const name: Row = ['metricName', 'metric.name']
  const selector: Row = ['selector', 'metric.selector']
  const resource: readonly Row[] = [['name', 'name'], [`${side}AverageUtilization`, `${side}.averageUtilization`], average(zero)]
  return {
    object: [['target', 'describedObject'], name, value, selector, ['averageValue', `${side}.averageValue`]],
    pods: [name, average('0'), selector],
    resource,
    containerResource: [...resource, ['container', 'container']],
    external: [name, ['metricSelector', 'metric.selector'], zero === undefined ? [value[0], value[1]] : value, average(undefined)]
  }
}

function eachSource(metrics: unknown, side: Side, convert: (source: Struct, rows: readonly Row[]) => Struct): unknown {
  const sources = Object.entries(rowsOf(side))
  const one = (metric: Struct): Struct => ({
    type: metric.type,
    ...Object.fromEntries(sources.flatMap(([name, rows]) => (isMap(metric[name]) ? [[name, convert(metric[name], rows)]] : [])))
  })
  return Array.isArray(metrics) ? metrics.map(metric => (isMap(metric) ? one(metric) : metric)) : metrics
}

export const metricsOfVersion1 = (metrics: unknown, side: Side): unknown =>
  eachSource(metrics, side, (source, rows) => {
    const at = (path: string): unknown => path.split('.').reduce<unknown>((part, step) => (isMap(part) ? part[step] : undefined), source)
    return Object.fromEntries(rows.map(([name, path, zero]) => [name, at(path) ?? zero]))
  })

export const metricsOfVersion2 = (metrics: unknown, side: Side): unknown =>
  eachSource(metrics, side, (source, rows) => {
    // Earlier kabuki releases wrote the v2 format into the annotation.
    if (isMap(source[side]) && !('metricName' in source)) return source
    const made: Struct = {}
    for (const [name, path, zero] of rows) {
      const [part = '', field] = path.split('.')
      const value = source[name] ?? undefined
      // If another amount is set, a zero is just Go's serialization of an unset field.
      if (value === undefined || (value === zero && Object.keys(source).some(other => other !== name && /verage/.test(other)))) continue
      made[part] = field === undefined ? value : { ...(made[part] as Struct | undefined), [field]: value }
    }
    if (side === 'target') made.target = typed((made.target as Struct | undefined) ?? {})
    return made
  })

const typed = (target: Struct): Struct => ({
  type: target.averageUtilization !== undefined ? 'Utilization' : target.averageValue !== undefined ? 'AverageValue' : 'Value',
  ...target
})

const ruleFields = ['stabilizationWindowSeconds', 'selectPolicy', 'policies', 'tolerance']
const behaviorFields = [['scaleUp', 'scaleDown'], ruleFields, ['type', 'value', 'periodSeconds']]

/** Upstream serializes its internal struct, so all fields are present and have their Go names. */
export function behaviorOfVersion1(value: unknown, depth = 0): unknown {
  if (Array.isArray(value)) return value.map(item => behaviorOfVersion1(item, depth))
  if (!isMap(value)) return value ?? null
  const fields = behaviorFields[depth] ?? []
  return Object.fromEntries(fields.map(name => [name.charAt(0).toUpperCase() + name.slice(1), behaviorOfVersion1(value[name], depth + 1)]))
}

export function behaviorOfVersion2(value: unknown, depth = 0): unknown {
  if (depth > 2 * behaviorFields.length) return value
  if (Array.isArray(value)) return value.map(item => behaviorOfVersion2(item, depth + 1))
  if (!isMap(value)) return value
  const given = Object.entries(value).filter(([, part]) => part !== null)
  return Object.fromEntries(
    given.map(([name, part]) => [name.charAt(0).toLowerCase() + name.slice(1), behaviorOfVersion2(part, depth + 1)])
  )
}
