// Merges and orders the lists of a strategic merge patch.
//
// The order follows upstream's proposal "preserve order in strategic merge patch". Items in the patch keep the patch's
// order, and the other items keep the server's. The two groups are interleaved in the server's order if it has both
// items. Otherwise the patch's item comes first.

import type { Json } from '../api-object.js'
import { goText } from '../go-text.js'
import { type JsonObject, PatchFault } from './result.js'

export type MergeItem = (old: JsonObject, patch: JsonObject) => JsonObject

/** Merges lists of maps by key, obeying `$patch: delete` and `$patch: replace` items. */
export function mergeLists(
  old: readonly JsonObject[],
  patch: readonly JsonObject[],
  key: string,
  merge: MergeItem,
  fresh: (item: Json) => Json
): Json[] {
  const gone = new Set<Identity>()
  let replace = false
  const plain: JsonObject[] = []
  for (const item of patch) {
    const kind = Object.hasOwn(item, '$patch') ? item.$patch : undefined
    if (kind === undefined) plain.push(item)
    else if (kind === 'delete') gone.add(identity(item, key))
    else if (kind === 'replace') replace = true
    else if (kind === 'merge') throw new PatchFault('merging lists cannot yet be specified in the patch', 500)
    else throw unknownDirective(kind, item)
  }
  if (replace) return plain.map(fresh)
  const kept = old.filter(item => item[key] === undefined || !gone.has(identity(item, key)))
  const merged = [...kept]
  const index = new Map<Identity, number>()
  merged.forEach((item, place) => {
    if (item[key] !== undefined && !index.has(identity(item, key))) index.set(identity(item, key), place)
  })
  for (const item of plain) {
    const place = index.get(identity(item, key))
    if (place !== undefined) merged[place] = merge(merged[place] as JsonObject, item)
    else index.set(identity(item, key), merged.push(fresh(item) as JsonObject) - 1)
  }
  return orderList(merged, plain, kept, key)
}

/** Sorts `list` by the patch's order and the server's. If `key` is undefined, the items themselves are compared. */
export function orderList(
  list: readonly Json[],
  patchOrder: readonly Json[],
  serverOrder: readonly Json[],
  key: string | undefined
): Json[] {
  const inPatch = places(patchOrder, key)
  const inServer = places(serverOrder, key)
  const place = (item: Json, of: Map<Identity, number>): number => of.get(identity(item, key)) ?? -1
  const patched = list.filter(item => place(item, inPatch) >= 0).sort((a, b) => place(a, inPatch) - place(b, inPatch))
  const others = list.filter(item => place(item, inPatch) < 0)
  const result: Json[] = []
  let left = 0
  let right = 0
  while (left < others.length && right < patched.length) {
    const leftPlace = place(others[left] as Json, inServer)
    const rightPlace = place(patched[right] as Json, inServer)
    if (leftPlace >= 0 && rightPlace >= 0 && leftPlace < rightPlace) result.push(others[left++] as Json)
    else result.push(patched[right++] as Json)
  }
  return [...result, ...others.slice(left), ...patched.slice(right)]
}

function places(items: readonly Json[], key: string | undefined): Map<Identity, number> {
  const found = new Map<Identity, number>()
  items.forEach((item, index) => {
    const name = identity(item, key)
    if (!found.has(name)) found.set(name, index)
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
  if (value === undefined) throw new PatchFault(`map: ${goText(item)} does not contain declared merge key: ${key}`, 500)
  return value
}

export const unknownDirective = (kind: Json | undefined, map: JsonObject): PatchFault =>
  new PatchFault(`unknown patch type: ${goText(kind)} in map: ${goText(map)}`, 500)
