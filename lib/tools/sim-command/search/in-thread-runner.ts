// Runs seeds one after another in this thread, so that a single long run can report its progress.

import type { WorldObserver } from '../../../runtime/sim/index.js'
import type { SeedFailure, SeedTask } from '../../../runtime/threads/seed-pool.js'
import type { RunListener, SeedRequest, SeedResponse } from '../workloads/index.js'
import type { SeedRunner } from './search.js'

const progressIntervalMs = 2_000

export class InThreadSeedRunner implements SeedRunner {
  readonly #onProgress: (virtualMs: number) => void
  readonly #observer: WorldObserver | undefined

  constructor(onProgress: (virtualMs: number) => void, observer?: WorldObserver) {
    this.#onProgress = onProgress
    this.#observer = observer
  }

  async runAll<R>(
    tasks: Iterable<SeedTask>,
    onResult: (result: R, task: SeedTask) => void
  ): Promise<readonly SeedFailure[]> {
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

  async #run({ module, seed, order }: SeedTask): Promise<SeedResponse> {
    const { runSeed } = (await import(module)) as {
      runSeed: (seed: number, order: SeedRequest, listener: RunListener) => SeedResponse
    }
    let lastReportMs = performance.now()
    const logged = ({ atUs }: { readonly atUs: number }): void => {
      if (performance.now() - lastReportMs < progressIntervalMs) return
      lastReportMs = performance.now()
      this.#onProgress(atUs / 1000)
    }
    return runSeed(seed, order as SeedRequest, {
      logged,
      ...(this.#observer === undefined ? {} : { observer: this.#observer })
    })
  }
}
