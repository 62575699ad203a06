// Represents the objects that an expression constructs with a literal such as `Object.spec{replicas: 3}`. It also
// converts CEL values to JSON, so that they can be applied to an API object.

import { encodeBase64 } from '../../../runtime/std/index.js'
import { wholeNumber } from '../../object/index.js'
import type { Type } from '../checking/typing.js'
import { formatDuration, formatTimestamp } from '../library/time-text.js'
import { equals } from './comparison.js'
import type { Meter } from './meter.js'
import { Dictionary, Duration, Failure, List, Optional, Structure, Timestamp, Uint, type Value } from './value.js'

export class Message extends Structure {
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

  equals(other: Structure, meter: Meter): boolean | Failure {
    if (!(other instanceof Message) || other.size !== this.size) return false
    for (const [name, value] of this.fields) {
      const its = other.get(name)
      const isSame = its === undefined ? false : equals(value, its, meter)
      if (isSame !== true) return isSame
    }
    return true
  }
}

/** Returns a `Failure` if the value cannot be represented in JSON. */
export function jsonOf(value: Value): unknown {
  if (typeof value === 'bigint') return wholeNumber(value)
  if (value instanceof Uint) return Number(value.value)
  if (value === null || typeof value !== 'object') return value
  if (value instanceof Uint8Array) return encodeBase64(value)
  if (value instanceof List) return all(value.items.map(jsonOf))
  if (value instanceof Duration) return formatDuration(value)
  if (value instanceof Timestamp) return formatTimestamp(value)
  if (value instanceof Message) return objectOf([...value.fields])
  if (value instanceof Dictionary) return objectOf([...value.entries.values()].map(one => [String(one.key), one.value]))
  if (value instanceof Optional) return value.value === undefined ? null : jsonOf(value.value)
  return value instanceof Failure ? value : new Failure('unsupported type in an object')
}

function objectOf(entries: readonly (readonly [string, Value])[]): unknown {
  const values = entries.map(([name, value]) => [name, jsonOf(value)] as const)
  return values.find(([, value]) => value instanceof Failure)?.[1] ?? Object.fromEntries(values)
}

const all = (values: readonly unknown[]): unknown => values.find(value => value instanceof Failure) ?? values

/**
 * Returns an error if the type name of an object literal does not match its field path. As in upstream, lists and maps
 * add no segment to the path.
 */
export function misnamed(value: Value, path: string): string | undefined {
  if (value instanceof List) return first(value.items, path)
  if (value instanceof Dictionary)
    return first(
      [...value.entries.values()].map(one => one.value),
      path
    )
  if (!(value instanceof Message)) return undefined
  const { name } = value.type
  if (name !== path)
    return `unexpected type name ${JSON.stringify(name)}, expected ${JSON.stringify(path)}, which matches field name path from root Object type`
  for (const [field, inner] of value.fields) {
    const fault = misnamed(inner, `${path}.${field}`)
    if (fault !== undefined) return fault
  }
  return undefined
}

function first(values: readonly Value[], path: string): string | undefined {
  for (const value of values) {
    const fault = misnamed(value, path)
    if (fault !== undefined) return fault
  }
  return undefined
}
