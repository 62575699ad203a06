// The entry point of `kabuki explore` and `explore()`. It validates the options, runs the exploration and builds the
// report.
//
// It resolves for any input and leaves no process behind. Bad input produces a report whose result is `error`.

import * as fs from 'node:fs'
import { findExecutable, makeStateFolder } from '../../../runtime/platform/index.js'
import { definedFieldsOf } from '../../../runtime/std/index.js'
import { readAcceptFile } from '../../../tools/findings/node/index.js'
import { ManifestReader } from '../../../tools/manifests/node/index.js'
import {
  describeMissingImageFiles,
  findProjectAround,
  fromProject,
  type KubernetesObject,
  onUnservedWebhook,
  type ProjectOptions,
  type RunOptions,
  readCommand,
  requestedVersionOf,
  secretsOf,
  sharedReader
} from '../../index.js'
import {
  buildErrorReport,
  buildExploreReport,
  emptyObjectName,
  formatReportText,
  programmingErrorPattern,
  type Report,
  type ReportedError,
  realTimeNotices
} from '../analysis/index.js'
import { CoverageCollector } from './coverage/coverage-collector.js'
import { isGoBinary } from './coverage/go-sources.js'
import { discoverProject, reviseProject } from './discover-project.js'
import { ExploreError, RejectedStepError } from './explore-error.js'
import { writeFindingFiles } from './finding-files.js'
import { type OperatorSettings, resolveOperatorSettings } from './operator-settings.js'
import { canUseMainThread, hasMocks, type WorkerOptions } from './operator-test-cluster.js'
import type { Exploration, ExploreOptions, ExploreProgress } from './options-progress-and-result.js'
import { readWorkload } from './read-workload.js'
import { ReferenceCache } from './reference-cache.js'
import { withResizeSteps } from './resize-steps.js'
import { runExploration } from './run-exploration-phases.js'

export interface ExploreReport extends Report {
  readonly ok: boolean
  /** The report as human-readable text. */
  readonly text: string
}

export interface CommandLineOptions {
  readonly isListOnly?: boolean
  /** The root of a project that provides the steps, and the manifests that the options do not name. */
  readonly project?: string
  replay?(plan: string): string
  onProgress?(progress: ExploreProgress): void
}

type ReadOptions = ExploreOptions & ProjectOptions & { readonly [sharedReader]: ManifestReader }

/** What the workers get besides the user's options. It is not part of the cache key. */
type RunnerOptions = CommandLineOptions & Pick<WorkerOptions, 'coverage'>

export const jobsMax = 64
const reasonsUnrelatedToDeployment = ['unknown-kind', 'no-such-plan', 'no-fields', 'overloaded']
const optionNames = [
  ...[
    'command',
    'steps',
    'crds',
    'rbac',
    'webhooks',
    'namespace',
    'env',
    'isolate',
    'setup',
    'cluster',
    'always',
    'eventually',
    'ignore'
  ],
  ...[
    'accept',
    'out',
    'plans',
    'forMs',
    'patienceMs',
    'jobs',
    'signal',
    'upgradeFrom',
    'inCluster',
    'cache',
    'fields',
    'clock',
    'restMs'
  ],
  ...['deployment', 'resize', 'values']
]

export async function explore(options: ExploreOptions): Promise<ExploreReport> {
  const report = await exploreAndReport(options, {})
  return { ...report, ok: report.result === 'passed', text: formatReportText(report) }
}

