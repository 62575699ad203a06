// Converts JSON to CEL values according to a schema (apiserver, pkg/cel/common/values.go). Nested values are converted
// on first access.

import { getOwn, parseGoDuration } from '../../../runtime/std/index.js'
import { deepEqual, isMap, parseTime, writeJson } from '../../object/index.js'
import { type Type, types } from '../checking/static-datatype-definitions.js'
import { parseTimestamp } from '../library/time-format.js'
import { equals } from '../values/comparison.js'
import type { CostMeter } from '../values/cost-meter.js'
import {
  Duration,
  ErrorValue,
  List,
  type MapEntry,
  type MapKey,
  MapValue,
  StructValue,
  Timestamp,
  type Value
} from '../values/value.js'
import { declarationOf, type TypeDeclaration } from './derive-datatype-and-size-limits.js'
import { itemSchemaOf, mapValueSchemaOf, type RuleSchema, withTypeAndObjectMeta } from './json-schema.js'

type Json = Readonly<Record<string, unknown>>

export function jsonToValue(
  data: unknown,
  declaredSchema: RuleSchema,
  isObject = declaredSchema['x-kubernetes-embedded-resource'] === true
): Value {
  const schema = isObject ? withTypeAndObjectMeta(declaredSchema) : declaredSchema
  if (data === null || data === undefined) {
    return schema.nullable === true ? null : new ErrorValue('invalid data, got null for schema with nullable=false')
  }
  if (schema['x-kubernetes-int-or-string'] === true) {
    if (typeof data === 'string') return data
    return (
      integerOf(data) ?? new ErrorValue('invalid data, expected XIntOrString value to be either a string or integer')
    )
  }
  switch (schema.type) {
    case 'object':
      return isMap(data)
        ? convertObject(data, schema)
        : new ErrorValue('invalid data, expected a map for the provided schema with type=object')
    case 'array':
      return Array.isArray(data)
        ? convertList(data, schema)
        : new ErrorValue('invalid data, expected an array for the provided schema with type=array')
    case 'string':
      return typeof data === 'string' ? convertString(data, schema.format ?? '') : typeMismatch('string', data)
    case 'number':
      return typeof data === 'number' || typeof data === 'bigint' ? Number(data) : typeMismatch('float', data)
    case 'integer':
      return integerOf(data) ?? typeMismatch('int', data)
    case 'boolean':
      return typeof data === 'boolean' ? data : typeMismatch('bool', data)
    default:
      return new ErrorValue('invalid type, expected object, array, number, integer, boolean or string')
  }
}

const typeMismatch = (expected: string, data: unknown): ErrorValue =>
  new ErrorValue(`invalid data, expected ${expected}, got ${typeof data}`)

/**
 * JavaScript numbers are inexact above 2^53, so the largest int64 may be parsed as one more than it is. Values are
 * clamped to this limit.
 */
const intMax = 2n ** 63n - 1n

function integerOf(data: unknown): bigint | undefined {
  if (typeof data === 'bigint') return data
  if (typeof data !== 'number' || !Number.isInteger(data)) return undefined
  const value = BigInt(data)
  return value > intMax ? intMax : value < -intMax - 1n ? -intMax - 1n : value
}

function convertString(text: string, format: string): Value {
  switch (format) {
    case 'duration': {
      const nanos = parseGoDuration(text) ?? parseVerboseDuration(text)
      return nanos === undefined ? new ErrorValue(`Invalid duration ${text}`) : new Duration(nanos)
    }
    case 'date': {
      const ms = parseTime(`${text}T00:00:00Z`)
      return ms === undefined
        ? new ErrorValue(`Invalid date formatted string ${text}`)
        : new Timestamp(BigInt(ms) * 1_000_000n)
    }
    case 'date-time':
      return parseTimestamp(text.toUpperCase()) ?? new ErrorValue(`Invalid date-time formatted string ${text}`)
    case 'byte':
      try {
        return Uint8Array.fromBase64(text)
      } catch {
        return new ErrorValue(`Invalid byte formatted string ${text}`)
      }
    default:
      return text
  }
}

const durationUnits: readonly (readonly [RegExp, bigint])[] = [
  [/^(?:ns|nano|nanosecond)s?$/, 1n],
  [/^(?:us|µs|micro|microsecond)s?$/, 1_000n],
  [/^(?:ms|milli|millisecond)s?$/, 1_000_000n],
  [/^(?:s|sec|second)s?$/, 1_000_000_000n],
  [/^(?:m|min|minute)s?$/, 60_000_000_000n],
  [/^(?:h|hr|hour)s?$/, 3_600_000_000_000n],
  [/^(?:d|day)s?$/, 86_400_000_000_000n],
  [/^(?:w|wk|week)s?$/, 604_800_000_000_000n]
]

