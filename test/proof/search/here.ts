// Here: runs seeds in this thread, one after the other, where a pool has threads of its own. Code that another test of this process ran is
// compiled already, and that takes longer than most seeds.

import type { SeedFailure, SeedTask } from '../../../lib/runtime/threads/seed-pool.js'

type RunSeed = (seed: number, order: unknown) => unknown

export const here = {
  threads: 1,

  async run<R>({ module, seed, order }: SeedTask): Promise<R> {
    const { runSeed } = (await import(module)) as { runSeed: RunSeed }
    return runSeed(seed, order) as R
  },

  async runAll<R>(tasks: Iterable<SeedTask>, onResult: (result: R, task: SeedTask) => void): Promise<readonly SeedFailure[]> {
    const failures: SeedFailure[] = []
    for (const task of tasks) {
      try {
        onResult(await here.run<R>(task), task)
      } catch (error) {
        failures.push({ task, error: String((error as Error).stack) })
      }
    }
    return failures
  }
}
