// Implements equality and ordering of CEL values. Numbers of different types are compared by their numeric value.

import { isSameType } from '../checking/static-datatype-definitions.js'
import type { CostMeter } from './cost-meter.js'
import {
  Duration,
  ErrorValue,
  List,
  MapValue,
  noOverload,
  OpaqueValue,
  Optional,
  StructValue,
  Timestamp,
  TypeValue,
  Uint,
  type Value
} from './value.js'

/** Returns an error value if an operand, or an element being compared, is an error. */
export function equals(a: Value, b: Value, meter: CostMeter): boolean | ErrorValue {
  meter.addWork(1)
  if (a instanceof ErrorValue) return a
  if (b instanceof ErrorValue) return b
  if (a === null || typeof a === 'boolean' || typeof a === 'string') {
    if (typeof a === 'string') meter.addWork(a.length >> 4)
    return a === b
  }
  const left = numberOf(a)
  if (left !== undefined) {
    const right = numberOf(b)
    return right !== undefined && compareNumbers(left, right) === 0
  }
  if (a instanceof List) return b instanceof List && listsEqual(a, b, meter)
  if (a instanceof MapValue) return b instanceof MapValue && dictionariesEqual(a, b, meter)
  if (a instanceof Uint8Array) return b instanceof Uint8Array && compareBytes(a, b, meter) === 0
  return othersEqual(a, b, meter)
}

function othersEqual(a: Value, b: Value, meter: CostMeter): boolean | ErrorValue {
  if (a instanceof StructValue) return b instanceof StructValue && a.type === b.type && a.equals(b, meter)
  if (a instanceof Duration) return b instanceof Duration && a.nanos === b.nanos
  if (a instanceof Timestamp) return b instanceof Timestamp && a.nanos === b.nanos
  if (a instanceof Optional) {
    if (!(b instanceof Optional)) return false
    return a.value === undefined || b.value === undefined ? a.value === b.value : equals(a.value, b.value, meter)
  }
  if (a instanceof TypeValue) return b instanceof TypeValue && isSameKind(a, b)
  return a instanceof OpaqueValue && b instanceof OpaqueValue && a.type === b.type && a.equals(b)
}

/** Ignores type parameters, so that `type([1]) == list` is true. */
const isSameKind = ({ type: a }: TypeValue, { type: b }: TypeValue): boolean =>
  a.kind === b.kind && (a.parameters.length > 0 || b.parameters.length > 0 || isSameType(a, b))

function listsEqual(a: List, b: List, meter: CostMeter): boolean | ErrorValue {
  if (a.size !== b.size) return false
  const { identity } = a
  if (identity === undefined) return all(a.items, (item, index) => equals(item, b.items[index] as Value, meter))
  meter.addWork(a.size * 2)
  const itemsByIdentity = new Map(a.items.map(item => [identity(item), item]))
  return all(b.items, item => {
    const counterpart = itemsByIdentity.get(identity(item))
    return counterpart !== undefined && equals(counterpart, item, meter)
  })
}

function dictionariesEqual(a: MapValue, b: MapValue, meter: CostMeter): boolean | ErrorValue {
  if (a.size !== b.size) return false
  return all([...a.entries], ([key, { value }]) => {
    const counterpart = b.entries.get(key)
    return counterpart !== undefined && equals(value, counterpart.value, meter)
  })
}

function all<T>(items: readonly T[], test: (item: T, index: number) => boolean | ErrorValue): boolean | ErrorValue {
  for (const [index, item] of items.entries()) {
    const result = test(item, index)
    if (result !== true) return result
  }
  return true
}

/** Returns a negative number if `a` sorts before `b`, zero if they are equal, and a positive number otherwise. */
export function compare(a: Value, b: Value, meter: CostMeter): number | ErrorValue {
  const left = numberOf(a)
  const right = numberOf(b)
  if (left !== undefined && right !== undefined)
    return compareNumbers(left, right) ?? new ErrorValue('NaN values cannot be ordered')
  if (typeof a === 'string' && typeof b === 'string') {
    meter.addWork(Math.min(a.length, b.length) >> 4)
    return compareStrings(a, b)
  }
  if (typeof a === 'boolean' && typeof b === 'boolean') return Number(a) - Number(b)
  if (a instanceof Uint8Array && b instanceof Uint8Array) return compareBytes(a, b, meter)
  if ((a instanceof Duration && b instanceof Duration) || (a instanceof Timestamp && b instanceof Timestamp)) {
    return order(a.nanos, b.nanos)
  }
  return noOverload
}

const order = <T extends string | bigint | number>(a: T, b: T): number => (a < b ? -1 : a > b ? 1 : 0)

/**
 * Compares by code point, which is the order of UTF-8. Comparing UTF-16 code units would sort surrogates before the
 * last characters of the Basic Multilingual Plane.
 */
function compareStrings(a: string, b: string): number {
  if (a === b) return 0
  const end = Math.min(a.length, b.length)
  for (let at = 0; at < end; at++) {
    if (a.charCodeAt(at) === b.charCodeAt(at)) continue
    const isSurrogate = (text: string): boolean => text.charCodeAt(at) >= 0xd800 && text.charCodeAt(at) < 0xe000
    return isSurrogate(a) === isSurrogate(b) ? order(a.charCodeAt(at), b.charCodeAt(at)) : isSurrogate(a) ? 1 : -1
  }
  return a.length - b.length
}

function compareBytes(a: Uint8Array, b: Uint8Array, meter: CostMeter): number {
  const end = Math.min(a.length, b.length)
  meter.addWork(end >> 2)
  for (let at = 0; at < end; at++) if (a[at] !== b[at]) return (a[at] as number) - (b[at] as number)
  return a.length - b.length
}

const numberOf = (value: Value): number | bigint | undefined =>
  typeof value === 'number' || typeof value === 'bigint' ? value : value instanceof Uint ? value.value : undefined

/** Returns undefined if either operand is NaN. */
function compareNumbers(a: number | bigint, b: number | bigint): number | undefined {
  return a < b ? -1 : a > b ? 1 : a >= b ? 0 : undefined
}
