// The CEL functions that sort, slice and flatten lists. New expressions may use them since Kubernetes 1.35 (cel-go, ext/lists.go).

import { compare, equals } from '../values/comparison.js'
import { typeOf } from '../values/kind.js'
import type { Meter } from '../values/meter.js'
import { Failure, List, type Value } from '../values/value.js'
import { comparable, each } from './collections.js'
import type { Library } from './signature.js'

const rangeItemsMax = 1_000_000

function range(size: bigint, meter: Meter): Value {
  if (meter.gates?.has('CELRangeLimits')) {
    if (size < 0) return new Failure(`lists.range: size must be non-negative, got ${size}`)
    if (size > rangeItemsMax) return new Failure(`lists.range: size ${size} exceeds maximum allowed (${rangeItemsMax})`)
  }
  const length = Math.max(0, Number(size))
  meter.afford(length)
  return new List(Array.from({ length }, (_, index) => BigInt(index)))
}

function slice({ items }: List, start: bigint, end: bigint): Value {
  const refusal = (why: string): Failure => new Failure(`cannot slice(${start}, ${end}), ${why}`)
  if (start < 0 || end < 0) return refusal('negative indexes not supported')
  if (start > end) return refusal('start index must be less than or equal to end index')
  return end > items.length ? refusal(`list is length ${items.length}`) : new List(items.slice(Number(start), Number(end)))
}

/** Upstream charges only for the outer list. Each flattened item takes memory, so we count it as several units of work. */
const flattenedItemSteps = 8

function flatten(list: List, depth: bigint, meter: Meter): Value {
  if (depth < 0) return new Failure('level must be non-negative')
  const flat: Value[] = []
  const add = ({ items }: List, levels: number): void => {
    meter.work(items.length * flattenedItemSteps)
    for (const item of items) {
      if (levels > 0 && item instanceof List) add(item, levels - 1)
      else flat.push(item)
    }
  }
  add(list, Number(depth))
  return new List(flat)
}

function sortBy(list: List, { items: keys }: List, meter: Meter): Value {
  const [first] = keys
  if (first === undefined) return list
  meter.afford(keys.length ** 2)
  const { kind } = typeOf(first)
  if (!comparable.includes(kind)) return new Failure('list elements must be comparable')
  if (keys.some(key => typeOf(key).kind !== kind)) return new Failure('list elements must have the same type')
  const places = [...keys.keys()].sort((a, b) => {
    const order = compare(keys[a] as Value, keys[b] as Value, meter)
    return typeof order === 'number' ? order : 0
  })
  return new List(places.map(place => list.items[place] as Value))
}

function distinct({ items }: List, meter: Meter): Value {
  meter.afford(items.length ** 2)
  const kept: Value[] = []
  for (const item of items) if (!kept.some(other => equals(item, other, meter) === true)) kept.push(item)
  return new List(kept)
}

export const lists: Library = {
  'lists.range': { '(int) -> list(int)': range },
  slice: { 'list(A).(int, int) -> list(A)': slice },
  flatten: {
    'list(list(A)).() -> list(A)': (list: List, meter: Meter) => flatten(list, 1n, meter),
    'list(dyn).(int) -> list(dyn)': flatten
  },
  reverse: { 'list(A).() -> list(A)': ({ items }: List) => new List([...items].reverse()) },
  distinct: { 'list(A).() -> list(A)': distinct },
  sort: each(
    comparable,
    type => `list(${type}).() -> list(${type})`,
    () => (list: List, meter: Meter) => sortBy(list, list, meter)
  ),
  '@sortByAssociatedKeys': each(
    comparable,
    type => `list(A).(list(${type})) -> list(A)`,
    () => sortBy
  )
}
