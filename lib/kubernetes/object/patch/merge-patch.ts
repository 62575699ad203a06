// JSON merge patch (RFC 7386): null removes, objects merge, everything else replaces.

import type { Json } from '../api-object.js'
import { cloneJson, isMap, setOwn } from '../compare-clone-and-validate-metadata.js'
import { type JsonObject, PatchError, type PatchResult, patchDepthMax, toStatusError } from './result.js'

export function applyMergePatch(target: Json, patch: Json): PatchResult {
  try {
    return { ok: true, value: merge(target, patch, 0) }
  } catch (error) {
    if (error instanceof PatchError) return { ok: false, error: toStatusError(error) }
    throw error
  }
}

// Implements MergePatch(Target, Patch) of RFC 7386, section 2. Unchanged values are shared with the target.
function merge(target: Json | undefined, patch: Json, depth: number): Json {
  if (depth > patchDepthMax) throw new PatchError(`patch is nested deeper than ${patchDepthMax}`, 400)
  // Unlike the RFC, upstream's library also removes the nulls inside a list's items, unless the list replaces an
  // object.
  if (Array.isArray(patch) && !isMap(target)) return patch.map(item => merge(undefined, item, depth + 1))
  if (!isMap(patch)) return cloneJson(patch)
  const result: JsonObject = isMap(target) ? { ...target } : {}
  for (const [name, value] of Object.entries(patch)) {
    if (value === null) delete result[name]
    else setOwn(result, name, merge(Object.hasOwn(result, name) ? result[name] : undefined, value, depth + 1))
  }
  return result
}
