// The CEL function `size`, the list functions that Kubernetes adds, and the set operations on lists (apiserver,
// pkg/cel/library/lists.go; cel-go, ext/sets.go).

import { compare, equals } from '../values/comparison.js'
import type { CostMeter } from '../values/cost-meter.js'
import {
  Duration,
  ErrorValue,
  type List,
  type MapEntry,
  type MapKey,
  MapValue,
  noOverload,
  toMapKey,
  Uint,
  type Value
} from '../values/value.js'
import type { FunctionImplementation, FunctionLibrary } from './function-signature-parser.js'
import { contains, operatorsLibrary } from './operators.js'

export const comparableTypes = ['int', 'uint', 'double', 'bool', 'duration', 'timestamp', 'string', 'bytes']

/** Upstream measures the length of a string in code points. */
export function countCodePoints(text: string): number {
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
  string: (value: string) => BigInt(countCodePoints(value)),
  bytes: (value: Uint8Array) => BigInt(value.length),
  'list(A)': (value: List) => BigInt(value.size),
  'map(A, B)': (value: MapValue) => BigInt(value.size)
}

function isSorted({ items }: List, meter: CostMeter): Value {
  for (let at = 1; at < items.length; at++) {
    const order = compare(items[at - 1] as Value, items[at] as Value, meter)
    if (typeof order !== 'number') return order
    if (order > 0) return false
  }
  return true
}

const minOrMax = (name: string, sign: 1 | -1) => (list: List, meter: CostMeter) => {
  let best = list.items[0]
  if (best === undefined) return new ErrorValue(`${name} called on empty list`)
  for (const item of list.items) {
    const order = compare(item, best, meter)
    if (typeof order !== 'number') return order
    if (order * sign > 0) best = item
  }
  return best
}

const zeros: Readonly<Record<string, Value>> = { int: 0n, uint: new Uint(0n), double: 0, duration: new Duration(0n) }

function sum(zero: Value, { items }: List): Value {
  const type =
    zero instanceof Uint ? 'uint' : zero instanceof Duration ? 'duration' : typeof zero === 'number' ? 'double' : 'int'
  const add = operatorsLibrary['_+_']?.[`(${type}, ${type}) -> ${type}`] as (a: Value, b: Value) => Value
  let total = items.length === 0 ? zero : (items[0] as Value)
  for (const item of items.slice(1)) {
    if (typeof item !== typeof total || (typeof item === 'object' && item?.constructor !== total?.constructor))
      return noOverload
    total = add(total, item)
    if (total instanceof ErrorValue) return total
  }
  return total
}

function indexOf(list: List, searched: Value, meter: CostMeter): Value {
  return BigInt(list.items.findIndex(item => equals(item, searched, meter) === true))
}

function lastIndexOf(list: List, searched: Value, meter: CostMeter): Value {
  return BigInt(list.items.findLastIndex(item => equals(item, searched, meter) === true))
}

const containsAll = (list: List, searched: List, meter: CostMeter): boolean =>
  searched.items.every(item => contains(list, item, meter))

export const overloadsForTypes = (
  types: readonly string[],
  signature: (type: string) => string,
  run: (type: string) => FunctionImplementation
) => Object.fromEntries(types.map(type => [signature(type), run(type)]))

/** Returns a copy of the map with one more entry. The `transformMap` macro uses this to build its result. */
function insert(map: MapValue, key: Value, value: Value): Value {
  const mapKey = toMapKey(key)
  if (mapKey === undefined) return new ErrorValue(`unsupported key type: ${String(key)}`)
  if (map.entries.has(mapKey)) return new ErrorValue(`insert failed: key ${String(mapKey)} already exists`)
  return new MapValue(new Map<MapKey, MapEntry>(map.entries).set(mapKey, { key, value }))
}

function insertAll(map: MapValue, additions: MapValue): Value {
  let result: Value = map
  for (const { key, value } of additions.entries.values()) {
    if (!(result instanceof MapValue)) return result
    result = insert(result, key, value)
  }
  return result
}

export const collectionsLibrary: FunctionLibrary = {
  size: Object.fromEntries(
    Object.entries(sizes).flatMap(([type, run]) => [
      [`(${type}) -> int`, run],
      [`${type}.() -> int`, run]
    ])
  ),
  isSorted: overloadsForTypes(
    comparableTypes,
    type => `list(${type}).() -> bool`,
    () => isSorted
  ),
  min: overloadsForTypes(
    comparableTypes,
    type => `list(${type}).() -> ${type}`,
    () => minOrMax('min', -1)
  ),
  max: overloadsForTypes(
    comparableTypes,
    type => `list(${type}).() -> ${type}`,
    () => minOrMax('max', 1)
  ),
  sum: overloadsForTypes(
    Object.keys(zeros),
    type => `list(${type}).() -> ${type}`,
    type => (list: List) => sum(zeros[type] as Value, list)
  ),
  indexOf: { 'list(A).(A) -> int': indexOf },
  lastIndexOf: { 'list(A).(A) -> int': lastIndexOf },
  'sets.contains': { '(list(A), list(A)) -> bool': containsAll },
  'sets.equivalent': {
    '(list(A), list(A)) -> bool': (a: List, b: List, meter: CostMeter) =>
      containsAll(a, b, meter) && containsAll(b, a, meter)
  },
  'sets.intersects': {
    '(list(A), list(A)) -> bool': (a: List, b: List, meter: CostMeter) => a.items.some(item => contains(b, item, meter))
  },
  'cel.@mapInsert': { '(map(A, B), A, B) -> map(A, B)': insert, '(map(A, B), map(A, B)) -> map(A, B)': insertAll }
}
