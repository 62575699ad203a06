// Runs many seeds of the workloads in parallel. It reports the violations, the event coverage and the time spent.

import type { SeedFailure, SeedTask } from '../../../runtime/threads/seed-pool.js'
import {
  isFailing,
  type RunOptions,
  type RunVerdict,
  type SeedResponse,
  type WorkloadName,
  workloads
} from '../workloads/index.js'

/** Runs seeds, either in a thread pool or in the current thread. */
export interface SeedRunner {
  runAll<R>(tasks: Iterable<SeedTask>, onResult: (result: R, task: SeedTask) => void): Promise<readonly SeedFailure[]>
}

/** The seeds to run for one workload. */
export interface SeedBatch<Name extends string = WorkloadName> {
  readonly workload: Name
  readonly seeds: readonly number[]
  /**
   * This many of the first seeds run a second time, possibly in another thread, to check that runs are deterministic.
   */
  readonly twice: number
  readonly options: RunOptions
}

export interface SeedCrash {
  readonly seed: number
  readonly error: string
}

export interface BatchResult<Name extends string = WorkloadName, Result extends RunVerdict = SeedResponse> {
  readonly batch: SeedBatch<Name>
  /** The results, sorted by seed. */
  readonly results: readonly Result[]
  readonly crashed: readonly SeedCrash[]
  /** The required events and faults that occurred in too few seeds. */
  readonly rare: readonly string[]
}

export interface SearchResult<Name extends string = WorkloadName, Result extends RunVerdict = SeedResponse> {
  readonly batches: readonly BatchResult<Name, Result>[]
  readonly virtualMs: number
  /** The CPU time, summed over all threads. */
  readonly processorMs: number
  readonly tookMs: number
  /** The reason why the search cannot pass, even if each of its seeds did. */
  readonly undecided?: string | undefined
}

export interface SearchProgress {
  readonly done: number
  readonly count: number
  readonly failing: number
  readonly last: RunVerdict
}

const coverageShareMin = 0.1
const eventSeedsMin = 20 // With fewer seeds, a 10% threshold means nothing.
const faultSeedsMin = 100 // Faults need more seeds, because each kind is disabled in half of the runs.
const determinismGuarantee = 'the same seed gives the same run'

/** Searches the built-in workloads, and also reports the events that they exercised too rarely. */
export async function searchWorkloads(
  ...args: Parameters<typeof searchSeeds<WorkloadName, SeedResponse>>
): Promise<SearchResult> {
  const searchResult = await searchSeeds<WorkloadName, SeedResponse>(...args)
  const hasFault = searchResult.batches.some(({ results }) =>
    results.some(({ inflicted }) => Object.values(inflicted).some(count => count > 0))
  )
  const needsFault = searchResult.batches.some(({ batch }) => asksForFaults(batch.options))
  return {
    ...searchResult,
    undecided: searchResult.undecided ?? (needsFault && !hasFault ? noFaultMessage : undefined),
    batches: searchResult.batches.map(batchResult => ({
      ...batchResult,
      results: undecidedIfIdle(batchResult.results),
      rare: findRareEvents(batchResult.batch, batchResult.results)
    }))
  }
}

/**
 * Marks all results as undecided if no seed failed or had a successful write, because the checkers then had nothing to
 * examine. It is acceptable if faults prevent all writes in only some seeds.
 */
function undecidedIfIdle(results: readonly SeedResponse[]): readonly SeedResponse[] {
  if (results.some(result => result.acknowledged > 0 || isFailing(result))) return results
  return results.map(result => ({ ...result, unknown: nothingCheckedMessage }))
}

export const nothingCheckedMessage = 'nothing was checked, because no write succeeded'
export const noFaultMessage = 'no fault was injected. Try a longer --for or another --seed, or pass --faults none'
export const stoppedMessage = 'the search stopped early. To get a verdict sooner, pass fewer --seeds'

/** Only a run with `--faults none` or `--strikes none` may pass without a fault. */
export const asksForFaults = ({ faults, strikes }: RunOptions): boolean => faults?.length !== 0 && strikes?.length !== 0

/**
 * Runs the seeds of all batches. Once `isStopped` returns true, it starts no more seeds and returns the results so far.
 */
