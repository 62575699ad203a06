// Runs one experiment in the simulator, on a thread of its own, so that the command outlives a run that exhausts its
// heap. The thread pool (lib/runtime/threads/seed-pool.ts) calls `runSeed` by name.

import { loadSimulatedExperiment } from '../../../lib/hosts/simulator/node/index.js'
import type { TraceRecord } from '../../../lib/runtime/trace/index.js'
import { type JudgedReport, type JudgeOptions, judgeExperiment } from '../../../lib/tools/chaos/experiment/index.js'
import { readExperimentFile, SimulationRecording } from '../../../lib/tools/chaos/runner/index.js'
import { ManifestReader } from '../../../lib/tools/manifests/node/index.js'
import { type OpenTrace, TraceWriter } from '../../format/trace-file.js'
import { describeError } from '../../output.js'

export interface ExperimentTask extends Pick<JudgeOptions, 'acceptedIds' | 'replay'> {
  readonly file: string
  readonly manifests: ManifestReader['results']
  readonly title: string
  readonly trace: OpenTrace | undefined
  /** A run that does not pass saves its debug files here. */
  readonly folder: string
  /** Its only element becomes 1 when the user interrupts the run. */
  readonly interruption: Int32Array<SharedArrayBuffer>
}

type ProgressListener = (activity: string) => void

export async function runSeed(seed: number, task: ExperimentTask, onProgress: ProgressListener): Promise<JudgedReport> {
  try {
    return await runAndJudge(seed, task, onProgress)
  } catch (cause) {
    throw new Error(describeError(cause), { cause }) // An error loses its code on the way to another thread.
  }
}

async function runAndJudge(seed: number, task: ExperimentTask, onProgress: ProgressListener): Promise<JudgedReport> {
  const { runInSimulator } = await loadSimulatedExperiment()
  const reader = new ManifestReader({ results: task.manifests })
  const experiment = { ...readExperimentFile(task.file, reader), recordsTimeline: true }
  const trace = task.trace && new TraceWriter(task.trace)
  const recording = new SimulationRecording()
  const record = (entry: TraceRecord): void => {
    trace?.write(entry)
    recording.record(entry)
  }
  const signal = {
    get aborted() {
      return Atomics.load(task.interruption, 0) === 1
    }
  }
  const run = runInSimulator(experiment, { seed, signal, record, onProgress }).finally(() => trace?.flush())
  const report = judgeExperiment(await run, task)
  if (report.result === 'passed' || signal.aborted) return report
  const saved = recording.save(task.folder, task.title, report)
  return { ...report, ...saved, warnings: [...report.warnings, ...saved.warnings] }
}
