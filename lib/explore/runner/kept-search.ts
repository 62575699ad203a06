// Runs plans against the cached reference of an earlier exploration, while runs without faults check that the reference
// is still valid.
//
// The cache key cannot cover everything, such as the modules that a script imports. So no result counts until the check
// has passed.

import { controlsNeeded, isCurrent, learn, type Reference, runsToKeep } from '../analysis/index.js'
import type { LateWrite, Learned } from './learning.js'
import type { KeptReference } from './reference-cache.js'
import type { Setting } from './search.js'

type RunSearch = (learned: Learned, isAlone: boolean, setting: Setting) => Promise<LateWrite | undefined>

export function keep({ options, pool, notice }: Setting, { reference, quietMs }: Learned, fixedPorts: readonly number[]): void {
  const problem = options.cache?.write({ runs: runsToKeep(reference), quietMs, fixedPorts, inCluster: pool.inCluster })
  if (problem !== undefined) notice(`The reference could not be kept for a replay: ${problem}`)
}

/** Resolves to true if the search ran against a valid cached reference. Otherwise the caller has to learn a new reference. */
export async function searchKept(setting: Setting, search: RunSearch): Promise<boolean> {
  const { pool, options } = setting
  // The cache is not used with a time limit, because only the search itself checks for late writes, and the limit could
  // interrupt that check.
  const kept = options.forMs === undefined ? options.cache?.read() : undefined
  const reference = kept && learn(kept.runs, options).reference
  if (kept === undefined || reference === undefined) return false
  options.onProgress?.({ type: 'notice', text: 'Using the reference from an earlier run, and checking that it still holds.' })
  const { size, spare, inCluster } = pool
  await pool.logIn(kept.inCluster)
  const isAlone = kept.fixedPorts.length > 0
  if (isAlone) Object.assign(pool, { size: 1, spare: 0 })
  const stale = new AbortController()
  const signal = AbortSignal.any([setting.signal, stale.signal])
  const [, searched] = await Promise.allSettled([
    holds(setting, kept, reference).then(isRight => isRight || stale.abort()),
    search({ reference, runs: kept.runs, quietMs: kept.quietMs }, isAlone, { ...setting, signal })
  ])
  if (!stale.signal.aborted && searched.status === 'rejected') throw searched.reason
  if (!stale.signal.aborted && searched.status === 'fulfilled' && searched.value === undefined) return true
  if (!setting.signal.aborted) options.onProgress?.({ type: 'learning', runs: 0, why: 'the operator no longer behaves as it did' })
  if (isAlone) Object.assign(pool, { size, spare })
  await pool.logIn(inCluster)
  return false
}

async function holds({ pool, options, signal }: Setting, kept: KeptReference, reference: Reference): Promise<boolean> {
  const comparesPlans = options.plans?.some(pattern => /[*?]/.test(pattern)) ?? true
  const control = () => pool.run(() => ({ reference, patienceMs: kept.quietMs }), 'first', signal)
  const all = await Promise.allSettled(Array.from({ length: controlsNeeded(reference, comparesPlans) }, control))
  const results = all.flatMap(one =>
    one.status === 'fulfilled' && one.value.fixedPorts.length === kept.fixedPorts.length ? one.value : []
  )
  return (
    results.length === all.length &&
    isCurrent(
      reference,
      results.map(({ run }) => run),
      comparesPlans
    )
  )
}