export async function searchSeeds<Name extends string, Result extends RunVerdict>(
  runner: SeedRunner,
  moduleOf: (workload: Name) => string,
  batches: readonly SeedBatch<Name>[],
  onProgress: (done: SearchProgress) => void,
  isStopped: () => boolean = () => false
): Promise<SearchResult<Name, Result>> {
  const startedMs = performance.now()
  const cpuAtStart = process.cpuUsage()
  const runResults = batches.map((): Result[] => [])
  const crashed = batches.map((): SeedCrash[] => [])
  const tasks = interleaveTasks(batches, moduleOf)
  function* tasksUntilStopped(): Generator<BatchTask> {
    for (const task of tasks) {
      if (isStopped()) return
      yield task
    }
  }
  let done = 0
  let failing = 0
  const failures = await runner.runAll<Result>(tasksUntilStopped(), (result, task) => {
    runResults[(task as BatchTask).batch]?.push(result)
    if (isFailing(result)) failing++
    onProgress({ done: ++done, count: tasks.length, failing, last: result })
  })
  for (const { task, error } of failures) crashed[(task as BatchTask).batch]?.push({ seed: task.seed, error })
  const { user, system } = process.cpuUsage(cpuAtStart)
  const virtualMs = runResults.flat().reduce((sum, result) => sum + result.virtualMs, 0)
  return {
    batches: batches.map((batch, index) => summarizeBatch(batch, runResults[index] ?? [], crashed[index] ?? [])),
    virtualMs,
    processorMs: (user + system) / 1000,
    tookMs: performance.now() - startedMs,
    undecided: done + failures.length < tasks.length ? stoppedMessage : undefined
  }
}

type BatchTask = SeedTask & { readonly batch: number }

/**
 * Interleaves the workloads in proportion to their seed counts, so that the finished seeds predict how long the rest
 * will take.
 */
function interleaveTasks<Name extends string>(
  batches: readonly SeedBatch<Name>[],
  moduleOf: (workload: Name) => string
): BatchTask[] {
  const all = batches.flatMap(({ workload, seeds, twice: rerunCount, options }, batch) => {
    const batchSeeds = [...seeds, ...seeds.slice(0, rerunCount)]
    const module = moduleOf(workload)
    return batchSeeds.map((seed, index) => ({
      position: (index + 0.5) / batchSeeds.length,
      task: { module, seed, batch, order: { workload, options } }
    }))
  })
  return all.sort((a, b) => a.position - b.position).map(({ task }) => task)
}

function summarizeBatch<Name extends string, Result extends RunVerdict>(
  batch: SeedBatch<Name>,
  runResults: readonly Result[],
  crashed: readonly SeedCrash[]
): BatchResult<Name, Result> {
  const bySeed = new Map<number, Result>()
  const results: Result[] = []
  for (const result of runResults.toSorted((a, b) => a.seed - b.seed)) {
    const first = bySeed.get(result.seed)
    if (first === undefined) {
      bySeed.set(result.seed, result)
      results.push(result)
    } else if (first.traceHash !== result.traceHash) {
      const violation = {
        guarantee: determinismGuarantee,
        excerpt: `trace ${first.traceHash}, then ${result.traceHash}`
      }
      results[results.indexOf(first)] = { ...first, violations: [...first.violations, violation] }
    }
  }
  return { batch, results, crashed: crashed.toSorted((a, b) => a.seed - b.seed), rare: [] }
}

export const hasSearchPassed = ({ batches, undecided }: SearchResult<string, RunVerdict>): boolean =>
  undecided === undefined &&
  batches.some(({ results }) => results.length > 0) &&
  batches.every(({ results, crashed, rare }) => crashed.length === 0 && rare.length === 0 && !results.some(isFailing))

// Coverage ------------------------------------------------------------------------------------------

/** The fraction of seeds for which `times` is above 0. */
export const shareOf = (
  results: readonly SeedResponse[],
  times: (result: SeedResponse) => number | undefined
): number => (results.length === 0 ? 0 : results.filter(result => (times(result) ?? 0) > 0).length / results.length)

/**
 * Returns the required events and faults that occurred too rarely. The check is skipped if the caller restricted the
 * faults, because fewer events are then expected.
 */
function findRareEvents({ workload, options }: SeedBatch, results: readonly SeedResponse[]): string[] {
  if (options.faults !== undefined || options.strikes !== undefined) return []
  const { requiredEvents, faults } = workloads[workload]
  const rare = (
    names: readonly string[],
    seedsMin: number,
    countsOf: (result: SeedResponse) => Readonly<Record<string, number>>
  ): string[] =>
    results.length < seedsMin
      ? []
      : names.filter(name => shareOf(results, result => countsOf(result)[name]) < coverageShareMin)
  return [
    ...rare(requiredEvents, eventSeedsMin, ({ events }) => events),
    ...rare(faults, faultSeedsMin, ({ inflicted }) => inflicted)
  ]
}

export const formatRareEvent = (name: string): string =>
  `too rare: ${name} occurs in less than ${100 * coverageShareMin} % of seeds`
