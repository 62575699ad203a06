// Tries ever smaller variants of a failing seed in parallel, up to a limit on the number of runs.

import type { SeedPool } from '../../../runtime/threads/seed-pool.js'
import {
  isFailing,
  type RunResult,
  type RunVerdict,
  type SeedResponse,
  type ShrinkLimits,
  type ShrinkTrial,
  type ShrunkCase,
  type SimCase,
  shrink,
  type WorkloadName,
  workloads
} from '../workloads/index.js'

/** The part of a thread pool that shrinking needs. */
type Runner = Pick<SeedPool, 'threads' | 'run'>

export interface ShrinkResult<Name extends string = WorkloadName, Result = SeedResponse> extends ShrunkCase<Name> {
  /** The result of rerunning the smallest case, including the clients' history. */
  readonly finalResult: Result
  readonly runs: number
  /** True if shrinking ended because no smaller case fails, and false if it reached the limit on runs. */
  readonly isDone: boolean
}

/** A failing case, and the result that shows its violation. */
export interface FailingCase<Name extends string = WorkloadName, Result = RunResult> {
  readonly case: SimCase<Name>
  readonly result: Result
}

/**
 * The duration limits of a workload, and a function that counts the faults, clients and operations that shrinking can
 * remove.
 */
export interface ShrinkDimensions<Result> extends ShrinkLimits {
  readonly sizeOf: (finalResult: Result) => Omit<ShrinkTrial, 'fails'>
}

/** The failure reason of a run that the checkers could not decide, as opposed to one that violated a guarantee. */
export const undecided = 'undecided'
export const failureReasonsOf = ({ violations, unknown }: RunVerdict): readonly string[] => [
  ...violations.map(({ guarantee }) => guarantee),
  ...(unknown === undefined ? [] : [undecided])
]

/** Shrinks a failure of a built-in workload. */
export function shrinkWorkloadFailure(
  pool: Runner,
  module: string,
  failing: FailingCase,
  runsMax: number,
  onProgress: (runs: number, best: SimCase) => void
): Promise<ShrinkResult> {
  const { forMs, forMsMin } = workloads[failing.case.workload]
  const sizeOf = ({ strikes, clients, watchers, operations }: RunResult): Omit<ShrinkTrial, 'fails'> => ({
    strikes: strikes.map(({ number }) => number),
    clients,
    watchers,
    operations
  })
  return shrinkFailure<WorkloadName, SeedResponse>(pool, module, failing, runsMax, onProgress, {
    forMs,
    forMsMin,
    sizeOf
  })
}

export async function shrinkFailure<Name extends string, Result extends RunVerdict>(
  pool: Runner,
  module: string,
  failing: FailingCase<Name, Result>,
  runsMax: number,
  onProgress: (runs: number, best: SimCase<Name>) => void,
  dimensions: ShrinkDimensions<Result>
): Promise<ShrinkResult<Name, Result>> {
  const failureReason = failureReasonsOf(failing.result)[0] as string
  const trialOf = (result: Result): ShrinkTrial => ({
    fails: isFailing(result) && failureReasonsOf(result).includes(failureReason),
    ...dimensions.sizeOf(result)
  })
  // A run that throws has hit a different problem, so it does not count as reproducing this failure.
  const attempt = ({ workload, seed, options }: SimCase<Name>): Promise<ShrinkTrial> =>
    pool.run<Result>({ module, seed, order: { workload, options } }).then(trialOf, () => passingTrial)
  const shrinker = shrink(failing.case, trialOf(failing.result), dimensions)
  let runs = 0
  let best: ShrunkCase<Name> = { case: failing.case, trial: trialOf(failing.result) }
  let next = shrinker.next()
  while (next.done !== true && runs < runsMax) {
    const trials: ShrinkTrial[] = next.value.map(() => passingTrial)
    // Run one case per thread at a time. The cases are sorted smallest first, so the rest can be skipped once one
    // fails.
    for (let from = 0; from < next.value.length && runs < runsMax; from += pool.threads) {
      const cases = next.value.slice(from, from + pool.threads)
      const batchTrials = await Promise.all(cases.map(attempt))
      batchTrials.forEach((trial, index) => {
        trials[from + index] = trial
      })
      runs += cases.length
      const index = batchTrials.findIndex(({ fails }) => fails)
      if (index < 0) continue
      best = { case: cases[index] as SimCase<Name>, trial: batchTrials[index] as ShrinkTrial }
      break
    }
    onProgress(runs, best.case)
    next = shrinker.next(trials)
  }
  const request = { workload: best.case.workload, options: best.case.options, history: true }
  const finalResult = await pool.run<Result>({ module, seed: best.case.seed, order: request })
  return { ...best, finalResult, runs, isDone: next.done === true }
}

const passingTrial: ShrinkTrial = { fails: false, strikes: [], clients: 0, watchers: 0, operations: 0 }
