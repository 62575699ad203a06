// `kabuki sim FILE` runs a user's system of actors in the simulator, with many seeds in parallel. It shrinks the first
// seed of each distinct failure, up to `shrunkSeedsMax` seeds.

import { availableParallelism } from 'node:os'
import {
  guidedRunsPerSeedDefault,
  type SystemSeedResult,
  seedPoolUrl,
  systemSeedModuleUrlOf
} from '../../../lib/hosts/simulator/node/index.js'
import { formatDuration } from '../../../lib/runtime/std/index.js'
import { SeedPool } from '../../../lib/runtime/threads/seed-pool.js'
import { exitCodeOf, type Judgement, type TestCase } from '../../../lib/tools/findings/index.js'
import {
  asksForFaults,
  noFaultMessage,
  type SeedBatch,
  searchSeeds,
  shrinkFailure
} from '../../../lib/tools/sim-command/search/index.js'
import type { RunOptions, SimCase } from '../../../lib/tools/sim-command/workloads/index.js'
import { formatSteps, parseSteps, validateSteps } from '../../../lib/tools/user-actors/fault-steps/index.js'
import {
  durationMsMax,
  forMsMin,
  type LoadedSystem,
  loadSystem,
  parseFaultsFlag
} from '../../../lib/tools/user-actors/index.js'
import { compile, importCompiled } from '../../../lib/tools/user-actors/node/index.js'
import { computeSearchBounds, findUnusedHandlers } from '../../../lib/tools/user-actors/search/index.js'
import { TraceFile } from '../../format/trace-file.js'
import { withNpxPrefix } from '../../npx-prefix.js'
import { write, writeData } from '../../output.js'
import { Progress } from '../../progress.js'
import { FailureQueue } from './failure-queue.js'
import { type GuidedSearchReport, type SearchSession, searchSystem } from './find-bugs-in-user-actors.js'
import { judgeSearch } from './judgement.js'
import type { SimOutcome } from './junit.js'
import { formatSearchJson, type SimOptions, trackSearchProgress } from './sim.js'
import { singleSeedRunner } from './single-seed-runner.js'
import type { SearchCoverage } from './user-actors-coverage.js'
import {
  countFaults,
  formatFailureReport,
  formatSystemSummary,
  replayCommandsOf,
  type SystemFailureReport,
  type SystemSearchResult
} from './user-actors-summary.js'

const seedsDefault = 1_000
/**
 * Guided runs get a larger shrink budget, because they are short and their steps (faults that target specific events)
 * are harder to remove.
 */
const guidedShrinkFactor = 20
const seedMax = 2 ** 32 - 1

/** Options that only built-in workloads have, each with the reason. */
const builtInOnlyOptions = {
  workload: 'the file defines what runs',
  clients: 'the file defines its clients',
  watchers: 'the file defines its clients',
  operations: 'the file defines what its clients do',
  out: 'only --trace and --junit write files',
  record: 'save the output of -o json instead'
}

