// The run-time values of CEL. Errors are also values, because `||` and `&&` can discard them.
//
// An int is a bigint and a double is a number, so that the two are never confused.

import type { Type } from '../checking/static-datatype-definitions.js'
import type { CostMeter } from './cost-meter.js'

export type Value =
  | null
  | boolean
  | bigint
  | number
  | string
  | Uint8Array
  | Uint
  | Duration
  | Timestamp
  | List
  | MapValue
  | StructValue
  | Optional
  | TypeValue
  | OpaqueValue
  | ErrorValue

/** An evaluation error, with the same message as upstream's. */
export class ErrorValue {
  readonly text: string

  constructor(text: string) {
    this.text = text
  }
}

export const noOverload = new ErrorValue('no such overload')

export class Uint {
  readonly value: bigint

  constructor(value: bigint) {
    this.value = value
  }
}

export class Duration {
  readonly nanos: bigint

  constructor(nanos: bigint) {
    this.nanos = nanos
  }
}

export class Timestamp {
  /** Nanoseconds since the Unix epoch. */
  readonly nanos: bigint
  /** The offset east of UTC. It affects only how the timestamp is formatted. */
  readonly offsetMinutes: number

  constructor(nanos: bigint, offsetMinutes = 0) {
    this.nanos = nanos
    this.offsetMinutes = offsetMinutes
  }
}

export class List {
  #items: readonly Value[] | (() => readonly Value[])
  /** For an unordered list: returns the key that identifies an item. */
  readonly identity: ((item: Value) => string) | undefined

  constructor(items: readonly Value[] | (() => readonly Value[]), identity?: (item: Value) => string) {
    this.#items = items
    this.identity = identity
  }

  get items(): readonly Value[] {
    if (typeof this.#items === 'function') this.#items = this.#items()
    return this.#items
  }

  get size(): number {
    return this.items.length
  }
}

/** A normalized map key. The values 1, 1u and 1.0 are the same key. */
export type MapKey = string | boolean | bigint

export interface MapEntry {
  readonly key: Value
  readonly value: Value
}

export class MapValue {
  #entries: ReadonlyMap<MapKey, MapEntry> | (() => ReadonlyMap<MapKey, MapEntry>)

  constructor(entries: ReadonlyMap<MapKey, MapEntry> | (() => ReadonlyMap<MapKey, MapEntry>)) {
    this.#entries = entries
  }

  get entries(): ReadonlyMap<MapKey, MapEntry> {
    if (typeof this.#entries === 'function') this.#entries = this.#entries()
    return this.#entries
  }

  get size(): number {
    return this.entries.size
  }

  get(key: Value): Value | undefined {
    const mapKey = toMapKey(key)
    return mapKey === undefined ? undefined : this.entries.get(mapKey)?.value
  }

  /** Implements `map[key]`. A subclass can override this to return a default for missing keys. */
  at(key: Value): Value | undefined {
    return this.get(key)
  }
}

/** Returns undefined if the value cannot be used as a map key. */
export function toMapKey(value: Value): MapKey | undefined {
  if (typeof value === 'string' || typeof value === 'boolean' || typeof value === 'bigint') return value
  if (value instanceof Uint) return value.value
  return typeof value === 'number' && Number.isInteger(value) ? BigInt(value) : undefined
}

/**
 * An object with named fields, as opposed to a map. If the object comes from JSON with a schema, its null fields count
 * as absent.
 */
export abstract class StructValue {
  abstract readonly type: Type
  /** Looks up a field by the name that expressions use for it. Returns undefined if the field is absent. */
  abstract get(field: string): Value | undefined
  /** The number of fields, including those that the schema does not declare. */
  abstract readonly size: number
  /** Both structures must have the same type. */
  abstract equals(other: StructValue, meter: CostMeter): boolean | ErrorValue
}

export class Optional {
  readonly value: Value | undefined

  constructor(value?: Value) {
    this.value = value
  }
}

export const emptyOptional = new Optional()

export class TypeValue {
  readonly type: Type

  constructor(type: Type) {
    this.type = type
  }
}

/** A value whose type comes from a Kubernetes library, such as an IP address or a quantity. */
export abstract class OpaqueValue {
  abstract readonly type: Type
  abstract equals(other: OpaqueValue): boolean
  /** The size that upstream uses in cost calculations. */
  get size(): number {
    return 1
  }
}
