// Tests an application: it starts it once, runs the standard scenarios, and then tries a patch for each finding.

import { writeFileSync } from 'node:fs'
import * as path from 'node:path'
import { cloneJson } from '../../../kubernetes/object/index.js'
import { formatYaml } from '../../../kubernetes/yaml/index.js'
import { ignoreEntries } from '../../../runtime/platform/index.js'
import { firstNames } from '../../../runtime/std/index.js'
import type { Finding } from '../../findings/index.js'
import type { Manifest } from '../../manifests/index.js'
import { hasSecrets, type JudgedReport } from '../experiment/index.js'
import {
  type Application,
  applicationOf,
  formatScenarioFile,
  idOf,
  manifestsFileOf,
  mergeCauses,
  objectsOf,
  podSpecOf,
  prepareManifests,
  runsOf,
  type Scenario,
  type ScenarioRun,
  type ScenarioSettings,
  type ScenariosOutcome,
  type Setup,
  type StartFailure,
  scenarioResultOf,
  setUp,
  untestedWarnings,
  withAccount,
  withoutWorkloads
} from '../scenarios/index.js'
import type { PoolOptions } from './cluster-pool.js'
import { savePatches, tryPatches, tryStartupPatches } from './patch-trials.js'
import type { ScenarioHost, ScenarioTask } from './scenario-host.js'
import { ThreadsHost } from './scenarios-on-threads.js'

export interface ScenarioRunOptions extends PoolOptions {
  readonly manifests: readonly Manifest[]
  readonly namespace: string | undefined
  readonly settings: ScenarioSettings
  /** True if the application may move from threads to the simulator. */
  readonly mayUseSimulator: boolean
  readonly triesPatches: boolean
  readonly selected: readonly Scenario[]
  readonly jobs: number | undefined
  readonly acceptedIds: readonly string[]
  /** The folder for the generated experiments. */
  readonly save: string | undefined
  readonly history?: string | undefined
  readonly showsContainerOutput?: boolean | undefined
  /** Each run that does not pass gets a subfolder here for its debug files. */
  readonly out: string
  startSimulator(): Promise<ScenarioHost>
  /** Whether an image is only simulated on threads. */
  isSimulated(image: string): boolean
  replayOf(scenario: string): string
  watchOf(folder: string, atMs: number | undefined): string
  onProgress(text: string): void
  onFinding(finding: Finding): void
}

const interruptedMessage = 'interrupted before the verdict'
const noScenarios: ScenariosOutcome = { scenarios: [], startupCauses: [], warnings: [], errors: [] }

/** Each survey after the first runs without the workloads that have not started. */
const surveysMax = 4

type Survey = Awaited<ReturnType<ScenarioHost['survey']>>

/** What an attempt with stand-ins passes on to the one with simulated containers. */
interface FirstAttempt {
  /** Says what has changed. */
  readonly notice: string
  /** No limit of a stand-in explains these, so a simulated container must not hide them. */
  readonly failures: readonly StartFailure[]
}

export async function runScenarios(options: ScenarioRunOptions, first?: FirstAttempt): Promise<ScenariosOutcome> {
  const { settings, signal, out } = options
  const isOnThreads = settings.host === 'threads'
  const isSimulated = (image: string): boolean => isOnThreads && options.isSimulated(image)
  const prepared = prepareManifests(options.manifests, isSimulated, options.namespace, settings.runtime)
  const whole = setUp(prepared, settings, {
    isSimulated,
    losesZones: options.selected.some(({ needsLargeZones }) => needsLargeZones)
  })
  const host = isOnThreads ? new ThreadsHost(options) : await options.startSimulator()
  const hasFallback = isOnThreads && settings.runtime !== 'runc' && first === undefined
  const failures = [...(first?.failures ?? [])]
  let startupFiles: string | undefined
  try {
    for (let round = 1; !(hasFallback && failures.some(isLimitOfStandIn)); round++) {
      options.onProgress('starting the application without faults')
      const setup = withoutWorkloads(whole, failures)
      const folder = path.join(out, round === 1 ? 'startup' : `startup-${round}`)
      const survey = await host.survey({ setup, folder, hasFallback })
      if (signal.aborted) return { ...noScenarios, errors: [interruptedMessage], isInterrupted: true }
      failures.push(...(survey.failures ?? []))
      startupFiles ??= survey.files
      if (survey.failures !== undefined && round < surveysMax) continue
      const outcome = await (survey.application
        ? test(host, survey.application, setup, options)
        : explainStartup(host, survey, setup, options))
      const settled = withAccount(
        { ...outcome, files: outcome.files ?? startupFiles },
        { ...options, setup, survey, failures }
      )
      const warnings = [...(first ? [first.notice] : []), ...settled.warnings]
      return { ...settled, isInterrupted: signal.aborted, host: settings.host, warnings }
    }
  } finally {
    await host.stop()
  }
  return withoutStandIns(options, failures)
}

