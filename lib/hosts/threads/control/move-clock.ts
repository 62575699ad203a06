// Handles the control call that advances the cluster's clock or changes its speed.

import type { Injector } from '../../../faults/index.js'
import { type AdvancePlan, type FaultSummary, planAdvance } from '../../../runtime/actor/index.js'
import { type AdvanceOutcome, scaleMax } from '../../../runtime/threads/index.js'
import type { ClusterActors } from '../read-only-cluster-views.js'
import type { AdvanceResponse, ClockParams } from './advance-clock.js'
import type { ClockFollowers } from './clock-follower-coordinator.js'

interface ClockedCluster extends ClusterActors {
  readonly followers: ClockFollowers | undefined
  readonly loadedFaults: { readonly injector: Injector; readonly lastChangeMs: number } | undefined
  beforeClockMoves(): Promise<void>
  saveMetadata(): void
}

export async function moveClock(cluster: ClockedCluster, params: ClockParams): Promise<AdvanceResponse> {
  const { runtime, followers } = cluster
  const { advanceMs = 0, jumpMs = 0, forMs = Number.POSITIVE_INFINITY, scale } = params
  if ((scale ?? 1) !== 1 && followers?.hasFollowers)
    throw new Error('a program follows the clock, so its speed cannot change: advance it instead')
  if (scale !== undefined && !(scale > 0 && scale <= scaleMax))
    throw new Error(`the scale must be above 0 and at most ${scaleMax}`)
  if (!(advanceMs >= 0))
    throw new RangeError(`cluster time never runs backwards: it cannot be advanced by ${advanceMs} ms`)
  if ((scale ?? 1) !== 1 || advanceMs > 0 || jumpMs > 0) await cluster.beforeClockMoves()
  if (scale !== undefined) await runtime.setClockScale(scale)
  if (jumpMs > 0) await runtime.jumpTimeOfDay(jumpMs)
  const start = params.plan ?? planAdvance(runtime.clock.nowMs(), advanceMs)
  const { plan, skippedMs } = await advance(cluster, start, forMs)
  cluster.saveMetadata()
  const nowMs = runtime.clock.nowMs()
  const remainingMs = Math.max(0, plan.untilMs - nowMs)
  return { clusterTime: new Date(nowMs).toISOString(), timeScale: runtime.clock.scale, skippedMs, plan, remainingMs }
}

async function advance(cluster: ClockedCluster, plan: AdvancePlan, forMs: number): Promise<AdvanceOutcome> {
  const { runtime, followers } = cluster
  if (plan.untilMs === plan.fromMs) return { plan, skippedMs: 0 }
  const options = { forMs, faults: () => summarizeFaults(cluster) }
  return followers?.hasFollowers ? followers.advance(plan, options) : runtime.continueAdvance(plan, options)
}

const summarizeFaults = ({ loadedFaults }: ClockedCluster): FaultSummary => ({
  isAnyActive: (loadedFaults?.injector.activeFaults.length ?? 0) > 0,
  changedAtMs: loadedFaults?.lastChangeMs ?? Number.NEGATIVE_INFINITY
})
