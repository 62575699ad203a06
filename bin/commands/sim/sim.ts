// `kabuki sim` runs built-in workloads in the simulator, one seed or many in parallel, and shrinks the seeds that fail.

import { accessSync, constants } from 'node:fs'
import { availableParallelism } from 'node:os'
import * as path from 'node:path'
import { seedModuleUrlOf, seedPoolUrl } from '../../../lib/hosts/simulator/node/index.js'
import { formatDuration } from '../../../lib/runtime/std/index.js'
import { SeedPool } from '../../../lib/runtime/threads/seed-pool.js'
import { exitCodeOf, type Judgement } from '../../../lib/tools/findings/index.js'
import {
  type FailingCase,
  nothingCheckedMessage,
  type SearchProgress,
  type SearchResult,
  type SeedBatch,
  searchWorkloads,
  shrinkWorkloadFailure,
  writeFailureFiles
} from '../../../lib/tools/sim-command/search/index.js'
import {
  isFailing,
  type RunOptions,
  type RunVerdict,
  readWorkloadFaults,
  replayCommandOf,
  type WorkloadName,
  workloads
} from '../../../lib/tools/sim-command/workloads/index.js'
import { TraceFile } from '../../format/trace-file.js'
import { write, writeData } from '../../output.js'
import { Progress } from '../../progress.js'
import { appendSearchRecord } from './append-results-to-markdown.js'
import { judgeSearch } from './judgement.js'
import type { SimOutcome } from './junit.js'
import { singleSeedRunner } from './single-seed-runner.js'
import { type FailureReport, formatSummary } from './summary.js'

export interface SimOptions {
  readonly seed: number
  readonly seeds?: number
  readonly workload: WorkloadName | 'all'
  readonly faults: string
  readonly for?: number
  readonly strikes?: readonly number[]
  readonly search?: number
  readonly steps?: string
  readonly clients?: number
  readonly watchers?: number
  readonly operations?: number
  readonly twice: number
  readonly shrink: number
  readonly jobs?: number
  readonly out: string
  readonly trace?: string
  readonly record?: string
  readonly junit?: string
  readonly output: 'text' | 'json'
}

export const workloadNames: readonly string[] = [...Object.keys(workloads), 'all']

/** Each workload's share of the seeds in `--workload all`. A cluster seed takes ten times as long as a store seed. */
const shares: Readonly<Record<WorkloadName, number>> = {
  kv: 0.2,
  txn: 0.2,
  watch: 0.15,
  membership: 0.1,
  lease: 0.1,
  auth: 0.05,
  kubernetes: 0.2
}
export const shrunkSeedsMax = 3 // Only this many failing seeds are shrunk; the others are usually similar.
const moduleOf = (workload: WorkloadName): string => seedModuleUrlOf(workloads[workload].scope)

export async function sim(options: SimOptions): Promise<SimOutcome> {
  // Fail before a search that may take hours.
  if (options.record !== undefined) accessSync(path.dirname(options.record), constants.W_OK)
  const progress = new Progress()
  const batches = planBatches(options)
  const trace = options.trace === undefined ? undefined : openTrace(options.trace, batches)
  let pool: SeedPool | undefined
  const getPool = (): SeedPool => {
    pool ??= new SeedPool({ threads: options.jobs ?? availableParallelism(), worker: seedPoolUrl })
    return pool
  }
  try {
    const searchResult = await runSearch(batches, getPool, progress, trace)
    if (trace !== undefined) closeTrace(trace, searchResult)
    const failureReports = await shrinkFailures(getPool, options, searchResult, progress)
    progress.end()
    const judgement = judgeSearch(searchResult, failureReports, replayCommandOf)
    if (options.output === 'json') writeData(formatSearchJson(searchResult, failureReports, judgement))
    else write(formatSummary(searchResult, failureReports))
    if (options.record !== undefined) appendSearchRecord(options.record, searchResult, failureReports, Date.now())
    process.exitCode = exitCodeOf(judgement.result)
    return { searchResult, failureReports, commandOf: replayCommandOf }
  } finally {
    await pool?.close()
  }
}

function runSearch(
  batches: readonly SeedBatch[],
  getPool: () => SeedPool,
  progress: Progress,
  trace: TraceFile | undefined
): Promise<SearchResult> {
  const first = batches[0] as SeedBatch
  if (batches.length === 1 && first.seeds.length === 1 && first.twice === 0) {
    const totalMs = first.options.forMs ?? workloads[first.workload].forMs
    const reportProgress = (virtualMs: number): void =>
      progress.update(`seed ${first.seeds[0]}: ${formatDuration(virtualMs)} of ${formatDuration(totalMs)}`)
    return searchWorkloads(singleSeedRunner(trace, reportProgress), moduleOf, batches, () => {})
  }
  const { reportProgress, isStopped } = trackSearchProgress(progress)
  const announced = new Set<string>()
  const onSeed = (done: SearchProgress): void => {
    for (const { guarantee } of done.last.violations) {
      if (!announced.has(guarantee)) progress.notice(`found: seed ${done.last.seed} violates "${guarantee}"`)
      announced.add(guarantee)
    }
    reportProgress(done)
  }
  return searchWorkloads(getPool(), moduleOf, batches, onSeed, isStopped)
}