/** Parses a duration such as `3 days`, which the `duration` format allows but Go's syntax does not. */
function parseVerboseDuration(text: string): bigint | undefined {
  const [, count, unit = ''] = /^(\d{1,18})\s*([a-zµ]+)$/.exec(text.trim()) ?? []
  const nanos = durationUnits.find(([pattern]) => pattern.test(unit))?.[1]
  return count === undefined || nanos === undefined ? undefined : BigInt(count) * nanos
}

function convertObject(data: Json, schema: RuleSchema): Value {
  const values = mapValueSchemaOf(schema)
  if (schema.properties !== undefined || values === undefined) return new SchemaObject(data, schema)
  const entriesOf = () =>
    new Map<MapKey, MapEntry>(
      Object.entries(data).map(([key, value]) => [key, { key, value: jsonToValue(value, values) }])
    )
  return new MapValue(entriesOf)
}

/** An object whose schema declares named properties, as opposed to a map. */
class SchemaObject extends StructValue {
  readonly #declaration: TypeDeclaration | undefined
  readonly #data: Json
  readonly #schema: RuleSchema
  readonly #values = new Map<string, Value | undefined>()

  constructor(data: Json, schema: RuleSchema) {
    super()
    this.#data = data
    this.#schema = schema
    this.#declaration = declarationOf(schema, false)
  }

  get type(): Type {
    return this.#declaration?.type ?? types.dyn
  }

  get size(): number {
    return Object.keys(this.#data).length
  }

  get(field: string): Value | undefined {
    if (this.#values.has(field)) return this.#values.get(field)
    const value = this.#read(field)
    this.#values.set(field, value)
    return value
  }

  #read(field: string): Value | undefined {
    const name = this.#declaration?.propertyNameOf?.(field)
    if (name === undefined || !Object.hasOwn(this.#data, name)) return undefined
    const data = getOwn(this.#data, name)
    return data === null || data === undefined
      ? undefined
      : jsonToValue(data, this.#schema.properties?.[name] as RuleSchema)
  }

  equals(other: StructValue, meter: CostMeter): boolean | ErrorValue {
    if (!(other instanceof SchemaObject)) return false
    const names = Object.keys(this.#data)
    if (names.length !== Object.keys(other.#data).length) return false
    const { properties = {} } = this.#schema
    for (const name of names) {
      if (!Object.hasOwn(other.#data, name)) return false
      const [ours, theirs] = [getOwn(this.#data, name), getOwn(other.#data, name)]
      const schema = Object.hasOwn(properties, name) ? properties[name] : undefined
      const isKnown = schema !== undefined && declarationOf(schema) !== undefined
      const result = isKnown
        ? equals(jsonToValue(ours, schema), jsonToValue(theirs, schema), meter)
        : untypedEqual(ours, theirs, meter)
      if (result !== true) return result
    }
    return true
  }

  /** Returns the key that identifies this object in a list with map keys. */
  identity(keys: readonly string[]): string {
    return writeJson(keys.map(key => getOwn(this.#data, key) ?? null))
  }
}

function untypedEqual(a: unknown, b: unknown, meter: CostMeter): boolean {
  const count = (value: unknown): void => {
    meter.addWork(1)
    if (typeof value === 'object' && value !== null) for (const child of Object.values(value)) count(child)
  }
  count(a)
  return deepEqual(a, b)
}

function convertList(data: readonly unknown[], schema: RuleSchema): Value {
  const items = itemSchemaOf(schema)
  if (items === undefined) return new ErrorValue('invalid array type, expected Items with a non-empty Schema')
  return new List(() => data.map(item => jsonToValue(item, items)), identityOf(schema))
}

/** Returns a function that identifies the items of a set or map list, or undefined for an ordered list. */
function identityOf(schema: RuleSchema): ((item: Value) => string) | undefined {
  const keys = schema['x-kubernetes-list-map-keys'] ?? []
  switch (schema['x-kubernetes-list-type']) {
    case 'set':
      return scalarIdentity
    case 'map':
      return item => (item instanceof SchemaObject ? item.identity(keys) : scalarIdentity(item))
    default:
      return undefined
  }
}

const scalarIdentity = (item: Value): string => `${typeof item} ${String(item)}`
