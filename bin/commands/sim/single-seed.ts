// Runs one seed with progress reports and an optional trace, for single-seed-runner.ts. The thread pool
// (lib/runtime/threads/seed-pool.ts) calls `runSeed` by name.

import type { SeedTask } from '../../../lib/runtime/threads/seed-pool.js'
import type { RunListener, SeedRequest, SeedResponse } from '../../../lib/tools/sim-command/workloads/index.js'
import { type OpenTrace, TraceWriter } from '../../format/trace-file.js'

export interface SingleSeedTask {
  readonly task: SeedTask
  readonly trace: OpenTrace | undefined
}

interface SeedModule {
  runSeed(seed: number, order: SeedRequest, listener: RunListener): SeedResponse
}

const progressIntervalMs = 2_000

export async function runSeed(
  seed: number,
  { task, trace }: SingleSeedTask,
  onProgress: (virtualMs: number) => void
): Promise<SeedResponse> {
  const module: SeedModule = await import(task.module)
  const writer = trace && new TraceWriter(trace)
  let lastReportMs = performance.now()
  const logged = ({ atUs }: { readonly atUs: number }): void => {
    if (performance.now() - lastReportMs < progressIntervalMs) return
    lastReportMs = performance.now()
    onProgress(atUs / 1000)
  }
  try {
    return module.runSeed(seed, task.order as SeedRequest, { logged, ...(writer && { observer: writer.observer }) })
  } finally {
    writer?.flush()
  }
}
