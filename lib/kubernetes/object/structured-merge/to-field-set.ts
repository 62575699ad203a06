// Computes the set of fields in a configuration, which its applier then owns (TypedValue.ToFieldSet of
// sigs.k8s.io/structured-merge-diff).
//
// The set contains leaves, items of associative lists and map keys. A field that holds a struct is in the set only if
// the struct is empty or atomic, so applying `spec.replicas` does not take ownership of `spec`.

import { isMap } from '../compare-clone-and-validate-metadata.js'
import type { Schema, Schemas } from '../schema.js'
import { type FieldSet, isEmptySet, memberNode } from './field-set.js'
import { fieldSchema, isAssociative, isDeclared, type JsonObject, resolve, stepOf } from './schema-lookup.js'

export const fieldsOf = (value: JsonObject, schema: Schema, schemas: Schemas): FieldSet =>
  fieldsBelow(value, schema, schemas) ?? {}

/** Returns the fields below a value, or undefined if the value is a leaf. */
function fieldsBelow(value: unknown, declared: Schema, schemas: Schemas): FieldSet | undefined {
  const schema = resolve(declared, schemas)
  if (Array.isArray(value)) return isAssociative(schema) ? itemsOf(value, schema, schemas) : undefined
  if (!isMap(value) || schema.mapType === 'atomic') return undefined
  const set: FieldSet = {}
  for (const [name, child] of Object.entries(value)) {
    const inner = fieldsBelow(child, fieldSchema(schema, name) ?? {}, schemas)
    if (inner === undefined || !isDeclared(schema, name) || (isMap(child) && Object.keys(child).length === 0)) {
      set[`f:${name}`] = memberNode(inner ?? {})
    } else if (!isEmptySet(inner)) set[`f:${name}`] = inner
  }
  return set
}

function itemsOf(list: readonly unknown[], schema: Schema, schemas: Schemas): FieldSet {
  const set: FieldSet = {}
  for (const item of list) {
    const step = stepOf(item, schema, schemas)
    if (step === undefined) continue
    // Items with the same key become a single member without children.
    set[step] = Object.hasOwn(set, step) ? {} : memberNode(fieldsBelow(item, schema.items ?? {}, schemas) ?? {})
  }
  return set
}
