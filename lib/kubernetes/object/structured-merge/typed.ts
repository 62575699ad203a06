// Typed: what a value falls into, by its schema: the fields of structs and maps, and the items of lists that have an identity.
//
// Lists are atomic, as are values of no known type within an atomic one, unless the schema says map or set. The rules are those by which
// upstream makes its schema of the OpenAPI document (k8s.io/kube-openapi/pkg/schemaconv).

import { writeJson } from '../exact-json.js'
import { isMap } from '../meta.js'
import type { Schema, Schemas } from '../schema.js'

export type JsonObject = Record<string, unknown>

const rawExtension = 'io.k8s.apimachinery.pkg.runtime.RawExtension'

/** Anything, replaced as a whole. */
export const untyped: Schema = { mapType: 'atomic' }
/** Anything; its maps merge field by field. */
const deduced: Schema = {}

const resolved = new WeakMap<Schema, { readonly target: Schema; readonly whole: Schema }>()

/** What a reference says beside its target counts before it. Schemas never change, so each is put together once. */
export function resolve(schema: Schema, schemas: Schemas): Schema {
  if (schema.ref === undefined) return schema
  if (schema.ref === rawExtension) return untyped
  const target = schemas.get(schema.ref)
  if (target === undefined) return schema
  const known = resolved.get(schema)
  if (known?.target === target) return known.whole
  const whole = { ...target, ...schema }
  resolved.set(schema, { target, whole })
  return whole
}

/** Undefined: the struct has no such field. */
export function fieldSchema(map: Schema, name: string): Schema | undefined {
  const { properties } = map
  if (properties !== undefined && Object.hasOwn(properties, name)) return properties[name]
  if (map.additionalProperties !== undefined) return map.additionalProperties
  if (map === untyped) return untyped
  return properties === undefined || map.preserveUnknownFields === true ? deduced : undefined
}

export const isDeclared = (map: Schema, name: string): boolean => map.properties !== undefined && Object.hasOwn(map.properties, name)

const sortedKeys = new WeakMap<readonly string[], readonly string[]>()

/** The keys of a list of type map, sorted; undefined for any other list. */
export function mapKeysOf(list: Schema): readonly string[] | undefined {
  if (list.listType !== 'map') return undefined
  const keys = list.listMapKeys
  if (keys === undefined) return list.patchMergeKey === undefined ? undefined : [list.patchMergeKey]
  let sorted = sortedKeys.get(keys)
  if (sorted === undefined) {
    sorted = [...keys].sort()
    sortedKeys.set(keys, sorted)
  }
  return sorted
}

/** Do its items have an identity? */
export const isAssociative = (list: Schema): boolean => list.listType === 'set' || mapKeysOf(list) !== undefined

/** The step to an item of an associative list; undefined if it has no identity. A key that is absent has its default: a port is TCP's. */
export function stepOf(item: unknown, list: Schema, schemas: Schemas): string | undefined {
  const keys = mapKeysOf(list)
  if (keys === undefined) return typeof item === 'object' ? undefined : `v:${writeJson(item)}`
  if (!isMap(item)) return undefined
  let text = ''
  for (const name of keys) {
    const value = Object.hasOwn(item, name) ? item[name] : resolve(list.items ?? deduced, schemas).properties?.[name]?.default
    if (value !== undefined) text += `${text === '' ? '' : ','}${JSON.stringify(name)}:${writeJson(value)}`
  }
  return text === '' ? undefined : `k:{${text}}`
}