/** Reports a search's progress. The first Ctrl-C stops the search and keeps its results; the second exits. */
export function trackSearchProgress(progress: Progress): {
  readonly reportProgress: (done: SearchProgress, otherWorkMs?: number) => void
  readonly isStopped: () => boolean
} {
  const startedMs = performance.now()
  let stopped = false
  process.once('SIGINT', () => {
    stopped = true
  })
  const reportProgress = ({ done, count, failing }: SearchProgress, otherWorkMs = 0): void => {
    const remainingMs = ((performance.now() - startedMs - otherWorkMs) / done) * (count - done)
    progress.update(
      `${done} of ${count} seeds, ${failing === 0 ? 'none' : failing} failing, ${formatDuration(remainingMs)} left`
    )
  }
  return { reportProgress, isStopped: () => stopped }
}

function openTrace(file: string, batches: readonly SeedBatch[]): TraceFile {
  const [first] = batches as readonly [SeedBatch]
  const [seed = 0] = first.seeds
  if (batches.length > 1 || first.seeds.length > 1 || first.twice > 0)
    throw new Error('--trace records one run: omit --seeds, --twice and --workload all')
  return new TraceFile(file, replayCommandOf({ workload: first.workload, seed, options: first.options }))
}

function closeTrace(trace: TraceFile, { batches }: SearchResult): void {
  for (const { virtualMs, violations } of batches.flatMap(({ results }) => results)) {
    const atUs = Math.round(virtualMs * 1000)
    for (const { guarantee, excerpt } of violations) trace.write({ what: 'verdict', atUs, guarantee, excerpt })
  }
  trace.close()
}

function planBatches(options: SimOptions): SeedBatch[] {
  const { workload, seeds = 1, seed, twice } = options
  const names = workload === 'all' ? (Object.keys(workloads) as WorkloadName[]) : [workload]
  return names.map(name => {
    const share = workload === 'all' ? shares[name] : 1
    const count = Math.max(1, Math.round(seeds * share))
    return {
      workload: name,
      seeds: Array.from({ length: count }, (_, index) => seed + index),
      twice: Math.min(count, Math.round(twice * share)),
      options: runOptionsOf(name, options)
    }
  })
}

function runOptionsOf(
  workload: WorkloadName,
  { faults, for: forMs, strikes, clients, watchers, operations }: SimOptions
): RunOptions {
  return {
    ...(forMs === undefined ? {} : { forMs }),
    ...(faults === 'all' ? {} : { faults: faultsOf(workload, faults) }),
    ...(strikes === undefined ? {} : { strikes }),
    ...(clients === undefined ? {} : { clients }),
    ...(watchers === undefined ? {} : { watchers }),
    ...(operations === undefined ? {} : { operations })
  }
}

const faultsOf = (workload: WorkloadName, text: string): readonly string[] =>
  text === 'none' ? [] : readWorkloadFaults(workloads[workload], text)

async function shrinkFailures(
  getPool: () => SeedPool,
  options: SimOptions,
  { batches }: SearchResult,
  progress: Progress
): Promise<FailureReport[]> {
  const failing: FailingCase[] = batches.flatMap(({ batch: { workload, options: runOptions }, results }) =>
    results
      .filter(result => isFailing(result) && result.unknown !== nothingCheckedMessage)
      .map(result => ({ case: { workload, seed: result.seed, options: runOptions }, result }))
  )
  const failureReports: FailureReport[] = []
  for (const failure of failing.slice(0, shrunkSeedsMax)) {
    const minimized = await shrinkWorkloadFailure(
      getPool(),
      moduleOf(failure.case.workload),
      failure,
      options.shrink,
      runs =>
        progress.update(
          `seed ${failure.case.seed} of ${failure.case.workload} fails; shrinking: run ${runs} of at most ${options.shrink}`
        )
    )
    failureReports.push({
      original: failure.case,
      shrunk: minimized,
      files: writeFailureFiles(options.out, minimized.case, minimized.finalResult)
    })
  }
  return failureReports
}

export function formatSearchJson(
  searchResult: SearchResult<string, RunVerdict>,
  failureReports: readonly FailureReport<string, RunVerdict>[],
  { result, findings }: Judgement,
  extraFields: object = {}
): string {
  const { batches, virtualMs, processorMs, tookMs } = searchResult
  const workloadResults = batches.map(({ batch, results, crashed, rare }) => ({
    workload: batch.workload,
    failing: [...results.filter(isFailing).map(({ seed }) => seed), ...crashed.map(({ seed }) => seed)],
    rare,
    crashed,
    results
  }))
  const shrunkCases = failureReports.map(({ original, shrunk: { case: small, runs, isDone }, ...rest }) => ({
    original,
    small,
    runs,
    isDone,
    ...rest
  }))
  const undecided = result === 'error' ? searchResult.undecided : undefined
  return `${JSON.stringify({ ok: result === 'passed', result, undecided, findings, virtualMs, processorMs, tookMs, workloads: workloadResults, shrunk: shrunkCases, ...extraFields }, null, 2)}\n`
}
