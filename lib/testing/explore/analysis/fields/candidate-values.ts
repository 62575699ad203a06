// Proposes values for a field from its schema. The API server decides later which of them are valid.
//
// Numbers stay close to the sample's, so that a field such as `replicas` never starts many pods.

import { bumpLastNumber, emptyObjectName, isClaimSpecSchema, isContainerSchema } from './known-values.js'
import { childSchemaOf, type FieldSchema } from './schema.js'

/**
 * The largest number that is proposed for a field that may count something. The limit is the sample's value plus 2 if
 * that is larger.
 */
const countMax = 5
const enumValuesMax = 6
const depthMax = 8
const nonCountNamePattern =
  /port|sec(ond)?s?$|ms$|millis|minutes|hours|days|timeout|interval|period|bytes|percent|uid|gid|user|group/i
const valuesByFormat: Readonly<Record<string, readonly string[]>> = {
  'date-time': ['2030-01-01T00:00:00Z', '2030-01-02T00:00:00Z'],
  date: ['2030-01-01', '2030-01-02'],
  duration: ['10m', '20m'],
  byte: ['YQ==', 'Yg==']
}
const valuesByName: readonly (readonly [RegExp, readonly string[]])[] = [
  [/schedule$|cron/i, ['0 0 1 1 *', '0 0 2 1 *']],
  [/(timeout|interval|period|duration|ttl|retention|delay)$/i, ['10m', '20m']],
  [/(url|uri|endpoint)$/i, ['https://a.example.com', 'https://b.example.com']],
  [/(path|dir|directory)$/i, ['/kabuki-a', '/kabuki-b']],
  [/(secret|configMap)(Name)?$/i, [emptyObjectName, 'kabuki-b']],
  [/level$/i, ['debug', 'info']]
]
const defaultStrings = ['kabuki-a', 'kabuki-b']
/** Strings in various formats, which are tried in case the schema's `pattern` rejects the default strings. */
const fallbackStrings = [
  'kabuki',
  '2',
  '10s',
  '1Gi',
  '50%',
  '1.2.3',
  'v1.2.3',
  '/kabuki',
  'https://example.com',
  '192.0.2.0/24'
]

/** Returns the values to try, best first. It is empty for objects, arrays and fields without a type. */
export function scalarCandidates(name: string, schema: FieldSchema, current: unknown): readonly unknown[] {
  if (schema.enum !== undefined)
    return schema.enum.filter(value => value !== null && value !== '').slice(0, enumValuesMax)
  if (schema.type === 'boolean') return [true, false]
  if (schema.type === 'integer' || schema.type === 'number' || schema['x-kubernetes-int-or-string'] === true)
    return numberCandidates(name, schema, typeof current === 'number' ? current : undefined)
  if (schema.type !== 'string') return []
  const byName = valuesByName.find(([pattern]) => pattern.test(name))?.[1]
  // A name that the sample already has may be that of an object that the operator creates.
  const typical =
    valuesByFormat[schema.format ?? ''] ?? byName?.filter(value => current === undefined || value !== emptyObjectName)
  const similar =
    typeof current === 'string' && /\d/.test(current) ? [bumpLastNumber(current, 1), bumpLastNumber(current, 2)] : []
  return [...similar, ...(typical ?? defaultStrings), ...(schema.pattern === undefined ? [] : fallbackStrings)]
}

function numberCandidates(
  name: string,
  { minimum, maximum = Number.POSITIVE_INFINITY }: FieldSchema,
  current: number | undefined
): number[] {
  const from =
    current ?? (/port$/i.test(name) ? 30_100 : nonCountNamePattern.test(name) ? Math.min(30, maximum - 2) : 1)
  const first = Math.max(from + 1, minimum ?? 0)
  const limit = nonCountNamePattern.test(name) ? maximum : Math.min(maximum, Math.max(countMax, (current ?? 0) + 2))
  // Offer two consecutive numbers, because some systems accept only an odd number of members.
  return [first, first + 1, from - 1, from].filter(value => value >= (minimum ?? 0) && value <= limit)
}

/** Returns a small value with the required fields. It may not be valid. */
export function minimalValueOf(name: string, schema: FieldSchema | undefined, depth = 0): unknown {
  if (schema === undefined || depth > depthMax) return {}
  // A pod template that the sample lacks is merged into the operator's own. A container would hide that another field
  // has no effect.
  if (name === 'containers' && depth > 0 && schema.type === 'array') return []
  if (schema.type === 'array') return [minimalValueOf(name, schema.items, depth + 1)]
  if (schema.type !== 'object') return schema.default ?? scalarCandidates(name, schema, undefined)[0] ?? {}
  if (isContainerSchema(schema)) return { name: 'kabuki', image: 'example.com/kabuki:1' }
  if (isClaimSpecSchema(schema)) return { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } }
  const spec = childSchemaOf(schema, 'spec') ?? {}
  if (isClaimSpecSchema(spec) && childSchemaOf(childSchemaOf(schema, 'metadata'), 'name') !== undefined)
    return { metadata: { name: 'data' }, spec: minimalValueOf('spec', spec) }
  return Object.fromEntries(
    (schema.required ?? []).map(field => [field, minimalValueOf(field, childSchemaOf(schema, field), depth + 1)])
  )
}
