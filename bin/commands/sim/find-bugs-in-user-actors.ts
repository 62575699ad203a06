// Searches a user's system for bugs. It first runs some of the seeds, then the guided search if those pass, and then
// the remaining seeds.
//
// In this order, an obvious bug is reported with the seeds that find it, and a subtle bug is reported without waiting
// for all seeds.

import {
  type GuidedSearchResult,
  guidedSearch,
  type SystemSeedResult,
  shrinkSteps,
  stagedRunner
} from '../../../lib/hosts/simulator/node/index.js'
import { formatDuration } from '../../../lib/runtime/std/index.js'
import type { SeedPool } from '../../../lib/runtime/threads/seed-pool.js'
import {
  type SearchProgress,
  type SeedBatch,
  searchSeeds,
  stoppedMessage
} from '../../../lib/tools/sim-command/search/index.js'
import type { SimCase } from '../../../lib/tools/sim-command/workloads/index.js'
import { formatSteps } from '../../../lib/tools/user-actors/fault-steps/index.js'
import { actorRulesGuarantee, type LoadedSystem } from '../../../lib/tools/user-actors/index.js'
import { computeSearchBounds, type FailingRun } from '../../../lib/tools/user-actors/search/index.js'
import type { Progress } from '../../progress.js'
import { replayCommandsOf, type SystemFailureReport, type SystemSearchResult } from './user-actors-summary.js'

export interface SearchSession {
  readonly pool: SeedPool
  readonly module: string
  readonly system: LoadedSystem
  readonly batch: SeedBatch<string>
  readonly progress: Progress
  /** The handlers that have run. */
  readonly executedHandlers: Set<string>
  isStopped(): boolean
  onSeed(result: SystemSeedResult): void
}

export interface GuidedSearchReport extends Omit<GuidedSearchResult, 'failing' | 'isHung'> {
  readonly runsPlanned: number
  readonly report: SystemFailureReport | undefined
}

interface SearchBudget {
  readonly guidedRuns: number
  readonly shrinkRuns: number
  /** Whether the report lists every seed. If so, all seeds run even after a guided run has failed. */
  readonly listsSeeds: boolean
}

export async function searchSystem(
  session: SearchSession,
  reportProgress: (done: SearchProgress, otherWorkMs: number) => void,
  budget: SearchBudget
): Promise<{ readonly found: SystemSearchResult; readonly search: GuidedSearchReport | undefined }> {
  const { pool, module, batch } = session
  let search: GuidedSearchReport | undefined
  let [hasFailed, isOver, guidedMs] = [false, false, 0]
  const runner = stagedRunner(pool, async () => {
    if (budget.guidedRuns === 0 || hasFailed || session.isStopped()) return
    const startedMs = performance.now()
    search = await searchGuided(session, budget.guidedRuns, budget.shrinkRuns)
    guidedMs = performance.now() - startedMs
    if (search.report?.failure !== undefined && budget.listsSeeds)
      session.progress.notice(`found: a guided run violates "${search.report.failure.guarantee}"`)
    isOver = search.report !== undefined && !budget.listsSeeds
  })
  const onSeedDone = (done: SearchProgress): void => {
    session.onSeed(done.last as SystemSeedResult)
    hasFailed = done.failing > 0
    // Breaking an actor rule is a mistake in the code, and more seeds would only repeat it.
    isOver ||= done.last.violations[0]?.guarantee === actorRulesGuarantee
    reportProgress(done, guidedMs)
  }
  const searchResult: SystemSearchResult = await searchSeeds(
    runner,
    () => module,
    [batch],
    onSeedDone,
    () => isOver || session.isStopped()
  )
  const isUnfinished = search !== undefined && search.runs < search.runsPlanned && session.isStopped()
  const undecided = isUnfinished ? stoppedMessage : searchResult.undecided
  return { found: { ...searchResult, tookMs: searchResult.tookMs - guidedMs, undecided }, search }
}

async function searchGuided(
  session: SearchSession,
  runsPlanned: number,
  shrinkRunsMax: number
): Promise<GuidedSearchReport> {
  const { pool, module, system, batch, progress, executedHandlers } = session
  const searchOptionsOf = (progressText: (runs: number) => string) => ({
    pool,
    module,
    coveredHandlers: executedHandlers,
    options: batch.options,
    bounds: computeSearchBounds(system, batch.seeds[0] as number, batch.options),
    isStopped(runs: number): boolean {
      if (runs % 16 === 0) progress.update(progressText(runs))
      return session.isStopped()
    }
  })
  const startedMs = performance.now()
  const remainingMs = (runs: number): number =>
    ((performance.now() - startedMs) / Math.max(1, runs)) * (runsPlanned - runs)
  const searchOptions = searchOptionsOf(
    runs => `guided search: ${runs} of ${runsPlanned} runs, none failing, ${formatDuration(remainingMs(runs))} left`
  )
  const { failing, isHung, ...counts } = await guidedSearch(searchOptions, runsPlanned)
  if (failing === undefined) return { ...counts, runsPlanned, report: undefined }
  const shrinkOptions = searchOptionsOf(
    runs => `a guided run fails; shrinking: run ${runs} of at most ${shrinkRunsMax}`
  )
  const { best, runs, isDone } = await shrinkSteps(shrinkOptions, failing, isHung ? 0 : shrinkRunsMax)
  const shrunkCase = caseOf(batch, best)
  const result = await pool.run<SystemSeedResult>({
    module,
    seed: shrunkCase.seed,
    order: { options: shrunkCase.options, history: true }
  })
  const { failure, strikes, story } = result
  const trial = { fails: true, strikes: best.strikes, clients: 0, watchers: 0, operations: 0 }
  const shrunk = { case: shrunkCase, trial, finalResult: result, runs, isDone }
  const failureReport = {
    original: caseOf(batch, failing),
    shrunk,
    files: [],
    failure,
    strikes,
    ...(story && { story }),
    ...replayCommandsOf(shrunkCase, result)
  }
  return { ...counts, runsPlanned, report: failureReport }
}

function caseOf({ workload, options }: SeedBatch<string>, { seed, strikes, steps }: FailingRun): SimCase<string> {
  return { workload, seed, options: { ...options, strikes, ...(steps.length > 0 && { steps: formatSteps(steps) }) } }
}
