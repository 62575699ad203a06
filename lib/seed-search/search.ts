// Runs many seeds of the workloads in parallel. It reports the violations, the event coverage and the time spent.

import type { SeedFailure, SeedTask } from '../runtime/threads/seed-pool.js'
import { isFailing, type Judged, type RunOptions, type SeedAnswer, type WorkloadName, workloads } from '../workloads/index.js'

/** Runs seeds, either in a thread pool or in the current thread. */
export interface SeedRunner {
  runAll<R>(tasks: Iterable<SeedTask>, onResult: (result: R, task: SeedTask) => void): Promise<readonly SeedFailure[]>
}

/** The seeds to run for one workload. */
export interface Lot<Name extends string = WorkloadName> {
  readonly workload: Name
  readonly seeds: readonly number[]
  /** This many of the first seeds run a second time, possibly in another thread, to check that runs are deterministic. */
  readonly twice: number
  readonly options: RunOptions
}

export interface Crash {
  readonly seed: number
  readonly error: string
}

export interface LotFound<Name extends string = WorkloadName, Answer extends Judged = SeedAnswer> {
  readonly lot: Lot<Name>
  /** The results, sorted by seed. */
  readonly results: readonly Answer[]
  readonly crashed: readonly Crash[]
  /** The required events and faults that occurred in too few seeds. */
  readonly rare: readonly string[]
}

export interface Found<Name extends string = WorkloadName, Answer extends Judged = SeedAnswer> {
  readonly lots: readonly LotFound<Name, Answer>[]
  readonly virtualMs: number
  /** The CPU time, summed over all threads. */
  readonly processorMs: number
  readonly tookMs: number
}

export interface Done {
  readonly done: number
  readonly count: number
  readonly failing: number
  readonly last: Judged
}

const shareMin = 0.1
const eventSeedsMin = 20 // With fewer seeds, a 10% threshold means nothing.
const faultSeedsMin = 100 // Faults need more seeds, because each kind is disabled in half of the runs.
const sameGuarantee = 'the same seed gives the same run'

/** Searches the built-in workloads, and also reports the events that they exercised too rarely. */
export async function search(...asked: Parameters<typeof searchAny<WorkloadName, SeedAnswer>>): Promise<Found> {
  const found = await searchAny<WorkloadName, SeedAnswer>(...asked)
  return { ...found, lots: found.lots.map(one => ({ ...one, results: undecidedIfIdle(one.results), rare: rareOf(one.lot, one.results) })) }
}

/**
 * Marks all results as undecided if no seed had a successful write, because the checkers then had nothing to examine.
 * It is acceptable if faults prevent all writes in only some seeds.
 */
function undecidedIfIdle(results: readonly SeedAnswer[]): readonly SeedAnswer[] {
  if (results.some(result => result.acknowledged > 0 || isFailing(result))) return results
  return results.map(result => ({ ...result, unknown: nothingChecked }))
}

export const nothingChecked = 'nothing was checked, because no write succeeded'

/** Runs the seeds of all batches. Once `isStopped` returns true, it starts no more seeds and returns the results so far. */
export async function searchAny<Name extends string, Answer extends Judged>(
  runner: SeedRunner,
  moduleOf: (workload: Name) => string,
  lots: readonly Lot<Name>[],
  tell: (done: Done) => void,
  isStopped: () => boolean = () => false
): Promise<Found<Name, Answer>> {
  const startedMs = performance.now()
  const started = process.cpuUsage()
  const answers = lots.map((): Answer[] => [])
  const crashed = lots.map((): Crash[] => [])
  const tasks = interleaved(lots, moduleOf)
  function* wanted(): Generator<LotTask> {
    for (const task of tasks) {
      if (isStopped()) return
      yield task
    }
  }
  let done = 0
  let failing = 0
  const failures = await runner.runAll<Answer>(wanted(), (answer, task) => {
    answers[(task as LotTask).lot]?.push(answer)
    if (isFailing(answer)) failing++
    tell({ done: ++done, count: tasks.length, failing, last: answer })
  })
  for (const { task, error } of failures) crashed[(task as LotTask).lot]?.push({ seed: task.seed, error })
  const { user, system } = process.cpuUsage(started)
  const virtualMs = answers.flat().reduce((sum, answer) => sum + answer.virtualMs, 0)
  return {
    lots: lots.map((lot, at) => judged(lot, answers[at] ?? [], crashed[at] ?? [])),
    virtualMs,
    processorMs: (user + system) / 1000,
    tookMs: performance.now() - startedMs
  }
}

type LotTask = SeedTask & { readonly lot: number }

/** Interleaves the workloads in proportion to their seed counts, so that the finished seeds predict how long the rest will take. */
function interleaved<Name extends string>(lots: readonly Lot<Name>[], moduleOf: (workload: Name) => string): LotTask[] {
  const all = lots.flatMap(({ workload, seeds, twice, options }, lot) => {
    const own = [...seeds, ...seeds.slice(0, twice)]
    const module = moduleOf(workload)
    return own.map((seed, at) => ({ place: (at + 0.5) / own.length, task: { module, seed, lot, order: { workload, options } } }))
  })
  return all.sort((a, b) => a.place - b.place).map(({ task }) => task)
}

function judged<Name extends string, Answer extends Judged>(
  lot: Lot<Name>,
  answers: readonly Answer[],
  crashed: readonly Crash[]
): LotFound<Name, Answer> {
  const bySeed = new Map<number, Answer>()
  const results: Answer[] = []
  for (const answer of [...answers].sort((a, b) => a.seed - b.seed)) {
    const first = bySeed.get(answer.seed)
    if (first === undefined) {
      bySeed.set(answer.seed, answer)
      results.push(answer)
    } else if (first.traceHash !== answer.traceHash) {
      const violation = { guarantee: sameGuarantee, excerpt: `trace ${first.traceHash}, then ${answer.traceHash}` }
      results[results.indexOf(first)] = { ...first, violations: [...first.violations, violation] }
    }
  }
  return { lot, results, crashed: [...crashed].sort((a, b) => a.seed - b.seed), rare: [] }
}

export const isSound = ({ lots }: Found<string, Judged>): boolean =>
  lots.some(({ results }) => results.length > 0) &&
  lots.every(({ results, crashed, rare }) => crashed.length === 0 && rare.length === 0 && !results.some(isFailing))

// Coverage ------------------------------------------------------------------------------------------

/** The fraction of seeds for which `times` is above 0. */
export const shareOf = (results: readonly SeedAnswer[], times: (result: SeedAnswer) => number | undefined): number =>
  results.length === 0 ? 0 : results.filter(result => (times(result) ?? 0) > 0).length / results.length

/**
 * Returns the required events and faults that occurred too rarely. The check is skipped if the caller restricted the
 * faults, because fewer events are then expected.
 */
function rareOf({ workload, options }: Lot, results: readonly SeedAnswer[]): string[] {
  if (options.faults !== undefined || options.strikes !== undefined) return []
  const { wanted, faults } = workloads[workload]
  const rare = (names: readonly string[], seedsMin: number, of: (result: SeedAnswer) => Readonly<Record<string, number>>): string[] =>
    results.length < seedsMin ? [] : names.filter(name => shareOf(results, result => of(result)[name]) < shareMin)
  return [...rare(wanted, eventSeedsMin, ({ events }) => events), ...rare(faults, faultSeedsMin, ({ inflicted }) => inflicted)]
}

export const rareText = (name: string): string => `too rare: ${name} occurs in less than ${100 * shareMin} % of seeds`
