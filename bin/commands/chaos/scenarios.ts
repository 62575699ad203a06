// `kabuki chaos run MANIFESTS` runs the standard scenarios. Exit codes: 0 passed, 1 failed, 2 no verdict.

import { existsSync, mkdirSync, readdirSync } from 'node:fs'
import * as path from 'node:path'
import { resolveImage } from '../../../lib/containers/images/index.js'
import { loadSimulatorHost } from '../../../lib/hosts/simulator/node/index.js'
import { quoteShellArg } from '../../../lib/hosts/threads/index.js'
import { makeStateFolder, writePrivateOutput } from '../../../lib/runtime/platform/index.js'
import { formatCount, formatDuration } from '../../../lib/runtime/std/index.js'
import { seedDefault, serverFieldsOf } from '../../../lib/tools/chaos/experiment/index.js'
import { loadWorkload, readApplication, runScenarios, traceFileIn } from '../../../lib/tools/chaos/runner/index.js'
import {
  convertCustomWorkloads,
  formatScenariosJunit,
  imagesOf,
  type Scenario,
  type ScenarioSettings,
  type ScenariosOutcome,
  type ScenariosReport,
  scenarios,
  scenariosHtml,
  scenariosReportOf,
  scenariosText,
  workloadsOf
} from '../../../lib/tools/chaos/scenarios/index.js'
import { exitCodeOf } from '../../../lib/tools/findings/index.js'
import { writePrivateFile } from '../../../lib/tools/findings/node/index.js'
import { isInstalled } from '../../../lib/tools/manifests/index.js'
import { describeSource } from '../../../lib/tools/manifests/node/index.js'
import { formatTable } from '../../format/table.js'
import { Interruption } from '../../interrupt-signals.js'
import { describeError, exitWhenWritten, write, writeData, writeError } from '../../output.js'
import { Progress } from '../../progress.js'
import { readAcceptedIds, replayCommand, writeAcceptedIds } from '../findings.js'
import { createReader, outFolderOf } from './common-options.js'
import { type ExperimentOptions, printErrors, reportWidth } from './experiment.js'
import { startExperimentCluster } from './experiment-cluster.js'

export interface ScenarioOptions extends ExperimentOptions {
  readonly scenarios?: readonly Scenario[]
  readonly runtime?: ScenarioSettings['runtime']
  readonly namespace?: string
  readonly nodes?: number
  readonly zones?: number
  readonly nodeCapacity?: ScenarioSettings['nodeCapacity']
  readonly listenAfter?: number
  readonly placeholders?: boolean
  readonly patches?: boolean
  readonly defaultStorageClass?: string
  readonly workload?: string
  readonly save?: string
  readonly verbose?: boolean
  readonly jobs?: number
  readonly faultMs?: number
  readonly probe?: ScenarioSettings['probes']
}

const noOutcome: ScenariosOutcome = { scenarios: [], startupCauses: [], warnings: [], errors: [] }
const progressEveryMs = 500

export async function testManifests(sources: readonly string[], options: ScenarioOptions): Promise<void> {
  prepareOutputs(sources, options)
  const acceptedIds = readAcceptedIds(options)
  const startedMs = performance.now()
  const progress = new Progress()
  let activity = 'reading the manifests'
  const timer = setInterval(
    () => progress.update(`${formatDuration(performance.now() - startedMs)}: ${activity}`),
    progressEveryMs
  )
  const causes = new Set<string>()
  const outcome = await execute(sources, options, {
    acceptedIds,
    onProgress(text) {
      activity = text
    },
    onFinding({ id, title, cause = id }) {
      if (options.verbose === true && !causes.has(cause)) progress.notice(`found: ${title}`)
      causes.add(cause)
    }
  }).catch(error => ({ ...noOutcome, errors: [describeError(error)] }))
  clearInterval(timer)
  progress.end()
  const report = scenariosReportOf(
    { ...outcome, tookMs: Math.round(performance.now() - startedMs) },
    { acceptedIds, replay: replayCommand() }
  )
  writeAcceptedIds(options, { ...report, findings: [...report.findings, ...report.untested] })
  printReport(sources.map(describeSource).join(', '), report, options)
  process.exitCode = exitCodeOf(report.result)
  exitWhenWritten()
}

/** Fails early if an output cannot be written, and leaves no stale report behind. */
export function prepareOutputs(sources: readonly string[], { html, junit, save, workload }: ScenarioOptions): void {
  if (save !== undefined && existsSync(save) && readdirSync(save).length > 0)
    throw new Error(`--save does not overwrite files, and ${save} is not empty: choose a new folder`)
  if (save !== undefined) mkdirSync(save, { recursive: true })
  for (const output of [html ?? [], junit ?? []].flat()) {
    if ([...sources, workload ?? []].flat().some(input => path.resolve(input) === path.resolve(output)))
      throw new Error(`${output} is an input of this run: choose another output file`)
    writePrivateOutput(output, '')
  }
}

