// The two ways in which threads let time pass quickly: an advance, whose steps the planner decides, and a jump of the
// time of day alone.

import { type AdvancePlan, type FaultSummary, nextStep } from '../../actor/index.js'
import type { ClockStepper } from './clock-stepper.js'
import type { ClusterClock } from './cluster-clock.js'
import type { IdleThread } from './step-status.js'

export interface AdvanceOptions {
  /** The call ends at this cluster time, if that is before the end of the advance. */
  readonly untilMs?: number
  /** The call ends after this much real time. */
  readonly forMs?: number
  readonly faults?: () => FaultSummary
  /** If set, the writes of programs outside the cluster do not make it busy. Its reactions to them still do. */
  readonly ignoresClients?: boolean
}

export interface AdvanceOutcome {
  /** Pass this to the call that continues the advance. */
  readonly plan: AdvancePlan
  /** How much of the time that passed was not real time. */
  readonly skippedMs: number
}

const noFaults: FaultSummary = { isAnyActive: false, changedAtMs: Number.NEGATIVE_INFINITY }
/** The wait for the consequences of the last step. They continue in real time in any case. */
const consequencesMsMax = 250
/** A jump shortens no timeout, so it waits only briefly for a busy cluster. */
const jumpWaitMsMax = 50

/** Continues an advance. */
export async function advance(
  stepper: ClockStepper,
  clock: ClusterClock,
  start: AdvancePlan,
  options: AdvanceOptions
): Promise<AdvanceOutcome> {
  const { faults = () => noFaults, ignoresClients = false } = options
  const untilMs = Math.min(start.untilMs, options.untilMs ?? start.untilMs)
  const isOutOfTime = realTimeLimit(options.forMs ?? Number.POSITIVE_INFINITY)
  const isOver = (): boolean => clock.nowMs() >= untilMs || isOutOfTime()
  let plan = start
  const takeStep = (threads: readonly IdleThread[]): void => {
    const clusterMs = clock.nowMs()
    const writesOf = (thread: IdleThread): number => thread.componentWrites + (ignoresClients ? 0 : thread.clientWrites)
    const writes = threads.reduce((sum, thread) => sum + writesOf(thread), 0)
    const next = nextStep(plan, { clusterMs, monotonicMs: stepper.monotonicMs, threads, writes, faults: faults() })
    plan = next.plan
    stepper.move({ ...next.step, byMs: Math.max(0, Math.min(next.step.byMs, untilMs - clusterMs)) })
  }
  while (!isOver()) await stepper.whenIdle(takeStep, isOver)
  stepper.end()
  if (clock.nowMs() >= untilMs) await stepper.whenIdle(() => undefined, realTimeLimit(consequencesMsMax))
  return { plan, skippedMs: stepper.movedMs }
}

/** Moves only the time of day, in steps of at most `stepMs`. */
export async function jumpTimeOfDay(stepper: ClockStepper, byMs: number, stepMs: number): Promise<void> {
  for (let remainingMs = byMs; remainingMs > 0; remainingMs -= stepMs) {
    stepper.move({ moves: 'timeOfDay', byMs: Math.min(remainingMs, stepMs) })
    await stepper.whenIdle(() => undefined, realTimeLimit(jumpWaitMsMax))
  }
}

function realTimeLimit(forMs: number): () => boolean {
  const endMs = performance.now() + forMs
  return () => performance.now() >= endMs
}
