// Computes which fields were added, changed or removed between two states of an object.
//
// Where Go has a struct, absent and empty are the same, so an object without a `strategy` has an empty one. Every write
// is compared, so equal values must be cheap to skip, and the set of changes is built once, directly in its stored
// order.

import { addTo, getOwn } from '../../../runtime/std/index.js'
import { deepEqual, isMap } from '../meta.js'
import type { Schema, Schemas } from '../schema.js'
import { type CompiledField, type CompiledSchema, compiledSchema } from './compiled-schema.js'
import { emptySet, type FieldSet, isMember, self, withOrderedSteps } from './field-set.js'
import { type JsonObject, mapKeysOf, stepOf } from './typed.js'

export interface Comparison {
  /** The fields that were added or set to another value, as an ordered set. */
  readonly changed: FieldSet
  readonly removed: FieldSet
}

/**
 * The struct and map fields in `skipped` are ignored, including their children. `isLiteral` treats the objects as plain
 * JSON, as an apply does. A field that only one of them has is then a change, even if it is null or empty.
 */
export function compare(
  old: JsonObject,
  now: JsonObject,
  schema: Schema,
  schemas: Schemas,
  skipped?: FieldSet,
  isLiteral = false
): Comparison {
  const found = new Comparer(schemas, isLiteral).compare(old, now, compiledSchema(schema, schemas), 0, skipped)
  return { changed: found?.changed ?? emptySet, removed: found?.removed ?? emptySet }
}

const depthMax = 64

/** Both properties are always present, so that the many deltas of each write share one object shape. */
interface Delta {
  changed: FieldSet | undefined
  removed: FieldSet | undefined
}

const added = (set: FieldSet): Delta => ({ changed: set, removed: undefined })
const removed = (set: FieldSet): Delta => ({ changed: undefined, removed: set })
const modified = added(emptySet)

const emptyMap: JsonObject = {}
const emptyList: readonly unknown[] = []

class Comparer {
  readonly #schemas: Schemas
  readonly #isLiteral: boolean

  constructor(schemas: Schemas, isLiteral: boolean) {
    this.#isLiteral = isLiteral
    this.#schemas = schemas
  }

  /** Returns undefined if the values are equal. */
  compare(old: unknown, now: unknown, type: CompiledSchema, depth: number, skipped?: FieldSet): Delta | undefined {
    if (old === now) return undefined
    if (typeof old !== 'object' && typeof now !== 'object') return modified
    if (depth < depthMax && !(old === null && isEmpty(now)) && !(now === null && isEmpty(old))) {
      // A null counts as an empty map or list if the other value has members.
      if (isMap(old) || isMap(now)) {
        const before = old ?? emptyMap
        const after = now ?? emptyMap
        if (isMap(before) && isMap(after) && !type.isAtomicMap) return this.#maps(before, after, type, depth, skipped)
      } else if ((Array.isArray(old) || Array.isArray(now)) && type.isAssociative) {
        const before = old ?? emptyList
        const after = now ?? emptyList
        if (Array.isArray(before) && Array.isArray(after)) return this.#lists(before, after, type, depth)
      }
    }
    return deepEqual(old, now) ? undefined : modified
  }

  #maps(old: JsonObject, now: JsonObject, type: CompiledSchema, depth: number, skipped: FieldSet | undefined): Delta | undefined {
    const names = unlikeNames(old, now)
    let found: Delta | undefined
    for (let index = 0; index < names.length; index++) {
      const name = names[index] as string
      const field = type.field(name, this.#schemas)
      const below = skipped?.[field.step]
      if (below !== undefined && isMember(below)) continue
      found = gather(found, field.step, this.#field(getOwn(old, name), getOwn(now, name), field, depth + 1, below))
    }
    return found
  }

  /** Compares a field that may be absent from one of the two objects. */
  #field(old: unknown, now: unknown, field: CompiledField, depth: number, skipped: FieldSet | undefined): Delta | undefined {
    const { type } = field
    if (old !== undefined && now !== undefined) return this.compare(old, now, type, depth, skipped)
    const value = old === undefined ? now : old
    if (!this.#isLiteral) {
      if (field.zero !== undefined) return this.compare(old ?? field.zero, now ?? field.zero, type, depth, skipped)
      if (old === undefined && isNothing(now, field)) return undefined
    }
    const whole = this.#whole(value, type, depth, skipped)
    return old === undefined ? added(whole) : removed(whole)
  }

