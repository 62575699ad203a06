// Lets time pass after a step without a fault, to see what the operator creates with time alone.

import { findSchedule, type RecordedRun, type Schedule } from '../analysis/index.js'
import type { ClusterPool } from './cluster-pool.js'
import type { WorkloadStep } from './options-progress-and-result.js'

/** Skipped time is cheap. Real time is spent only on a suspicion, and covers a schedule that runs every minute. */
export const scheduleWaitMs = { skipped: 420_000, real: 65_000 }
/** A slow rollout also creates objects at even intervals, but it ends. */
const ticksNeeded = { skipped: 6, real: 3 }

export async function detectSchedule(
  pool: ClusterPool,
  steps: readonly WorkloadStep[],
  { quietMs, time }: { readonly quietMs: number; readonly time: keyof typeof scheduleWaitMs },
  signal: AbortSignal
): Promise<Schedule | undefined> {
  const isDone = (run: RecordedRun, idleMs: number): boolean =>
    idleMs >= quietMs && (run.steps.length <= steps.length || findSchedule(run, ticksNeeded[time]) !== undefined)
  const route = { steps, own: ['start', ...steps.map(({ name }) => name)], isDone }
  const { run } = await pool.run(() => ({ route, patienceMs: scheduleWaitMs[time] }), 'first', signal)
  return findSchedule(run, ticksNeeded[run.steps.at(-1)?.isAtRest === false ? 'real' : time])
}
