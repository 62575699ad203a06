// The part of a store run that exercises leases: it starts their clients and checks the results.

import { driftRateMax, type Strike } from '../../../../faults/sim/index.js'
import { type PendingResult, rootMachine, type World } from '../../../../runtime/sim/index.js'
import { forkSeed, type Random, seededRandom } from '../../../../runtime/std/index.js'
import {
  checkLeases,
  type LeaderObservation,
  type LeaseHistory,
  type LeaseOperation,
  leaseEndsWithinUs
} from '../../../checkers/index.js'
import type { RunControl } from '../store/client.js'
import type { StoreEventName } from '../store/coverage-events.js'
import type { FeatureRun, FeatureVerdict } from '../store/interface-for-testing-features.js'
import type { StoreRunConfig } from '../store/run-config.js'
import { LeaseClient, type LeaseLoad, LeaseRecorder } from './client.js'

/** The highest rate at which a clock can run, including its natural drift. */
const rateMax = driftRateMax + 0.0001
const finalQueryTimeoutMs = 60_000
// After this time, an indeterminate operation has either taken effect or never will.
const indeterminateSettleMs = 5_000

export class LeaseRun implements FeatureRun {
  readonly isPartial = true
  readonly #world: World
  readonly #config: StoreRunConfig
  readonly #load: LeaseLoad
  readonly #leaseRecorder: LeaseRecorder
  readonly #random: Random
  readonly #control: RunControl

  constructor(world: World, config: StoreRunConfig, load: LeaseLoad, random: Random, control: RunControl) {
    this.#world = world
    this.#config = config
    this.#load = load
    this.#leaseRecorder = new LeaseRecorder(world)
    this.#random = random
    this.#control = control
  }

  start(machine: string): PendingResult<void>[] {
    const clients: PendingResult<void>[] = []
    for (let index = 0; index < this.#load.clients + this.#load.onlookers; index++) {
      const isObserver = index >= this.#load.clients
      const name = `${isObserver ? 'o' : 'l'}${index}`
      const client = this.#client(name)
      if (index >= this.#config.clientsMax) continue
      clients.push(
        this.#world.newClient(`${machine}/${name}`).run(() => (isObserver ? client.runAsObserver() : client.run()))
      )
    }
    return clients
  }

  /** Waits until every lease must have expired, and then queries all of them. */
  finish(): void {
    const ttlMs = this.#load.ttlSecondsMax * 1000
    this.#world.run(this.#world.nowMs + indeterminateSettleMs + ttlMs + leaseEndsWithinUs / 1000 + 1000)
    const inspector = this.#client('looker')
    const pending = this.#world.newClient(`${rootMachine}/looker`).run(() => inspector.queryAllLeases())
    this.#world.runUntil(() => pending.done, this.#world.nowMs + finalQueryTimeoutMs)
  }

  check(
    steadyUs: number | undefined,
    leaders: readonly LeaderObservation[],
    strikes: readonly Strike[]
  ): FeatureVerdict {
    const leases = this.#history(steadyUs, leaders, strikes)
    return { violations: checkLeases(leases), histories: { leases } }
  }

  #history(
    steadyUs: number | undefined,
    leaders: readonly LeaderObservation[],
    strikes: readonly Strike[]
  ): LeaseHistory {
    const jumps = strikes
      .filter(({ fault }) => fault.action === 'jump')
      .map(({ atMs, fault: { byMs = 0 } }) => ({ atUs: atMs * 1000, byUs: byMs * 1000 }))
    const lastElectionUs = leaders.at(-1)?.atUs ?? 0
    return {
      operations: this.#leaseRecorder.operations,
      clocks: { rateMax, jumps },
      ...(steadyUs === undefined ? {} : { steadyUs: Math.max(steadyUs, lastElectionUs) })
    }
  }

  get operations(): readonly LeaseOperation[] {
    return this.#leaseRecorder.operations
  }

  events(leaders: readonly LeaderObservation[]): Partial<Record<StoreEventName, number>> {
    const { operations } = this.#leaseRecorder
    const granted = new Map<number, number>()
    for (const { kind, id, outcome, returnedUs } of operations)
      if (kind === 'grant' && outcome?.ok === true) granted.set(id, returnedUs)
    const renewed = operations.filter(
      operation =>
        operation.kind === 'keepAlive' && operation.outcome?.ok === true && operation.outcome.value.ttlSeconds > 0
    )
    const gone = operations.filter(
      operation =>
        operation.kind === 'keepAlive' && operation.outcome?.ok === true && operation.outcome.value.ttlSeconds === 0
    )
    const isAfterFailover = ({ id, invokedUs }: LeaseOperation): boolean =>
      leaders.some(({ atUs }) => atUs > (granted.get(id) ?? Number.POSITIVE_INFINITY) && atUs < invokedUs)
    return {
      'lease renewed': renewed.length,
      'lease renewed after failover': renewed.filter(isAfterFailover).length,
      'lease told gone': gone.length,
      'lease revoked': operations.filter(operation => operation.kind === 'revoke' && operation.outcome?.ok === true)
        .length
    }
  }

  #client(name: string): LeaseClient {
    const random = seededRandom(forkSeed(this.#random))
    const { members, timeoutMs } = this.#config
    return new LeaseClient(name, { members, timeoutMs, leases: this.#load }, random, this.#leaseRecorder, this.#control)
  }
}
