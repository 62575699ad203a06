// Runs seeds of one bundled runner in sequence, either all of them or until one finds a violation.

import { SeedPool } from '../../lib/runtime/threads/seed-pool.js'
import type { Finding, Habitat } from './habitats.js'

export interface Seen {
  readonly seed: number
  /** The distinct violated guarantees, in the order in which they were reported. */
  readonly guarantees: readonly string[]
  readonly excerpt: string
}

export interface Hunt {
  /** The runs that found a violation, in seed order. */
  readonly seen: readonly Seen[]
  readonly runs: number
  /** The runs that threw an exception. They count neither as a detection nor as a pass. */
  readonly crashes: readonly { readonly seed: number; readonly error: string }[]
}

/**
 * Runs the seeds in `among`, whose threads keep modules loaded between searches. Without a pool, it uses a temporary
 * thread, so the module is unloaded afterwards.
 */
export async function hunt(
  module: string,
  { overrides }: Habitat,
  seeds: Iterable<number>,
  untilSeen: boolean,
  among?: SeedPool
): Promise<Hunt> {
  const pool = among ?? new SeedPool({ threads: 1 })
  const seen: Seen[] = []
  const crashes: { seed: number; error: string }[] = []
  let runs = 0
  for (const seed of seeds) {
    try {
      const { violations } = await pool.run<Finding>({ module, seed, order: overrides })
      runs++
      const [first] = violations
      if (first === undefined) continue
      seen.push({ seed, guarantees: [...new Set(violations.map(({ guarantee }) => guarantee))], excerpt: first.excerpt })
      if (untilSeen) break
    } catch (error) {
      crashes.push({ seed, error: error instanceof Error ? (error.stack ?? error.message) : String(error) })
    }
  }
  if (among === undefined) await pool.close()
  return { seen, runs, crashes }
}