export async function exploreAndReport(options: ExploreOptions, commandLine: CommandLineOptions): Promise<Report> {
  const startedMs = performance.now()
  const notices = new Set<string>()
  const skipped = new Set<string>()
  const notify = (text: string, skippedPart?: string): void => {
    if (skippedPart !== undefined) skipped.add(skippedPart)
    if (!notices.has(text)) commandLine.onProgress?.({ type: 'notice', text })
    notices.add(text)
  }
  try {
    validateOptions(options)
    const { values, namespace, cluster } = options
    const onCommand = (command: string): void =>
      commandLine.onProgress?.({ type: 'notice', text: `running ${command}` })
    const reader = new ManifestReader({
      values: [values ?? []].flat(),
      namespace,
      kubernetesVersion: requestedVersionOf(cluster),
      onCommand,
      onNotice: notify
    })
    const paths = [options.crds, options.rbac, options.webhooks, options.steps].flat()
    const sources = { [sharedReader]: reader, [fromProject]: findProjectAround(paths) }
    let project =
      commandLine.project === undefined ? undefined : discoverProject(commandLine.project, options, notify, reader)
    for (let spentMs = 0; ; spentMs = performance.now() - startedMs) {
      const limit = options.forMs !== undefined && { forMs: options.forMs - spentMs }
      try {
        const report = await runAndBuildReport({ ...options, ...sources, ...project, ...limit }, commandLine, notify)
        return {
          ...report,
          tookMs: report.tookMs + Math.round(spentMs),
          notices: [...notices, ...report.notices],
          skipped: [...skipped]
        }
      } catch (error) {
        const hasTime = performance.now() - startedMs < (options.forMs ?? Number.POSITIVE_INFINITY)
        project = project && hasTime ? reviseProject(project, options, error, notify) : undefined
        if (project === undefined) throw error
      }
    }
  } catch (error) {
    return { ...buildErrorReport(toErrorDetails(error), performance.now() - startedMs), notices: [...notices] }
  }
}

export function toErrorDetails(error: unknown): ReportedError {
  if (error instanceof ExploreError)
    return { reason: error.reason, message: error.message, advice: error.advice, output: error.output }
  return { reason: 'input', message: error instanceof Error ? error.message : String(error), advice: '', output: '' }
}

/** Reports bad input before a cluster starts. */
function readSettings(options: ReadOptions, notify: (text: string) => void): OperatorSettings {
  const { rbac, namespace, env, isolate, inCluster, clock, deployment = true } = options
  const reader = options[sharedReader]
  const workload = readWorkload(options.steps, reader)
  const [crds, webhooks] = [
    appendManifests(options.crds, workload.crds),
    appendManifests(options.webhooks, workload.webhooks)
  ]
  const program: RunOptions = definedFieldsOf({
    crds,
    webhooks,
    rbac,
    namespace,
    env,
    isolate,
    inCluster,
    clock,
    deployment
  })
  readCommand(options.command, program)
  if (options.upgradeFrom !== undefined) readCommand(options.upgradeFrom, program)
  const settings = resolveOperatorSettings(
    Object.assign(program, { [sharedReader]: reader, [fromProject]: options[fromProject] }),
    workload
  )
  reader.rejectUnusedValues()
  for (const text of settings.notices) notify(text)
  const root = settings.installation.projectChoices.length > 0 && options[fromProject]?.root
  if (root) for (const text of describeMissingImageFiles(root)) notify(text)
  return options.resize ? withResizeSteps(settings) : settings
}

/**
 * A project and its Deployment may refer to files or servers that exist only in production. So an operator that does
 * not work with them gets further attempts without the ones that the user did not ask for. Returns what each attempt
 * leaves out, and its options.
 */
function fallbacksAfter(
  error: unknown,
  options: ReadOptions,
  { installation }: OperatorSettings
): [string, ReadOptions][] {
  const { reason, output } = toErrorDetails(error)
  const isBug = reason === 'restless' || programmingErrorPattern.test(output)
  if (isBug || reasonsUnrelatedToDeployment.includes(reason)) return []
  const isInvalid = error instanceof RejectedStepError && !error.refusal.includes('webhook')
  const mayOmitProject = options[fromProject]?.isImplicit && installation.projectChoices.length > 0
  const mayOmitDeployment = options.deployment === undefined && installation.deployment !== undefined && !isInvalid
  const asNamed = { ...options, [fromProject]: undefined }
  const attempts: [string, ReadOptions][] = []
  if (mayOmitProject) attempts.push(["the project's kustomization", asNamed])
  if (mayOmitDeployment)
    attempts.push(["the Deployment's variables and Pod, as with --no-deployment", { ...options, deployment: false }])
  if (mayOmitProject && mayOmitDeployment)
    attempts.push(['the kustomization and the Deployment', { ...asNamed, deployment: false }])
  return attempts
}

