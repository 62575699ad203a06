// Compare: which fields one state of an object has that another has not, or has otherwise.
//
// Absent and empty are one where Go has a struct: an object that says nothing of its strategy has an empty one. Every write comes through
// here, so what is equal must cost little.

import { addTo } from '../../../runtime/std/index.js'
import { deepEqual, isMap } from '../meta.js'
import type { Schema, Schemas } from '../schema.js'
import { type FieldSet, memberNode } from './field-set.js'
import { fieldSchema, isAssociative, type JsonObject, mapKeysOf, resolve, stepOf } from './typed.js'

/** No path is in more than one of them. */
export interface Comparison {
  readonly added: FieldSet
  readonly modified: FieldSet
  readonly removed: FieldSet
}

export function compare(old: JsonObject, now: JsonObject, schema: Schema, schemas: Schemas): Comparison {
  const found = new Comparer(schemas).compare(old, now, schema, 0)
  return { added: found?.added ?? {}, modified: found?.modified ?? {}, removed: found?.removed ?? {} }
}

/** Every part of a value that came or went whole is in the set, its maps and lists among them. */
export function wholeOf(value: unknown, given: Schema, schemas: Schemas, depth = 0): FieldSet {
  if (typeof value !== 'object') return {} // Most are: nothing is below them.
  const schema = resolve(given, schemas)
  const below: FieldSet = {}
  if (depth >= depthMax) return below
  if (Array.isArray(value)) {
    if (isAssociative(schema)) {
      for (const item of value) {
        const step = stepOf(item, schema, schemas)
        // Several items of one identity are one atomic thing.
        if (step !== undefined) below[step] = step in below ? {} : wholeOf(item, schema.items ?? {}, schemas, depth + 1)
      }
    }
  } else if (isMap(value) && schema.mapType !== 'atomic') {
    for (const name of Object.keys(value)) {
      if (value[name] !== undefined) below[`f:${name}`] = wholeOf(value[name], fieldSchema(schema, name) ?? {}, schemas, depth + 1)
    }
    // Upstream compares Go's structs, which have these fields whether a client sent them or not.
    for (const name in schema.zeros) below[`f:${name}`] ??= wholeOf(schema.zeros[name], fieldSchema(schema, name) ?? {}, schemas, depth + 1)
  }
  return memberNode(below)
}

const depthMax = 64

/** All of one shape, since every write makes many. */
interface Delta {
  added: FieldSet | undefined
  modified: FieldSet | undefined
  removed: FieldSet | undefined
}

const added = (set: FieldSet): Delta => ({ added: set, modified: undefined, removed: undefined })
const modified = (): Delta => ({ added: undefined, modified: {}, removed: undefined })
const removed = (set: FieldSet): Delta => ({ added: undefined, modified: undefined, removed: set })

const emptyMap: JsonObject = {}
const emptyList: readonly unknown[] = []

class Comparer {
  readonly #schemas: Schemas

  constructor(schemas: Schemas) {
    this.#schemas = schemas
  }

