// The part of a store run that exercises leases: it starts their clients and checks the results.

import { checkLeases, type LeaderFact, type LeaseHistory, type LeaseOperation, leaseEndsWithinUs } from '../../checkers/index.js'
import { type Injection, type Pending, rootMachine, type World } from '../../runtime/sim/index.js'
import { forkSeed, type Random, seededRandom } from '../../runtime/std/index.js'
import type { Running } from '../store/client.js'
import type { StoreEventName } from '../store/events.js'
import type { StorePlan } from '../store/plan.js'
import type { SideRun, SideVerdict } from '../store/side-run.js'
import { LeaseClient, type LeaseDemand, LeaseLog } from './client.js'

/** The highest rate at which a drifting clock can run (see lib/runtime/sim/nemesis.ts). */
const rateMax = 1.2001
const lookMs = 60_000
const lingerMs = 5_000 // After this time, an indeterminate operation has either taken effect or never will.

export class LeaseRun implements SideRun {
  readonly isPartial = true
  readonly #world: World
  readonly #plan: StorePlan
  readonly #demand: LeaseDemand
  readonly #log: LeaseLog
  readonly #random: Random
  readonly #running: Running

  constructor(world: World, plan: StorePlan, demand: LeaseDemand, random: Random, running: Running) {
    this.#world = world
    this.#plan = plan
    this.#demand = demand
    this.#log = new LeaseLog(world)
    this.#random = random
    this.#running = running
  }

  start(machine: string): Pending<void>[] {
    const clients: Pending<void>[] = []
    for (let at = 0; at < this.#demand.clients + this.#demand.onlookers; at++) {
      const looks = at >= this.#demand.clients
      const name = `${looks ? 'o' : 'l'}${at}`
      const client = this.#client(name)
      if (at >= this.#plan.clientsMax) continue
      clients.push(this.#world.newClient(`${machine}/${name}`).run(() => (looks ? client.watch() : client.run())))
    }
    return clients
  }

  /** Waits until every lease must have expired, and then queries all of them. */
  finish(): void {
    const ttlMs = this.#demand.ttlSecondsMax * 1000
    this.#world.run(this.#world.nowMs + lingerMs + ttlMs + leaseEndsWithinUs / 1000 + 1000)
    const looker = this.#client('looker')
    const pending = this.#world.newClient(`${rootMachine}/looker`).run(() => looker.lookAtAll())
    this.#world.runUntil(() => pending.done, this.#world.nowMs + lookMs)
  }

  judge(steadyUs: number | undefined, leaders: readonly LeaderFact[], injections: readonly Injection[]): SideVerdict {
    const leases = this.#history(steadyUs, leaders, injections)
    return { violations: checkLeases(leases), seen: { leases } }
  }

  #history(steadyUs: number | undefined, leaders: readonly LeaderFact[], injections: readonly Injection[]): LeaseHistory {
    const jumps = injections.flatMap(({ atMs, faults }) =>
      faults.flatMap(fault => (fault.fault === 'jump' ? [{ atUs: atMs * 1000, byUs: fault.byMs * 1000 }] : []))
    )
    const led = leaders.at(-1)?.atUs ?? 0
    return {
      operations: this.#log.operations,
      clocks: { rateMax, jumps },
      ...(steadyUs === undefined ? {} : { steadyUs: Math.max(steadyUs, led) })
    }
  }

  get operations(): readonly LeaseOperation[] {
    return this.#log.operations
  }

  events(leaders: readonly LeaderFact[]): Partial<Record<StoreEventName, number>> {
    const { operations } = this.#log
    const granted = new Map<number, number>()
    for (const { kind, id, outcome, returnedUs } of operations) if (kind === 'grant' && outcome?.ok === true) granted.set(id, returnedUs)
    const renewed = operations.filter(one => one.kind === 'keepAlive' && one.outcome?.ok === true && one.outcome.value.ttlSeconds > 0)
    const gone = operations.filter(one => one.kind === 'keepAlive' && one.outcome?.ok === true && one.outcome.value.ttlSeconds === 0)
    const isAfterFailover = ({ id, invokedUs }: LeaseOperation): boolean =>
      leaders.some(({ atUs }) => atUs > (granted.get(id) ?? Number.POSITIVE_INFINITY) && atUs < invokedUs)
    return {
      'lease renewed': renewed.length,
      'lease renewed after failover': renewed.filter(isAfterFailover).length,
      'lease told gone': gone.length,
      'lease revoked': operations.filter(one => one.kind === 'revoke' && one.outcome?.ok === true).length
    }
  }

  #client(name: string): LeaseClient {
    const random = seededRandom(forkSeed(this.#random))
    const { members, timeoutMs } = this.#plan
    return new LeaseClient(name, { members, timeoutMs, leases: this.#demand }, random, this.#log, this.#running)
  }
}