/** If every attempt fails, the first error is reported. */
async function exploreWithFallback(
  options: ReadOptions,
  commandLine: RunnerOptions,
  notify: (text: string) => void
): Promise<Exploration> {
  const startedMs = performance.now()
  const settings = readSettings(options, notify)
  if (options.out !== undefined) prepareFolder(options.out)
  try {
    return await exploreWithSettings(options, settings, commandLine)
  } catch (error) {
    for (const [omitted, fallback] of fallbacksAfter(error, options, settings)) {
      const spentMs = performance.now() - startedMs
      if (options.signal?.aborted || spentMs >= (options.forMs ?? Number.POSITIVE_INFINITY)) break
      notify(`Trying again without ${omitted}, after this error: ${toErrorDetails(error).message}`)
      const next = { ...fallback, ...(options.forMs !== undefined && { forMs: options.forMs - spentMs }) }
      const attempt = async (): Promise<Exploration> =>
        exploreWithSettings(next, readSettings(next, notify), commandLine)
      const exploration = await attempt().catch(() => undefined)
      if (exploration?.reference !== undefined) return { ...exploration, ms: exploration.ms + spentMs }
    }
    throw error
  }
}

function exploreWithSettings(
  options: ExploreOptions,
  settings: OperatorSettings,
  commandLine: RunnerOptions
): Promise<Exploration> {
  const { program, workload, installation } = settings
  let hasUnservedWebhook = false
  const noteUnservedWebhook = (): void => {
    hasUnservedWebhook = true
  }
  return runExploration({
    ...options,
    ...commandLine,
    cache: createCache(options, settings),
    accepted: readAcceptFile(options.accept),
    steps: workload.steps,
    usesMainThread: canUseMainThread({ ...options, steps: workload.steps }),
    program: Object.assign({ [onUnservedWebhook]: noteUnservedWebhook }, program),
    secrets: installation.deployment ? secretsOf(installation.deployment) : [],
    async setup(cluster) {
      await options.setup?.(cluster)
      await cluster.client.apply(
        workload.namespaces.map(name => ({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } }))
      )
      if (options.fields) await cluster.client.apply(['default', ...workload.namespaces].flatMap(emptyObjectsIn))
    }
  }).catch(error => {
    const isUnserved =
      hasUnservedWebhook && error instanceof RejectedStepError && error.refusal.includes('failed calling webhook')
    throw isUnserved ? new RejectedStepError(error.step, error.refusal, error.output, true) : error
  })
}

const emptyObjectsIn = (namespace: string): KubernetesObject[] =>
  ['Secret', 'ConfigMap'].map(kind => ({ apiVersion: 'v1', kind, metadata: { namespace, name: emptyObjectName } }))

function selectionOf(plans: ExploreOptions['plans']): 'all' | 'some' | 'none' {
  if (plans === undefined) return 'all'
  return plans.every(id => id === 'none') ? 'none' : 'some'
}

async function runAndBuildReport(
  options: ReadOptions,
  { replay, ...commandLine }: CommandLineOptions,
  notify: (text: string) => void
): Promise<Report> {
  const { clock, accept, out, ...rest } = options
  const accepted = readAcceptFile(accept)
  const collector = new CoverageCollector()
  const exploration = await exploreWithFallback(options, { ...commandLine, coverage: collector }, notify)
  const notices = [...exploration.notices, ...realTimeNotices(exploration.reference?.runs ?? [], clock)]
  const program =
    findExecutable(options.command[0] ?? '', options.env?.PATH ?? process.env.PATH ?? '', process.cwd()) ?? ''
  const userFolder = options.env?.GOCOVERDIR?.includes('{dir}') ? undefined : options.env?.GOCOVERDIR
  const coverage = collector.finish({ program, out, userFolder }, text => notices.push(text))
  return buildExploreReport(
    { ...exploration, notices, coverage },
    {
      accepted,
      patienceMs: rest.patienceMs,
      hasRealContainers: rest.cluster?.runtime === 'runc',
      hasMocks: hasMocks(options),
      hasQuickTiming: rest.cluster?.timing !== 'kubernetes',
      lacksCoverFlag: !collector.isInstrumented && isGoBinary(program),
      selection: commandLine.isListOnly === true ? 'list' : selectionOf(rest.plans),
      artifactsOf: finding => ({
        ...(replay && { replay: replay((finding.plan ?? finding.change)?.id ?? 'none') }),
        ...(out !== undefined && writeFindingFiles(out, finding, text => notices.push(text)))
      })
    }
  )
}

