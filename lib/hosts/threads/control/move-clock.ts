// Handles the control call that advances the cluster's clock or changes its speed.

import { fineStepMs } from '../../../runtime/actor/index.js'
import { type AdvanceOutcome, type AdvanceProgress, scaleMax } from '../../../runtime/threads/index.js'
import type { ClusterActors } from '../read-only-cluster-views.js'
import type { ClockParams, ClockResponse } from './advance-clock.js'
import type { ClockFollowers } from './clock-follower-coordinator.js'

interface ClockedCluster extends ClusterActors {
  readonly followers: ClockFollowers | undefined
  readonly loadedFaults: { readonly lastChangeMs: number } | undefined
  beforeClockMoves(): Promise<void>
  saveMetadata(): void
}

/** With the default settings, a dead node's pods and volumes have moved by then. */
const faultEffectsMs = 15 * 60_000

export async function moveClock(cluster: ClockedCluster, params: ClockParams): Promise<ClockResponse> {
  const { runtime, followers } = cluster
  const { advanceMs = 0, stepMs = fineStepMs, progress, scale } = params
  if ((scale ?? 1) !== 1 && followers?.hasFollowers)
    throw new Error('a program follows the clock, so its speed cannot change: advance it instead')
  if (scale !== undefined && !(scale > 0 && scale <= scaleMax))
    throw new Error(`the scale must be above 0 and at most ${scaleMax}`)
  if (!(stepMs > 0)) throw new Error('the clock step must be greater than 0')
  if ((scale ?? 1) !== 1 || advanceMs > 0) await cluster.beforeClockMoves()
  if (scale !== undefined) await runtime.setClockScale(scale)
  const outcome = await advance(cluster, advanceMs, { stepMs, progress })
  cluster.saveMetadata()
  const nowMs = runtime.clock.nowMs()
  const sinceFaultMs = nowMs - (cluster.loadedFaults?.lastChangeMs ?? Number.NEGATIVE_INFINITY)
  const unsettledMs = Math.ceil(Math.min(faultEffectsMs, Math.max(0, faultEffectsMs - sinceFaultMs)))
  return { clusterTime: new Date(nowMs).toISOString(), timeScale: runtime.clock.scale, unsettledMs, ...outcome }
}

async function advance(
  { runtime, followers }: ClockedCluster,
  byMs: number,
  options: { readonly stepMs: number; readonly progress: AdvanceProgress | undefined }
): Promise<AdvanceOutcome> {
  // Some controllers start after a delay, and would miss a long step.
  if (byMs > 0) await runtime.skipDelays(0)
  if (!(byMs > 0 && followers?.hasFollowers)) return runtime.advanceClock(byMs, options)
  const skipParams = { ms: byMs, stepMsMax: options.stepMs, progress: options.progress, movesTimeouts: true }
  const { stalls, progress } = await followers.skip(skipParams)
  return { stalls, progress }
}
