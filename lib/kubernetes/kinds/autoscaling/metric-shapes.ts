// MetricShapes: which form the parts of a version 2 autoscaler have that come as text in annotations of version 1, where no schema looks.

/** A type, a list of something, or the members an object may have; `{}`: any object. */
type Shape = 'string' | 'number' | readonly [Shape] | { readonly [name: string]: Shape }

const amount: Shape = { averageUtilization: 'number', averageValue: 'string', type: 'string', value: 'string' }
const metric: Shape = { name: 'string', selector: {} }
const target: Shape = { apiVersion: 'string', kind: 'string', name: 'string' }
const rules: Shape = {
  policies: [{ periodSeconds: 'number', type: 'string', value: 'number' }],
  selectPolicy: 'string',
  stabilizationWindowSeconds: 'number',
  tolerance: 'string'
}

const metricsWith = (part: 'current' | 'target'): Shape => [
  {
    type: 'string',
    containerResource: { container: 'string', name: 'string', [part]: amount },
    external: { metric, [part]: amount },
    object: { describedObject: target, metric, [part]: amount },
    pods: { metric, [part]: amount },
    resource: { name: 'string', [part]: amount }
  }
]

export const shapes = {
  metrics: metricsWith('target'),
  current: metricsWith('current'),
  behavior: { scaleDown: rules, scaleUp: rules },
  conditions: [
    { type: 'string', status: 'string', lastTransitionTime: 'string', reason: 'string', message: 'string', observedGeneration: 'number' }
  ]
} satisfies Readonly<Record<string, Shape>>

/** The value of a text if it has that form. What a client wrote there may be anything: what does not fit is as if it were not there. */
export function shaped<T>(text: string | undefined, shape: Shape, converted = (value: unknown) => value): T | undefined {
  if (text === undefined) return undefined
  try {
    const value = converted(JSON.parse(text))
    return fits(value, shape) ? (value as T) : undefined
  } catch {
    return undefined
  }
}

function fits(value: unknown, shape: Shape): boolean {
  if (typeof shape === 'string') return typeof value === shape
  if (isList(shape)) return Array.isArray(value) && value.every(one => fits(one, shape[0]))
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return false
  const names = Object.keys(shape)
  return names.length === 0 || Object.entries(value).every(([name, one]) => Object.hasOwn(shape, name) && fits(one, shape[name] as Shape))
}

const isList = (shape: Shape): shape is readonly [Shape] => Array.isArray(shape)
