// Runs the standard scenarios in the simulator, one on each core. No result depends on the order or on the machine's
// load.

import { availableParallelism } from 'node:os'
import { tuneForSustainedLoad } from '../../../runtime/threads/index.js'
import { SeedPool } from '../../../runtime/threads/seed-pool.js'
import { type JudgedReport, judgeExperiment, rejectedReport } from '../../../tools/chaos/experiment/index.js'
import type { RunListener, ScenarioHost, ScenarioTask, SurveyTask } from '../../../tools/chaos/runner/index.js'
import { seedModuleUrlOf, seedPoolUrl } from './module-urls.js'

/** Each thread takes seconds to warm up, and hundreds of megabytes. */
const jobsDefaultMax = 4
const module = seedModuleUrlOf('scenario')

export class SimulatorHost implements ScenarioHost {
  readonly #pool: SeedPool
  readonly #signal: AbortSignal
  #stopped: Promise<void> | undefined

  /** `runMb` is the memory that a run is expected to need. */
  constructor(signal: AbortSignal, jobs = Math.min(jobsDefaultMax, availableParallelism()), runMb = 1) {
    tuneForSustainedLoad()
    this.#pool = new SeedPool({ threads: jobs, runMb, worker: seedPoolUrl })
    this.#signal = signal
    signal.addEventListener('abort', () => void this.stop())
  }

  async survey(order: SurveyTask): ReturnType<ScenarioHost['survey']> {
    const surveyed = this.#pool.run<Awaited<ReturnType<ScenarioHost['survey']>>>({
      module,
      seed: order.setup.settings.seed,
      order
    })
    // The other threads load their code meanwhile.
    for (let thread = 1; thread < this.#pool.threads; thread++)
      this.#pool.run({ module, seed: 0 }).catch(() => undefined)
    return surveyed.catch((error: Error) => ({ causes: [], warnings: [], error: error.message }))
  }

  async run(tasks: readonly ScenarioTask[], listener: RunListener): ReturnType<ScenarioHost['run']> {
    const [reports, waiting] = [new Map<ScenarioTask, JudgedReport>(), [...tasks]]
    const run = async (order: ScenarioTask): Promise<void> => {
      const { name, file, seed } = order
      listener.onProgress(`${reports.size} of ${tasks.length} done; ${name}`)
      const report = await this.#pool
        .run<JudgedReport>({ module, seed, order })
        .catch((error: Error) =>
          judgeExperiment(rejectedReport({ file, host: 'simulator', seed }, error.message), order)
        )
      reports.set(order, report)
      listener.onReport(report)
    }
    const work = async (): Promise<void> => {
      for (let next = waiting.shift(); next !== undefined && !this.#signal.aborted; next = waiting.shift())
        await run(next)
    }
    await Promise.all(Array.from({ length: this.#pool.threads }, work))
    return reports
  }

  stop(): Promise<void> {
    this.#stopped ??= this.#pool.close()
    return this.#stopped
  }
}
