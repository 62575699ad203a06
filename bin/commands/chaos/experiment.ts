// `kabuki chaos run FILE` runs an experiment on threads or in the simulator. Exit codes: 0 passed, 1 failed, 2 no
// verdict.

import * as path from 'node:path'
import { seedPoolUrl } from '../../../lib/hosts/simulator/node/index.js'
import { writePrivateOutput } from '../../../lib/runtime/platform/index.js'
import { SeedPool } from '../../../lib/runtime/threads/seed-pool.js'
import {
  type Experiment,
  ExperimentError,
  estimateMemoryMb,
  experimentName,
  formatJunitReport,
  type JudgedReport,
  type JudgeOptions,
  rejectCommands,
  rejectedReport,
  rejectHostAccess,
  rejectUnsimulatedOptions,
  rejectWorkload,
  renderHtmlReport,
  reportLines,
  seedDefault
} from '../../../lib/tools/chaos/experiment/index.js'
import { controlsOf, readExperimentFile, runAndJudge } from '../../../lib/tools/chaos/runner/index.js'
import { exitCodeOf } from '../../../lib/tools/findings/index.js'
import { TraceFile } from '../../format/trace-file.js'
import { Interruption } from '../../interrupt-signals.js'
import { describeError, exitWhenWritten, printError, write, writeJson } from '../../output.js'
import { Progress } from '../../progress.js'
import { readAcceptedIds, replayCommand, writeAcceptedIds } from '../findings.js'
import { downloadTrace } from '../trace.js'
import { type CommonOptions, createReader, outFolderOf } from './common-options.js'
import { startExperimentCluster, validateSimulatedCluster } from './experiment-cluster.js'
import type { ExperimentTask } from './experiment-seed.js'
import { findOrStartTarget, keepOrStop } from './target-cluster.js'

export interface ExperimentOptions extends CommonOptions {
  readonly values?: readonly string[]
  readonly allowHostAccess?: boolean
  readonly sim?: boolean
  readonly html?: string
  readonly junit?: string
  readonly trace?: string
  readonly history?: string
}

interface RunContext extends JudgeOptions {
  readonly folder: string
  readonly history: string | undefined
  readonly manifests: ExperimentTask['manifests']
  readonly seed: number
  readonly signal: AbortSignal
  onProgress(activity: string): void
}

export const reportWidth = 80
const seedModuleUrl = new URL('./experiment-seed.js', import.meta.url).href

export async function runExperiment(file: string, options: ExperimentOptions): Promise<void> {
  const { signal } = new Interruption()
  const progress = new Progress()
  let seed = options.seed ?? seedDefault
  let report: JudgedReport
  try {
    // Fail early if an output file cannot be written, and leave no stale report behind.
    for (const output of [options.html, options.junit, options.trace])
      if (output !== undefined) truncateOutput(output, file)
    const acceptedIds = readAcceptedIds(options)
    const reader = createReader(options)
    const experiment = readExperimentFile(file, reader)
    if (options.history !== undefined && experiment.workload === undefined)
      throw new ExperimentError(
        '--history saves the operations of a `workload`, and this experiment has none: add one, or remove --history'
      )
    seed = options.seed ?? experiment.seed ?? seedDefault
    const run = options.sim === true || experiment.simulator !== undefined ? executeInSimulator : executeOnThreads
    report = await run({ ...experiment, recordsTimeline: true }, options, {
      acceptedIds,
      replay: replayCommand(),
      folder: path.join(outFolderOf(options), experimentName(file).replace(/^\.*$/, 'experiment')),
      history: options.history,
      manifests: reader.results,
      seed,
      signal,
      onProgress: activity => progress.update(activity)
    })
  } catch (error) {
    const rejected = rejectedReport(
      { file, host: options.sim === true ? 'simulator' : 'threads', seed },
      describeError(error)
    )
    report = { ...rejected, findings: [], accepted: [] }
  }
  progress.end()
  writeAcceptedIds(options, report)
  printReport(report, options)
  exitWhenWritten() // Interrupted connections may keep the process alive.
}