const isLimitOfStandIn = ({ blame }: StartFailure): boolean => blame === 'stand-in'

function withoutStandIns(options: ScenarioRunOptions, all: readonly StartFailure[]): Promise<ScenariosOutcome> {
  const limits = all.filter(isLimitOfStandIn)
  const failures = all.filter(failure => !isLimitOfStandIn(failure))
  const head = `The stand-ins could not start a pod (${limits[0]?.reason})`
  if (options.mayUseSimulator) {
    const settings = { ...options.settings, host: 'simulator' as const }
    return runScenarios({ ...options, settings }, { notice: `${head}, so all containers were simulated.`, failures })
  }
  const images = [...new Set(limits.flatMap(failure => failure.images))]
  if (images.length === 0) return runScenarios(options, { notice: `${head}. Add --sim to simulate it.`, failures: all })
  const manifests = options.manifests.map(manifest => ({ ...manifest, object: cloneJson(manifest.object) }))
  for (const spec of objectsOf(manifests).flatMap(object => podSpecOf(object) ?? object.spec?.template?.spec ?? []))
    for (const container of [spec.initContainers ?? [], spec.containers ?? []].flat())
      if (images.includes(container.image)) container.image = container.image.replace(/^(.*\/)?/, 'simulated-')
  const notice = `${head}, so simulated containers replaced ${firstNames(images, 3)}.`
  return runScenarios({ ...options, manifests }, { notice, failures })
}

async function explainStartup(
  host: ScenarioHost,
  { causes, error, files }: Survey,
  setup: Setup,
  { triesPatches, out, watchOf }: ScenarioRunOptions
): Promise<ScenariosOutcome> {
  const advice = await tryStartupPatches(host, setup, triesPatches ? causes : [])
  const watch = setup.settings.host === 'simulator' && files !== undefined && { watch: watchOf(files, undefined) }
  const additions = new Map(causes.map(idOf).map(id => [id, { ...advice.byFinding.get(id), ...watch }]))
  return {
    scenarios: [],
    startupCauses: causes,
    warnings: [],
    errors: error ? [error] : [],
    files,
    additions,
    patches: savePatches(advice, setup, out)
  }
}

