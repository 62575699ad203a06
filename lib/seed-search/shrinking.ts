// Tries ever smaller variants of a failing seed in parallel, up to a limit on the number of runs.

import type { SeedPool } from '../runtime/threads/seed-pool.js'
import {
  type Case,
  isFailing,
  type Judged,
  type RunResult,
  type SeedAnswer,
  type Shrinkage,
  type ShrinkLimits,
  shrink,
  type Trial,
  type WorkloadName,
  workloads
} from '../workloads/index.js'

/** Runs seeds, either in a thread pool or in the current thread. */
type Runner = Pick<SeedPool, 'threads' | 'run'>

export interface Shrunk<Name extends string = WorkloadName, Answer = SeedAnswer> extends Shrinkage<Name> {
  /** The result of rerunning the smallest case, including the clients' history. */
  readonly answer: Answer
  readonly runs: number
  /** True if shrinking ended because no smaller case fails, and false if it reached the limit on runs. */
  readonly isDone: boolean
}

/** A failing case, and the result that shows its violation. */
export interface Failing<Name extends string = WorkloadName, Answer = RunResult> {
  readonly case: Case<Name>
  readonly result: Answer
}

/** The duration limits of a workload, and a function that counts the faults, clients and operations that shrinking can remove. */
export interface Sizes<Answer> extends ShrinkLimits {
  readonly sizeOf: (answer: Answer) => Omit<Trial, 'fails'>
}

/** The failure reason of a run that the checkers could not decide, as opposed to one that violated a guarantee. */
export const undecided = 'undecided'
export const brokenOf = ({ violations, unknown }: Judged): readonly string[] => [
  ...violations.map(({ guarantee }) => guarantee),
  ...(unknown === undefined ? [] : [undecided])
]

/** Shrinks a failure of a built-in workload. */
export function shrunk(
  pool: Runner,
  module: string,
  failing: Failing,
  runsMax: number,
  tell: (runs: number, best: Case) => void
): Promise<Shrunk> {
  const { forMs, forMsMin } = workloads[failing.case.workload]
  const sizeOf = ({ strikes, clients, watchers, operations }: RunResult): Omit<Trial, 'fails'> => ({
    strikes: strikes.map(({ number }) => number),
    clients,
    watchers,
    operations
  })
  return shrunkAny<WorkloadName, SeedAnswer>(pool, module, failing, runsMax, tell, { forMs, forMsMin, sizeOf })
}

export async function shrunkAny<Name extends string, Answer extends Judged>(
  pool: Runner,
  module: string,
  failing: Failing<Name, Answer>,
  runsMax: number,
  tell: (runs: number, best: Case<Name>) => void,
  sizes: Sizes<Answer>
): Promise<Shrunk<Name, Answer>> {
  const broken = brokenOf(failing.result)[0] as string
  const trialOf = (result: Answer): Trial => ({ fails: isFailing(result) && brokenOf(result).includes(broken), ...sizes.sizeOf(result) })
  // A run that throws has hit a different problem, so it does not count as reproducing this failure.
  const attempt = ({ workload, seed, options }: Case<Name>): Promise<Trial> =>
    pool.run<Answer>({ module, seed, order: { workload, options } }).then(trialOf, () => none)
  const trying = shrink(failing.case, trialOf(failing.result), sizes)
  let runs = 0
  let best: Shrinkage<Name> = { case: failing.case, trial: trialOf(failing.result) }
  let next = trying.next()
  while (next.done !== true && runs < runsMax) {
    const trials: Trial[] = next.value.map(() => none)
    // Run one case per thread at a time. The cases are sorted smallest first, so the rest can be skipped once one fails.
    for (let from = 0; from < next.value.length && runs < runsMax; from += pool.threads) {
      const cases = next.value.slice(from, from + pool.threads)
      const got = await Promise.all(cases.map(attempt))
      got.forEach((trial, at) => {
        trials[from + at] = trial
      })
      runs += cases.length
      const at = got.findIndex(({ fails }) => fails)
      if (at < 0) continue
      best = { case: cases[at] as Case<Name>, trial: got[at] as Trial }
      break
    }
    tell(runs, best.case)
    next = trying.next(trials)
  }
  const order = { workload: best.case.workload, options: best.case.options, history: true }
  const answer = await pool.run<Answer>({ module, seed: best.case.seed, order })
  return { ...best, answer, runs, isDone: next.done === true }
}

const none: Trial = { fails: false, strikes: [], clients: 0, watchers: 0, operations: 0 }
