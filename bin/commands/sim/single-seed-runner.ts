// Runs a single seed, which may be long or traced, on a thread of its own, so that the command outlives a run that
// exhausts its heap.

import { seedPoolUrl } from '../../../lib/hosts/simulator/node/index.js'
import { SeedPool } from '../../../lib/runtime/threads/seed-pool.js'
import type { SeedRunner } from '../../../lib/tools/sim-command/search/index.js'
import type { TraceFile } from '../../format/trace-file.js'
import type { SingleSeedTask } from './single-seed.js'

const module = new URL('./single-seed.js', import.meta.url).href

export const singleSeedRunner = (
  trace: TraceFile | undefined,
  onProgress: (virtualMs: number) => void
): SeedRunner => ({
  async runAll(tasks, onResult) {
    const [task] = tasks
    if (task === undefined) return []
    const pool = SeedPool.forOneRun(seedPoolUrl)
    const order: SingleSeedTask = { task, trace: trace?.share() }
    try {
      onResult(await pool.run({ module, seed: task.seed, order }, onProgress), task)
      return []
    } catch (error) {
      return [{ task, error: error instanceof Error ? (error.stack ?? error.message) : String(error) }]
    } finally {
      await pool.close()
    }
  }
})
