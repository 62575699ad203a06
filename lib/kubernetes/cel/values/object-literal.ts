// Represents the objects that an expression constructs with a literal such as `Object.spec{replicas: 3}`. It also
// converts CEL values to JSON, so that they can be applied to an API object.

import { narrowInt64 } from '../../object/index.js'
import type { Type } from '../checking/static-datatype-definitions.js'
import { formatDuration, formatTimestamp } from '../library/time-format.js'
import { equals } from './comparison.js'
import type { CostMeter } from './cost-meter.js'
import { Duration, ErrorValue, List, MapValue, Optional, StructValue, Timestamp, Uint, type Value } from './value.js'

export class MessageValue extends StructValue {
  readonly type: Type
  readonly fields: ReadonlyMap<string, Value>

  constructor(type: Type, fields: ReadonlyMap<string, Value>) {
    super()
    this.type = type
    this.fields = fields
  }

  get size(): number {
    return this.fields.size
  }

  get(field: string): Value | undefined {
    return this.fields.get(field)
  }

  equals(other: StructValue, meter: CostMeter): boolean | ErrorValue {
    if (!(other instanceof MessageValue) || other.size !== this.size) return false
    for (const [name, value] of this.fields) {
      const otherValue = other.get(name)
      const isSame = otherValue === undefined ? false : equals(value, otherValue, meter)
      if (isSame !== true) return isSame
    }
    return true
  }
}

/** Returns an `ErrorValue` if the value cannot be represented in JSON. */
export function valueToJson(value: Value): unknown {
  if (typeof value === 'bigint') return narrowInt64(value)
  if (value instanceof Uint) return Number(value.value)
  if (value === null || typeof value !== 'object') return value
  if (value instanceof Uint8Array) return value.toBase64()
  if (value instanceof List) return firstErrorOrAll(value.items.map(valueToJson))
  if (value instanceof Duration) return formatDuration(value)
  if (value instanceof Timestamp) return formatTimestamp(value)
  if (value instanceof MessageValue) return objectOf([...value.fields])
  if (value instanceof MapValue)
    return objectOf([...value.entries.values()].map(entry => [String(entry.key), entry.value]))
  if (value instanceof Optional) return value.value === undefined ? null : valueToJson(value.value)
  return value instanceof ErrorValue ? value : new ErrorValue('unsupported type in an object')
}

function objectOf(entries: readonly (readonly [string, Value])[]): unknown {
  const values = entries.map(([name, value]) => [name, valueToJson(value)] as const)
  return values.find(([, value]) => value instanceof ErrorValue)?.[1] ?? Object.fromEntries(values)
}

const firstErrorOrAll = (values: readonly unknown[]): unknown =>
  values.find(value => value instanceof ErrorValue) ?? values

/**
 * Returns an error if the type name of an object literal does not match its field path. As in upstream, lists and maps
 * add no segment to the path.
 */
export function findTypeNameError(value: Value, path: string): string | undefined {
  if (value instanceof List) return findTypeNameErrorInAll(value.items, path)
  if (value instanceof MapValue)
    return findTypeNameErrorInAll(
      [...value.entries.values()].map(entry => entry.value),
      path
    )
  if (!(value instanceof MessageValue)) return undefined
  const { name } = value.type
  if (name !== path)
    return `unexpected type name ${JSON.stringify(name)}, expected ${JSON.stringify(path)}, which matches field name path from root Object type`
  for (const [field, inner] of value.fields) {
    const error = findTypeNameError(inner, `${path}.${field}`)
    if (error !== undefined) return error
  }
  return undefined
}

function findTypeNameErrorInAll(values: readonly Value[], path: string): string | undefined {
  for (const value of values) {
    const error = findTypeNameError(value, path)
    if (error !== undefined) return error
  }
  return undefined
}
