// Computes when a pod is synced again, as upstream's `completeWork` does. A container whose back-off has ended starts
// only at such a sync.

import type { Gates } from '../feature-gates/index.js'
import type { KubeletTiming } from './timing.js'

export interface SyncSchedule {
  readonly ctx: { readonly clusterMs: number; readonly random: () => number }
  readonly timing: Pick<KubeletTiming, 'syncJitter'>
  readonly gates: Pick<Gates, 'has'>
}

const failedSyncRetryMs = 10_000
const backOffWaitMsMax = 60_000

export const withSyncJitter = ({ ctx, timing }: SyncSchedule, waitMs: number): number =>
  waitMs * (1 + timing.syncJitter * ctx.random())

export const syncRetryMs = (schedule: SyncSchedule): number => withSyncJitter(schedule, failedSyncRetryMs)

/** Returns the time of the first sync from `dueMs` on. The syncs from `fromMs` until then fail. */
export function firstSyncAfterFailures(schedule: SyncSchedule, fromMs: number, dueMs: number): number {
  let atMs = fromMs
  while (atMs < dueMs) atMs += syncRetryMs(schedule)
  return atMs
}

/** Returns the time of the sync that restarts a container, whose crash back-off ends at `dueMs`. */
export function restartAtMs(schedule: SyncSchedule, fromMs: number, dueMs: number): number {
  if (!schedule.gates.has('SyncAtEndOfCrashBackOff')) return firstSyncAfterFailures(schedule, fromMs, dueMs)
  let atMs = fromMs
  while (dueMs - atMs > backOffWaitMsMax) atMs += withSyncJitter(schedule, backOffWaitMsMax)
  return atMs + withSyncJitter(schedule, Math.max(0, dueMs - atMs))
}
