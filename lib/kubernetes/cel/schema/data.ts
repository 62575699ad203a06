// Converts JSON to CEL values according to a schema (apiserver, pkg/cel/common/values.go). Nested values are converted on first access.

import { decodeBase64, getOwn, parseGoDuration } from '../../../runtime/std/index.js'
import { deepEqual, isMap, parseTime, writeJson } from '../../object/index.js'
import { type Type, types } from '../checking/typing.js'
import { parseTimestamp } from '../library/time-text.js'
import { equals } from '../values/comparison.js'
import type { Meter } from '../values/meter.js'
import { Dictionary, Duration, type Entry, Failure, type Key, List, Structure, Timestamp, type Value } from '../values/value.js'
import { type Declaration, declarationOf } from './declaration.js'
import { itemsOf, type RuleSchema, valuesOf, withHeader } from './json-schema.js'

type Json = Readonly<Record<string, unknown>>

export function readData(data: unknown, given: RuleSchema, isObject = given['x-kubernetes-embedded-resource'] === true): Value {
  const schema = isObject ? withHeader(given) : given
  if (data === null || data === undefined) {
    return schema.nullable === true ? null : new Failure('invalid data, got null for schema with nullable=false')
  }
  if (schema['x-kubernetes-int-or-string'] === true) {
    if (typeof data === 'string') return data
    return integerOf(data) ?? new Failure('invalid data, expected XIntOrString value to be either a string or integer')
  }
  switch (schema.type) {
    case 'object':
      return isMap(data) ? objectOf(data, schema) : new Failure('invalid data, expected a map for the provided schema with type=object')
    case 'array':
      return Array.isArray(data)
        ? listOf(data, schema)
        : new Failure('invalid data, expected an array for the provided schema with type=array')
    case 'string':
      return typeof data === 'string' ? textOf(data, schema.format ?? '') : unexpected('string', data)
    case 'number':
      return typeof data === 'number' || typeof data === 'bigint' ? Number(data) : unexpected('float', data)
    case 'integer':
      return integerOf(data) ?? unexpected('int', data)
    case 'boolean':
      return typeof data === 'boolean' ? data : unexpected('bool', data)
    default:
      return new Failure('invalid type, expected object, array, number, integer, boolean or string')
  }
}

const unexpected = (wanted: string, data: unknown): Failure => new Failure(`invalid data, expected ${wanted}, got ${typeof data}`)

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

function textOf(text: string, format: string): Value {
  switch (format) {
    case 'duration': {
      const nanos = parseGoDuration(text) ?? parseSpokenDuration(text)
      return nanos === undefined ? new Failure(`Invalid duration ${text}`) : new Duration(nanos)
    }
    case 'date': {
      const ms = parseTime(`${text}T00:00:00Z`)
      return ms === undefined ? new Failure(`Invalid date formatted string ${text}`) : new Timestamp(BigInt(ms) * 1_000_000n)
    }
    case 'date-time':
      return parseTimestamp(text.toUpperCase()) ?? new Failure(`Invalid date-time formatted string ${text}`)
    case 'byte':
      try {
        return decodeBase64(text)
      } catch {
        return new Failure(`Invalid byte formatted string ${text}`)
      }
    default:
      return text
  }
}

const spokenUnits: readonly (readonly [RegExp, bigint])[] = [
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
function parseSpokenDuration(text: string): bigint | undefined {
  const [, count, unit = ''] = /^(\d{1,18})\s*([a-zµ]+)$/.exec(text.trim()) ?? []
  const nanos = spokenUnits.find(([pattern]) => pattern.test(unit))?.[1]
  return count === undefined || nanos === undefined ? undefined : BigInt(count) * nanos
}

function objectOf(data: Json, schema: RuleSchema): Value {
  const values = valuesOf(schema)
  if (schema.properties !== undefined || values === undefined) return new ObjectData(data, schema)
  const entriesOf = () => new Map<Key, Entry>(Object.entries(data).map(([key, value]) => [key, { key, value: readData(value, values) }]))
  return new Dictionary(entriesOf)
}

/** An object whose schema declares named properties, as opposed to a map. */
class ObjectData extends Structure {
  readonly #declaration: Declaration | undefined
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
    const name = this.#declaration?.ownName?.(field)
    if (name === undefined || !Object.hasOwn(this.#data, name)) return undefined
    const data = getOwn(this.#data, name)
    return data === null || data === undefined ? undefined : readData(data, this.#schema.properties?.[name] as RuleSchema)
  }

  equals(other: Structure, meter: Meter): boolean | Failure {
    if (!(other instanceof ObjectData)) return false
    const names = Object.keys(this.#data)
    if (names.length !== Object.keys(other.#data).length) return false
    const { properties = {} } = this.#schema
    for (const name of names) {
      if (!Object.hasOwn(other.#data, name)) return false
      const [own, theirs] = [getOwn(this.#data, name), getOwn(other.#data, name)]
      const schema = Object.hasOwn(properties, name) ? properties[name] : undefined
      const isKnown = schema !== undefined && declarationOf(schema) !== undefined
      const result = isKnown ? equals(readData(own, schema), readData(theirs, schema), meter) : unknownEqual(own, theirs, meter)
      if (result !== true) return result
    }
    return true
  }

  /** Returns the key that identifies this object in a list with map keys. */
  identity(keys: readonly string[]): string {
    return writeJson(keys.map(key => getOwn(this.#data, key) ?? null))
  }
}

function unknownEqual(a: unknown, b: unknown, meter: Meter): boolean {
  const count = (value: unknown): void => {
    meter.work(1)
    if (typeof value === 'object' && value !== null) for (const part of Object.values(value)) count(part)
  }
  count(a)
  return deepEqual(a, b)
}

function listOf(data: readonly unknown[], schema: RuleSchema): Value {
  const items = itemsOf(schema)
  if (items === undefined) return new Failure('invalid array type, expected Items with a non-empty Schema')
  return new List(() => data.map(item => readData(item, items)), identityOf(schema))
}

/** Returns a function that identifies the items of a set or map list, or undefined for an ordered list. */
function identityOf(schema: RuleSchema): ((item: Value) => string) | undefined {
  const keys = schema['x-kubernetes-list-map-keys'] ?? []
  switch (schema['x-kubernetes-list-type']) {
    case 'set':
      return scalarIdentity
    case 'map':
      return item => (item instanceof ObjectData ? item.identity(keys) : scalarIdentity(item))
    default:
      return undefined
  }
}

const scalarIdentity = (item: Value): string => `${typeof item} ${String(item)}`
