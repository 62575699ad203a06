// Merges and orders the lists of a strategic merge patch.
//
// The order follows upstream's proposal "preserve order in strategic merge patch". Items in the patch keep the patch's
// order, and the other items keep the server's. The two groups are interleaved by comparing the next item of each. If
// the server's list has both items, its order decides. Otherwise the patch's item comes first.

import type { Json } from '../api-object.js'
import { goText } from '../go-format.js'
import { type JsonObject, PatchError } from './result.js'

export type MergeItem = (old: JsonObject, patch: JsonObject) => JsonObject

/** Merges lists of maps by key, obeying `$patch: delete` and `$patch: replace` items. */
export function mergeLists(
  old: readonly JsonObject[],
  patch: readonly JsonObject[],
  key: string,
  merge: MergeItem,
  prepareNew: (item: Json) => Json
): Json[] {
  const deleted = new Set<Identity>()
  let replace = false
  const regularItems: JsonObject[] = []
  for (const item of patch) {
    const kind = Object.hasOwn(item, '$patch') ? item.$patch : undefined
    if (kind === undefined) regularItems.push(item)
    else if (kind === 'delete') deleted.add(identity(item, key))
    else if (kind === 'replace') replace = true
    else if (kind === 'merge') throw new PatchError('merging lists cannot yet be specified in the patch', 500)
    else throw unknownDirective(kind, item)
  }
  if (replace) return regularItems.map(prepareNew)
  const retained = old.filter(item => item[key] === undefined || !deleted.has(identity(item, key)))
  const merged = [...retained]
  const index = new Map<Identity, number>()
  merged.forEach((item, position) => {
    if (item[key] !== undefined && !index.has(identity(item, key))) index.set(identity(item, key), position)
  })
  for (const item of regularItems) {
    const position = index.get(identity(item, key))
    if (position !== undefined) merged[position] = merge(merged[position] as JsonObject, item)
    else index.set(identity(item, key), merged.push(prepareNew(item) as JsonObject) - 1)
  }
  return orderList(merged, regularItems, retained, key)
}

/** Sorts `list` by the patch's order and the server's. If `key` is undefined, the items themselves are compared. */
export function orderList(
  list: readonly Json[],
  patchOrder: readonly Json[],
  serverOrder: readonly Json[],
  key: string | undefined
): Json[] {
  const inPatch = positionsOf(patchOrder, key)
  const inServer = positionsOf(serverOrder, key)
  const positionIn = (item: Json, positions: Map<Identity, number>): number => positions.get(identity(item, key)) ?? -1
  const patched = list
    .filter(item => positionIn(item, inPatch) >= 0)
    .sort((a, b) => positionIn(a, inPatch) - positionIn(b, inPatch))
  const others = list.filter(item => positionIn(item, inPatch) < 0)
  const result: Json[] = []
  let left = 0
  let right = 0
  while (left < others.length && right < patched.length) {
    const leftPosition = positionIn(others[left] as Json, inServer)
    const rightPosition = positionIn(patched[right] as Json, inServer)
    if (leftPosition >= 0 && rightPosition >= 0 && leftPosition < rightPosition) result.push(others[left++] as Json)
    else result.push(patched[right++] as Json)
  }
  return [...result, ...others.slice(left), ...patched.slice(right)]
}

function positionsOf(items: readonly Json[], key: string | undefined): Map<Identity, number> {
  const found = new Map<Identity, number>()
  items.forEach((item, index) => {
    const name = identity(item, key)
    found.getOrInsert(name, index)
  })
  return found
}

/** A primitive value that is equal for items with equal merge keys. */
type Identity = string | number | boolean

/**
 * No kind uses a map or list as a merge key. Such a key is prefixed with a lone surrogate, which UTF-8 cannot contain,
 * so it never equals a string key.
 */
function identity(item: Json, key: string | undefined): Identity {
  const value = key === undefined ? item : requireKey(item as JsonObject, key)
  return typeof value === 'object' ? `\ud800${JSON.stringify(value)}` : value
}

export function requireKey(item: JsonObject, key: string): Json {
  const value = typeof item === 'object' && item !== null && Object.hasOwn(item, key) ? item[key] : undefined
  if (value === undefined) throw new PatchError(`map: ${goText(item)} does not contain declared merge key: ${key}`, 500)
  return value
}

export const unknownDirective = (kind: Json | undefined, map: JsonObject): PatchError =>
  new PatchError(`unknown patch type: ${goText(kind)} in map: ${goText(map)}`, 500)
