// A strategic merge patch merges lists by the key in the API type's schema, whereas a plain merge patch replaces them.
//
// It supports the directives `$patch: replace|delete` in a map or list item, `$retainKeys`,
// `$deleteFromPrimitiveList/<list>` and `$setElementOrder/<list>`. The semantics and error messages follow
// k8s.io/apimachinery/pkg/util/strategicpatch, but patches are only merged into objects, never into other patches.
// Neither input is modified, and the result shares values with both.

import type { Json } from '../api-object.js'
import { deepEqual, isMap, setOwn } from '../compare-clone-and-validate-metadata.js'
import { goText, goType } from '../go-format.js'
import type { Schema, Schemas } from '../schema.js'
import { fieldSchema, resolveSchema, strategies } from './field-schemas.js'
import { type MergeItem, mergeLists, orderList, requireKey, unknownDirective } from './list-merge.js'
import { type JsonObject, PatchError, type PatchResult, patchDepthMax, toStatusError } from './result.js'

const directive = '$patch'
const retainKeys = '$retainKeys'
const deletePrefix = '$deleteFromPrimitiveList'
const orderPrefix = '$setElementOrder'

export function applyStrategicMergePatch(target: Json, patch: Json, schemaName: string, schemas: Schemas): PatchResult {
  if (!isMap(target) || !isMap(patch))
    return { ok: false, error: toStatusError(new PatchError('invalid JSON document', 400)) }
  try {
    return { ok: true, value: new Merger(schemas).map(target, patch, { ref: schemaName }, 0) }
  } catch (error) {
    if (error instanceof PatchError) return { ok: false, error: toStatusError(error) }
    throw error
  }
}

class Merger {
  readonly #schemas: Schemas

  constructor(schemas: Schemas) {
    this.#schemas = schemas
  }

  map(target: JsonObject, patch: JsonObject, schema: Schema, depth: number): JsonObject {
    if (depth > patchDepthMax) throw new PatchError(`patch is nested deeper than ${patchDepthMax}`, 400)
    if (Object.hasOwn(patch, directive)) return applyMapDirective(patch)
    const resolved = resolveSchema(schema, this.#schemas)
    const result: JsonObject = { ...target }
    applyRetainKeys(result, patch)
    const ordered = this.#orderedLists(result, patch, resolved, depth)
    for (const name in patch) {
      if (ordered?.has(name)) continue
      if (!isDirective(name)) this.#field(result, name, patch[name] as Json, fieldSchema(resolved, name), depth)
      else if (name.startsWith(deletePrefix))
        this.#deleteFromList(result, listName(name, deletePrefix), patch[name] as Json)
    }
    return result
  }

  #field(result: JsonObject, name: string, value: Json, schema: Schema, depth: number): void {
    if (value === null) {
      delete result[name]
      return
    }
    const old = Object.hasOwn(result, name) ? result[name] : undefined
    const replaced = strategies(schema).includes('replace')
    if (isMap(old) && isMap(value)) {
      setOwn(result, name, replaced ? verbatim(value) : this.map(old, value, schema, depth + 1))
    } else if (Array.isArray(old) && Array.isArray(value)) {
      setOwn(
        result,
        name,
        strategies(schema).includes('merge') ? this.#list(old, value, schema, depth) : verbatim(value)
      )
    } else if (hasPatchDirective(value)) delete result[name]
    else setOwn(result, name, withoutDirectives(value))
  }

  /** Merges and reorders the lists that have a $setElementOrder directive. Returns their names. */
  #orderedLists(result: JsonObject, patch: JsonObject, schema: Schema, depth: number): Set<string> | undefined {
    let done: Set<string> | undefined
    for (const name in patch) {
      if (name[0] !== '$' || !name.startsWith(orderPrefix)) continue
      const order = patch[name] as Json
      const list = listName(name, orderPrefix)
      if (!Array.isArray(order)) throw notAList(order)
      const listSchema = fieldSchema(schema, list)
      const key = listSchema.patchMergeKey
      const old = Object.hasOwn(result, list) ? result[list] : undefined
      const added = Object.hasOwn(patch, list) ? patch[list] : undefined
      if (old !== undefined && !Array.isArray(old)) throw notAList(old)
      if (added !== undefined && !Array.isArray(added)) throw notAList(added)
      if (added !== undefined) checkOrder(added, order, key)
      if (old === undefined && added === undefined) continue
      const merged =
        old === undefined
          ? dropDirectiveItems(added ?? [])
          : added === undefined
            ? old
            : this.#list(old, added, listSchema, depth)
      setOwn(result, list, orderList(merged, order, old ?? [], key))
      done = (done ?? new Set<string>()).add(list)
    }
    return done
  }

  #deleteFromList(result: JsonObject, name: string, value: Json): void {
    if (!Array.isArray(value)) throw new PatchError('invalid patch format of primitive list', 400)
    const old = Object.hasOwn(result, name) ? result[name] : undefined
    if (!Array.isArray(old)) return
    const deleted = new Set(value.map(item => JSON.stringify(item)))
    const remaining = old.filter(item => !deleted.has(JSON.stringify(item)))
    setOwn(result, name, remaining)
  }

  #list(old: Json[], patch: Json[], schema: Schema, depth: number): Json[] {
    const key = schema.patchMergeKey
    const items = [...old, ...patch]
    if (items.some(Array.isArray)) throw new PatchError('lists of lists are not supported', 422)
    if (new Set(items.map(item => (item === null ? 'null' : typeof item))).size > 1) {
      throw new PatchError(`list element types are not identical: ${goText([old, patch])}`, 500)
    }
    if (!items.some(isMap)) return orderList([...new Set(items)], patch, old, undefined)
    if (key === undefined) throw new PatchError('cannot merge lists without merge key for type struct', 500)
    const item = schema.items ?? {}
    const merge: MergeItem = (a, b) => this.map(a, b, item, depth + 1)
    return mergeLists(old as JsonObject[], patch as JsonObject[], key, merge, verbatim)
  }
}

