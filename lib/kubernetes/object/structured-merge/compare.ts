// Computes which fields were added, changed or removed between two states of an object.
//
// A non-pointer Go struct cannot be absent, so an object without a `strategy` is normally compared as if it had an
// empty one. Every write is compared, so equal values must be cheap to skip, and the set of changes is built once,
// directly in its stored order.

import { getOwn } from '../../../runtime/std/index.js'
import { deepEqual, isMap } from '../compare-clone-and-validate-metadata.js'
import type { Schema, Schemas } from '../schema.js'
import { type CompiledField, type CompiledSchema, compiledSchema } from './compiled-schema.js'
import { emptySet, type FieldSet, isMember, selfStep, withOrderedSteps } from './field-set.js'
import { type JsonObject, mapKeysOf, stepOf } from './schema-lookup.js'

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
  current: JsonObject,
  schema: Schema,
  schemas: Schemas,
  skipped?: FieldSet,
  isLiteral = false
): Comparison {
  const result = new Comparer(schemas, isLiteral).compare(old, current, compiledSchema(schema, schemas), 0, skipped)
  return { changed: result?.changed ?? emptySet, removed: result?.removed ?? emptySet }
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
  compare(old: unknown, current: unknown, type: CompiledSchema, depth: number, skipped?: FieldSet): Delta | undefined {
    if (old === current) return undefined
    if (typeof old !== 'object' && typeof current !== 'object') return modified
    if (depth < depthMax && !(old === null && isEmpty(current)) && !(current === null && isEmpty(old))) {
      // A null counts as an empty map or list if the other value has members.
      if (isMap(old) || isMap(current)) {
        const before = old ?? emptyMap
        const after = current ?? emptyMap
        if (isMap(before) && isMap(after) && !type.isAtomicMap) return this.#maps(before, after, type, depth, skipped)
      } else if ((Array.isArray(old) || Array.isArray(current)) && type.isAssociative) {
        const before = old ?? emptyList
        const after = current ?? emptyList
        if (Array.isArray(before) && Array.isArray(after)) return this.#lists(before, after, type, depth)
      }
    }
    return deepEqual(old, current) ? undefined : modified
  }

  #maps(
    old: JsonObject,
    current: JsonObject,
    type: CompiledSchema,
    depth: number,
    skipped: FieldSet | undefined
  ): Delta | undefined {
    const names = differingNames(old, current)
    let result: Delta | undefined
    for (let index = 0; index < names.length; index++) {
      const name = names[index] as string
      const field = type.field(name, this.#schemas)
      const below = skipped?.[field.step]
      if (below !== undefined && isMember(below)) continue
      result = addDelta(
        result,
        field.step,
        this.#field(getOwn(old, name), getOwn(current, name), field, depth + 1, below)
      )
    }
    return result
  }

  /** Compares a field that may be absent from one of the two objects. */
  #field(
    old: unknown,
    current: unknown,
    field: CompiledField,
    depth: number,
    skipped: FieldSet | undefined
  ): Delta | undefined {
    const { type } = field
    if (old !== undefined && current !== undefined) return this.compare(old, current, type, depth, skipped)
    const value = old === undefined ? current : old
    if (!this.#isLiteral) {
      if (field.zero !== undefined) return this.compare(old ?? field.zero, current ?? field.zero, type, depth, skipped)
      if (old === undefined && isOmittedValue(current, field)) return undefined
    }
    const allFields = this.#allFields(value, type, depth, skipped)
    return old === undefined ? added(allFields) : removed(allFields)
  }

  #lists(old: readonly unknown[], current: readonly unknown[], type: CompiledSchema, depth: number): Delta | undefined {
    const item = type.item(this.#schemas)
    let result: Delta | undefined
    const isInOrder = areSameItems(old, current, type.schema)
    if (isInOrder) {
      for (let index = 0; index < current.length; index++) {
        const delta = this.compare(old[index], current[index], item, depth + 1)
        if (delta !== undefined) result = addDelta(result, stepOf(current[index], type.schema, this.#schemas), delta)
      }
    }
    if (!isInOrder || (result !== undefined && mayHaveDuplicateKeys(current, type.schema))) {
      result = undefined
      const before = this.#byStep(old, type.schema)
      const after = this.#byStep(current, type.schema)
      for (const [step, items] of after)
        result = addDelta(result, step, this.#items(before.get(step) ?? emptyList, items, item, depth + 1))
      for (const [step, items] of before)
        if (!after.has(step)) result = addDelta(result, step, this.#items(items, emptyList, item, depth + 1))
    }
    if (result?.changed !== undefined) result.changed = withOrderedSteps(result.changed)
    return result
  }

  /** Compares the list items that have the same key. Duplicates are treated as one atomic value. */
  #items(old: readonly unknown[], current: readonly unknown[], type: CompiledSchema, depth: number): Delta | undefined {
    if (old.length > 1 && current.length > 1) return deepEqual(old, current) ? undefined : modified
    if (old.length === 1 && current.length === 1) return this.compare(old[0], current[0], type, depth)
    const allFieldsOf = (items: readonly unknown[]): FieldSet | undefined =>
      items.length === 0 ? undefined : items.length === 1 ? this.#allFields(items[0], type, depth) : emptySet
    return { changed: allFieldsOf(current), removed: allFieldsOf(old) }
  }

  #byStep(list: readonly unknown[], schema: Schema): Map<string, unknown[]> {
    const result = new Map<string, unknown[]>()
    for (const item of list) {
      const step = stepOf(item, schema, this.#schemas)
      if (step !== undefined) result.getOrInsert(step, []).push(item)
    }
    return result
  }

  /** Returns all fields of a value that was added or removed, including its maps and lists themselves. */
  #allFields(value: unknown, type: CompiledSchema, depth: number, skipped?: FieldSet): FieldSet {
    if (typeof value !== 'object' || value === null || depth >= depthMax) return emptySet
    if (Array.isArray(value)) return type.isAssociative ? this.#allListFields(value, type, depth) : emptySet
    return type.isAtomicMap ? emptySet : this.#allMapFields(value as JsonObject, type, depth, skipped)
  }

  #allMapFields(map: JsonObject, type: CompiledSchema, depth: number, skipped: FieldSet | undefined): FieldSet {
    const names = Object.keys(map)
    // Upstream compares Go's structs, which have these fields whether a client sent them or not.
    if (!this.#isLiteral) for (const name of type.zeros) if (!names.includes(name)) names.push(name)
    sortNames(names)
    let set: FieldSet | undefined
    for (let index = 0; index < names.length; index++) {
      const name = names[index] as string
      const field = type.field(name, this.#schemas)
      const provided = map[name]
      const value = provided === undefined ? field.zero : provided
      const below = skipped?.[field.step]
      if (value === undefined || (below !== undefined && isMember(below))) continue
      // Decoding keeps a few empty lists for validation. Go omits them, so they have no owner.
      if (field.omitEmpty && !this.#isLiteral && Array.isArray(value) && value.length === 0) continue
      set ??= withStep(undefined, selfStep, emptySet)
      set[field.step] = this.#allFields(value, field.type, depth + 1, below)
    }
    return set ?? emptySet
  }

  #allListFields(list: readonly unknown[], type: CompiledSchema, depth: number): FieldSet {
    let set: FieldSet | undefined
    for (const item of list) {
      const step = stepOf(item, type.schema, this.#schemas)
      if (step === undefined) continue
      set ??= withStep(undefined, selfStep, emptySet)
      // Items with the same key are treated as one atomic value.
      set[step] = list.length > 1 && step in set ? emptySet : this.#allFields(item, type.item(this.#schemas), depth + 1)
    }
    return set === undefined ? emptySet : list.length === 1 ? set : withOrderedSteps(set)
  }
}

/** Returns the sorted names of the fields whose values are not identical by `===`. These are usually few. */
function differingNames(old: JsonObject, current: JsonObject): readonly string[] {
  const names: string[] = []
  for (const name in current) if (current[name] !== getOwn(old, name)) names.push(name)
  for (const name in old) if (!Object.hasOwn(current, name) && old[name] !== undefined) names.push(name)
  sortNames(names)
  return names
}

/** Up to this length, an insertion sort takes less time than the overhead of `Array.prototype.sort`. */
const insertionSortMax = 24

function sortNames(names: string[]): void {
  if (names.length > insertionSortMax) return void names.sort()
  for (let index = 1; index < names.length; index++) {
    const name = names[index] as string
    let at = index
    for (; at > 0 && (names[at - 1] as string) > name; at--) names[at] = names[at - 1] as string
    names[at] = name
  }
}

const isEmpty = (value: unknown): boolean =>
  typeof value === 'object' && value !== null && Object.keys(value).length === 0

/** Returns whether decoding would drop the value as empty. */
function isOmittedValue(value: unknown, { omitEmpty }: CompiledField): boolean {
  return omitEmpty && (isEmpty(value) || value === '' || value === 0 || value === false)
}

/**
 * Returns whether both lists have the same keys in the same order. This detects the usual case without building a path
 * step for each item.
 */
function areSameItems(old: readonly unknown[], current: readonly unknown[], list: Schema): boolean {
  if (old.length !== current.length) return false
  const keys = mapKeysOf(list)
  for (let index = 0; index < old.length; index++) {
    const before = old[index]
    const after = current[index]
    if (before === after) continue
    if (keys === undefined || !isMap(before) || !isMap(after)) return false
    for (const name of keys) if (before[name] !== after[name]) return false
  }
  return true
}

/** Returns whether several items may have the same key. */
function mayHaveDuplicateKeys(items: readonly unknown[], list: Schema): boolean {
  const name = mapKeysOf(list)?.[0] ?? ''
  return items.length > 1 && new Set(items.map(item => (isMap(item) ? item[name] : item))).size < items.length
}

function addDelta(result: Delta | undefined, step: string | undefined, delta: Delta | undefined): Delta | undefined {
  if (delta === undefined || step === undefined) return result
  const into = result ?? { changed: undefined, removed: undefined }
  if (delta.changed !== undefined) into.changed = withStep(into.changed, step, delta.changed)
  if (delta.removed !== undefined) into.removed = withStep(into.removed, step, delta.removed)
  return into
}

function withStep(set: FieldSet = {}, step: string, node: FieldSet): FieldSet {
  set[step] = node
  return set
}
