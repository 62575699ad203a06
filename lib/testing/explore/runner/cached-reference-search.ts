// Runs plans against the cached reference of an earlier exploration, while runs without faults check that the reference
// is still valid.
//
// The cache key cannot cover everything, such as the modules that a script imports. So no result counts until the check
// has passed.

import {
  cacheableRuns,
  controlRunsNeeded,
  isReferenceCurrent,
  learnReference,
  type Reference
} from '../analysis/index.js'
import type { LateWrite, LearnedReference } from './learn-from-fault-free-runs.js'
import type { CachedReference } from './reference-cache.js'
import type { SearchContext } from './run-all-plans.js'

type RunSearch = (
  learned: LearnedReference,
  isSerial: boolean,
  context: SearchContext
) => Promise<LateWrite | undefined>

export function cacheReference(
  { options, pool, notice }: SearchContext,
  { reference, quietMs, idleMs, firstOmitted }: LearnedReference,
  fixedPorts: readonly number[]
): void {
  if (firstOmitted !== undefined || !reference.hasMajority) return
  const problem = options.cache?.write({
    runs: cacheableRuns(reference),
    quietMs,
    idleMs,
    fixedPorts,
    inCluster: pool.inCluster
  })
  if (problem !== undefined)
    notice(`The runs without faults could not be cached, so a replay will repeat them: ${problem}`)
}

/**
 * Resolves to true if the search ran against a valid cached reference. Otherwise the caller has to learn a new
 * reference.
 */
export async function searchWithCachedReference(context: SearchContext, search: RunSearch): Promise<boolean> {
  const { pool, options } = context
  // The cache is not used with a time limit, because only the search itself checks for late writes, and the limit could
  // interrupt that check.
  const cached = options.forMs === undefined ? options.cache?.read() : undefined
  const reference = cached && learnReference(cached.runs, options)
  if (cached === undefined || reference === undefined) return false
  options.onProgress?.({
    type: 'notice',
    text: 'Using what an earlier run learned, and checking that the operator still behaves the same. Pass --no-cache to learn it again.'
  })
  const { size, spare, inCluster } = pool
  await pool.setInClusterLogin(cached.inCluster)
  const isSerial = cached.fixedPorts.length > 0
  if (isSerial) Object.assign(pool, { size: 1, spare: 0 })
  const stale = new AbortController()
  const signal = AbortSignal.any([context.signal, stale.signal])
  const [, searched] = await Promise.allSettled([
    isReferenceValid(context, cached, reference).then(isValid => isValid || stale.abort()),
    search({ reference, runs: cached.runs, quietMs: cached.quietMs, idleMs: cached.idleMs }, isSerial, {
      ...context,
      signal
    })
  ])
  if (!stale.signal.aborted && searched.status === 'rejected') throw searched.reason
  if (!stale.signal.aborted && searched.status === 'fulfilled' && searched.value === undefined) return true
  if (!context.signal.aborted)
    options.onProgress?.({ type: 'learning', runs: 0, why: 'the operator no longer behaves as it did' })
  if (isSerial) Object.assign(pool, { size, spare })
  await pool.setInClusterLogin(inCluster)
  return false
}

async function isReferenceValid(
  { pool, options, signal }: SearchContext,
  cached: CachedReference,
  reference: Reference
): Promise<boolean> {
  const comparesPlans = options.plans?.some(pattern => /[*?]/.test(pattern)) ?? true
  const control = () => pool.run(() => ({ reference, patienceMs: cached.quietMs }), 'first', signal)
  const outcomes = await Promise.allSettled(
    Array.from({ length: controlRunsNeeded(reference, comparesPlans) }, control)
  )
  const runs = outcomes.flatMap(outcome =>
    outcome.status === 'fulfilled' && outcome.value.fixedPorts.length === cached.fixedPorts.length
      ? outcome.value.run
      : []
  )
  return runs.length === outcomes.length && isReferenceCurrent(reference, runs, comparesPlans)
}
