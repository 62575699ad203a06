// Checks the structure of the v2 fields that a v1 autoscaler carries as JSON in its annotations, which schema
// validation does not cover.

/** A scalar type, a list with an item shape, or the allowed properties of an object. `{}` matches any object. */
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

const metricsWith = (valueField: 'current' | 'target'): Shape => [
  {
    type: 'string',
    containerResource: { container: 'string', name: 'string', [valueField]: amount },
    external: { metric, [valueField]: amount },
    object: { describedObject: target, metric, [valueField]: amount },
    pods: { metric, [valueField]: amount },
    resource: { name: 'string', [valueField]: amount }
  }
]

export const annotationShapes = {
  metrics: metricsWith('target'),
  current: metricsWith('current'),
  behavior: { scaleDown: rules, scaleUp: rules },
  conditions: [
    {
      type: 'string',
      status: 'string',
      lastTransitionTime: 'string',
      reason: 'string',
      message: 'string',
      observedGeneration: 'number'
    }
  ]
} satisfies Readonly<Record<string, Shape>>

/**
 * Parses an annotation and returns its value if it has the given shape. Clients can write anything there, so a
 * malformed value is treated as absent.
 */
export function parseWithShape<T>(
  text: string | undefined,
  shape: Shape,
  convert = (value: unknown) => value
): T | undefined {
  if (text === undefined) return undefined
  try {
    const value = convert(JSON.parse(text))
    return matchesShape(value, shape) ? (value as T) : undefined
  } catch {
    return undefined
  }
}

function matchesShape(value: unknown, shape: Shape): boolean {
  if (typeof shape === 'string') return typeof value === shape
  if (isList(shape)) return Array.isArray(value) && value.every(child => matchesShape(child, shape[0]))
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return false
  const names = Object.keys(shape)
  return (
    names.length === 0 ||
    Object.entries(value).every(
      ([name, child]) => Object.hasOwn(shape, name) && matchesShape(child, shape[name] as Shape)
    )
  )
}

const isList = (shape: Shape): shape is readonly [Shape] => Array.isArray(shape)
