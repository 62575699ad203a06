// Searches a user's system for bugs. It first runs some of the seeds, then the guided search if those pass, and then
// the remaining seeds.
//
// In this order, an obvious bug is reported with the seeds that find it, and a subtle bug is reported without waiting
// for all seeds.

import { formatDuration } from '../../../lib/runtime/std/index.js'
import type { SeedPool } from '../../../lib/runtime/threads/seed-pool.js'
import { type Done, type Lot, searchAny } from '../../../lib/seed-search/index.js'
import { type GuidedResult, guidedSearch, type SystemAnswer, shrinkSteps, stagedRunner } from '../../../lib/simulation/node/index.js'
import { type LoadedSystem, rulesKept } from '../../../lib/user-actors/index.js'
import { boundsOf, type Failing } from '../../../lib/user-actors/search/index.js'
import { stepsText } from '../../../lib/user-actors/steps/index.js'
import type { Case } from '../../../lib/workloads/index.js'
import type { Progress } from '../../progress.js'
import { commandsOf, type SystemFound, type SystemTold } from './system-summary.js'

export interface Session {
  readonly pool: SeedPool
  readonly module: string
  readonly system: LoadedSystem
  readonly lot: Lot<string>
  readonly progress: Progress
  /** The handlers that have run. */
  readonly ran: Set<string>
  isStopped(): boolean
}

export interface Searched extends Omit<GuidedResult, 'failing' | 'isHung'> {
  readonly runsPlanned: number
  readonly told: SystemTold | undefined
}

interface Budget {
  readonly guidedRuns: number
  readonly shrinkRuns: number
  /** Whether the report lists every seed. If so, all seeds run even after a guided run has failed. */
  readonly listsSeeds: boolean
}

export async function searchSystem(
  session: Session,
  tell: (done: Done, otherWorkMs: number) => void,
  budget: Budget
): Promise<{ readonly found: SystemFound; readonly search: Searched | undefined }> {
  const { pool, module, lot } = session
  let search: Searched | undefined
  let [hasFailed, isOver, guidedMs] = [false, false, 0]
  const runner = stagedRunner(pool, async () => {
    if (budget.guidedRuns === 0 || hasFailed || session.isStopped()) return
    const startedMs = performance.now()
    search = await searchGuided(session, budget.guidedRuns, budget.shrinkRuns)
    guidedMs = performance.now() - startedMs
    isOver = search.told !== undefined && !budget.listsSeeds
  })
  const told = (done: Done): void => {
    hasFailed = done.failing > 0
    // Breaking an actor rule is a mistake in the code, and more seeds would only repeat it.
    isOver ||= done.last.violations[0]?.guarantee === rulesKept
    tell(done, guidedMs)
  }
  const found: SystemFound = await searchAny(
    runner,
    () => module,
    [lot],
    told,
    () => isOver || session.isStopped()
  )
  return { found: { ...found, tookMs: found.tookMs - guidedMs }, search }
}

async function searchGuided(session: Session, runsPlanned: number, shrinkRunsMax: number): Promise<Searched> {
  const { pool, module, system, lot, progress, ran } = session
  const settingOf = (textOf: (runs: number) => string) => ({
    pool,
    module,
    ran,
    options: lot.options,
    bounds: boundsOf(system, lot.seeds[0] as number, lot.options),
    isStopped(runs: number): boolean {
      if (runs % 16 === 0) progress.tell(textOf(runs))
      return session.isStopped()
    }
  })
  const startedMs = performance.now()
  const leftMs = (runs: number): number => ((performance.now() - startedMs) / Math.max(1, runs)) * (runsPlanned - runs)
  const searching = settingOf(runs => `guided search: ${runs} of ${runsPlanned} runs, none failing, ${formatDuration(leftMs(runs))} left`)
  const { failing, isHung, ...counts } = await guidedSearch(searching, runsPlanned)
  if (failing === undefined) return { ...counts, runsPlanned, told: undefined }
  const shrinking = settingOf(runs => `a guided run fails; shrinking: run ${runs} of at most ${shrinkRunsMax}`)
  const { best, runs, isDone } = await shrinkSteps(shrinking, failing, isHung ? 0 : shrinkRunsMax)
  const small = caseOf(lot, best)
  const answer = await pool.run<SystemAnswer>({ module, seed: small.seed, order: { options: small.options, history: true } })
  const { failure, strikes, story } = answer
  const trial = { fails: true, strikes: best.strikes, clients: 0, watchers: 0, operations: 0 }
  const shrunk = { case: small, trial, answer, runs, isDone }
  const told = {
    original: caseOf(lot, failing),
    shrunk,
    files: [],
    failure,
    strikes,
    ...(story && { story }),
    ...commandsOf(small, answer)
  }
  return { ...counts, runsPlanned, told }
}

function caseOf({ workload, options }: Lot<string>, { seed, strikes, steps }: Failing): Case<string> {
  return { workload, seed, options: { ...options, strikes, ...(steps.length > 0 && { steps: stepsText(steps) }) } }
}
