// Runs a user's system in the simulator. It provides the actors for a simulated cluster, which the playground also
// uses, and a complete run of one seed.
//
// Guarantee: a run depends only on the seed and the injected faults, so the playground can reproduce it exactly.

import type { SimulatedCast } from '../faults/sim/index.js'
import { SimulatedCluster } from '../faults/sim/index.js'
import type { AnyActor } from '../runtime/actor/index.js'
import type { LogRecord, Onlooker, World } from '../runtime/sim/index.js'
import { actorOf } from './adapter.js'
import { Judge, rulesKept, type Verdict } from './judge.js'
import { actorNameOf, type LoadedSystem, restartPolicy } from './loaded-system.js'
import type { RunEvent } from './run.js'
import { savedIn } from './saves.js'
import { faultRefusal, type ScheduleOptions, type Strike, scheduleOf } from './schedule.js'
import { shownOf } from './shown.js'
import { type Guide, type Step, Stepper } from './steps/index.js'

/** Creates the supervisor of `actors/supervisor.ts`. Callers pass it in, because that file belongs to a higher layer. */
export type SupervisorOf = (find: (name: string) => AnyActor) => AnyActor

/**
 * The limit on the turns of all actors together, per second of virtual time. Without it, a system that is never idle
 * would take minutes per seed.
 */
const turnsPerSecondMax = 10_000

/** Builds the actors and machines for a simulated cluster. The result has state, so use it for one simulation only. */
export function castOf(system: LoadedSystem, supervisorOf: SupervisorOf, hear: (event: RunEvent) => void): SimulatedCast {
  let timeline = { nowUs: 0 }
  let second = 0
  let turns = 0
  const restlessness = (): string | undefined => {
    const now = Math.floor(timeline.nowUs / 1e6)
    turns = now === second && turns <= turnsPerSecondMax ? turns + 1 : 1
    second = now
    return turns > turnsPerSecondMax ? `kept the system busy: it took over ${turnsPerSecondMax} turns within a second` : undefined
  }
  const actors = new Map(system.addresses.map(address => [actorNameOf(address), actorOf(system, address, { restlessness })]))
  return {
    supervisor: supervisorOf(name => actors.get(name) as AnyActor),
    machines: system.machines,
    policy: restartPolicy,
    resources: new Map(),
    controllersOf: () => ({ ok: true }),
    refusalOf: faultRefusal,
    watch(world, injector) {
      timeline = world.timeline
      world.trace.witness = {
        shown: (address, facts) => hear({ what: 'shown', atUs: timeline.nowUs, address, facts: shownOf(facts) }),
        ended: (address, reason) => hear({ what: 'down', atUs: timeline.nowUs, address, reason })
      }
      world.onLog(({ atUs, address, event, fields }) => {
        if (event === 'invoked' || event === 'returned') hear({ what: event, atUs, address, ...fields } as RunEvent)
      })
      injector.listen(({ type, record: { fault } }) => {
        if (type !== 'began' || fault.action === 'resume') return
        if (fault.action !== 'heal' || fault.all === true)
          hear({ what: fault.action === 'heal' ? 'healed' : 'struck', atUs: timeline.nowUs })
      })
    }
  }
}

/** Creates a stepper that applies `steps` to the events of a cluster that runs this system. Call it before the simulation starts. */
export function stepperOf(cluster: SimulatedCluster, system: LoadedSystem, steps: readonly Step[]): Stepper {
  return new Stepper(cluster, system.addresses, savedIn, steps)
}

export interface SimulatedRun {
  readonly verdict: Verdict
  /** The faults that were injected. A scheduled fault is rejected if its target is already down. */
  readonly strikes: readonly Strike[]
  /** Undefined if the run has neither steps nor a guide. */
  readonly stepper: Stepper | undefined
  readonly endUs: number
  readonly traceHash: string
}

export interface SimulateOptions extends ScheduleOptions {
  readonly steps?: readonly Step[] | undefined
  readonly guideOf?: (stepper: Stepper, world: World) => Guide
  /** Ends the run early, so that `eventually` may not be checked. */
  readonly endUs?: number | undefined
  readonly onlooker?: Onlooker | undefined
  readonly logged?: ((record: LogRecord) => void) | undefined
  /** Runs the simulation as `runUntil` does. Returns an error message if it had to abort a turn that hung. */
  readonly watched?: (world: World, isOver: () => boolean, untilMs: number) => string | undefined
}

/** Runs one seed. The run stops at the first violated invariant or rule. */
export function simulate(system: LoadedSystem, supervisorOf: SupervisorOf, seed: number, options: SimulateOptions = {}): SimulatedRun {
  const { steps = [], guideOf, endUs: lastUs = Number.POSITIVE_INFINITY } = options
  const { onlooker, logged, watched = (world, isOver, untilMs) => void world.runUntil(isOver, untilMs) } = options
  const judge = new Judge(system)
  const cluster = new SimulatedCluster({
    cast: castOf(system, supervisorOf, event => judge.hear(event)),
    seed,
    ...(onlooker && { onlooker })
  })
  const { world } = cluster
  if (logged !== undefined) world.onLog(logged)
  const stepper = steps.length > 0 || guideOf !== undefined ? stepperOf(cluster, system, steps) : undefined
  if (stepper !== undefined) stepper.guide = guideOf?.(stepper, world)
  const hasFailed = (): boolean => judge.failure !== undefined
  const failsBy = (untilUs: number): boolean => {
    const excerpt = watched(world, hasFailed, Math.min(untilUs, lastUs) / 1000)
    if (excerpt !== undefined) judge.failure ??= { atUs: world.timeline.nowUs, guarantee: rulesKept, excerpt }
    return hasFailed()
  }
  const strikes: Strike[] = []
  for (const strike of scheduleOf(system, seed, options)) {
    if (failsBy(strike.atUs) || strike.atUs > lastUs) break
    if (cluster.inject(strike.deed).value?.ok !== false) strikes.push(strike)
  }
  if (judge.failure === undefined) failsBy(world.timeline.nowUs + system.settleMs * 1000)
  const endUs = world.timeline.nowUs
  return { verdict: judge.verdict(endUs), strikes, stepper, endUs, traceHash: world.trace.hash }
}
