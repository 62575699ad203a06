// Runs the plans of a guided search on a pool of threads, and shrinks the first failure.
//
// Results are processed in plan order, whichever thread finishes first, and plan N is chosen right after the result of
// plan N - `lagRuns`. The search therefore finds and reports the same run on any number of cores.

import type { SeedPool } from '../../../runtime/threads/seed-pool.js'
import type { RunOptions } from '../../../tools/sim-command/workloads/index.js'
import {
  type FailingRun,
  type PlanResult,
  type SearchBounds,
  type SearchPlan,
  SearchPlanner,
  Shrinker,
  toFailingRun
} from '../../../tools/user-actors/search/index.js'
import type { HandlerCoverage } from './system-seed.js'

export interface GuidedSearchOptions {
  readonly pool: Pick<SeedPool, 'run'>
  readonly module: string
  readonly options: RunOptions
  readonly bounds: SearchBounds
  /** The search adds the name of every handler that runs to this set. */
  readonly coveredHandlers: Set<string>
  /** Called after each run or batch with the number of runs so far. Return true to stop early. */
  isStopped(runs: number): boolean
}

export interface GuidedSearchResult {
  readonly runs: number
  readonly steps: number
  readonly states: number
  /** The number of states that were first reached in the last tenth of the runs. */
  readonly lateStates: number
  readonly tookMs: number
  readonly failing: FailingRun | undefined
  /** Whether the watchdog had to end the failing run. */
  readonly isHung: boolean
}

export const guidedRunsPerSeedDefault = 10
const lagRuns = 32

export async function guidedSearch(search: GuidedSearchOptions, runsMax: number): Promise<GuidedSearchResult> {
  const startedMs = performance.now()
  const planner = new SearchPlanner(search.bounds)
  const running: (readonly [SearchPlan, Promise<PlanResult>])[] = []
  let [runs, steps, isHung] = [0, 0, false]
  const firstRuns: number[] = [] // For each state, the run that first reached it.
  let failing: FailingRun | undefined
  while (runs < runsMax && failing === undefined && !search.isStopped(runs)) {
    while (running.length < lagRuns && runs + running.length < runsMax) {
      const plan = planner.next()
      const result = runPlan(search, plan)
      result.catch(() => {}) // Avoids an unhandled rejection if the run fails before it is awaited.
      running.push([plan, result])
    }
    const [plan, pending] = running.shift() as (typeof running)[number]
    const result = await pending
    planner.recordResult(result)
    runs++
    while (firstRuns.length < planner.states.size) firstRuns.push(runs)
    steps += result.taken.length
    isHung = result.isHung
    failing = result.failure && toFailingRun(plan, result, result.failure)
  }
  const tookMs = performance.now() - startedMs
  // The pool must not be closed while it has work.
  await Promise.allSettled(running.map(([, result]) => result))
  const states = planner.states.size
  const lateStates = firstRuns.filter(run => run > 0.9 * runs).length
  return { runs, steps, states, lateStates, tookMs, failing, isHung }
}

export async function shrinkSteps(
  search: GuidedSearchOptions,
  failing: FailingRun,
  runsMax: number
): Promise<Pick<Shrinker, 'best' | 'runs' | 'isDone'>> {
  const shrinker = new Shrinker(failing, search.bounds)
  while (!shrinker.isDone && shrinker.runs < runsMax && !search.isStopped(shrinker.runs)) {
    const plans = shrinker.next(runsMax)
    shrinker.recordResults(plans, await Promise.all(plans.map(plan => runPlan(search, plan).catch(() => undefined))))
  }
  return shrinker
}

async function runPlan(
  { pool, module, options, coveredHandlers }: GuidedSearchOptions,
  plan: SearchPlan
): Promise<PlanResult> {
  const result = await pool.run<PlanResult & HandlerCoverage>({ module, seed: plan.seed, order: { options, plan } })
  for (const handler of result.ran ?? []) coveredHandlers.add(handler)
  return result
}
