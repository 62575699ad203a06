// Runs one variant of a study with one seed. The thread pool (lib/runtime/threads/seed-pool.ts) calls `runSeed` by
// name.

import { type RunSummary, readVariant, summarizeRun, type VariantSource } from '../../../tools/study/index.js'
import { simulateExperiment } from '../experiment/index.js'
import { clusterActors as cast } from './cluster-seed.js'
import { loadControllerSupervisor } from './load-controller-supervisor.js'
import { runToEnd } from './run-to-end.js'

export function runSeed(seed: number, variant: VariantSource): RunSummary {
  const experiment = readVariant(variant)
  return summarizeRun(runToEnd(simulateExperiment(experiment, { cast, loadControllerSupervisor, seed })))
}
