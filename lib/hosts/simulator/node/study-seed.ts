// Runs one variant of a study with one seed. The thread pool (lib/runtime/threads/seed-pool.ts) calls `runSeed` by
// name.

import {
  describeActivity,
  type RunProgress,
  type RunSummary,
  readVariant,
  summarizeRun,
  type VariantSource
} from '../../../tools/study/index.js'
import { simulateExperiment } from '../experiment/index.js'
import { castOf } from './experiment-cast.js'
import { loadControllerSupervisor } from './load-controller-supervisor.js'
import { runToEnd } from './run-to-end.js'

export function runSeed(
  seed: number,
  variant: VariantSource,
  onProgress?: (progress: RunProgress) => void
): RunSummary {
  const experiment = readVariant(variant)
  const simulation = simulateExperiment(experiment, { cast: castOf(experiment), loadControllerSupervisor, seed })
  const report = runToEnd(simulation, ({ activity, checks, elapsedMs }) =>
    onProgress?.({ activity: describeActivity(activity, checks), simulatedMs: elapsedMs || undefined })
  )
  return summarizeRun(report)
}