async function test(
  host: ScenarioHost,
  application: Application,
  setup: Setup,
  options: ScenarioRunOptions
): Promise<ScenariosOutcome> {
  const { selected, settings, signal, save, out, onProgress } = options
  if (application.workloads.length === 0) return noScenarios
  const all = selected
    .toSorted(
      (a, b) =>
        Number(a.isShort === true) - Number(b.isShort === true) ||
        (settings.workload ? Number(b.hasLongOutages === true) - Number(a.hasLongOutages === true) : 0)
    )
    .flatMap(scenario => runsOf(scenario, application, setup))
  const tasks = new Map(all.flatMap(run => taskOf(run, application, setup, options).map(task => [run, task])))
  const applied = selected.filter(scenario => tasks.keys().some(run => run.scenario === scenario))
  const isSimulated = (image: string): boolean => settings.host === 'simulator' || options.isSimulated(image)
  const warnings = untestedWarnings(application, settings, { selected, applied }, isSimulated)
  if (tasks.size === 0)
    return {
      ...noScenarios,
      warnings,
      errors: ['the chosen scenarios do not apply to these manifests: remove --scenarios']
    }
  if (save !== undefined) saveTasks(save, tasks)
  const reports = await host.run([...tasks.values()], {
    onProgress,
    onReport: ({ findings }) => findings.forEach(options.onFinding)
  })
  const isInterrupted = signal.aborted
  const reportsOf = (scenario?: Scenario): JudgedReport[] =>
    [...tasks].flatMap(([run, task]) => (run.scenario === (scenario ?? run.scenario) ? (reports.get(task) ?? []) : []))
  const started = applied.filter(scenario => reportsOf(scenario).length > 0)
  const results = started.map(scenario =>
    scenarioResultOf(scenario.name, ...reportsOf(scenario).map(report => withLinks(report, options)))
  )
  const advice = await tryPatches({
    application,
    setup,
    originals: options.triesPatches && !isInterrupted ? reportsByRun(tasks, reports) : new Map(),
    causes: mergeCauses(results),
    async repeat(runs, patched, label) {
      const withoutFiles = { folder: undefined, history: undefined }
      const again = new Map(
        runs.flatMap(run => taskOf(run, patched, setup, options).map(task => [run, { ...task, ...withoutFiles }]))
      )
      const tried = await host.run([...again.values()], {
        onProgress: text => onProgress(`${label}: ${text}`),
        onReport() {}
      })
      return signal.aborted ? undefined : reportsByRun(again, tried)
    }
  })
  const scenarios = isInterrupted ? results.filter(({ result }) => result !== 'error') : results
  const unfinished = applied.map(({ name }) => name).filter(name => !scenarios.some(result => result.name === name))
  if (unfinished.length > 0) warnings.push(`These scenarios did not finish: ${unfinished.join(', ')}.`)
  return {
    ...{ scenarios, startupCauses: [], additions: advice.byFinding, patches: savePatches(advice, setup, out) },
    warnings: [...warnings, ...(advice.warnings ?? [])],
    errors: isInterrupted ? [interruptedMessage] : [],
    files: reportsOf().some(({ files }) => files !== undefined) ? out : undefined
  }
}

type Tasks = ReadonlyMap<ScenarioRun, ScenarioTask>

function reportsByRun(tasks: Tasks, reports: ReadonlyMap<ScenarioTask, JudgedReport>): Map<ScenarioRun, JudgedReport> {
  const byRun = new Map<ScenarioRun, JudgedReport>()
  for (const [run, task] of tasks) {
    const report = reports.get(task)
    if (report !== undefined) byRun.set(run, report)
  }
  return byRun
}

/** The experiments need the Secrets of the manifests. So the files are private, and git ignores those with a Secret. */
function saveTasks(folder: string, tasks: Tasks): void {
  const manifestsByFile = new Map([...tasks].map(([run, { manifests }]) => [manifestsFileOf(run), manifests]))
  for (const [name, manifests] of manifestsByFile)
    writeFileSync(path.join(folder, name), objectsOf(manifests).map(formatYaml).join('---\n'), { mode: 0o600 })
  const withSecrets = [...manifestsByFile].filter(([, manifests]) => hasSecrets(objectsOf(manifests)))
  ignoreEntries(
    folder,
    withSecrets.map(([name]) => name)
  )
  for (const { file, text } of tasks.values()) writeFileSync(file, text, { mode: 0o600 })
}

/** Returns none if the scenario does not apply. */
function taskOf(
  run: ScenarioRun,
  application: Application,
  setup: Setup,
  { save = '', out, history, acceptedIds, replayOf }: ScenarioRunOptions
): ScenarioTask[] {
  const { name, scenario } = run
  const { seed } = setup.settings
  const { manifests } = applicationOf(run, application)
  const text = formatScenarioFile(run, application, setup)
  const paths = { file: path.join(save, `${name}.yaml`), folder: path.join(out, name), history }
  return text === undefined
    ? []
    : [{ ...paths, name, text, seed, manifests, acceptedIds, replay: replayOf(scenario.name) }]
}

function withLinks(report: JudgedReport, { watchOf }: ScenarioRunOptions): JudgedReport {
  const { files, startedMs, diagnosis, tookMs } = report
  if (files === undefined || startedMs === undefined) return report
  const times = new Map(diagnosis?.causes.map(cause => [idOf(cause), cause.atMs]))
  return {
    ...report,
    findings: report.findings.map(finding => ({
      ...finding,
      watch: watchOf(files, startedMs + (times.get(finding.id) ?? tookMs))
    }))
  }
}