  /** Undefined: they are equal. */
  compare(old: unknown, now: unknown, given: Schema, depth: number): Delta | undefined {
    if (old === now) return undefined
    if (typeof old !== 'object' && typeof now !== 'object') return modified()
    if (depth < depthMax) {
      const schema = resolve(given, this.#schemas)
      // A null is an empty map or list where the other side has one.
      if (isMap(old) || isMap(now)) {
        const before = old ?? emptyMap
        const after = now ?? emptyMap
        if (isMap(before) && isMap(after) && schema.mapType !== 'atomic') return this.#maps(before, after, schema, depth)
      } else if ((Array.isArray(old) || Array.isArray(now)) && isAssociative(schema)) {
        const before = old ?? emptyList
        const after = now ?? emptyList
        if (Array.isArray(before) && Array.isArray(after)) return this.#lists(before, after, schema, depth)
      }
    }
    return deepEqual(old, now) ? undefined : modified()
  }

  #maps(old: JsonObject, now: JsonObject, schema: Schema, depth: number): Delta | undefined {
    let found: Delta | undefined
    for (const name of Object.keys(now)) {
      const after = now[name]
      if (after === undefined) continue
      const before = Object.hasOwn(old, name) ? old[name] : undefined
      if (before === after) continue // Most of them.
      const field = fieldSchema(schema, name) ?? {}
      if (before === undefined && (isNothing(after, field) || isZero(schema, name, after))) continue
      if (before !== undefined) found = gather(found, `f:${name}`, this.compare(before, after, field, depth + 1))
      else if (isStruct(schema, name, after)) found = gather(found, `f:${name}`, this.compare(null, after, field, depth + 1))
      else found = gather(found, `f:${name}`, added(wholeOf(after, field, this.#schemas, depth + 1)))
    }
    for (const name of Object.keys(old)) {
      const before = old[name]
      if (before === undefined || (Object.hasOwn(now, name) && now[name] !== undefined) || isZero(schema, name, before)) continue
      const field = fieldSchema(schema, name) ?? {}
      if (isStruct(schema, name, before)) found = gather(found, `f:${name}`, this.compare(before, null, field, depth + 1))
      else found = gather(found, `f:${name}`, removed(wholeOf(before, field, this.#schemas, depth + 1)))
    }
    return found
  }

  #lists(old: readonly unknown[], now: readonly unknown[], schema: Schema, depth: number): Delta | undefined {
    const item = schema.items ?? {}
    if (areSameItems(old, now, schema)) {
      let found: Delta | undefined
      for (let index = 0; index < now.length; index++) {
        const delta = this.compare(old[index], now[index], item, depth + 1)
        if (delta !== undefined) found = gather(found, stepOf(now[index], schema, this.#schemas), delta)
      }
      return found
    }
    const before = this.#byStep(old, schema)
    const after = this.#byStep(now, schema)
    let found: Delta | undefined
    for (const [step, items] of after) found = gather(found, step, this.#items(before.get(step) ?? emptyList, items, item, depth + 1))
    for (const [step, items] of before) if (!after.has(step)) found = gather(found, step, this.#items(items, emptyList, item, depth + 1))
    return found
  }

  /** Items of one identity. Where there are several, they are one atomic thing. */
  #items(old: readonly unknown[], now: readonly unknown[], schema: Schema, depth: number): Delta | undefined {
    if (old.length > 1 && now.length > 1) return deepEqual(old, now) ? undefined : modified()
    const whole = (items: readonly unknown[]): FieldSet | undefined =>
      items.length === 1 ? wholeOf(items[0], schema, this.#schemas, depth) : undefined
    if (old.length > 1) return { added: whole(now), modified: undefined, removed: {} }
    if (now.length > 1) return { added: {}, modified: undefined, removed: whole(old) }
    if (old.length === 0) return added(wholeOf(now[0], schema, this.#schemas, depth))
    if (now.length === 0) return removed(wholeOf(old[0], schema, this.#schemas, depth))
    return this.compare(old[0], now[0], schema, depth)
  }

  #byStep(list: readonly unknown[], schema: Schema): Map<string, unknown[]> {
    const found = new Map<string, unknown[]>()
    for (const item of list) {
      const step = stepOf(item, schema, this.#schemas)
      if (step === undefined) continue
      addTo(found, step, item)
    }
    return found
  }
}

/** A value that the object, once decoded, does not hold. */
function isNothing(value: unknown, { omitEmpty }: Schema): boolean {
  if (value === null) return true
  if (omitEmpty !== true) return false
  return typeof value === 'object' ? Object.keys(value).length === 0 : value === '' || value === 0 || value === false
}

/** It is what the field holds if nobody sets it. */
const isZero = ({ zeros }: Schema, name: string, value: unknown): boolean => zeros?.[name] !== undefined && deepEqual(zeros[name], value)

const isStruct = (schema: Schema, name: string, value: unknown): boolean =>
  typeof value === 'object' && schema.structs?.includes(name) === true

/** The same items in the same order: the usual case, told without a step for each. */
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

function gather(found: Delta | undefined, step: string | undefined, delta: Delta | undefined): Delta | undefined {
  if (delta === undefined || step === undefined) return found
  const into = found ?? { added: undefined, modified: undefined, removed: undefined }
  if (delta.added !== undefined) into.added = withStep(into.added, step, delta.added)
  if (delta.modified !== undefined) into.modified = withStep(into.modified, step, delta.modified)
  if (delta.removed !== undefined) into.removed = withStep(into.removed, step, delta.removed)
  return into
}

function withStep(set: FieldSet = {}, step: string, node: FieldSet): FieldSet {
  set[step] = node
  return set
}