export async function simSystem(
  file: string,
  options: SimOptions,
  isSpecified: (option: string) => boolean
): Promise<SimOutcome> {
  const batch = planBatch(file, options, isSpecified)
  const text = compile(file)
  const system = loadSystem(await importCompiled(text))
  const rejection = validateSteps(parseSteps(batch.options.steps ?? ''), system.addresses)
  if (rejection !== undefined) throw new Error(rejection)
  const guidedRuns = guidedRunsOf(system, batch, options)
  const module = systemSeedModuleUrlOf(text)
  const threads = Math.min(options.jobs ?? availableParallelism(), batch.seeds.length + guidedRuns)
  const pool = new SeedPool({ threads, worker: seedPoolUrl })
  const progress = new Progress()
  const { reportProgress, isStopped } = trackSearchProgress(progress)
  const failures = new FailureQueue(options.seed, async result => {
    const report = await explainFailure(pool, module, system, { ...batch, result }, options.shrink, progress)
    progress.end()
    if (options.output === 'text') write(formatFailureReport(report, batch.seeds.length))
    else if (batch.seeds.length > 1)
      progress.notice(`found: seed ${result.seed} violates "${result.failure?.guarantee}"`)
    return report
  })
  const onSeed = (result: SystemSeedResult): void => failures.add(result)
  const session: SearchSession = {
    pool,
    module,
    system,
    batch,
    progress,
    isStopped,
    onSeed,
    executedHandlers: new Set()
  }
  try {
    const listsSeeds = options.output === 'json' || options.junit !== undefined
    const { found, search } =
      options.trace === undefined
        ? await searchSystem(session, reportProgress, {
            guidedRuns,
            shrinkRuns: guidedShrinkFactor * options.shrink,
            listsSeeds
          })
        : { found: await runWithTrace(options.trace, module, batch), search: undefined }
    const [{ results = [] } = {}] = found.batches
    const undecided =
      found.undecided ?? (search === undefined ? describeMissingFaults(system, batch, results) : undefined)
    const searchResult = { ...found, undecided }
    for (const result of results) moveExecutedHandlers(result, session.executedHandlers)
    const failureReports = await failures.finish(results)
    const isSinglePassingSeed =
      batch.seeds.length === 1 && failureReports.length === 0 && results.length === 1 && search === undefined
    const request = { options: batch.options, history: true }
    const singleResult = isSinglePassingSeed
      ? await pool.run<SystemSeedResult>({ module, seed: options.seed, order: request })
      : undefined
    progress.end()
    const coverage = { search, unusedHandlers: findUnusedHandlers(system, session.executedHandlers) }
    const reports = search?.report === undefined ? failureReports : [...failureReports, search.report]
    const judgement = judgeSearch(searchResult, reports, seedCase => replayCommandsOf(seedCase).repeat)
    if (options.output === 'json') writeData(systemJson(searchResult, reports, coverage, judgement))
    else write(formatSystemSummary(searchResult, singleResult, coverage))
    process.exitCode = exitCodeOf(judgement.result)
    return {
      searchResult,
      failureReports,
      cases: search === undefined ? [] : [searchCase(file, search)],
      commandOf: seedCase => replayCommandsOf(seedCase).repeat
    }
  } finally {
    await pool.close()
  }
}

/** After a change to the code, a replay could pass only because its steps no longer inject their faults. */
function describeMissingFaults(
  system: LoadedSystem,
  { options }: SeedBatch<string>,
  results: readonly SystemSeedResult[]
): string | undefined {
  if (results.every(({ stepsMissed = 0 }) => stepsMissed > 0))
    return 'a step of --steps injected no fault, because its event never happened'
  const hasFault = results.some(result => countFaults(result) > 0)
  return asksForFaults({ faults: system.faults, ...options }) && !hasFault ? noFaultMessage : undefined
}

/** Handler coverage is reported for the whole search, so it is removed from each seed's result. */
function moveExecutedHandlers(result: SystemSeedResult, executedHandlers: Set<string>): void {
  for (const handler of result.ran ?? []) executedHandlers.add(handler)
  result.ran = undefined
}

function systemJson(
  searchResult: SystemSearchResult,
  failureReports: readonly SystemFailureReport[],
  { search, unusedHandlers }: SearchCoverage,
  judgement: Judgement
): string {
  return formatSearchJson(searchResult, failureReports, judgement, {
    search: search && { ...search, report: undefined, ok: search.report === undefined },
    unusedHandlers
  })
}

function searchCase(file: string, { report }: GuidedSearchReport): TestCase {
  const attributes = { classname: file, name: 'guided search' }
  if (report === undefined) return { attributes, result: 'passed' }
  const { guarantee = 'the same seed gives the same run', excerpt = '' } = report.failure ?? {}
  const story = report.story?.map(({ text }) => text) ?? []
  const text = [`repeat it: ${withNpxPrefix(report.repeat)}`, ...story, `violated: ${guarantee}`, excerpt].join('\n')
  return { attributes, result: 'failure', message: guarantee, text }
}