/**
 * Every option is part of the cache key, except those that cannot affect the reference, such as the plan selection, the
 * time limit and the output folder.
 */
function createCache(
  options: ExploreOptions,
  { workload, program, installation }: OperatorSettings
): ReferenceCache | undefined {
  const {
    cache,
    plans: _,
    forMs: _for,
    jobs: _jobs,
    accept: _accept,
    out: _out,
    signal: _signal,
    upgradeFrom: _old,
    fields: _fields,
    restMs: _rest,
    ...rest
  } = options
  if (cache === undefined) return undefined
  const { words: args } = readCommand(options.command, program)
  return new ReferenceCache(cache, [rest, workload, installation], [...args, ...Object.values(options.env ?? {})])
}

const appendManifests = (specified: RunOptions['crds'], found: readonly KubernetesObject[]): RunOptions['crds'] =>
  found.length === 0 ? specified : [...[specified ?? []].flat(), ...found]

/** Most modules and tests are JavaScript, where no compiler catches a misspelled option. */
function validateOptions(options: ExploreOptions): void {
  const unknown = Object.keys(options).find(name => !optionNames.includes(name))
  if (unknown !== undefined) throw new Error(`unknown option ${unknown}; the options are ${optionNames.join(', ')}`)
  const { command, steps, setup, ignore = [], plans = [], always = {}, eventually = {}, env = {}, jobs = 1 } = options
  const allHaveType = (values: unknown, type: string): boolean =>
    typeof values === 'object' && values !== null && Object.values(values).every(value => typeof value === type)
  const isStringArray = (values: unknown): boolean => Array.isArray(values) && allHaveType(values, 'string')
  const isDuration = (ms: number | undefined): boolean => ms === undefined || (Number.isFinite(ms) && ms > 0)
  const checks = [
    [
      isStringArray(command) && command.length > 0,
      'command must be the program and its arguments, as an array of strings'
    ],
    [steps !== undefined, 'steps must name a folder of manifests, or be an array of steps'],
    [setup === undefined || typeof setup === 'function', 'setup must be a function'],
    [isStringArray(ignore) && isStringArray(plans), 'ignore and plans must be arrays of strings'],
    [
      !isStringArray(ignore) || ignore.every(value => /[^\s*]/.test(value)),
      'an ignore pattern must not be empty or only *, because that hides every difference'
    ],
    [
      allHaveType(always, 'function') && allHaveType(eventually, 'function'),
      'always and eventually must be objects of functions, keyed by the name of the invariant'
    ],
    [['undefined', 'string'].includes(typeof options.cache), 'cache must be the path of a folder'],
    [['undefined', 'boolean'].includes(typeof options.fields), 'fields must be true or false'],
    [['undefined', 'boolean'].includes(typeof options.resize), 'resize must be true or false'],
    [
      options.fields !== true || options.upgradeFrom === undefined,
      'fields and an upgrade cannot be explored in one run: omit --fields or --upgrade-from'
    ],
    [allHaveType(env, 'string'), 'env must be an object of strings'],
    [isDuration(options.forMs) && isDuration(options.patienceMs), 'forMs and patienceMs must be numbers above 0'],
    [isDuration(options.restMs), 'restMs must be a number above 0'],
    [Number.isInteger(jobs) && jobs >= 1 && jobs <= jobsMax, `jobs must be a whole number from 1 to ${jobsMax}`]
  ] as const
  const [, problem] = checks.find(([holds]) => !holds) ?? []
  if (problem !== undefined) throw new Error(problem)
}

/** Checks up front that the output folder is writable, so that we do not fail after minutes of runs. */
function prepareFolder(out: string): void {
  try {
    makeStateFolder(out)
    fs.accessSync(out, fs.constants.W_OK)
  } catch (error) {
    throw new Error(
      `logs and traces cannot be written to ${out} (${(error as NodeJS.ErrnoException).code}): choose another folder`
    )
  }
}
