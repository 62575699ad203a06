// Creates the patch that turns one version of an object into another, and mentions nothing that both have in common.
//
// With the schema of a built-in kind, it is the strategic merge patch of CreateTwoWayMergePatch in
// k8s.io/apimachinery/pkg/util/strategicpatch. With the empty schema, no list is merged, so it is a JSON merge patch.
//
// Upstream's patch can lose items whose merge keys are equal, such as the TCP and UDP ports 53. This one replaces a
// list that has such items, or an item without its key.

import { getOwn } from '../../../runtime/std/index.js'
import type { Json } from '../api-object.js'
import { deepEqual, isMap, setOwn } from '../compare-clone-and-validate-metadata.js'
import type { Schema, Schemas } from '../schema.js'
import { fieldSchema, resolveSchema, strategies } from './field-schemas.js'
import type { JsonObject } from './result.js'

export function createTwoWayPatch(from: JsonObject, to: JsonObject, schema: Schema, schemas: Schemas): JsonObject {
  const patch: JsonObject = {}
  const resolved = resolveSchema(schema, schemas)
  for (const name of Object.keys(from)) if (!Object.hasOwn(to, name)) setOwn(patch, name, null)
  for (const [name, value] of Object.entries(to)) {
    const old = getOwn(from, name)
    if (deepEqual(old, value)) continue
    const entries = diffField(name, old, value, fieldSchema(resolved, name), schemas)
    for (const [entryName, entry] of entries) setOwn(patch, entryName, entry)
  }
  return patch
}

/** Returns the items of a merged list by their keys. It returns undefined if the keys do not tell them apart. */
export function indexListItems(list: readonly Json[], { patchMergeKey }: Schema): Map<Json, Json> | undefined {
  const items = new Map<Json, Json>()
  for (const item of list) {
    const key = patchMergeKey !== undefined && isMap(item) ? item[patchMergeKey] : item
    const hasRightType = isMap(item) === (patchMergeKey !== undefined)
    if (!hasRightType || key === undefined || typeof key === 'object' || items.has(key)) return undefined
    items.set(key, item)
  }
  return items
}

type PatchEntries = readonly (readonly [string, Json])[]

function diffField(name: string, old: Json | undefined, value: Json, schema: Schema, schemas: Schemas): PatchEntries {
  const strategy = strategies(schema)
  if (isMap(old) && isMap(value) && !strategy.includes('replace'))
    return [[name, diffMap(old, value, schema, schemas, strategy.includes('retainKeys'))]]
  if (Array.isArray(old) && Array.isArray(value) && old.length > 0 && strategy.includes('merge'))
    return diffList(name, old, value, schema, schemas)
  return [[name, value]]
}

/** `$retainKeys` clears the other members of a union, such as the sources of a volume. */
function diffMap(from: JsonObject, to: JsonObject, schema: Schema, schemas: Schemas, isUnion: boolean): JsonObject {
  const patch = createTwoWayPatch(from, to, schema, schemas)
  const retained = Object.keys(to).filter(name => to[name] !== null)
  return isUnion && retained.length > 0 ? { ...patch, $retainKeys: retained.sort() } : patch
}

function diffList(name: string, from: Json[], to: Json[], schema: Schema, schemas: Schemas): PatchEntries {
  const { patchMergeKey: key, items: itemSchema = {} } = schema
  if (key === undefined) return diffPrimitiveList(name, from, to)
  const oldItems = indexListItems(from, schema)
  const newItems = indexListItems(to, schema)
  if (oldItems === undefined || newItems === undefined) return [[name, [...to, { $patch: 'replace' }]]]
  const isUnion = strategies(schema).includes('retainKeys')
  const changed: Json[] = []
  for (const [id, item] of newItems) {
    const old = oldItems.get(id)
    if (old === undefined) changed.push(item)
    else if (!deepEqual(old, item))
      changed.push({ ...diffMap(old as JsonObject, item as JsonObject, itemSchema, schemas, isUnion), [key]: id })
  }
  for (const id of oldItems.keys()) if (!newItems.has(id)) changed.push({ $patch: 'delete', [key]: id })
  const order = [...newItems.keys()].map(id => ({ [key]: id }))
  return withoutEmptyLists([
    [`$setElementOrder/${name}`, order],
    [name, changed]
  ])
}

const diffPrimitiveList = (name: string, from: Json[], to: Json[]): PatchEntries =>
  withoutEmptyLists([
    [`$setElementOrder/${name}`, to],
    [`$deleteFromPrimitiveList/${name}`, from.filter(item => !to.includes(item))],
    [name, to.filter(item => !from.includes(item))]
  ])

const withoutEmptyLists = (entries: readonly (readonly [string, Json[]])[]): PatchEntries =>
  entries.filter(([, list]) => list.length > 0)
