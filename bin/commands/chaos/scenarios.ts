// `kabuki chaos run MANIFESTS` runs the standard scenarios. Exit codes: 0 passed, 1 failed, 2 no verdict.

import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import * as path from 'node:path'
import { type Experiment, readExperiment, readWorkloadFile, renderHtmlReport, seedDefault } from '../../../lib/chaos/experiment/index.js'
import {
  type Application,
  formatScenarioFile,
  formatScenariosJunit,
  manifestsFile,
  prepareManifests,
  type Scenario,
  type ScenarioSettings,
  type ScenariosReport,
  scenarios,
  scenariosReportOf,
  scenariosTable,
  scenariosText,
  untestedWarnings
} from '../../../lib/chaos/scenarios/index.js'
import { resolveImage } from '../../../lib/containers/images/index.js'
import { formatYaml } from '../../../lib/kubernetes/yaml/index.js'
import { formatCount, formatDuration, wrapText } from '../../../lib/runtime/std/index.js'
import { formatTable } from '../../format/table.js'
import { Interruption } from '../../interrupt-signals.js'
import { describeError, exitWhenWritten, printError, write, writeError } from '../../output.js'
import { Progress } from '../../progress.js'
import { describeSource, readApplicationManifests } from './application-manifests.js'
import { ClusterPool } from './cluster-pool.js'
import { type ExperimentOptions, exitCodes, readTextWithLimit, reportWidth } from './experiment.js'
import { defaultJobs, runScenarioExperiments, survey } from './scenario-runner.js'

export interface ScenarioOptions extends ExperimentOptions {
  readonly scenarios?: readonly Scenario[]
  readonly runtime?: ScenarioSettings['runtime']
  readonly nodes?: number
  readonly defaultStorageClass?: string
  readonly workload?: string
  readonly save?: string
  readonly jobs?: number
  readonly faultMs?: number
  readonly probe?: ScenarioSettings['probes']
}

type Outcome = Omit<Parameters<typeof scenariosReportOf>[0], 'tookMs'>

const noOutcome: Outcome = { scenarios: [], startupCauses: [], warnings: [], errors: [] }
const progressEveryMs = 500

export async function runScenarios(sources: readonly string[], options: ScenarioOptions): Promise<void> {
  process.exitCode = exitCodes.error
  prepareOutputs(sources, options)
  const startedMs = performance.now()
  const progress = new Progress()
  let activity = 'reading the manifests'
  const timer = setInterval(() => progress.update(`${formatDuration(performance.now() - startedMs)}: ${activity}`), progressEveryMs)
  const outcome = await execute(sources, options, text => {
    activity = text
  }).catch(error => ({ ...noOutcome, errors: [describeError(error)] }))
  clearInterval(timer)
  progress.end()
  const report = scenariosReportOf({ ...outcome, tookMs: Math.round(performance.now() - startedMs) })
  printReport(sources.map(describeSource).join(', '), report, options)
  process.exitCode = exitCodes[report.result]
  exitWhenWritten()
}

/** Fails early if an output cannot be written, and leaves no stale report behind. */
function prepareOutputs(sources: readonly string[], { html, junit, save, workload }: ScenarioOptions): void {
  if (save !== undefined && existsSync(save) && readdirSync(save).length > 0)
    throw new Error(`--save does not overwrite files, and ${save} is not empty: choose a new folder`)
  if (save !== undefined) mkdirSync(save, { recursive: true })
  for (const output of [html ?? [], junit ?? []].flat()) {
    if ([...sources, workload ?? []].flat().some(input => path.resolve(input) === path.resolve(output)))
      throw new Error(`${output} is an input of this run: choose another output file`)
    writeFileSync(output, '')
  }
}

function settingsOf(options: ScenarioOptions): ScenarioSettings {
  const { runtime = 'stand-in', nodes, defaultStorageClass, faultMs, seed = seedDefault, probe: probes = [] } = options
  const workload = options.workload === undefined ? undefined : readWorkloadFile(options.workload, readTextWithLimit(options.workload))
  return { runtime, nodes, defaultStorageClass, faultMs, seed, probes, workload }
}

async function execute(sources: readonly string[], options: ScenarioOptions, onProgress: (text: string) => void): Promise<Outcome> {
  const settings = settingsOf(options)
  const isSimulated = (image: string): boolean => settings.runtime !== 'runc' && !resolveImage(image, [], 'refuse').ok
  const manifests = prepareManifests(await readApplicationManifests(sources), isSimulated)
  const { signal } = new Interruption()
  const { seed } = settings
  const pool = new ClusterPool({ seed, signal })
  const context = { pool, seed, signal, onProgress, jobs: options.jobs ?? defaultJobs(settings) }
  try {
    onProgress('starting the application without faults')
    const { application, causes, warnings } = await survey(manifests, settings, context)
    if (application === undefined) return { ...noOutcome, startupCauses: causes, warnings }
    const selected = options.scenarios ?? scenarios
    const experiments = buildExperiments(selected, application, settings, options)
    const results = await runScenarioExperiments(experiments, context)
    return {
      ...noOutcome,
      scenarios: signal.aborted ? results.filter(({ result }) => result !== 'error') : results,
      warnings: [...untestedWarnings(application, settings, selected, isSimulated), ...warnings],
      errors: signal.aborted ? ['interrupted before the verdict'] : []
    }
  } finally {
    await pool.stop()
  }
}

/** Generates the experiments, and saves them if the user asked for that. */
function buildExperiments(
  selected: readonly Scenario[],
  application: Application,
  settings: ScenarioSettings,
  { save, html }: ScenarioOptions
): Map<string, Experiment> {
  // The manifests may contain Secrets.
  if (save !== undefined)
    writeFileSync(path.join(save, manifestsFile), application.manifests.map(formatYaml).join('---\n'), { mode: 0o600 })
  const manifests = JSON.stringify({ kind: 'List', items: application.manifests })
  const experiments = new Map<string, Experiment>()
  for (const scenario of selected) {
    const [file, text] = [path.join(save ?? '', `${scenario.name}.yaml`), formatScenarioFile(scenario, application, settings)]
    if (text === undefined) continue
    if (save !== undefined) writeFileSync(file, text, { mode: 0o600 })
    experiments.set(scenario.name, { ...readExperiment(file, text, () => manifests), recordsTimeline: html !== undefined })
  }
  if (experiments.size === 0) throw new Error('the chosen scenarios do not apply to these manifests: remove --scenarios')
  return experiments
}

function printReport(title: string, report: ScenariosReport, { output, html, junit, save }: ScenarioOptions): void {
  const runs = report.scenarios.map(scenario => scenario.report)
  const called = [...new Set(runs.flatMap(({ probes }) => probes.map(({ name }) => name)))]
  const summary = [
    ...(called.length === 0 ? [] : [wrapText(`Called ${called.join(', ')}`, reportWidth)]),
    ...(runs.length === 0 ? [] : [formatTable(...scenariosTable(report))]),
    scenariosText(report, reportWidth)
  ].join('\n\n')
  if (output === 'json') write(`${JSON.stringify(report, (key, value) => (key === 'timeline' ? undefined : value), 2)}\n`)
  else if (runs.length > 0 || report.result === 'failed') write(`${summary}\n`)
  for (const error of report.errors) printError(error)
  if (save !== undefined && runs.length > 0) writeError(`saved ${formatCount(runs.length, 'experiment')} in ${save}\n`)
  if (junit !== undefined) writeFileSync(junit, formatScenariosJunit(title, report))
  if (html !== undefined) writeFileSync(html, renderHtmlReport({ title, summary: [summary, ...report.errors].join('\n'), runs }))
}
