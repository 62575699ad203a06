// Runs an experiment in the simulator for `kabuki chaos run --sim`.

import { setImmediate as breathe } from 'node:timers/promises'
import type { TraceRecord } from '../../../runtime/trace/index.js'
import type { Experiment, ExperimentReport } from '../../../tools/chaos/experiment/index.js'
import { simulateExperiment } from '../experiment/index.js'
import { castOf } from './experiment-cast.js'
import { loadControllerSupervisor } from './load-controller-supervisor.js'
import { runSlice } from './run-to-end.js'

export interface SimulatedExperimentOptions {
  readonly seed: number
  readonly signal?: Pick<AbortSignal, 'aborted'>
  readonly record?: ((record: TraceRecord) => void) | undefined
  onProgress?(activity: string): void
}

const ticksPerReport = 100

export async function runInSimulator(
  experiment: Experiment,
  options: SimulatedExperimentOptions
): Promise<ExperimentReport> {
  const simulation = simulateExperiment(experiment, { ...options, cast: castOf(experiment), loadControllerSupervisor })
  const ticks = withControls(simulation, options)
  for (;;) {
    const next = runSlice(ticks)
    if (next.done === true) return next.value
    await breathe() // Yield to the event loop so that signal handlers can run.
  }
}

/** Reports the progress, and follows the signal, once in each virtual second. */
function* withControls(
  simulation: ReturnType<typeof simulateExperiment>,
  { onProgress, signal }: SimulatedExperimentOptions
): Generator<void, ExperimentReport, void> {
  for (let ticks = 1; ; ticks++) {
    const next = simulation.next()
    if (next.done === true) return next.value
    if (ticks % ticksPerReport === 0) {
      onProgress?.(next.value.activity)
      if (signal?.aborted === true) next.value.interrupt()
    }
    yield
  }
}