function guidedRunsOf(
  system: LoadedSystem,
  { seeds, options: runOptions }: SeedBatch<string>,
  options: SimOptions
): number {
  const replayFlag = (['strikes', 'steps', 'trace'] as const).find(name => options[name] !== undefined)
  const canTargetEvents = computeSearchBounds(system, 0, runOptions).actions.length > 0
  if (options.search === undefined)
    return replayFlag === undefined && canTargetEvents && seeds.length > 1 ? guidedRunsPerSeedDefault * seeds.length : 0
  if (options.search > 0 && replayFlag !== undefined)
    throw new Error(`--search chooses its own runs: use it without --${replayFlag}`)
  if (options.search > 0 && !canTargetEvents)
    throw new Error(
      '--search needs one of the faults kill, pause, cut, lose, duplicate and reorder: add one to --faults or to the file’s `faults`'
    )
  return options.search
}

function planBatch(file: string, options: SimOptions, isSpecified: (option: string) => boolean): SeedBatch<string> {
  for (const [name, reason] of Object.entries(builtInOnlyOptions))
    if (isSpecified(name)) throw new Error(`--${name} only applies to built-in workloads, not to ${file}: ${reason}`)
  const { seed, for: forMs, strikes, steps, trace, twice } = options
  const { seeds = ['seed', 'strikes', 'steps', 'trace'].some(isSpecified) ? 1 : seedsDefault } = options
  if (trace !== undefined && (seeds > 1 || twice > 0))
    throw new Error('--trace records one run: omit --seeds and --twice')
  if (steps === '') throw new Error('--steps is empty: copy the steps from a report, or leave the flag out')
  if (seed + seeds - 1 > seedMax) throw new Error(`the highest seed is ${seedMax}: start with a smaller --seed`)
  if (forMs !== undefined && (forMs < forMsMin || forMs > durationMsMax))
    throw new Error(
      `--for must be from ${forMsMin}ms to ${formatDuration(durationMsMax)}; to run without faults, use --faults none`
    )
  const faults = parseFaultsFlag(options.faults)
  const runOptions: RunOptions = {
    ...(forMs !== undefined && { forMs }),
    ...(faults && { faults }),
    ...(strikes && { strikes }),
    ...(steps && { steps: formatSteps(parseSteps(steps)) })
  }
  return {
    workload: file,
    seeds: Array.from({ length: seeds }, (_, index) => seed + index),
    twice: Math.min(twice, seeds),
    options: runOptions
  }
}

/** Runs the seed in the current thread, because this thread writes the trace file. */
async function runWithTrace(file: string, module: string, batch: SeedBatch<string>): Promise<SystemSearchResult> {
  const trace = new TraceFile(file, replayCommandsOf({ ...batch, seed: batch.seeds[0] as number }).repeat)
  const searchResult: SystemSearchResult = await searchSeeds(
    singleSeedRunner(trace, () => {}),
    () => module,
    [batch],
    () => {}
  )
  const failure = searchResult.batches[0]?.results[0]?.failure
  if (failure !== undefined) trace.write({ what: 'verdict', ...failure })
  trace.close()
  return searchResult
}

async function explainFailure(
  pool: SeedPool,
  module: string,
  { forMs }: LoadedSystem,
  { workload, options, result }: SeedBatch<string> & { readonly result: SystemSeedResult },
  runsMax: number,
  progress: Progress
): Promise<SystemFailureReport> {
  const original: SimCase<string> = { workload, seed: result.seed, options }
  const reportProgress = (runs: number): void =>
    progress.update(`seed ${result.seed} fails; shrinking: run ${runs} of at most ${runsMax}`)
  const sizeOf = ({ strikes }: SystemSeedResult) => ({
    strikes: strikes.flatMap(({ number }) => number || []),
    clients: 0,
    watchers: 0,
    operations: 0
  })
  // A replay with `--steps` is not shrunk again, because its steps refer to events of the exact run.
  const shrunk = result.isHung
    ? { case: original, trial: { fails: true, ...sizeOf(result) }, finalResult: result, runs: 0, isDone: false }
    : await shrinkFailure(
        pool,
        module,
        { case: original, result },
        options.steps === undefined ? runsMax : 0,
        reportProgress,
        {
          forMs,
          forMsMin,
          sizeOf
        }
      )
  const { failure, strikes, story } = shrunk.finalResult
  return {
    original,
    shrunk,
    files: [],
    failure,
    strikes,
    ...(story && { story }),
    ...replayCommandsOf(shrunk.case, shrunk.finalResult)
  }
}