  #lists(old: readonly unknown[], now: readonly unknown[], type: CompiledSchema, depth: number): Delta | undefined {
    const item = type.item(this.#schemas)
    let found: Delta | undefined
    const isInOrder = areSameItems(old, now, type.schema)
    if (isInOrder) {
      for (let index = 0; index < now.length; index++) {
        const delta = this.compare(old[index], now[index], item, depth + 1)
        if (delta !== undefined) found = gather(found, stepOf(now[index], type.schema, this.#schemas), delta)
      }
    }
    if (!isInOrder || (found !== undefined && mayRepeat(now, type.schema))) {
      found = undefined
      const before = this.#byStep(old, type.schema)
      const after = this.#byStep(now, type.schema)
      for (const [step, items] of after) found = gather(found, step, this.#items(before.get(step) ?? emptyList, items, item, depth + 1))
      for (const [step, items] of before) if (!after.has(step)) found = gather(found, step, this.#items(items, emptyList, item, depth + 1))
    }
    if (found?.changed !== undefined) found.changed = withOrderedSteps(found.changed)
    return found
  }

  /** Compares the list items that have the same key. Duplicates are treated as one atomic value. */
  #items(old: readonly unknown[], now: readonly unknown[], type: CompiledSchema, depth: number): Delta | undefined {
    if (old.length > 1 && now.length > 1) return deepEqual(old, now) ? undefined : modified
    if (old.length === 1 && now.length === 1) return this.compare(old[0], now[0], type, depth)
    const whole = (items: readonly unknown[]): FieldSet | undefined =>
      items.length === 0 ? undefined : items.length === 1 ? this.#whole(items[0], type, depth) : emptySet
    return { changed: whole(now), removed: whole(old) }
  }

  #byStep(list: readonly unknown[], schema: Schema): Map<string, unknown[]> {
    const found = new Map<string, unknown[]>()
    for (const item of list) {
      const step = stepOf(item, schema, this.#schemas)
      if (step !== undefined) addTo(found, step, item)
    }
    return found
  }

  /** Returns all fields of a value that was added or removed, including its maps and lists themselves. */
  #whole(value: unknown, type: CompiledSchema, depth: number, skipped?: FieldSet): FieldSet {
    if (typeof value !== 'object' || value === null || depth >= depthMax) return emptySet
    if (Array.isArray(value)) return type.isAssociative ? this.#wholeList(value, type, depth) : emptySet
    return type.isAtomicMap ? emptySet : this.#wholeMap(value as JsonObject, type, depth, skipped)
  }

  #wholeMap(map: JsonObject, type: CompiledSchema, depth: number, skipped: FieldSet | undefined): FieldSet {
    const names = Object.keys(map)
    // Upstream compares Go's structs, which have these fields whether a client sent them or not.
    if (!this.#isLiteral) for (const name of type.zeros) if (!names.includes(name)) names.push(name)
    sortNames(names)
    let set: FieldSet | undefined
    for (let index = 0; index < names.length; index++) {
      const name = names[index] as string
      const field = type.field(name, this.#schemas)
      const given = map[name]
      const value = given === undefined ? field.zero : given
      const below = skipped?.[field.step]
      if (value === undefined || (below !== undefined && isMember(below))) continue
      // Decoding keeps a few empty lists for validation. Go omits them, so they have no owner.
      if (field.omitEmpty && !this.#isLiteral && Array.isArray(value) && value.length === 0) continue
      set ??= withStep(undefined, self, emptySet)
      set[field.step] = this.#whole(value, field.type, depth + 1, below)
    }
    return set ?? emptySet
  }

  #wholeList(list: readonly unknown[], type: CompiledSchema, depth: number): FieldSet {
    let set: FieldSet | undefined
    for (const item of list) {
      const step = stepOf(item, type.schema, this.#schemas)
      if (step === undefined) continue
      set ??= withStep(undefined, self, emptySet)
      // Items with the same key are treated as one atomic value.
      set[step] = list.length > 1 && step in set ? emptySet : this.#whole(item, type.item(this.#schemas), depth + 1)
    }
    return set === undefined ? emptySet : list.length === 1 ? set : withOrderedSteps(set)
  }
}

/** Returns the sorted names of the fields whose values are not identical by `===`. These are usually few. */
function unlikeNames(old: JsonObject, now: JsonObject): readonly string[] {
  const names: string[] = []
  for (const name in now) if (now[name] !== getOwn(old, name)) names.push(name)
  for (const name in old) if (!Object.hasOwn(now, name) && old[name] !== undefined) names.push(name)
  sortNames(names)
  return names
}

/** Up to this length, an insertion sort takes less time than the overhead of `Array.prototype.sort`. */
const insertedNamesMax = 24

function sortNames(names: string[]): void {
  if (names.length > insertedNamesMax) return void names.sort()
  for (let index = 1; index < names.length; index++) {
    const name = names[index] as string
    let at = index
    for (; at > 0 && (names[at - 1] as string) > name; at--) names[at] = names[at - 1] as string
    names[at] = name
  }
}

const isEmpty = (value: unknown): boolean => typeof value === 'object' && value !== null && Object.keys(value).length === 0

/** Returns whether decoding would drop the value as empty. */
function isNothing(value: unknown, { omitEmpty }: CompiledField): boolean {
  return omitEmpty && (isEmpty(value) || value === '' || value === 0 || value === false)
}

/**
 * Returns whether both lists have the same keys in the same order. This detects the usual case without building a path
 * step for each item.
 */
function areSameItems(old: readonly unknown[], now: readonly unknown[], list: Schema): boolean {
  if (old.length !== now.length) return false
  const keys = mapKeysOf(list)
  for (let index = 0; index < old.length; index++) {
    const before = old[index]
    const after = now[index]
    if (before === after) continue
    if (keys === undefined || !isMap(before) || !isMap(after)) return false
    for (const name of keys) if (before[name] !== after[name]) return false
  }
  return true
}

/** Returns whether several items may have the same key. */
function mayRepeat(items: readonly unknown[], list: Schema): boolean {
  const name = mapKeysOf(list)?.[0] ?? ''
  return items.length > 1 && new Set(items.map(item => (isMap(item) ? item[name] : item))).size < items.length
}

function gather(found: Delta | undefined, step: string | undefined, delta: Delta | undefined): Delta | undefined {
  if (delta === undefined || step === undefined) return found
  const into = found ?? { changed: undefined, removed: undefined }
  if (delta.changed !== undefined) into.changed = withStep(into.changed, step, delta.changed)
  if (delta.removed !== undefined) into.removed = withStep(into.removed, step, delta.removed)
  return into
}

function withStep(set: FieldSet = {}, step: string, node: FieldSet): FieldSet {
  set[step] = node
  return set
}