/** Handles `$patch` in a map. `replace` yields the patch itself, and `delete` yields an empty map. */
function applyMapDirective(patch: JsonObject): JsonObject {
  const kind = patch[directive]
  if (kind === 'replace') {
    const { [directive]: _gone, ...rest } = patch
    return withoutDirectives(rest) as JsonObject
  }
  if (kind === 'delete') return {}
  throw unknownDirective(kind, patch)
}

/** Removes the keys that `$retainKeys` does not list. The patch may set only listed keys. */
function applyRetainKeys(result: JsonObject, patch: JsonObject): void {
  if (!Object.hasOwn(patch, retainKeys)) return
  const list = patch[retainKeys]
  const malformed = (): PatchError => new PatchError('invalid patch format of retainKeys', 400)
  if (!Array.isArray(list)) throw malformed()
  const retained = new Set<Json>(list)
  for (const [name, value] of Object.entries(patch)) {
    if (name === retainKeys || value === null || name.startsWith(deletePrefix) || name.startsWith(orderPrefix)) continue
    if (!retained.has(name)) throw malformed()
  }
  for (const name of Object.keys(result)) if (!retained.has(name)) delete result[name]
}

/** Checks that the patch's items appear in the order of the directive. Items that the patch deletes are ignored. */
function checkOrder(patch: Json[], order: Json[], key: string | undefined): void {
  if (order.length === 0 || patch.length === 0) return
  let position = 0
  for (const item of patch) {
    if (isMap(item) && Object.hasOwn(item, directive)) continue
    const same = (other: Json): boolean => deepEqual(keyOf(other, key), keyOf(item, key))
    while (position < order.length && !same(order[position] as Json)) position++
    if (position === order.length) {
      throw new PatchError(
        `The order in patch list:\n${goText(patch)}\n doesn't match ${orderPrefix} list:\n${goText(order)}\n`,
        500
      )
    }
    position++
  }
}

const keyOf = (item: Json, key: string | undefined): Json =>
  key === undefined ? item : requireKey(item as JsonObject, key)

function listName(name: string, prefix: string): string {
  const slash = name.indexOf('/')
  if (slash < 0 || name.slice(0, slash) !== prefix) {
    throw prefix === orderPrefix ? malformedOrder() : new PatchError('invalid patch format of primitive list', 400)
  }
  return name.slice(slash + 1)
}

const notAList = (value: Json): PatchError =>
  new PatchError(`expected a []interface {}, but received a ${value === null ? '%!s(<nil>)' : goType(value)}`, 500)

const malformedOrder = (): PatchError => new PatchError('invalid patch format of setElementOrder list', 400)

/**
 * Strips directives and nulls from a patch value that has nothing to merge with, because they have no meaning there.
 */
const withoutDirectives = (value: Json): Json => (hasDirectives(value) ? stripDirectives(value, false) : value)

/**
 * Prepares a replacement value or a new list item. Nulls are kept, because upstream leaves them to the decoder, which
 * turns them into zero values.
 */
const verbatim = (value: Json): Json => (hasDirectives(value) ? stripDirectives(value, true) : value)

function hasDirectives(value: Json): boolean {
  if (typeof value !== 'object' || value === null) return false
  if (Array.isArray(value)) return value.some(hasDirectives)
  for (const name in value)
    if (value[name] === null || isDirective(name) || hasDirectives(value[name] as Json)) return true
  return false
}

function stripDirectives(value: Json, keepsNulls: boolean): Json {
  if (Array.isArray(value))
    return value.filter(item => !hasPatchDirective(item)).map(item => stripDirectives(item, keepsNulls))
  if (!isMap(value)) return value
  const result: JsonObject = {}
  for (const [name, child] of Object.entries(value)) {
    if ((keepsNulls || child !== null) && !isDirective(name) && !hasPatchDirective(child))
      setOwn(result, name, stripDirectives(child, keepsNulls))
  }
  return result
}

const isDirective = (name: string): boolean =>
  name[0] === '$' &&
  (name === directive || name === retainKeys || name.startsWith(deletePrefix) || name.startsWith(orderPrefix))

const dropDirectiveItems = (list: Json[]): Json[] =>
  list.filter(item => !hasPatchDirective(item)).map(withoutDirectives)

/** A `$patch` directive applies to an existing map, so a value that has one is dropped if no such map exists. */
const hasPatchDirective = (value: Json): boolean => isMap(value) && Object.hasOwn(value, directive)
