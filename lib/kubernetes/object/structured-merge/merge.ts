// Merges an applied configuration into a live object, and orders the merged lists (typed/merge.go of
// sigs.k8s.io/structured-merge-diff).
//
// Structs and maps merge field by field, associative lists merge item by item, and all other values are replaced. A
// merge never removes anything. The inputs are not modified, and the result shares values with them.

import { isMap, setOwn, shallowCopy } from '../meta.js'
import type { Schema, Schemas } from '../schema.js'
import { fieldSchema, isAssociative, type JsonObject, resolve, stepOf } from './typed.js'

export const merge = (live: JsonObject, stated: JsonObject, schema: Schema, schemas: Schemas): JsonObject =>
  mergeValue(live, stated, schema, schemas) as JsonObject

function mergeValue(live: unknown, stated: unknown, given: Schema, schemas: Schemas): unknown {
  if (live === undefined) return stated
  const schema = resolve(given, schemas)
  if (isMap(live) && (isMap(stated) || stated === null) && schema.mapType !== 'atomic') {
    if (stated === null) return Object.keys(live).length === 0 ? null : live
    return mergeMaps(live, stated, schema, schemas)
  }
  if (Array.isArray(live) && (Array.isArray(stated) || stated === null) && isAssociative(schema)) {
    if (stated === null) return live.length === 0 ? null : live
    return mergeLists(live, stated, schema, schemas)
  }
  return stated
}

function mergeMaps(live: JsonObject, stated: JsonObject, schema: Schema, schemas: Schemas): JsonObject {
  const merged: JsonObject = shallowCopy(live)
  for (const [name, value] of Object.entries(stated)) {
    const old = Object.hasOwn(live, name) ? live[name] : undefined
    setOwn(merged, name, mergeValue(old, value, fieldSchema(schema, name) ?? {}, schemas))
  }
  return merged
}

function mergeLists(live: readonly unknown[], stated: readonly unknown[], schema: Schema, schemas: Schemas): unknown[] {
  const liveSteps = live.map(item => stepOf(item, schema, schemas) ?? '')
  const statedSteps = stated.map(item => stepOf(item, schema, schemas) ?? '')
  const liveItems = new Map<string, unknown>()
  // Duplicate live items are ambiguous, so the applied item replaces all of them.
  for (const [index, step] of liveSteps.entries()) liveItems.set(step, liveItems.has(step) ? undefined : live[index])
  const item = schema.items ?? {}
  return orderOf(liveSteps, statedSteps).map(({ list, index }) =>
    list === 'live' ? live[index] : mergeValue(liveItems.get(statedSteps[index] as string), stated[index], item, schemas)
  )
}

interface Place {
  readonly list: 'live' | 'stated'
  readonly index: number
}

/**
 * Applied items keep their order. Items that are only in the live list stay after their previous neighbours, as far as
 * the applied order allows. For example, applying [b, a] to [a, x, b] gives [x, b, a].
 */
function orderOf(live: readonly string[], stated: readonly string[]): Place[] {
  const inLive = new Set(live)
  const inStated = new Set(stated)
  const shared = stated.filter(step => inLive.has(step))
  const placed = new Set<string>()
  const order: Place[] = []
  let ours = 0
  let nextShared = 0
  let theirs = 0
  const takeStated = (): void => {
    const step = stated[ours] as string
    order.push({ list: 'stated', index: ours++ })
    placed.add(step)
    if (shared[nextShared] === step) nextShared++
  }
  while (theirs < live.length || ours < stated.length) {
    const step = live[theirs]
    if (step === undefined) takeStated()
    else if (step === stated[ours]) {
      takeStated()
      theirs++
    } else if (!inStated.has(step)) order.push({ list: 'live', index: theirs++ })
    else if (ours < stated.length && nextShared < shared.length && shared[nextShared] !== step) theirs++
    else {
      if (placed.has(step)) theirs++
      if (ours < stated.length) takeStated()
    }
  }
  return order
}
