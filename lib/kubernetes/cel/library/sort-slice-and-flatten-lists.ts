// The CEL functions that sort, slice and flatten lists. New expressions may use them since Kubernetes 1.35 (cel-go,
// ext/lists.go).

import { compare, equals } from '../values/comparison.js'
import type { CostMeter } from '../values/cost-meter.js'
import { typeOf } from '../values/runtime-typing.js'
import { ErrorValue, List, type Value } from '../values/value.js'
import type { FunctionLibrary } from './function-signature-parser.js'
import { comparableTypes, overloadsForTypes } from './size-sets-and-kubernetes-lists.js'

const rangeItemsMax = 1_000_000

function range(size: bigint, meter: CostMeter): Value {
  if (meter.gates?.has('CELRangeLimits')) {
    if (size < 0) return new ErrorValue(`lists.range: size must be non-negative, got ${size}`)
    if (size > rangeItemsMax)
      return new ErrorValue(`lists.range: size ${size} exceeds maximum allowed (${rangeItemsMax})`)
  }
  const length = Math.max(0, Number(size))
  meter.checkAffordable(length)
  return new List(Array.from({ length }, (_, index) => BigInt(index)))
}

function slice({ items }: List, start: bigint, end: bigint): Value {
  const sliceError = (reason: string): ErrorValue => new ErrorValue(`cannot slice(${start}, ${end}), ${reason}`)
  if (start < 0 || end < 0) return sliceError('negative indexes not supported')
  if (start > end) return sliceError('start index must be less than or equal to end index')
  return end > items.length
    ? sliceError(`list is length ${items.length}`)
    : new List(items.slice(Number(start), Number(end)))
}

/**
 * Upstream charges only for the outer list. Each flattened item takes memory, so we count it as several units of work.
 */
const flattenedItemSteps = 8

function flatten(list: List, depth: bigint, meter: CostMeter): Value {
  if (depth < 0) return new ErrorValue('level must be non-negative')
  const flat: Value[] = []
  const add = ({ items }: List, levels: number): void => {
    meter.addWork(items.length * flattenedItemSteps)
    for (const item of items) {
      if (levels > 0 && item instanceof List) add(item, levels - 1)
      else flat.push(item)
    }
  }
  add(list, Number(depth))
  return new List(flat)
}

function sortBy(list: List, { items: keys }: List, meter: CostMeter): Value {
  const [first] = keys
  if (first === undefined) return list
  meter.checkAffordable(keys.length ** 2)
  const { kind } = typeOf(first)
  if (!comparableTypes.includes(kind)) return new ErrorValue('list elements must be comparable')
  if (keys.some(key => typeOf(key).kind !== kind)) return new ErrorValue('list elements must have the same type')
  const indexes = [...keys.keys()].sort((a, b) => {
    const order = compare(keys[a] as Value, keys[b] as Value, meter)
    return typeof order === 'number' ? order : 0
  })
  return new List(indexes.map(index => list.items[index] as Value))
}

function distinct({ items }: List, meter: CostMeter): Value {
  meter.checkAffordable(items.length ** 2)
  const unique: Value[] = []
  for (const item of items) if (!unique.some(other => equals(item, other, meter) === true)) unique.push(item)
  return new List(unique)
}

export const listsLibrary: FunctionLibrary = {
  'lists.range': { '(int) -> list(int)': range },
  slice: { 'list(A).(int, int) -> list(A)': slice },
  flatten: {
    'list(list(A)).() -> list(A)': (list: List, meter: CostMeter) => flatten(list, 1n, meter),
    'list(dyn).(int) -> list(dyn)': flatten
  },
  reverse: { 'list(A).() -> list(A)': ({ items }: List) => new List(items.toReversed()) },
  distinct: { 'list(A).() -> list(A)': distinct },
  sort: overloadsForTypes(
    comparableTypes,
    type => `list(${type}).() -> list(${type})`,
    () => (list: List, meter: CostMeter) => sortBy(list, list, meter)
  ),
  '@sortByAssociatedKeys': overloadsForTypes(
    comparableTypes,
    type => `list(A).(list(${type})) -> list(A)`,
    () => sortBy
  )
}
