// Removes the fields that an applier no longer specifies, and that no other manager owns, from a merged object.
//
// A manager that owns a field inside a struct counts as an owner of the struct here, because the struct would otherwise
// stay behind empty. The three passes are those of merge/update.go in sigs.k8s.io/structured-merge-diff. Shortcuts give
// different results for empty lists and nulls.

import { getOwn } from '../../../runtime/std/index.js'
import { isMap } from '../meta.js'
import type { Schema, Schemas } from '../schema.js'
import { difference, type FieldSet, intersection, isEmptySet, isMember, memberNode, union } from './field-set.js'
import { fieldsOf } from './fields.js'
import { fieldSchema, isAssociative, isDeclared, type JsonObject, resolve, stepOf } from './typed.js'

/**
 * `last` is the set that the applier owned before. `managed` has the current set of each manager, starting with the
 * applier's new configuration.
 */
export function prune(merged: JsonObject, last: FieldSet, managed: readonly FieldSet[], schema: Schema, schemas: Schemas): JsonObject {
  // Most appliers specify the same fields each time.
  if (isEmptySet(difference(last, managed[0] ?? {}))) return merged
  const whole = (set: FieldSet): FieldSet => withStructs(set, schema, schemas)
  const less = (set: FieldSet): JsonObject => (removed(merged, set, schema, schemas) ?? {}) as JsonObject
  const fieldsLeftBy = (set: FieldSet): FieldSet => whole(fieldsOf(less(set), schema, schemas))
  const all = fieldsLeftBy({})
  const stated = whole(last)
  const unowned = difference(all, managed.map(whole).reduce(union, fieldsLeftBy(stated)))
  return less(intersection(difference(all, fieldsLeftBy(unowned)), stated))
}

/** Adds each declared field that has a member below it. */
function withStructs(set: FieldSet, given: Schema, schemas: Schemas): FieldSet {
  const schema = resolve(given, schemas)
  const result: FieldSet = {}
  for (const [step, node] of Object.entries(set)) {
    const name = step.startsWith('f:') ? step.slice(2) : undefined
    const below = withStructs(node, (name === undefined ? schema.items : fieldSchema(schema, name)) ?? {}, schemas)
    result[step] = name !== undefined && isDeclared(schema, name) ? memberNode(below) : below
  }
  return result
}

/** Returns the value without the members of the set, or null if nothing is left of it. */
function removed(value: unknown, set: FieldSet, given: Schema, schemas: Schemas): unknown {
  if (isEmptySet(set) || typeof value !== 'object') return value
  const schema = resolve(given, schemas)
  const rest = (part: unknown, step = '', type: Schema = {}): unknown[] => {
    const node = getOwn(set, step)
    return node === undefined ? [part] : isMember(node) ? [] : [removed(part, node, type, schemas)]
  }
  if (Array.isArray(value) && isAssociative(schema)) {
    const items = value.flatMap(item => rest(item, stepOf(item, schema, schemas), schema.items))
    return items.length === 0 ? null : items
  }
  if (!isMap(value) || schema.mapType === 'atomic') return value
  const entries = Object.entries(value).flatMap(([name, part]) =>
    rest(part, `f:${name}`, fieldSchema(schema, name)).map(left => [name, left])
  )
  return entries.length === 0 ? null : Object.fromEntries(entries)
}
