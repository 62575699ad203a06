// Runs an experiment in the simulator for `kabuki chaos run --sim`.

import { setImmediate as breathe } from 'node:timers/promises'
import type { TraceRecord } from '../../../runtime/trace/index.js'
import type { Experiment, ExperimentReport } from '../../../tools/chaos/experiment/index.js'
import { simulateExperiment } from '../experiment/index.js'
import { clusterActors } from './cluster-seed.js'
import { loadControllerSupervisor } from './load-controller-supervisor.js'
import { runSlice } from './run-to-end.js'

export interface SimulatedExperimentOptions {
  readonly seed: number
  readonly signal?: AbortSignal
  readonly record?: ((record: TraceRecord) => void) | undefined
  onProgress?(activity: string): void
}

export async function runInSimulator(
  experiment: Experiment,
  options: SimulatedExperimentOptions
): Promise<ExperimentReport> {
  const simulation = simulateExperiment(experiment, { ...options, cast: clusterActors, loadControllerSupervisor })
  for (;;) {
    const next = runSlice(simulation)
    if (next.done === true) return next.value
    options.onProgress?.(next.value.activity)
    await breathe() // Yield to the event loop so that signal handlers can run.
    if (options.signal?.aborted === true) next.value.interrupt()
  }
}
