// Records why a CronJob has missed runs. A run is missed once its starting deadline has passed, or once a later run is
// due. The reason is whatever stopped the previous sync from starting it. If no sync saw the run, the controller was
// late.

import type { Attribution } from '../../../runtime/actor/index.js'
import { type ClientContext, lastChangeOf, lastChangeOfNamed } from '../../client/index.js'
import type { CronJob } from '../../kinds/index.js'
import { formatTime, historyNameOf } from '../../object/index.js'
import type { MissedRuns } from './cron-plan.js'

/** What kept a sync from starting a run. */
export interface Obstacle extends Attribution {
  readonly reason: string
  /** Set if only a change of the CronJob can end it, so that it also explains the runs that no sync saw. */
  readonly isLasting?: true
}

interface LastSync {
  readonly atMs: number
  readonly obstacle: Obstacle | undefined
}

/** A controller that works handles a run within this time. */
const punctualMs = 2_000
const managerLease = {
  apiVersion: 'coordination.k8s.io/v1',
  kind: 'Lease',
  metadata: { namespace: 'kube-system', name: 'kube-controller-manager' }
}

/** Gives the date only if it is not today's. */
function describeTime(ms: number, nowMs: number): string {
  const [date, time] = formatTime(ms).slice(0, -1).split('T')
  return formatTime(nowMs).startsWith(date as string) ? `${time}` : `${date} ${time}`
}

/** Follows the syncs of one CronJob. */
export class RunLog {
  /** Every run up to this time has been started or recorded as missed, or belongs to an earlier schedule. */
  settledMs = 0
  readonly #ctx: ClientContext
  readonly #leadingSinceMs: number
  #lastSync: LastSync | undefined

  constructor(ctx: ClientContext, leadingSinceMs: number) {
    this.#ctx = ctx
    this.#leadingSinceMs = leadingSinceMs
  }

  settle(ms: number): void {
    this.settledMs = Math.max(this.settledMs, ms)
  }

  /** `atMs` is the time for which the sync was planned. */
  synced(atMs: number, obstacle: Obstacle | undefined): void {
    this.#lastSync = { atMs, obstacle }
  }

  /** `standing` is an obstacle that has been there since the last run started, whether or not a sync saw it. */
  recordMissed(
    cronJob: CronJob,
    { firstMs, lastMs, isPastDeadline }: MissedRuns,
    standing: Obstacle | undefined
  ): void {
    const nowMs = this.#ctx.clusterMs
    const last = describeTime(lastMs, nowMs)
    const action =
      firstMs === lastMs
        ? `missed the run of {} that was due at ${last}`
        : `missed the runs of {} that were due from ${describeTime(firstMs, nowMs)} to ${last}`
    const rule = isPastDeadline
      ? `its startingDeadlineSeconds of ${cronJob.spec.startingDeadlineSeconds} had passed`
      : 'only the latest run is started'
    const { reason, causes } = this.#findObstacle(lastMs) ?? standing ?? this.#explainLateness(cronJob, firstMs)
    this.#ctx.recordDecision(historyNameOf(cronJob), action, { reason: `${reason}, and ${rule}`, causes })
    this.settle(lastMs)
  }

  #findObstacle(dueMs: number): Obstacle | undefined {
    const { atMs = 0, obstacle } = this.#lastSync ?? {}
    return obstacle?.isLasting === true || atMs >= dueMs ? obstacle : undefined
  }

  #explainLateness(cronJob: CronJob, dueMs: number): Obstacle {
    const { clusterMs, self } = this.#ctx
    const reason = `it did not get to the CronJob until ${describeTime(clusterMs, clusterMs)}`
    // Whatever stopped the previous leader is the cause of the takeover.
    if (this.#leadingSinceMs > dueMs) return { reason, causes: [lastChangeOfNamed(managerLease)] }
    const lateMs = clusterMs - dueMs
    if (lateMs < punctualMs) return { reason, causes: [lastChangeOf(cronJob, 'spec')] }
    return { reason, causes: [{ type: 'silence', address: self, forMs: lateMs }] }
  }
}
