// Runs seeds of one runner module in sequence, either all of them or until one finds a violation.

import { SeedPool } from '../../lib/runtime/threads/seed-pool.js'
import type { MutationWorkload, RunnerResult } from './workloads.js'

export interface FailedSeed {
  readonly seed: number
  /** The distinct violated guarantees, in the order in which they were reported. */
  readonly guarantees: readonly string[]
  readonly excerpt: string
}

export interface SeedSearchResult {
  /** The runs that found a violation, in seed order. */
  readonly failures: readonly FailedSeed[]
  readonly runs: number
  /** The runs that threw an exception. They count neither as a detection nor as a pass. */
  readonly crashes: readonly { readonly seed: number; readonly error: string }[]
}

/**
 * Runs the seeds in `sharedPool`, whose threads keep modules loaded between searches. Without a pool, it uses a
 * temporary thread, so the module is unloaded afterwards.
 */
export async function searchSeeds(
  module: string,
  { overrides }: MutationWorkload,
  seeds: Iterable<number>,
  stopsAtFirstFailure: boolean,
  sharedPool?: SeedPool
): Promise<SeedSearchResult> {
  const pool = sharedPool ?? new SeedPool({ threads: 1 })
  const failures: FailedSeed[] = []
  const crashes: { seed: number; error: string }[] = []
  let runs = 0
  for (const seed of seeds) {
    try {
      const { violations } = await pool.run<RunnerResult>({ module, seed, order: overrides })
      runs++
      const [first] = violations
      if (first === undefined) continue
      failures.push({
        seed,
        guarantees: [...new Set(violations.map(({ guarantee }) => guarantee))],
        excerpt: first.excerpt
      })
      if (stopsAtFirstFailure) break
    } catch (error) {
      crashes.push({ seed, error: error instanceof Error ? (error.stack ?? error.message) : String(error) })
    }
  }
  if (sharedPool === undefined) await pool.close()
  return { failures, runs, crashes }
}
