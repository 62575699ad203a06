// Runs seeds one after another in this thread, so that a single long run can report its progress.

import type { Onlooker } from '../runtime/sim/index.js'
import type { SeedFailure, SeedTask } from '../runtime/threads/seed-pool.js'
import type { RunListener, SeedAnswer, SeedOrder } from '../workloads/index.js'
import type { SeedRunner } from './search.js'

const everyMs = 2_000

export class Here implements SeedRunner {
  readonly #tell: (virtualMs: number) => void
  readonly #onlooker: Onlooker | undefined

  constructor(tell: (virtualMs: number) => void, onlooker?: Onlooker) {
    this.#tell = tell
    this.#onlooker = onlooker
  }

  async runAll<R>(tasks: Iterable<SeedTask>, onResult: (result: R, task: SeedTask) => void): Promise<readonly SeedFailure[]> {
    const failures: SeedFailure[] = []
    for (const task of tasks) {
      try {
        onResult((await this.#run(task)) as R, task)
      } catch (error) {
        failures.push({ task, error: error instanceof Error ? (error.stack ?? error.message) : String(error) })
      }
    }
    return failures
  }

  async #run({ module, seed, order }: SeedTask): Promise<SeedAnswer> {
    const { runSeed } = (await import(module)) as { runSeed: (seed: number, order: SeedOrder, listener: RunListener) => SeedAnswer }
    let toldMs = performance.now()
    const logged = ({ atUs }: { readonly atUs: number }): void => {
      if (performance.now() - toldMs < everyMs) return
      toldMs = performance.now()
      this.#tell(atUs / 1000)
    }
    return runSeed(seed, order as SeedOrder, { logged, ...(this.#onlooker === undefined ? {} : { onlooker: this.#onlooker }) })
  }
}