/** Scripts read errors from standard error. A terminal that also shows the text report would have them twice. */
export function printErrors(errors: readonly string[], hasText: boolean): void {
  if (!(hasText && process.stdout.isTTY && process.stderr.isTTY)) for (const error of errors) printError(error)
}

function printReport(report: JudgedReport, { output, junit, html }: ExperimentOptions): void {
  process.exitCode = exitCodeOf(report.result)
  const hasText = output !== 'json' && report.checks.length > 0 // A file that was rejected has no checks.
  printErrors(report.errors, hasText)
  if (output === 'json') writeJson({ ...report, timeline: undefined })
  if (hasText) write(`${reportLines(report, reportWidth).join('\n')}\n`)
  try {
    if (junit !== undefined && path.resolve(junit) !== path.resolve(report.file))
      writePrivateOutput(junit, formatJunitReport(report))
    if (html !== undefined && path.resolve(html) !== path.resolve(report.file))
      writePrivateOutput(
        html,
        renderHtmlReport({ title: report.question || report.file, judgement: report, runs: [report] })
      )
  } catch (error) {
    if (report.result !== 'error') printError(error)
    process.exitCode = exitCodeOf('error')
  }
}

function truncateOutput(output: string, file: string): void {
  if (path.resolve(output) === path.resolve(file))
    throw new ExperimentError(`${output} is the experiment file itself: choose another output file`)
  writePrivateOutput(output, '')
}

async function executeInSimulator(
  experiment: Experiment,
  { trace, keep }: ExperimentOptions,
  context: RunContext
): Promise<JudgedReport> {
  if (keep === true) throw new ExperimentError('a simulated cluster cannot be kept: remove --keep')
  rejectCommands(experiment)
  rejectWorkload(experiment, 'containers in the simulator run no commands: remove --sim')
  rejectUnsimulatedOptions(experiment, 'command')
  await validateSimulatedCluster(experiment)
  const { seed, signal, manifests, folder, acceptedIds, replay } = context
  const { file } = experiment
  const title = `kabuki chaos run ${file} --sim --seed ${seed}`
  const interruption = new Int32Array(new SharedArrayBuffer(4))
  const interrupt = (): void => void Atomics.store(interruption, 0, 1)
  if (signal.aborted) interrupt()
  signal.addEventListener('abort', interrupt)
  const traceFile = trace === undefined ? undefined : new TraceFile(trace, title)
  const pool = SeedPool.forOneRun(seedPoolUrl, estimateMemoryMb(experiment))
  try {
    const order: ExperimentTask = {
      file,
      manifests,
      title,
      trace: traceFile?.share(),
      folder,
      interruption,
      acceptedIds,
      replay
    }
    return await pool.run({ module: seedModuleUrl, seed, order }, context.onProgress)
  } finally {
    await pool.close()
    traceFile?.close()
  }
}

async function executeOnThreads(
  experiment: Experiment,
  { dataDir, trace, allowHostAccess, keep, containerOutput }: ExperimentOptions,
  context: RunContext
): Promise<JudgedReport> {
  const { seed, signal } = context
  if (allowHostAccess !== true) rejectHostAccess(experiment, 'if you trust the file, pass --allow-host-access')
  const clusterOptions = { seed, signal, keep }
  const target =
    experiment.cluster === undefined
      ? await findOrStartTarget(dataDir, {}, clusterOptions)
      : await startExperimentCluster(experiment, clusterOptions)
  const controls = controlsOf(target, signal)
  try {
    // The dashboard's server starts recording when it is first requested.
    const { page } = trace === undefined ? { page: '' } : ((await controls.control('page', {})) as { page: string })
    const report = await runAndJudge(experiment, target, {
      ...context,
      ...controls,
      showsContainerOutput: containerOutput,
      directory: path.dirname(experiment.file)
    })
    if (trace === undefined) return report
    return await downloadTrace(page, trace, 0).then(
      () => report,
      error => ({
        ...report,
        result: 'error',
        errors: [...report.errors, `no trace was written: ${describeError(error)}`]
      })
    )
  } finally {
    await keepOrStop(target, signal)
  }
}
