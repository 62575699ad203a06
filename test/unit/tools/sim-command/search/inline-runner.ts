// Runs seeds one after another in this thread instead of a pool. That reuses code that other tests in this process have
// already compiled, and compiling takes longer than most seeds.

import type { SeedFailure, SeedTask } from '../../../../../lib/runtime/threads/seed-pool.js'

type RunSeed = (seed: number, order: unknown) => unknown

export const inlineRunner = {
  threads: 1,

  async run<R>({ module, seed, order }: SeedTask): Promise<R> {
    const { runSeed } = (await import(module)) as { runSeed: RunSeed }
    return runSeed(seed, order) as R
  },

  async runAll<R>(
    tasks: Iterable<SeedTask>,
    onResult: (result: R, task: SeedTask) => void
  ): Promise<readonly SeedFailure[]> {
    const failures: SeedFailure[] = []
    for (const task of tasks) {
      try {
        onResult(await inlineRunner.run<R>(task), task)
      } catch (error) {
        failures.push({ task, error: String((error as Error).stack) })
      }
    }
    return failures
  }
}
