// Runs `kabuki chaos run --sim` in a browser worker. The report and the trace hash are the same as in a terminal.

import type { TraceRecord } from '../../../runtime/trace/index.js'
import {
  readSubmittedExperiment,
  rejectUnsimulatedOptions,
  seedDefault
} from '../../../tools/chaos/experiment/index.js'
import type { FromExperiment, ToExperiment, WorkerScope } from '../../../tools/dashboard/playground/index.js'
import { simulateExperiment } from '../experiment/index.js'
import { loadClusterActors } from './cluster-actors.js'

const scope = self as unknown as WorkerScope<ToExperiment, FromExperiment>

async function run({ given: input, isRecorded }: ToExperiment): Promise<void> {
  const experiment = readSubmittedExperiment(input)
  rejectUnsimulatedOptions(experiment, 'browser')
  const { file, seed = seedDefault } = experiment
  const records: TraceRecord[] = []
  const record = isRecorded ? (traceRecord: TraceRecord): void => void records.push(traceRecord) : undefined
  for (const simulation = simulateExperiment(experiment, { cast: await loadClusterActors(), seed, record }); ; ) {
    const next = simulation.next()
    const { checks } = next.value
    const progress =
      next.done === true
        ? { file, checks, doing: '', report: next.value }
        : { file, checks, doing: next.value.activity }
    scope.postMessage({ type: 'progress', progress, records: records.splice(0) })
    if (next.done === true) return
  }
}

scope.onmessage = ({ data }) =>
  void run(data).catch(error =>
    scope.postMessage({ type: 'failed', reason: error instanceof Error ? error.message : String(error) })
  )
