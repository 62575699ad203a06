// A client that grants leases, renews them on time, late or never, attaches keys and revokes them. It also queries
// leases, including expired ones and those of other clients.

import { ask, type Flow, type Outcome, sleep } from '../../../../runtime/actor/index.js'
import type { World } from '../../../../runtime/sim/index.js'
import type { Random } from '../../../../runtime/std/index.js'
import { pick } from '../../../../runtime/std/index.js'
import type { LeaseOperation } from '../../../checkers/index.js'
import { randomBetween } from '../random-values.js'
import type { RunControl } from '../store/client.js'
import type { StoreMemberRef } from '../store-history-recorder.js'

export interface LeaseLoad {
  readonly clients: number
  readonly ttlSecondsMax: number
  readonly thinkMs: number
  /** The probability that an operation on the client's own lease is a revocation. */
  readonly revoke: number
  /** The fraction of leases that stop being renewed at some point. */
  readonly neglect: number
  /** The probability that an operation on the client's own lease first waits until the lease is about to expire. */
  readonly lastMoment: number
  readonly checkpointEveryMs: number
  /**
   * The number of clients that own no leases, and mostly query the newest ones. They stay with a member while it
   * responds, so they can catch stale responses from a deposed leader.
   */
  readonly onlookers: number
  /** The fraction of a client's operations that use a recent lease of any client. */
  readonly meddle: number
}

interface HeldLease {
  readonly id: number
  readonly ttlSeconds: number
  readonly isNeglected: boolean
  stepsLeft: number
  keys: number
  /** The time at which the client expects the lease to expire. */
  expiresAtUs: number
}

const keyPrefix = 'l/'
const keyEnd = '~' // This character sorts after every digit.
const encoder = new TextEncoder()
const recentLeasesMax = 20
const stepsMax = 40
const stepsAfterEnd = 4 // The maximum number of further operations on a lease that was revoked or has expired.
const pauseMs = 20
const expiryWindowMs = 100

/** Holds the lease ids and the recorded operations, which all lease clients share. */
export class LeaseRecorder {
  readonly operations: LeaseOperation[] = []
  readonly ids: number[] = []
  readonly #world: World
  #lastId = 0

  constructor(world: World) {
    this.#world = world
  }

  nextId(): number {
    return ++this.#lastId
  }

  get nowUs(): number {
    return this.#world.timeline.nowUs
  }
}

export class LeaseClient {
  readonly #name: string
  readonly #members: readonly string[]
  readonly #timeoutMs: number
  readonly #load: LeaseLoad
  readonly #random: Random
  readonly #leaseRecorder: LeaseRecorder
  readonly #control: RunControl
  #member: StoreMemberRef

  constructor(
    name: string,
    config: { readonly members: readonly string[]; readonly timeoutMs: number; readonly leases: LeaseLoad },
    random: Random,
    leaseRecorder: LeaseRecorder,
    control: RunControl
  ) {
    this.#name = name
    this.#members = config.members
    this.#timeoutMs = config.timeoutMs
    this.#load = config.leases
    this.#random = random
    this.#leaseRecorder = leaseRecorder
    this.#control = control
    this.#member = this.#randomMember()
  }

