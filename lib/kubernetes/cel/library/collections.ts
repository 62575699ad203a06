// The CEL function `size`, the list functions that Kubernetes adds, and the set operations on lists (apiserver,
// pkg/cel/library/lists.go; cel-go, ext/sets.go).

import { compare, equals } from '../values/comparison.js'
import type { Meter } from '../values/meter.js'
import { Dictionary, Duration, type Entry, Failure, type Key, keyOf, type List, noOverload, Uint, type Value } from '../values/value.js'
import { contains, operators } from './operators.js'
import type { Implementation, Library } from './signature.js'

export const comparable = ['int', 'uint', 'double', 'bool', 'duration', 'timestamp', 'string', 'bytes']

/** Upstream measures the length of a string in code points. */
export function sizeOfText(text: string): number {
  let size = text.length
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at)
    if (code >= 0xd800 && code < 0xdc00 && at + 1 < text.length) {
      size--
      at++
    }
  }
  return size
}

const sizes: Readonly<Record<string, (value: never) => Value>> = {
  string: (value: string) => BigInt(sizeOfText(value)),
  bytes: (value: Uint8Array) => BigInt(value.length),
  'list(A)': (value: List) => BigInt(value.size),
  'map(A, B)': (value: Dictionary) => BigInt(value.size)
}

function isSorted({ items }: List, meter: Meter): Value {
  for (let at = 1; at < items.length; at++) {
    const order = compare(items[at - 1] as Value, items[at] as Value, meter)
    if (typeof order !== 'number') return order
    if (order > 0) return false
  }
  return true
}

const extreme = (name: string, sign: 1 | -1) => (list: List, meter: Meter) => {
  let best = list.items[0]
  if (best === undefined) return new Failure(`${name} called on empty list`)
  for (const item of list.items) {
    const order = compare(item, best, meter)
    if (typeof order !== 'number') return order
    if (order * sign > 0) best = item
  }
  return best
}

const zeros: Readonly<Record<string, Value>> = { int: 0n, uint: new Uint(0n), double: 0, duration: new Duration(0n) }

function sum(zero: Value, { items }: List): Value {
  const type = zero instanceof Uint ? 'uint' : zero instanceof Duration ? 'duration' : typeof zero === 'number' ? 'double' : 'int'
  const add = operators['_+_']?.[`(${type}, ${type}) -> ${type}`] as (a: Value, b: Value) => Value
  let total = items.length === 0 ? zero : (items[0] as Value)
  for (const item of items.slice(1)) {
    if (typeof item !== typeof total || (typeof item === 'object' && item?.constructor !== total?.constructor)) return noOverload
    total = add(total, item)
    if (total instanceof Failure) return total
  }
  return total
}

function indexOf(list: List, wanted: Value, meter: Meter): Value {
  return BigInt(list.items.findIndex(item => equals(item, wanted, meter) === true))
}

function lastIndexOf(list: List, wanted: Value, meter: Meter): Value {
  return BigInt(list.items.findLastIndex(item => equals(item, wanted, meter) === true))
}

const containsAll = (list: List, wanted: List, meter: Meter): boolean => wanted.items.every(item => contains(list, item, meter))

export const each = (types: readonly string[], signature: (type: string) => string, run: (type: string) => Implementation) =>
  Object.fromEntries(types.map(type => [signature(type), run(type)]))

/** Returns a copy of the map with one more entry. The `transformMap` macro uses this to build its result. */
function insert(map: Dictionary, key: Value, value: Value): Value {
  const known = keyOf(key)
  if (known === undefined) return new Failure(`unsupported key type: ${String(key)}`)
  if (map.entries.has(known)) return new Failure(`insert failed: key ${String(known)} already exists`)
  return new Dictionary(new Map<Key, Entry>(map.entries).set(known, { key, value }))
}

function insertAll(map: Dictionary, more: Dictionary): Value {
  let result: Value = map
  for (const { key, value } of more.entries.values()) {
    if (!(result instanceof Dictionary)) return result
    result = insert(result, key, value)
  }
  return result
}

export const collections: Library = {
  size: Object.fromEntries(
    Object.entries(sizes).flatMap(([type, run]) => [
      [`(${type}) -> int`, run],
      [`${type}.() -> int`, run]
    ])
  ),
  isSorted: each(
    comparable,
    type => `list(${type}).() -> bool`,
    () => isSorted
  ),
  min: each(
    comparable,
    type => `list(${type}).() -> ${type}`,
    () => extreme('min', -1)
  ),
  max: each(
    comparable,
    type => `list(${type}).() -> ${type}`,
    () => extreme('max', 1)
  ),
  sum: each(
    Object.keys(zeros),
    type => `list(${type}).() -> ${type}`,
    type => (list: List) => sum(zeros[type] as Value, list)
  ),
  indexOf: { 'list(A).(A) -> int': indexOf },
  lastIndexOf: { 'list(A).(A) -> int': lastIndexOf },
  'sets.contains': { '(list(A), list(A)) -> bool': containsAll },
  'sets.equivalent': {
    '(list(A), list(A)) -> bool': (a: List, b: List, meter: Meter) => containsAll(a, b, meter) && containsAll(b, a, meter)
  },
  'sets.intersects': { '(list(A), list(A)) -> bool': (a: List, b: List, meter: Meter) => a.items.some(item => contains(b, item, meter)) },
  'cel.@mapInsert': { '(map(A, B), A, B) -> map(A, B)': insert, '(map(A, B), map(A, B)) -> map(A, B)': insertAll }
}
