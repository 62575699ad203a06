// Advances the cluster's clock in a series of short calls, so that the caller can report progress and stop.

import type { AdvancePlan } from '../../../runtime/actor/index.js'

export interface ClockParams {
  /** Starts an advance. */
  readonly advanceMs?: number
  /** Continues the advance whose last response had this plan. */
  readonly plan?: AdvancePlan
  /** The real time after which the call returns, even if the advance has not ended. */
  readonly forMs?: number
  /** Moves only the time of day, in one step. The soak benchmark needs that, because its cluster is never idle. */
  readonly jumpMs?: number
  readonly scale?: number
}

export interface ClockResponse {
  readonly clusterTime: string
  readonly timeScale: number
}

export interface AdvanceResult extends ClockResponse {
  /** How much of the time that passed was not real time. */
  readonly skippedMs: number
}

export interface AdvanceResponse extends AdvanceResult {
  readonly plan: AdvancePlan
  readonly remainingMs: number
}

/** Each call wakes every thread and saves the time. */
const callMs = 400

/** If `onProgress` returns false, the advance stops at the time reached so far. */
export async function advanceClockInSteps(
  callCluster: (params: ClockParams) => Promise<unknown>,
  advanceMs: number,
  onProgress: (doneMs: number) => boolean = () => true
): Promise<AdvanceResult> {
  let skippedMs = 0
  for (let params: ClockParams = { advanceMs }; ;) {
    const response = (await callCluster({ ...params, forMs: callMs })) as AdvanceResponse
    const { clusterTime, timeScale, plan, remainingMs } = response
    skippedMs += response.skippedMs
    if (!onProgress(Math.floor(advanceMs - remainingMs)) || remainingMs <= 0)
      return { clusterTime, timeScale, skippedMs: Math.round(skippedMs) }
    params = { plan }
  }
}