  *run(): Flow<void> {
    let held: HeldLease | undefined
    while (!this.#control.stopping) {
      yield* sleep('monotonic', -Math.log(1 - this.#random()) * this.#load.thinkMs)
      if (--this.#control.operationsLeft < 0) return
      if (this.#random() > 0.9) this.#member = this.#randomMember()
      if (held === undefined || held.stepsLeft <= 0) held = yield* this.#grant()
      else if (this.#random() < this.#load.meddle) yield* this.#useAnyLease()
      else yield* this.#useOwnLease(held)
    }
  }

  *runAsObserver(): Flow<void> {
    while (!this.#control.stopping) {
      yield* sleep('monotonic', -Math.log(1 - this.#random()) * this.#load.thinkMs)
      const id = this.#leaseRecorder.ids.at(-1 - Math.floor(this.#random() ** 2 * recentLeasesMax))
      if (id === undefined) continue
      if (--this.#control.operationsLeft < 0) return
      if (this.#random() < 0.8) yield* this.#queryLease(id)
      else yield* this.#keepAlive(id)
    }
  }

  /** Queries every lease and its keys at the end of the run. */
  *queryAllLeases(): Flow<void> {
    for (const id of this.#leaseRecorder.ids) {
      yield* this.#queryLease(id)
      yield* this.#readKeys(id)
    }
  }

  *#grant(): Flow<HeldLease | undefined> {
    const id = this.#leaseRecorder.nextId()
    const ttlSeconds = randomBetween(this.#random, 1, this.#load.ttlSecondsMax)
    this.#leaseRecorder.ids.push(id)
    const outcome = yield* this.#record({ kind: 'grant', ttlSeconds, ...this.#baseOperation(id) }, () =>
      ask(this.#member, this.#timeoutMs, 'grantLease', { id, ttlSeconds })
    )
    const isNeglected = this.#random() < this.#load.neglect
    if (!outcome.ok) return undefined
    const granted = outcome.value.ttlSeconds // The store may grant a longer TTL than requested.
    return {
      id,
      ttlSeconds: granted,
      isNeglected,
      stepsLeft: stepsMax,
      keys: 0,
      expiresAtUs: this.#leaseRecorder.nowUs + granted * 1e6
    }
  }

  *#useOwnLease(held: HeldLease): Flow<void> {
    held.stepsLeft--
    const { id } = held
    const roll = this.#random()
    if (held.keys < 3 && roll < 0.3) return yield* this.#attach(id, ++held.keys)
    if (roll < 0.45) return yield* this.#queryLease(id)
    if (roll < 0.6) return yield* this.#readKeys(id)
    if (roll < 0.6 + this.#load.revoke) return yield* this.#revoke(held)
    if (roll > 1 - this.#load.lastMoment) yield* this.#sleepUntilNearExpiry(held)
    if (held.isNeglected && held.stepsLeft < stepsMax / 2) return yield* this.#readKeys(id)
    const outcome = yield* this.#keepAlive(id)
    if (outcome.ok) held.expiresAtUs = this.#leaseRecorder.nowUs + outcome.value.ttlSeconds * 1e6
    if (outcome.ok && outcome.value.ttlSeconds === 0) held.stepsLeft = Math.min(held.stepsLeft, stepsAfterEnd)
  }

  /** Sleeps until shortly before or around the lease's expiry, so that the next renewal races with its revocation. */
  *#sleepUntilNearExpiry({ expiresAtUs }: HeldLease): Flow<void> {
    const leftMs = (expiresAtUs - this.#leaseRecorder.nowUs) / 1000
    const ms =
      this.#random() < 0.5 ? leftMs * (0.5 + this.#random() / 2) : leftMs + (this.#random() - 0.3) * expiryWindowMs
    if (ms > 0) yield* sleep('monotonic', ms)
  }

  /** Queries or renews a recent lease, which may belong to another client. */
  *#useAnyLease(): Flow<void> {
    const id = pick(this.#random, this.#leaseRecorder.ids.slice(-recentLeasesMax))
    const roll = this.#random()
    if (roll < 0.5) yield* this.#queryLease(id)
    else if (roll < 0.75) yield* this.#readKeys(id)
    else yield* this.#keepAlive(id)
  }

  *#attach(id: number, number: number): Flow<void> {
    const key = `${keyPrefix}${id}/${number}`
    const put = { type: 'put', key, value: encoder.encode(this.#name), lease: id } as const
    yield* this.#record({ kind: 'attach', key, ...this.#baseOperation(id) }, () =>
      ask(this.#member, this.#timeoutMs, 'txn', { compares: [], success: [put], failure: [] })
    )
  }

  *#keepAlive(id: number): Flow<Outcome<{ readonly ttlSeconds: number }>> {
    return yield* this.#record({ kind: 'keepAlive', ...this.#baseOperation(id) }, () =>
      ask(this.#member, this.#timeoutMs, 'keepAliveLease', { id })
    )
  }

  *#revoke(held: HeldLease): Flow<void> {
    const { id } = held
    held.stepsLeft = Math.min(held.stepsLeft, stepsAfterEnd)
    yield* this.#record({ kind: 'revoke', ...this.#baseOperation(id) }, () =>
      ask(this.#member, this.#timeoutMs, 'revokeLease', { id })
    )
  }

  *#queryLease(id: number): Flow<void> {
    yield* this.#record({ kind: 'look', ...this.#baseOperation(id) }, () =>
      ask(this.#member, this.#timeoutMs, 'lease', { id, keys: true })
    )
  }

  *#readKeys(id: number): Flow<void> {
    const key = `${keyPrefix}${id}/`
    yield* this.#record({ kind: 'read', ...this.#baseOperation(id) }, () => this.#keysOf(key))
  }

  *#keysOf(key: string): Flow<Outcome<{ readonly keys: readonly string[] }>> {
    const outcome = yield* ask(this.#member, this.#timeoutMs, 'range', { key, end: `${key}${keyEnd}`, keysOnly: true })
    return outcome.ok ? { ok: true, value: { keys: outcome.value.kvs.map(kv => kv.key) } } : outcome
  }

  #randomMember(): StoreMemberRef {
    return pick(this.#random, this.#members) as StoreMemberRef
  }

  #baseOperation(id: number): {
    client: string
    to: string
    id: number
    invokedUs: number
    returnedUs: number
    outcome: undefined
  } {
    const returnedUs = Number.POSITIVE_INFINITY
    return {
      client: this.#name,
      to: this.#member,
      id,
      invokedUs: this.#leaseRecorder.nowUs,
      returnedUs,
      outcome: undefined
    }
  }

  *#record<V>(operation: LeaseOperation, perform: () => Flow<Outcome<V>>): Flow<Outcome<V>> {
    this.#leaseRecorder.operations.push(operation)
    const outcome = yield* perform()
    const mutable = operation as { outcome: Outcome<unknown> | undefined; returnedUs: number }
    mutable.outcome = outcome
    if (outcome.ok || outcome.error.definite) mutable.returnedUs = this.#leaseRecorder.nowUs
    if (!outcome.ok) {
      this.#member = this.#randomMember()
      yield* sleep('monotonic', pauseMs)
    }
    return outcome
  }
}
