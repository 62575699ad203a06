// Runs a user's system in the simulator. It provides the actors for a simulated cluster, which the playground also
// uses, and a complete run of one seed.
//
// Guarantee: a run depends only on the seed and the injected faults, so the playground can reproduce it exactly.

import type { SimulatedClusterSpec } from '../../faults/sim/index.js'
import { SimulatedCluster } from '../../faults/sim/index.js'
import type { AnyActor } from '../../runtime/actor/index.js'
import type { LogRecord, World, WorldObserver } from '../../runtime/sim/index.js'
import { toUserFacts } from './convert-published-state-to-scalars.js'
import { generateFaultSchedule, type ScheduleOptions, type Strike, unsupportedFaultMessage } from './fault-schedule.js'
import { type FaultStep, type StepGuide, Stepper } from './fault-steps/index.js'
import { actorRulesGuarantee, RunChecker, type RunVerdict } from './run-checker.js'
import type { RunEvent } from './run-events.js'
import { decodeSavedState } from './saved-state.js'
import { actorNameOf, type LoadedSystem, restartPolicy } from './system-definition-validation.js'
import { wrapUserActor } from './user-actor-adapter.js'

/**
 * Creates the supervisor of `actors/supervisor.ts`. Callers pass it in, because that file belongs to a higher layer.
 */
export type SupervisorFactory = (find: (name: string) => AnyActor) => AnyActor

/**
 * The limit on the turns of all actors together, per second of virtual time. Without it, a system that is never idle
 * would take minutes per seed.
 */
const turnsPerSecondMax = 10_000

/** Builds the actors and machines for a simulated cluster. The result has state, so use it for one simulation only. */
export function createSimulatedActors(
  system: LoadedSystem,
  createSupervisor: SupervisorFactory,
  onEvent: (event: RunEvent) => void
): SimulatedClusterSpec {
  let timeline = { nowUs: 0 }
  let second = 0
  let turns = 0
  const checkTurnRate = (): string | undefined => {
    const now = Math.floor(timeline.nowUs / 1e6)
    turns = now === second && turns <= turnsPerSecondMax ? turns + 1 : 1
    second = now
    return turns > turnsPerSecondMax
      ? `kept the system busy: it took over ${turnsPerSecondMax} turns within a second`
      : undefined
  }
  const actors = new Map(
    system.addresses.map(address => [actorNameOf(address), wrapUserActor(system, address, { checkTurnRate })])
  )
  return {
    supervisor: createSupervisor(name => actors.get(name) as AnyActor),
    machines: system.machines,
    policy: restartPolicy,
    sendsDatagrams: true,
    rejectsLateKills: true,
    resources: new Map(),
    controllersOf: () => ({ ok: true }),
    rejectionOf: unsupportedFaultMessage,
    watch(world, injector) {
      timeline = world.timeline
      world.trace.actorListener = {
        onFactsPublished: (address, facts) =>
          onEvent({ what: 'shown', atUs: timeline.nowUs, address, facts: toUserFacts(facts) }),
        onActorExited: (address, reason) => onEvent({ what: 'down', atUs: timeline.nowUs, address, reason })
      }
      world.onLog(({ atUs, address, event, fields }) => {
        if (event === 'invoked' || event === 'returned') onEvent({ what: event, atUs, address, ...fields } as RunEvent)
      })
      injector.listen(({ type, record: { fault } }) => {
        if (type !== 'began' || fault.action === 'resume') return
        if (fault.action !== 'heal' || fault.all === true)
          onEvent({ what: fault.action === 'heal' ? 'healed' : 'struck', atUs: timeline.nowUs })
      })
    }
  }
}

/**
 * Creates a stepper that injects the fault steps at their events, in a cluster that runs the user's system. Call this
 * function before the simulation starts.
 */
export function createStepper(cluster: SimulatedCluster, system: LoadedSystem, steps: readonly FaultStep[]): Stepper {
  return new Stepper(cluster, system.addresses, decodeSavedState, steps)
}

export interface SimulatedRun {
  readonly verdict: RunVerdict
  /**
   * The scheduled faults that were injected. A fault is left out if it was rejected, for example because its target was
   * already down.
   */
  readonly strikes: readonly Strike[]
  /** This is undefined if the run has neither fault steps nor a guide that chooses them. */
  readonly stepper: Stepper | undefined
  readonly endUs: number
  readonly traceHash: string
}

export interface SimulateOptions extends ScheduleOptions {
  readonly steps?: readonly FaultStep[] | undefined
  readonly createGuide?: (stepper: Stepper, world: World) => StepGuide
  /** The time at which to end the run early. The `eventually` conditions may then go unchecked. */
  readonly endUs?: number | undefined
  readonly observer?: WorldObserver | undefined
  readonly onLog?: ((record: LogRecord) => void) | undefined
  /** Runs the simulation as `runUntil` does. Returns an error message if it had to abort a turn that hung. */
  readonly runWithWatchdog?: (world: World, isOver: () => boolean, untilMs: number) => string | undefined
}

/** Runs one seed. The run stops at the first violated invariant or rule. */
export function simulate(
  system: LoadedSystem,
  createSupervisor: SupervisorFactory,
  seed: number,
  options: SimulateOptions = {}
): SimulatedRun {
  const { steps = [], createGuide, endUs: lastUs = Number.POSITIVE_INFINITY } = options
  const {
    observer,
    onLog,
    runWithWatchdog = (world, isOver, untilMs) => void world.runUntil(isOver, untilMs)
  } = options
  const checker = new RunChecker(system)
  const cluster = new SimulatedCluster({
    cast: createSimulatedActors(system, createSupervisor, event => checker.handleEvent(event)),
    seed,
    ...(observer && { observer })
  })
  const { world } = cluster
  if (onLog !== undefined) world.onLog(onLog)
  const stepper = steps.length > 0 || createGuide !== undefined ? createStepper(cluster, system, steps) : undefined
  if (stepper !== undefined) stepper.guide = createGuide?.(stepper, world)
  const hasFailed = (): boolean => checker.failure !== undefined
  const failsBy = (untilUs: number): boolean => {
    const excerpt = runWithWatchdog(world, hasFailed, Math.min(untilUs, lastUs) / 1000)
    if (excerpt !== undefined)
      checker.failure ??= { atUs: world.timeline.nowUs, guarantee: actorRulesGuarantee, excerpt }
    return hasFailed()
  }
  const strikes: Strike[] = []
  for (const strike of generateFaultSchedule(system, seed, options)) {
    if (failsBy(strike.atUs) || strike.atUs > lastUs) break
    if (cluster.inject(strike.deed).value?.ok !== false) strikes.push(strike)
  }
  if (checker.failure === undefined) failsBy(world.timeline.nowUs + system.settleMs * 1000)
  const endUs = world.timeline.nowUs
  return { verdict: checker.verdict(endUs), strikes, stepper, endUs, traceHash: world.trace.hash }
}
