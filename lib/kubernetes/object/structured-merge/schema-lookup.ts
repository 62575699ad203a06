// Uses a schema to find the children of a value: the fields of structs and maps, and the items of associative lists.
//
// A list is atomic unless its list type is map or set. Untyped values inside an atomic value are atomic too. Upstream
// uses the same rules to derive its merge schema from the OpenAPI document (k8s.io/kube-openapi/pkg/schemaconv).

import { isMap } from '../compare-clone-and-validate-metadata.js'
import { writeJson } from '../json-with-big-integers.js'
import type { Schema, Schemas } from '../schema.js'

export type JsonObject = Record<string, unknown>

const rawExtension = 'io.k8s.apimachinery.pkg.runtime.RawExtension'

/** The schema of an arbitrary value that is replaced as a whole. */
export const untyped: Schema = { mapType: 'atomic' }
/** The schema of an arbitrary value whose maps merge field by field. */
const deduced: Schema = {}

const resolved = new WeakMap<Schema, { readonly target: Schema; readonly combined: Schema }>()

/**
 * Resolves a reference. Attributes on the reference override those of its target. The result is cached, because schemas
 * never change.
 */
export function resolve(schema: Schema, schemas: Schemas): Schema {
  if (schema.ref === undefined) return schema
  if (schema.ref === rawExtension) return untyped
  const target = schemas.get(schema.ref)
  if (target === undefined) return schema
  const cached = resolved.get(schema)
  if (cached?.target === target) return cached.combined
  const combined = { ...target, ...schema }
  resolved.set(schema, { target, combined })
  return combined
}

/** Returns undefined if the struct has no such field. */
export function fieldSchema(map: Schema, name: string): Schema | undefined {
  const { properties } = map
  if (properties !== undefined && Object.hasOwn(properties, name)) return properties[name]
  if (map.additionalProperties !== undefined) return map.additionalProperties
  if (map === untyped) return untyped
  return properties === undefined || map.preserveUnknownFields === true ? deduced : undefined
}

export const isDeclared = (map: Schema, name: string): boolean =>
  map.properties !== undefined && Object.hasOwn(map.properties, name)

const sortedKeys = new WeakMap<readonly string[], readonly string[]>()

/** Returns the sorted key names of a list of type map, or undefined for any other list. */
export function mapKeysOf(list: Schema): readonly string[] | undefined {
  if (list.listType !== 'map') return undefined
  const keys = list.listMapKeys
  if (keys === undefined) return list.patchMergeKey === undefined ? undefined : [list.patchMergeKey]
  let sorted = sortedKeys.get(keys)
  if (sorted === undefined) {
    sorted = keys.toSorted()
    sortedKeys.set(keys, sorted)
  }
  return sorted
}

/** Returns whether the list's items are identified by key or by value, instead of by position. */
export const isAssociative = (list: Schema): boolean => list.listType === 'set' || mapKeysOf(list) !== undefined

/**
 * Returns the path step for an item of an associative list, or undefined if the item cannot be identified. A missing
 * key takes its default, such as TCP for a port's protocol.
 */
export function stepOf(item: unknown, list: Schema, schemas: Schemas): string | undefined {
  const keys = mapKeysOf(list)
  if (keys === undefined) return typeof item === 'object' ? undefined : `v:${writeJson(item)}`
  if (!isMap(item)) return undefined
  let text = ''
  for (const name of keys) {
    const value = Object.hasOwn(item, name)
      ? item[name]
      : resolve(list.items ?? deduced, schemas).properties?.[name]?.default
    if (value !== undefined) text += `${text === '' ? '' : ','}${JSON.stringify(name)}:${writeJson(value)}`
  }
  return text === '' ? undefined : `k:{${text}}`
}
