// Decides the steps of an advance, on both hosts. A step is one of two operations.
//
// - All clocks move together, up to the next timer of any actor. No component can tell that from waiting.
// - Only the time of day moves. That saves the heartbeats, renewals and pings, which are most of the cost. It is for
//   the rest of a long advance, while the cluster is healthy and idle, and so has no timeout or retry that matters.
//
// Time that passes between the steps counts too, so an advance ends even if its host never gets to take a step.

import { longRetryMs, type StepLimits, timerLengthsMs } from './step-limits.js'

export interface Step {
  readonly moves: 'allClocks' | 'timeOfDay'
  readonly byMs: number
}

/** A cluster at a moment when no actor has work. */
interface IdleCluster {
  readonly clusterMs: number
  /** The time on the monotonic clock of `threads`. */
  readonly monotonicMs: number
  readonly threads: readonly StepLimits[]
  /** This number changes with each write that is not routine. */
  readonly writes: number
  readonly faults: FaultSummary
}

export interface FaultSummary {
  readonly isAnyActive: boolean
  /** The cluster time at which a fault last began or ended. */
  readonly changedAtMs: number
}

/** The state of an advance. It is plain data, so that a series of calls can pass it on. */
export interface AdvancePlan {
  readonly fromMs: number
  readonly untilMs: number
  /** The cluster time at which an object last changed, or an actor started or exited. */
  readonly changedAtMs: number
  /** The cluster time at which something last waited for a timeout or a retry. */
  readonly waitedAtMs: number
  readonly writes: number
  readonly incarnations: number
  /** When only the time of day last moved, on the monotonic clock. */
  readonly jumpedAtMs: number | undefined
}

/** The default interval of the store's heartbeats. A shorter one is a timer like any other, and so ends a step. */
const stepMsMax = 100
/** A shorter advance moves all clocks from start to end. */
const longAdvanceMsMin = 6 * 60_000
/** Within this time, every component asks its peers something, and so finds out whether they are silent. */
const calmMsMin = 60_000
/** With the default settings, a dead node's pods and volumes have moved by then. */
const faultEffectsMs = 15 * 60_000
/** All clocks move at the end, so that the leaders' Leases are fresh. */
const endingMs = 5_000
/** A request that takes longer is stuck or throttled. */
const requestMsMax = 1_000
/** All clocks move for the short waits that a jump causes, but at most for this long, because polls never end. */
const aftermathMsMax = 2_000
/** In an advance of up to this length, every timer of the time of day keeps its period. */
const preciseAdvanceMsMax = 3_600_000
export const preciseJumpMs = 1_000
const jumpsMin = 100

/** These resources are written even in an idle cluster, by heartbeats and by reports of other work. */
export const isRoutineResource = (resource: string): boolean =>
  resource === 'leases' || resource === 'events' || resource === 'nodes'

export const planAdvance = (fromMs: number, byMs: number): AdvancePlan => ({
  fromMs,
  untilMs: fromMs + byMs,
  changedAtMs: fromMs,
  waitedAtMs: fromMs,
  writes: 0,
  incarnations: 0,
  jumpedAtMs: undefined
})

/** Returns the next step, and the plan for the one after it. */
export function nextStep(before: AdvancePlan, cluster: IdleCluster): { step: Step; plan: AdvancePlan } {
  const plan = observe(before, cluster)
  const remainingMs = plan.untilMs - cluster.clusterMs
  if (!mayJump(plan, cluster) || remainingMs <= endingMs) {
    const timerMs = firstOf(cluster, ({ monotonicDueMs }) => monotonicDueMs) - cluster.monotonicMs
    const byMs = Math.min(remainingMs, stepMsMax, timerMs, clusterTimerMs(cluster, 0))
    return { step: { moves: 'allClocks', byMs: Math.max(0, byMs) }, plan }
  }
  const byMs = Math.min(remainingMs - endingMs, jumpMs(plan, cluster))
  return { step: { moves: 'timeOfDay', byMs }, plan: { ...plan, jumpedAtMs: cluster.monotonicMs } }
}

/** The most that the time of day moves at once. A shorter timer fires only once in such a step. */
export function jumpMsMax({ fromMs, untilMs }: AdvancePlan): number {
  const totalMs = untilMs - fromMs
  return totalMs <= preciseAdvanceMsMax ? preciseJumpMs : totalMs / jumpsMin
}

function observe(plan: AdvancePlan, cluster: IdleCluster): AdvancePlan {
  const { clusterMs, monotonicMs, threads, writes } = cluster
  const incarnations = threads.reduce((sum, thread) => sum + thread.incarnations, 0)
  const isChanged = writes !== plan.writes || incarnations !== plan.incarnations
  const changedAtMs = isChanged ? clusterMs : plan.changedAtMs
  const isStuck = monotonicMs - firstOf(cluster, ({ requestSinceMs }) => requestSinceMs) > requestMsMax
  // A retry that has failed since the last change will fail until the next one.
  const mayRetry = clusterMs - changedAtMs < longRetryMs.max && threads.some(({ hasLongRetry }) => hasLongRetry)
  const waitedAtMs = isStuck || mayRetry ? clusterMs : plan.waitedAtMs
  return { ...plan, changedAtMs, waitedAtMs, writes, incarnations }
}

function mayJump(plan: AdvancePlan, cluster: IdleCluster): boolean {
  const { clusterMs, monotonicMs, threads, faults } = cluster
  if (plan.untilMs - plan.fromMs <= longAdvanceMsMin) return false
  if (clusterMs - Math.max(plan.changedAtMs, plan.waitedAtMs, faults.changedAtMs) < calmMsMin) return false
  if (faults.isAnyActive && clusterMs - faults.changedAtMs < faultEffectsMs) return false
  if (threads.some(({ requestSinceMs }) => Number.isFinite(requestSinceMs))) return false
  const { jumpedAtMs } = plan
  if (jumpedAtMs === undefined || monotonicMs - jumpedAtMs >= aftermathMsMax) return true
  return threads.every(({ briefSinceMs }) => briefSinceMs < jumpedAtMs)
}

/**
 * Jumps grow with the time since the last change, and end at any timer that is as long as they are. So a timer that was
 * set at that change, or that causes changes periodically, fires on time.
 */
function jumpMs(plan: AdvancePlan, cluster: IdleCluster): number {
  const limitMs = Math.min(jumpMsMax(plan), (cluster.clusterMs - plan.changedAtMs) / 2)
  const lengthIndex = timerLengthsMs.findLastIndex(lengthMs => lengthMs <= limitMs)
  const strideMs = Math.max(preciseJumpMs, timerLengthsMs[lengthIndex] as number)
  // Timers that are close together share a jump, so that thousands of probes do not take a step each.
  return Math.min(strideMs, Math.max(stepMsMax, clusterTimerMs(cluster, lengthIndex)))
}

const clusterTimerMs = (cluster: IdleCluster, lengthIndex: number): number =>
  firstOf(cluster, ({ clusterDueMs }) => clusterDueMs[lengthIndex] as number) - cluster.clusterMs

const firstOf = ({ threads }: IdleCluster, timeOf: (thread: StepLimits) => number): number =>
  threads.reduce((firstMs, thread) => Math.min(firstMs, timeOf(thread)), Number.POSITIVE_INFINITY)
