// Finds the changes that a patch would undo, if it was made from an older version of the object.

import { getOwn } from '../../../runtime/std/index.js'
import type { Json } from '../api-object.js'
import { deepEqual, isMap } from '../compare-clone-and-validate-metadata.js'
import type { Schema, Schemas } from '../schema.js'
import { fieldSchema, resolveSchema, strategies } from './field-schemas.js'
import type { JsonObject } from './result.js'
import { indexListItems } from './two-way-patch.js'

/** The value that the patch was made from, the value now, and the value once the patch is applied to that. */
type Versions<T = Json | undefined> = readonly [original: T, current: T, patched: T]

/** Returns paths such as `spec.replicas` or `spec.containers[web].image`. */
export function findOverwrittenChanges(versions: Versions, schema: Schema, schemas: Schemas, path = ''): string[] {
  const [original, current, patched] = versions
  if (deepEqual(current, original) || deepEqual(current, patched)) return []
  const present = versions.filter(value => value !== undefined)
  if (current !== undefined && present.every(isMap))
    return findInMaps(versions as Versions<JsonObject | undefined>, schema, schemas, path)
  if (!present.every(Array.isArray) || !strategies(schema).includes('merge')) return [path]
  const lists = mapVersions(versions, list => indexListItems((list ?? []) as Json[], schema))
  return lists.includes(undefined) ? [path] : findInLists(lists as Versions<Map<Json, Json>>, schema, schemas, path)
}

function findInMaps(maps: Versions<JsonObject | undefined>, schema: Schema, schemas: Schemas, path: string): string[] {
  const resolved = resolveSchema(schema, schemas)
  const [original, current] = maps
  return Object.keys({ ...original, ...current }).flatMap(name => {
    const fields = mapVersions(maps, map => getOwn(map ?? {}, name))
    return findOverwrittenChanges(fields, fieldSchema(resolved, name), schemas, path === '' ? name : `${path}.${name}`)
  })
}

function findInLists(lists: Versions<Map<Json, Json>>, schema: Schema, schemas: Schemas, path: string): string[] {
  const [original, current] = lists
  const orders = mapVersions(lists, list => [...list.keys()].filter(key => lists.every(other => other.has(key))))
  const inItems = [...new Set([...original.keys(), ...current.keys()])].flatMap(key => {
    const items = mapVersions(lists, list => list.get(key))
    return findOverwrittenChanges(items, schema.items ?? {}, schemas, `${path}[${key}]`)
  })
  return [...findOverwrittenChanges(orders, {}, schemas, path), ...inItems]
}

const mapVersions = <T, U>([original, current, patched]: Versions<T>, map: (value: T) => U): Versions<U> => [
  map(original),
  map(current),
  map(patched)
]
