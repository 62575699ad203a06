// Carries the causes of work through an actor. `ctx.attribution` says why the current work is done. A flow keeps its
// own value while it waits, and a flow or timer starts with the value of the code that started it.

import type { Attribution, Cause } from '../trace/index.js'
import type { Flow } from './actor-definition.js'

export const unattributed: Attribution = { causes: [] }

/** A batch keeps its first cause and its latest ones. */
const batchCausesMax = 4

/** Several informers of one actor can report the same write. */
function isSameCause(a: Cause, b: Cause): boolean {
  if (typeof a !== 'object' || typeof b !== 'object' || a.type !== 'write' || b.type !== 'write') return a === b
  return a.revision === b.revision && a.stamp === b.stamp
}

/**
 * Combines the causes of two pieces of work that will be done as one. A reason belongs to one decision, so it is
 * dropped.
 */
export function mergeAttributions(earlier: Attribution | undefined, later: Attribution): Attribution {
  if (earlier === undefined || earlier.causes.length === 0)
    return later.reason === undefined ? later : { causes: later.causes }
  const added = later.causes.filter(cause => !earlier.causes.some(other => isSameCause(cause, other)))
  if (added.length === 0) return earlier
  const causes: Cause[] = earlier.causes.concat(added)
  if (causes.length > batchCausesMax) causes.splice(1, causes.length - batchCausesMax)
  return { causes, isBatch: true }
}

/**
 * Runs a flow, and gives its writes this reason and these causes. Without `causes`, the causes of the current work
 * remain.
 */
export function* because<R>(ctx: { attribution: Attribution }, why: Partial<Attribution>, flow: Flow<R>): Flow<R> {
  const outer = ctx.attribution
  ctx.attribution = why.causes === undefined ? { ...outer, ...why, causes: outer.causes } : (why as Attribution)
  try {
    return yield* flow
  } finally {
    ctx.attribution = outer
  }
}
