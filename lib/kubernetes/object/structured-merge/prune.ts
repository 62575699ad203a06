// Removes the fields that an applier no longer specifies, and that no other manager owns, from a merged object.
//
// A manager that owns a field inside a struct counts as an owner of the struct here, because the struct would otherwise
// stay behind empty. The three passes are those of merge/update.go in sigs.k8s.io/structured-merge-diff. Shortcuts give
// different results for empty lists and nulls.

import { getOwn } from '../../../runtime/std/index.js'
import { isMap } from '../compare-clone-and-validate-metadata.js'
import type { Schema, Schemas } from '../schema.js'
import { difference, type FieldSet, intersection, isEmptySet, isMember, memberNode, union } from './field-set.js'
import { fieldSchema, isAssociative, isDeclared, type JsonObject, resolve, stepOf } from './schema-lookup.js'
import { fieldsOf } from './to-field-set.js'

/**
 * `last` is the set that the applier owned before. `managed` has the current set of each manager, starting with the
 * applier's new configuration.
 */
export function prune(
  merged: JsonObject,
  last: FieldSet,
  managed: readonly FieldSet[],
  schema: Schema,
  schemas: Schemas
): JsonObject {
  // Most appliers specify the same fields each time.
  if (isEmptySet(difference(last, managed[0] ?? {}))) return merged
  const expand = (set: FieldSet): FieldSet => withStructs(set, schema, schemas)
  const mergedWithout = (set: FieldSet): JsonObject => (removeFields(merged, set, schema, schemas) ?? {}) as JsonObject
  const fieldsLeftBy = (set: FieldSet): FieldSet => expand(fieldsOf(mergedWithout(set), schema, schemas))
  const all = fieldsLeftBy({})
  const lastApplied = expand(last)
  const unowned = difference(all, managed.map(expand).reduce(union, fieldsLeftBy(lastApplied)))
  return mergedWithout(intersection(difference(all, fieldsLeftBy(unowned)), lastApplied))
}

/** Adds each declared field that has a member below it. */
function withStructs(set: FieldSet, declared: Schema, schemas: Schemas): FieldSet {
  const schema = resolve(declared, schemas)
  const result: FieldSet = {}
  for (const [step, node] of Object.entries(set)) {
    const name = step.startsWith('f:') ? step.slice(2) : undefined
    const below = withStructs(node, (name === undefined ? schema.items : fieldSchema(schema, name)) ?? {}, schemas)
    result[step] = name !== undefined && isDeclared(schema, name) ? memberNode(below) : below
  }
  return result
}

/** Returns the value without the members of the set, or null if nothing is left of it. */
function removeFields(value: unknown, set: FieldSet, declared: Schema, schemas: Schemas): unknown {
  if (isEmptySet(set) || typeof value !== 'object') return value
  const schema = resolve(declared, schemas)
  const remainderOf = (child: unknown, step = '', type: Schema = {}): unknown[] => {
    const node = getOwn(set, step)
    return node === undefined ? [child] : isMember(node) ? [] : [removeFields(child, node, type, schemas)]
  }
  if (Array.isArray(value) && isAssociative(schema)) {
    const items = value.flatMap(item => remainderOf(item, stepOf(item, schema, schemas), schema.items))
    return items.length === 0 ? null : items
  }
  if (!isMap(value) || schema.mapType === 'atomic') return value
  const entries = Object.entries(value).flatMap(([name, child]) =>
    remainderOf(child, `f:${name}`, fieldSchema(schema, name)).map(remaining => [name, remaining])
  )
  return entries.length === 0 ? null : Object.fromEntries(entries)
}
