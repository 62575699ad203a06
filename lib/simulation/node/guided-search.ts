// Runs the plans of a guided search on a pool of threads, and shrinks the first failure.
//
// Results are processed in plan order, whichever thread finishes first, and plan N is chosen right after the result of
// plan N - `lagRuns`. The search therefore finds and reports the same run on any number of cores.

import type { SeedPool } from '../../runtime/threads/seed-pool.js'
import { type Bounds, type Failing, failingOf, type Plan, Planner, type PlanResult, Shrinker } from '../../user-actors/search/index.js'
import type { RunOptions } from '../../workloads/index.js'
import type { Ran } from './system-seed.js'

export interface GuidedSetting {
  readonly pool: Pick<SeedPool, 'run'>
  readonly module: string
  readonly options: RunOptions
  readonly bounds: Bounds
  /** The search adds the name of every handler that runs to this set. */
  readonly ran: Set<string>
  /** Called after each run or batch with the number of runs so far. Return true to stop early. */
  isStopped(runs: number): boolean
}

export interface GuidedResult {
  readonly runs: number
  readonly steps: number
  readonly states: number
  /** The number of states that were first reached in the last tenth of the runs. */
  readonly lateStates: number
  readonly tookMs: number
  readonly failing: Failing | undefined
  /** Whether the watchdog had to end the failing run. */
  readonly isHung: boolean
}

export const guidedRunsPerSeed = 10
const lagRuns = 32

export async function guidedSearch(setting: GuidedSetting, runsMax: number): Promise<GuidedResult> {
  const startedMs = performance.now()
  const planner = new Planner(setting.bounds)
  const running: (readonly [Plan, Promise<PlanResult>])[] = []
  let [runs, steps, isHung] = [0, 0, false]
  const firstRuns: number[] = [] // For each state, the run that first reached it.
  let failing: Failing | undefined
  while (runs < runsMax && failing === undefined && !setting.isStopped(runs)) {
    while (running.length < lagRuns && runs + running.length < runsMax) {
      const plan = planner.next()
      const result = runPlan(setting, plan)
      result.catch(() => {}) // Avoids an unhandled rejection if the run fails before it is awaited.
      running.push([plan, result])
    }
    const [plan, pending] = running.shift() as (typeof running)[number]
    const result = await pending
    planner.hear(result)
    runs++
    while (firstRuns.length < planner.states.size) firstRuns.push(runs)
    steps += result.taken.length
    isHung = result.isHung
    failing = result.failure && failingOf(plan, result, result.failure)
  }
  const tookMs = performance.now() - startedMs
  // The pool must not be closed while it has work.
  await Promise.allSettled(running.map(([, result]) => result))
  const states = planner.states.size
  const lateStates = firstRuns.filter(run => run > 0.9 * runs).length
  return { runs, steps, states, lateStates, tookMs, failing, isHung }
}

export async function shrinkSteps(
  setting: GuidedSetting,
  failing: Failing,
  runsMax: number
): Promise<Pick<Shrinker, 'best' | 'runs' | 'isDone'>> {
  const shrinker = new Shrinker(failing, setting.bounds)
  while (!shrinker.isDone && shrinker.runs < runsMax && !setting.isStopped(shrinker.runs)) {
    const plans = shrinker.next(runsMax)
    shrinker.hear(plans, await Promise.all(plans.map(plan => runPlan(setting, plan).catch(() => undefined))))
  }
  return shrinker
}

async function runPlan({ pool, module, options, ran }: GuidedSetting, plan: Plan): Promise<PlanResult> {
  const result = await pool.run<PlanResult & Ran>({ module, seed: plan.seed, order: { options, plan } })
  for (const handler of result.ran ?? []) ran.add(handler)
  return result
}
