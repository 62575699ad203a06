// Runs a user's system in the simulator, either as a cast, which the playground also uses, or as one complete run of a seed.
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

/** That of actors/supervisor.ts, which lies above this folder. */
export type SupervisorOf = (find: (name: string) => AnyActor) => AnyActor

/** Counts all actors, per second of virtual time. Without a limit, a system that is never idle would take minutes per seed. */
const turnsPerSecondMax = 10_000

/** It is good for one world. */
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

/** Aims steps at the events of a cluster whose cast is this system. Call it before the world runs. */
export function stepperOf(cluster: SimulatedCluster, system: LoadedSystem, steps: readonly Step[]): Stepper {
  return new Stepper(cluster, system.addresses, savedIn, steps)
}

export interface SimulatedRun {
  readonly verdict: Verdict
  /** Those that were done: one is refused if what it is to hit is down already. */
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
  /** Runs the world as `runUntil` does. If it had to end a turn, it answers the message about that. */
  readonly watched?: (world: World, isOver: () => boolean, untilMs: number) => string | undefined
}

/** It ends at the first broken invariant or rule. */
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
