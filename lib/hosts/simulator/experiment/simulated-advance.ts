// Advances the clock of a simulated cluster, in the steps that the planner decides for threads too. To move all clocks,
// it lets virtual time pass.

import type { SimulatedCluster } from '../../../faults/sim/index.js'
import { nextStep, planAdvance, type StepLimits, shiftStepLimits } from '../../../runtime/actor/index.js'
import type { World } from '../../../runtime/sim/index.js'
import type { StoredObjects } from './stored-objects.js'

/** The messages that a jump causes have been handled by then. */
const settleMs = 20
/** The planner looks at the cluster after the timers of a step have fired. */
const stepMsMin = 1

/** Calls `onDone` with the time by which only the time of day has moved. */
export function advanceSimulatedClock(
  cluster: SimulatedCluster,
  objects: StoredObjects,
  byMs: number,
  onDone: (skippedMs: number) => void
): void {
  const { world, advancedTime } = cluster
  let plan = planAdvance(world.clusterMs, byMs)
  let skippedMs = 0
  const takeStep = (): void => {
    const { clusterMs, nowMs: monotonicMs } = world
    if (clusterMs >= plan.untilMs) return onDone(skippedMs)
    const threads = stepLimitsIn(world)
    const next = nextStep(plan, {
      clusterMs,
      monotonicMs,
      threads,
      writes: objects.writeCount,
      faults: cluster.faultSummary
    })
    const { moves, byMs } = next.step
    plan = next.plan
    if (moves === 'allClocks') return advancedTime.advance(Math.max(stepMsMin, Math.ceil(byMs)), takeStep)
    skippedMs += byMs
    world.jumpTimeOfDay(byMs)
    advancedTime.advance(settleMs, takeStep)
  }
  takeStep()
}

/** Each machine has its own monotonic clock, so the times are converted to virtual time. */
function stepLimitsIn(world: World): StepLimits[] {
  const threads = [...world.machines.values()].flatMap(machine => [...machine.threads.values()])
  return threads.flatMap(thread =>
    thread.dispatcher === undefined || thread.isPaused
      ? []
      : shiftStepLimits(thread.dispatcher.activities.stepLimits, world.nowMs - thread.nowMs())
  )
}