/** Returns an option that needs programs or a cluster that keeps running. */
function optionThatNeedsThreads({
  runtime,
  workload,
  keep,
  defaultStorageClass,
  probe = [],
  scenarios: selected
}: ScenarioOptions): string | undefined {
  const needs = {
    '--runtime': runtime,
    '--workload': workload,
    '--keep': keep,
    '--default-storage-class': defaultStorageClass,
    'a --probe with a command, status, body, path or host': probe.some(({ call }) => serverFieldsOf(call).length > 0),
    '--scenarios dns-down': selected?.every(({ name }) => name === 'dns-down')
  }
  return Object.entries(needs).find(([, value]) => value)?.[0]
}

function settingsOf(options: ScenarioOptions, host: ScenarioSettings['host']): ScenarioSettings {
  const { runtime = 'stand-in', nodes, defaultStorageClass, faultMs, seed = seedDefault, probe: probes = [] } = options
  const workload = options.workload === undefined ? undefined : loadWorkload(options.workload)
  return {
    runtime,
    host,
    nodes,
    zones: options.zones,
    nodeCapacity: options.nodeCapacity,
    listenAfterMs: options.listenAfter,
    hasPlaceholders: options.placeholders !== false,
    defaultStorageClass,
    faultMs,
    seed,
    probes,
    workload: workload && { ...(options.namespace && { namespace: options.namespace }), ...workload }
  }
}

async function execute(
  sources: readonly string[],
  options: ScenarioOptions,
  reporting: Pick<Parameters<typeof runScenarios>[0], 'acceptedIds' | 'onProgress' | 'onFinding'>
): Promise<ScenariosOutcome> {
  const { namespace, jobs, save, history, keep, scenarios: selected = scenarios } = options
  const [obstacle, wantsSimulator] = [
    optionThatNeedsThreads(options),
    options.sim === true || options.listenAfter !== undefined
  ]
  if (wantsSimulator && obstacle !== undefined)
    throw new Error(
      `${obstacle} needs a cluster on threads, and ${options.sim ? '--sim' : '--listen-after'} needs the simulator: remove one`
    )
  if (options.workload !== undefined && options.runtime !== 'runc')
    throw new Error('--workload checks what your programs store, and only real containers run them: add --runtime runc')
  if (history !== undefined && options.workload === undefined)
    throw new Error('--history saves the operations of a workload: add --workload')
  const isSimulated = (image: string): boolean =>
    options.runtime !== 'runc' && !resolveImage(String(image), [], 'refuse').ok
  const manifests = readApplication(sources, createReader(options))
  const mayUseSimulator = obstacle === undefined
  const usesSimulator =
    wantsSimulator ||
    (mayUseSimulator &&
      imagesOf(workloadsOf(convertCustomWorkloads(manifests.filter(isInstalled), 'stand-in'))).some(isSimulated))
  const settings = settingsOf(options, usesSimulator ? 'simulator' : 'threads')
  const { signal: interruption } = new Interruption()
  return runScenarios({
    ...{
      ...reporting,
      manifests,
      namespace,
      settings,
      mayUseSimulator,
      selected,
      jobs,
      save,
      history,
      isSimulated,
      out: outFolderOf(options)
    },
    triesPatches: options.patches ?? (settings.runtime !== 'runc' && settings.workload === undefined),
    showsContainerOutput: options.containerOutput,
    signal: interruption,
    startSimulator: () => loadSimulatorHost().then(({ SimulatorHost }) => new SimulatorHost(interruption, jobs)),
    watchOf: (folder, atMs) =>
      `kabuki playground ${[traceFileIn(folder), ...(atMs === undefined ? [] : [`#at=${Math.round(atMs)}`])].map(quoteShellArg).join(' ')}`,
    startCluster: (experiment, signal) => startExperimentCluster(experiment, { seed: settings.seed, signal, keep }),
    replayOf: scenario => replayCommand({ '--scenarios': scenario })
  })
}

function printReport(title: string, report: ScenariosReport, options: ScenarioOptions): void {
  const { output, html, junit, save, verbose = false } = options
  const runs = report.scenarios.map(scenario => scenario.report)
  const format = (isVerbose: boolean): string =>
    `${scenariosText(report, { width: reportWidth, isVerbose, formatTable })}\n`
  const hasStarted = report.host !== undefined || report.isInterrupted
  printErrors(report.errors, hasStarted && output !== 'json')
  if (save !== undefined && runs.length > 0)
    writeError(
      `saved ${formatCount(runs.length + report.scenarios.flatMap(({ otherRuns }) => otherRuns).length, 'experiment')} in ${save}\n`
    )
  if (output === 'json')
    writeData(`${JSON.stringify(report, (key, value) => (key === 'timeline' ? undefined : value), 2)}\n`)
  else if (hasStarted) write(format(verbose))
  if (junit !== undefined) writePrivateOutput(junit, formatScenariosJunit(title, report))
  if (html !== undefined) writePrivateOutput(html, scenariosHtml(title, report))
  const folder = report.files ?? (hasStarted && report.result !== 'passed' ? outFolderOf(options) : undefined)
  if (folder === undefined) return
  makeStateFolder(folder)
  writePrivateFile(path.join(folder, 'report.txt'), format(true))
}
