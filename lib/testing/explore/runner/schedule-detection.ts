// Lets time pass after a step without a fault, to see what the operator creates with time alone.

import { memoizeByObject } from '../../../runtime/std/index.js'
import { findSchedule, type RecordedRun, type Schedule, usualTimerMsMax } from '../analysis/index.js'
import type { ClusterPool } from './cluster-pool.js'
import type { WorkloadStep } from './options-progress-and-result.js'
import type { SearchContext } from './run-all-plans.js'

/** Skipped time is cheap. Real time is spent only on a suspicion, and covers a schedule that runs every minute. */
const scheduleWaitMs = { skipped: 420_000, real: 65_000 }
/** A slow rollout also creates objects at even intervals, but it ends. */
const ticksNeeded = { skipped: 6, real: 3 }
/** An operator that polls makes skipping slow. One idle period gets this much real time. */
const skippingMsMax = 10_000

export interface IdleWatch {
  readonly quietMs: number
  readonly time: keyof typeof scheduleWaitMs
  /** The `performance.now()` value after which no further step begins. */
  readonly untilMs?: number
}

export interface IdleBehavior {
  readonly schedule: Schedule | undefined
  /** How long the operator was left alone after the step. */
  readonly idleMs: number
  /** The longest pause after which it went on with the step. */
  readonly silenceMs: number
}

/** Watches the operator after each of the named steps. */
export async function watchIdleOperator(
  { pool, options, signal }: Pick<SearchContext, 'pool' | 'options' | 'signal'>,
  names: readonly (string | undefined)[],
  watch: IdleWatch
): Promise<IdleBehavior> {
  const routes = options.steps.flatMap(({ name }, index) =>
    names.includes(name) ? [options.steps.slice(0, index + 1)] : []
  )
  const all = await Promise.all(routes.map(steps => watchAfter(pool, steps, watch, signal)))
  return {
    schedule: all.find(({ schedule }) => schedule)?.schedule,
    idleMs: Math.min(scheduleWaitMs[watch.time], ...all.map(({ idleMs }) => idleMs)),
    silenceMs: Math.max(0, ...all.map(({ silenceMs }) => silenceMs))
  }
}

async function watchAfter(
  pool: ClusterPool,
  steps: readonly WorkloadStep[],
  watch: IdleWatch,
  signal: AbortSignal
): Promise<IdleBehavior> {
  const { quietMs, time, untilMs = Number.POSITIVE_INFINITY } = watch
  const hasSchedule = memoizeByObject((run: RecordedRun) => findSchedule(run, ticksNeeded[time]) !== undefined)
  let idleSinceMs = Number.POSITIVE_INFINITY
  const isDone = (run: RecordedRun, idleMs: number): boolean => {
    if (idleMs < quietMs) idleSinceMs = performance.now()
    const isTooSlow = time === 'skipped' && performance.now() - idleSinceMs > skippingMsMax
    return idleMs >= quietMs && (run.steps.length <= steps.length || isTooSlow || hasSchedule(run))
  }
  const route = { steps, own: ['start', ...steps.map(({ name }) => name)], isDone }
  const { run } = await pool.run(
    () => ({ route, patienceMs: scheduleWaitMs[time], mayBegin: () => performance.now() < untilMs }),
    'first',
    signal
  )
  const last = run.steps[steps.length]
  const schedule = last && findSchedule(run, ticksNeeded[last.isAtRest ? time : 'real'])
  const hasPaused = schedule === undefined && last?.isAtRest === true && last.silenceMs <= usualTimerMsMax
  return { schedule, idleMs: last?.ms ?? 0, silenceMs: hasPaused ? last.silenceMs : 0 }
}
