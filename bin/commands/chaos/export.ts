// `kabuki chaos run EXPORT` rehearses the loss of zones and nodes, and drains, on a real cluster's export. Exit codes:
// 0 passed, 1 failed, 2 no verdict.

import { statSync } from 'node:fs'
import * as path from 'node:path'
import { loadSimulatorHost } from '../../../lib/hosts/simulator/node/index.js'
import { makeStateFolder, writePrivateOutput } from '../../../lib/runtime/platform/index.js'
import { formatCount, formatDuration } from '../../../lib/runtime/std/index.js'
import { estimateExportMemoryMb, seedDefault } from '../../../lib/tools/chaos/experiment/index.js'
import { runExportScenarios } from '../../../lib/tools/chaos/runner/index.js'
import {
  type ExportOutcome,
  type ExportReport,
  exportHtml,
  exportReportOf,
  exportText,
  formatExportJunit,
  rejectedExportReport
} from '../../../lib/tools/chaos/scenarios/index.js'
import { readExport } from '../../../lib/tools/exports/node/index.js'
import { exitCodeOf } from '../../../lib/tools/findings/index.js'
import { writePrivateFile } from '../../../lib/tools/findings/node/index.js'
import { describeSource } from '../../../lib/tools/manifests/node/index.js'
import { Interruption } from '../../interrupt-signals.js'
import { describeError, exitWhenWritten, write, writeData, writeError } from '../../output.js'
import { Progress } from '../../progress.js'
import { readAcceptedIds, replayCommand, writeAcceptedIds } from '../findings.js'
import { outFolderOf } from './common-options.js'
import { printErrors } from './experiment.js'
import { prepareOutputs, type ScenarioOptions } from './scenarios.js'

const progressEveryMs = 500

export async function testExport(sources: readonly string[], options: ScenarioOptions): Promise<void> {
  if (options.save !== undefined && sources.some(isPipe))
    throw new Error('--save writes experiments that refer to the export, so it cannot be a pipe: write it to a file')
  prepareOutputs(sources, options)
  const acceptedIds = readAcceptedIds(options)
  const startedMs = performance.now()
  const elapsedMs = (): number => Math.round(performance.now() - startedMs)
  const progress = new Progress()
  let activity = 'starting the simulator'
  const timer = setInterval(() => progress.update(`${formatDuration(elapsedMs())}: ${activity}`), progressEveryMs)
  const onProgress = (text: string): void => {
    activity = text
  }
  const report = await execute(sources, options, acceptedIds, onProgress).then(
    outcome => exportReportOf(outcome, acceptedIds, elapsedMs()),
    error => rejectedExportReport(describeError(error), elapsedMs())
  )
  clearInterval(timer)
  progress.end()
  writeAcceptedIds(options, { ...report, findings: [...report.findings, ...report.untested] })
  printReport(sources.map(describeSource).join(', '), report, options)
  process.exitCode = exitCodeOf(report.result)
  exitWhenWritten()
}

const isPipe = (source: string): boolean =>
  source === '-' || statSync(source, { throwIfNoEntry: false })?.isFIFO() === true

async function execute(
  sources: readonly string[],
  { scenarios, seed = seedDefault, save, jobs }: ScenarioOptions,
  acceptedIds: readonly string[],
  onProgress: (text: string) => void
): Promise<ExportOutcome> {
  const cluster = readExport(sources)
  const runMb = estimateExportMemoryMb(cluster)
  const { signal } = new Interruption()
  return runExportScenarios({
    cluster,
    sources,
    scenarios: scenarios?.map(({ name }) => name),
    seed,
    acceptedIds,
    save,
    signal,
    onProgress,
    startSimulator: () => loadSimulatorHost().then(({ SimulatorHost }) => new SimulatorHost(signal, jobs, runMb)),
    replayOf: scenario => replayCommand({ '--scenarios': scenario })
  })
}

function printReport(title: string, report: ExportReport, options: ScenarioOptions): void {
  const { output, html, junit, save, verbose = false } = options
  const hasStarted = report.cluster !== undefined
  printErrors(report.errors, hasStarted && output !== 'json')
  const savedCount = report.runs.filter(run => run.report !== undefined).length
  if (save !== undefined && savedCount > 0) writeError(`saved ${formatCount(savedCount, 'experiment')} in ${save}\n`)
  if (output === 'json') writeData(`${JSON.stringify(report, undefined, 2)}\n`)
  else if (hasStarted) write(`${exportText(report, verbose)}\n`)
  if (junit !== undefined) writePrivateOutput(junit, formatExportJunit(title, report))
  if (html !== undefined) writePrivateOutput(html, exportHtml(title, report))
  if (!hasStarted || report.result === 'passed') return
  makeStateFolder(outFolderOf(options))
  writePrivateFile(path.join(outFolderOf(options), 'report.txt'), `${exportText(report, true)}\n`)
}
