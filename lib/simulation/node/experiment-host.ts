// Runs an experiment in the simulator for `kabuki chaos run --sim`.

import { setImmediate as breathe } from 'node:timers/promises'
import type { Experiment, Report } from '../../chaos/experiment/index.js'
import type { TraceRecord } from '../../runtime/trace/index.js'
import { playExperiment } from '../experiment/index.js'
import { cast } from './cluster-seed.js'

export interface SimulatedExperimentOptions {
  readonly seed: number
  readonly signal?: AbortSignal
  readonly record?: ((record: TraceRecord) => void) | undefined
  onProgress?(doing: string): void
}

export async function runInSimulator(experiment: Experiment, options: SimulatedExperimentOptions): Promise<Report> {
  for (const play = playExperiment(experiment, { ...options, cast }); ; ) {
    const next = play.next()
    if (next.done === true) return next.value
    options.onProgress?.(next.value.doing)
    await breathe() // Yield to the event loop so that signal handlers can run.
    if (options.signal?.aborted === true) next.value.interrupt()
  }
}
