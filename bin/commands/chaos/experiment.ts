// `kabuki chaos run FILE` runs an experiment on threads or in the simulator. Exit codes: 0 passed, 1 failed, 2 no verdict.

import { statSync, writeFileSync } from 'node:fs'
import * as path from 'node:path'
import {
  type Experiment,
  ExperimentError,
  type ExperimentReport,
  fileBytesMax,
  formatJunitReport,
  manifestBytesMax,
  readExperiment,
  rejectCommands,
  rejectedReport,
  rejectHostAccess,
  rejectUnsimulatedOptions,
  rejectWorkload,
  renderHtmlReport,
  reportLines,
  seedDefault
} from '../../../lib/chaos/experiment/index.js'
import { runOnThreads } from '../../../lib/chaos/runner/index.js'
import { loadSimulatedExperiment } from '../../../lib/simulation/node/index.js'
import { TraceFile } from '../../format/trace-file.js'
import { Interruption } from '../../interrupt-signals.js'
import { describeError, exitWhenWritten, printError, write } from '../../output.js'
import { Progress } from '../../progress.js'
import { readOptionFile } from '../../settings/read-option-file.js'
import type { CommandOptions } from '../control-client.js'
import { downloadTrace } from '../trace.js'
import { startExperimentCluster, validateCluster } from './experiment-cluster.js'
import { controlsOf, findOrStartTarget } from './target-cluster.js'

export interface ExperimentOptions extends CommandOptions {
  readonly seed?: number
  readonly allowHostAccess?: boolean
  readonly sim?: boolean
  readonly html?: string
  readonly junit?: string
  readonly trace?: string
}

interface RunContext {
  readonly seed: number
  readonly signal: AbortSignal
  onProgress(activity: string): void
}

export const exitCodes = { passed: 0, failed: 1, error: 2 } as const
export const reportWidth = 80
const dashboardPortFirst = 7400

export async function runExperiment(file: string, options: ExperimentOptions): Promise<void> {
  const { signal } = new Interruption()
  const progress = new Progress()
  let seed = options.seed ?? seedDefault
  let report: ExperimentReport
  try {
    // Fail early if an output file cannot be written, and leave no stale report behind.
    for (const output of [options.html, options.junit, options.trace]) if (output !== undefined) truncateOutput(output, file)
    const experiment = readExperiment(file, readTextWithLimit(file), name =>
      readTextWithLimit(path.resolve(path.dirname(file), name), manifestBytesMax)
    )
    seed = options.seed ?? experiment.seed ?? seedDefault
    const run = options.sim === true ? executeInSimulator : executeOnThreads
    report = await run({ ...experiment, recordsTimeline: options.html !== undefined }, options, {
      seed,
      signal,
      onProgress: activity => progress.update(activity)
    })
  } catch (error) {
    report = rejectedReport({ file, host: options.sim === true ? 'simulator' : 'threads', seed }, describeError(error))
  }
  progress.end()
  printReport(report, options)
  exitWhenWritten() // Interrupted connections may keep the process alive.
}

function printReport(report: ExperimentReport, { output, junit, html }: ExperimentOptions): void {
  process.exitCode = exitCodes[report.result]
  const hasStarted = report.checks.some(({ result }) => result !== 'skipped') || report.tookMs > 0
  if (output === 'json') write(`${JSON.stringify({ ...report, timeline: undefined }, null, 2)}\n`)
  else if (hasStarted) write(`${reportLines(report, reportWidth).join('\n')}\n`)
  for (const error of report.errors) printError(error)
  try {
    if (junit !== undefined && path.resolve(junit) !== path.resolve(report.file)) writeFileSync(junit, formatJunitReport(report))
    if (html !== undefined && path.resolve(html) !== path.resolve(report.file))
      writeFileSync(html, renderHtmlReport({ title: report.question || report.file, runs: [report] }))
  } catch (error) {
    if (report.result !== 'error') printError(error)
    process.exitCode = exitCodes.error
  }
}

function truncateOutput(output: string, file: string): void {
  if (path.resolve(output) === path.resolve(file))
    throw new ExperimentError(`${output} is the experiment file itself: choose another output file`)
  writeFileSync(output, '')
}

export function readTextWithLimit(file: string, bytesMax = fileBytesMax): string {
  const stats = statSync(file, { throwIfNoEntry: false })
  const tooLarge = new ExperimentError(`${file} is larger than ${bytesMax >> 20} MiB, the limit for such files`)
  if (stats?.isDirectory() === true) throw new ExperimentError(`${file} is a directory, not a file`)
  if (stats?.isFile() === false) throw new ExperimentError(`${file} is not a regular file`)
  if ((stats?.size ?? 0) > bytesMax) throw tooLarge
  return readOptionFile(file)
}

async function executeInSimulator(experiment: Experiment, { trace }: ExperimentOptions, context: RunContext): Promise<ExperimentReport> {
  rejectCommands(experiment)
  rejectWorkload(experiment, 'containers in the simulator run no commands: remove --sim')
  rejectUnsimulatedOptions(experiment, 'command')
  await validateCluster(experiment)
  const { runInSimulator } = await loadSimulatedExperiment()
  const title = `kabuki chaos run ${experiment.file} --sim --seed ${context.seed}`
  const file = trace === undefined ? undefined : new TraceFile(trace, title)
  try {
    return await runInSimulator(experiment, { ...context, record: file && (record => file.write(record)) })
  } finally {
    file?.close()
  }
}

async function executeOnThreads(
  experiment: Experiment,
  { dataDir, trace, allowHostAccess }: ExperimentOptions,
  context: RunContext
): Promise<ExperimentReport> {
  const { seed, signal } = context
  if (allowHostAccess !== true) rejectHostAccess(experiment, 'if you trust the file, pass --allow-host-access')
  const clusterOptions = { seed, signal, ...(trace !== undefined && { pagePort: dashboardPortFirst }) }
  const target =
    experiment.cluster === undefined
      ? await findOrStartTarget(dataDir, clusterOptions)
      : await startExperimentCluster(experiment, clusterOptions)
  const { control, advanceClock } = controlsOf(target, signal)
  try {
    // The dashboard's server starts recording when it is first requested.
    const { page } = trace === undefined ? { page: '' } : ((await control('page', {})) as { page: string })
    const report = await runOnThreads(experiment, { ...context, control, advanceClock, directory: path.dirname(experiment.file) })
    if (trace === undefined) return report
    return await downloadTrace(page, trace, 0).then(
      () => report,
      error => ({ ...report, result: 'error', errors: [...report.errors, `no trace was written: ${describeError(error)}`] })
    )
  } finally {
    await target.stop()
  }
}
