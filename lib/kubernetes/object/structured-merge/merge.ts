// Merges an applied configuration into a live object, and orders the merged lists (typed/merge.go of
// sigs.k8s.io/structured-merge-diff).
//
// Structs and maps merge field by field unless they are atomic, and associative lists merge item by item. In both
// cases, whatever the configuration omits is kept. All other values are replaced. The inputs are not modified, and the
// result shares values with them.

import { isMap, setOwn } from '../compare-clone-and-validate-metadata.js'
import type { Schema, Schemas } from '../schema.js'
import { fieldSchema, isAssociative, type JsonObject, resolve, stepOf } from './schema-lookup.js'

export const merge = (live: JsonObject, applied: JsonObject, schema: Schema, schemas: Schemas): JsonObject =>
  mergeValue(live, applied, schema, schemas) as JsonObject

function mergeValue(live: unknown, applied: unknown, declared: Schema, schemas: Schemas): unknown {
  if (live === undefined) return applied
  const schema = resolve(declared, schemas)
  if (isMap(live) && (isMap(applied) || applied === null) && schema.mapType !== 'atomic') {
    if (applied === null) return Object.keys(live).length === 0 ? null : live
    return mergeMaps(live, applied, schema, schemas)
  }
  if (Array.isArray(live) && (Array.isArray(applied) || applied === null) && isAssociative(schema)) {
    if (applied === null) return live.length === 0 ? null : live
    return mergeLists(live, applied, schema, schemas)
  }
  return applied
}

function mergeMaps(live: JsonObject, applied: JsonObject, schema: Schema, schemas: Schemas): JsonObject {
  const merged: JsonObject = { ...live }
  for (const [name, value] of Object.entries(applied)) {
    const old = Object.hasOwn(live, name) ? live[name] : undefined
    setOwn(merged, name, mergeValue(old, value, fieldSchema(schema, name) ?? {}, schemas))
  }
  return merged
}

function mergeLists(
  live: readonly unknown[],
  applied: readonly unknown[],
  schema: Schema,
  schemas: Schemas
): unknown[] {
  const liveSteps = live.map(item => stepOf(item, schema, schemas) ?? '')
  const appliedSteps = applied.map(item => stepOf(item, schema, schemas) ?? '')
  const liveItems = new Map<string, unknown>()
  // Duplicate live items are ambiguous, so the applied item replaces all of them.
  for (const [index, step] of liveSteps.entries()) liveItems.set(step, liveItems.has(step) ? undefined : live[index])
  const item = schema.items ?? {}
  return orderOf(liveSteps, appliedSteps).map(({ list, index }) =>
    list === 'live'
      ? live[index]
      : mergeValue(liveItems.get(appliedSteps[index] as string), applied[index], item, schemas)
  )
}

interface ItemSource {
  readonly list: 'live' | 'stated'
  readonly index: number
}

/**
 * Applied items keep their order. Items that are only in the live list stay after their previous neighbours, as far as
 * the applied order allows. For example, applying [b, a] to [a, x, b] gives [x, b, a].
 */
function orderOf(live: readonly string[], applied: readonly string[]): ItemSource[] {
  const inLive = new Set(live)
  const inApplied = new Set(applied)
  const shared = applied.filter(step => inLive.has(step))
  const placed = new Set<string>()
  const order: ItemSource[] = []
  let appliedIndex = 0
  let nextShared = 0
  let liveIndex = 0
  const takeApplied = (): void => {
    const step = applied[appliedIndex] as string
    order.push({ list: 'stated', index: appliedIndex++ })
    placed.add(step)
    if (shared[nextShared] === step) nextShared++
  }
  while (liveIndex < live.length || appliedIndex < applied.length) {
    const step = live[liveIndex]
    if (step === undefined) takeApplied()
    else if (step === applied[appliedIndex]) {
      takeApplied()
      liveIndex++
    } else if (!inApplied.has(step)) order.push({ list: 'live', index: liveIndex++ })
    else if (appliedIndex < applied.length && nextShared < shared.length && shared[nextShared] !== step) liveIndex++
    else {
      if (placed.has(step)) liveIndex++
      if (appliedIndex < applied.length) takeApplied()
    }
  }
  return order
}
