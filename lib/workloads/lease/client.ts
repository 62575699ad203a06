// A client that grants leases, renews them on time, late or never, attaches keys and revokes them. It also queries leases, including
// expired ones and those of other clients.

import type { LeaseOperation } from '../../checkers/index.js'
import { ask, type Flow, type Outcome, sleep } from '../../runtime/actor/index.js'
import type { World } from '../../runtime/sim/index.js'
import type { Random } from '../../runtime/std/index.js'
import { pick } from '../../runtime/std/index.js'
import { between } from '../draw.js'
import type { Member } from '../recorder.js'
import type { Running } from '../store/client.js'

export interface LeaseDemand {
  readonly clients: number
  readonly ttlSecondsMax: number
  readonly thinkMs: number
  /** The share of steps in which a lease is revoked by its owner. */
  readonly revoke: number
  /** The fraction of leases that stop being renewed at some point. */
  readonly neglect: number
  /** The share of steps in which a client waits for the last moment to renew. */
  readonly lastMoment: number
  readonly checkpointEveryMs: number
  /**
   * The number of clients that own no leases, and mostly query the newest ones. They stay with a member while it
   * responds, so they can catch stale responses from a deposed leader.
   */
  readonly onlookers: number
  /** The fraction of steps that use a recent lease of any client. */
  readonly meddle: number
}

interface Held {
  readonly id: number
  readonly ttlSeconds: number
  readonly isNeglected: boolean
  stepsLeft: number
  keys: number
  /** The time at which the client expects the lease to expire. */
  endsUs: number
}

const keyPrefix = 'l/'
const keyEnd = '~' // This character sorts after every digit.
const encoder = new TextEncoder()
const sharedMax = 20
const stepsMax = 40
const afterwards = 4 // How many more steps a client keeps using a lease that was revoked or has expired.
const pauseMs = 20
const aroundMs = 100

/** Holds the lease ids and the recorded operations, which all lease clients share. */
export class LeaseLog {
  readonly operations: LeaseOperation[] = []
  readonly ids: number[] = []
  readonly #world: World
  #last = 0

  constructor(world: World) {
    this.#world = world
  }

  next(): number {
    return ++this.#last
  }

  get nowUs(): number {
    return this.#world.timeline.nowUs
  }
}

export class LeaseClient {
  readonly #name: string
  readonly #members: readonly string[]
  readonly #timeoutMs: number
  readonly #demand: LeaseDemand
  readonly #random: Random
  readonly #log: LeaseLog
  readonly #running: Running
  #member: Member

  constructor(
    name: string,
    plan: { readonly members: readonly string[]; readonly timeoutMs: number; readonly leases: LeaseDemand },
    random: Random,
    log: LeaseLog,
    running: Running
  ) {
    this.#name = name
    this.#members = plan.members
    this.#timeoutMs = plan.timeoutMs
    this.#demand = plan.leases
    this.#random = random
    this.#log = log
    this.#running = running
    this.#member = this.#anyMember()
  }

  *run(): Flow<void> {
    let held: Held | undefined
    while (!this.#running.stopping) {
      yield* sleep('real', -Math.log(1 - this.#random()) * this.#demand.thinkMs)
      if (--this.#running.operationsLeft < 0) return
      if (this.#random() > 0.9) this.#member = this.#anyMember()
      if (held === undefined || held.stepsLeft <= 0) held = yield* this.#grant()
      else if (this.#random() < this.#demand.meddle) yield* this.#meddle()
      else yield* this.#tend(held)
    }
  }

  *watch(): Flow<void> {
    while (!this.#running.stopping) {
      yield* sleep('real', -Math.log(1 - this.#random()) * this.#demand.thinkMs)
      const id = this.#log.ids.at(-1 - Math.floor(this.#random() ** 2 * sharedMax))
      if (id === undefined) continue
      if (--this.#running.operationsLeft < 0) return
      if (this.#random() < 0.8) yield* this.#look(id)
      else yield* this.#keepAlive(id)
    }
  }

  /** Queries every lease and its keys at the end of the run. */
  *lookAtAll(): Flow<void> {
    for (const id of this.#log.ids) {
      yield* this.#look(id)
      yield* this.#read(id)
    }
  }

  *#grant(): Flow<Held | undefined> {
    const id = this.#log.next()
    const ttlSeconds = between(this.#random, 1, this.#demand.ttlSecondsMax)
    this.#log.ids.push(id)
    const outcome = yield* this.#record({ kind: 'grant', ttlSeconds, ...this.#asked(id) }, () =>
      ask(this.#member, this.#timeoutMs, 'grantLease', { id, ttlSeconds })
    )
    const isNeglected = this.#random() < this.#demand.neglect
    if (!outcome.ok) return undefined
    const granted = outcome.value.ttlSeconds // The store may grant a longer TTL than requested.
    return { id, ttlSeconds: granted, isNeglected, stepsLeft: stepsMax, keys: 0, endsUs: this.#log.nowUs + granted * 1e6 }
  }

  *#tend(held: Held): Flow<void> {
    held.stepsLeft--
    const { id } = held
    const chance = this.#random()
    if (held.keys < 3 && chance < 0.3) return yield* this.#attach(id, ++held.keys)
    if (chance < 0.45) return yield* this.#look(id)
    if (chance < 0.6) return yield* this.#read(id)
    if (chance < 0.6 + this.#demand.revoke) return yield* this.#revoke(held)
    if (chance > 1 - this.#demand.lastMoment) yield* this.#waitForEnd(held)
    if (held.isNeglected && held.stepsLeft < stepsMax / 2) return yield* this.#read(id)
    const outcome = yield* this.#keepAlive(id)
    if (outcome.ok) held.endsUs = this.#log.nowUs + outcome.value.ttlSeconds * 1e6
    if (outcome.ok && outcome.value.ttlSeconds === 0) held.stepsLeft = Math.min(held.stepsLeft, afterwards)
  }

  /** Sleeps until shortly before or around the lease's expiry, so that the next renewal races with its revocation. */
  *#waitForEnd({ endsUs }: Held): Flow<void> {
    const leftMs = (endsUs - this.#log.nowUs) / 1000
    const ms = this.#random() < 0.5 ? leftMs * (0.5 + this.#random() / 2) : leftMs + (this.#random() - 0.3) * aroundMs
    if (ms > 0) yield* sleep('real', ms)
  }

  /** Queries or renews a recent lease, which may belong to another client. */
  *#meddle(): Flow<void> {
    const id = pick(this.#random, this.#log.ids.slice(-sharedMax))
    const chance = this.#random()
    if (chance < 0.5) yield* this.#look(id)
    else if (chance < 0.75) yield* this.#read(id)
    else yield* this.#keepAlive(id)
  }

  *#attach(id: number, number: number): Flow<void> {
    const key = `${keyPrefix}${id}/${number}`
    const put = { type: 'put', key, value: encoder.encode(this.#name), lease: id } as const
    yield* this.#record({ kind: 'attach', key, ...this.#asked(id) }, () =>
      ask(this.#member, this.#timeoutMs, 'txn', { compares: [], success: [put], failure: [] })
    )
  }

  *#keepAlive(id: number): Flow<Outcome<{ readonly ttlSeconds: number }>> {
    return yield* this.#record({ kind: 'keepAlive', ...this.#asked(id) }, () =>
      ask(this.#member, this.#timeoutMs, 'keepAliveLease', { id })
    )
  }

  *#revoke(held: Held): Flow<void> {
    const { id } = held
    held.stepsLeft = Math.min(held.stepsLeft, afterwards)
    yield* this.#record({ kind: 'revoke', ...this.#asked(id) }, () => ask(this.#member, this.#timeoutMs, 'revokeLease', { id }))
  }

  *#look(id: number): Flow<void> {
    yield* this.#record({ kind: 'look', ...this.#asked(id) }, () => ask(this.#member, this.#timeoutMs, 'lease', { id, keys: true }))
  }

  *#read(id: number): Flow<void> {
    const key = `${keyPrefix}${id}/`
    yield* this.#record({ kind: 'read', ...this.#asked(id) }, () => this.#keysOf(key))
  }

  *#keysOf(key: string): Flow<Outcome<{ readonly keys: readonly string[] }>> {
    const outcome = yield* ask(this.#member, this.#timeoutMs, 'range', { key, end: `${key}${keyEnd}`, keysOnly: true })
    return outcome.ok ? { ok: true, value: { keys: outcome.value.kvs.map(kv => kv.key) } } : outcome
  }

  #anyMember(): Member {
    return pick(this.#random, this.#members) as Member
  }

  #asked(id: number): { client: string; to: string; id: number; invokedUs: number; returnedUs: number; outcome: undefined } {
    const returnedUs = Number.POSITIVE_INFINITY
    return { client: this.#name, to: this.#member, id, invokedUs: this.#log.nowUs, returnedUs, outcome: undefined }
  }

  *#record<V>(operation: LeaseOperation, perform: () => Flow<Outcome<V>>): Flow<Outcome<V>> {
    this.#log.operations.push(operation)
    const outcome = yield* perform()
    const own = operation as { outcome: Outcome<unknown> | undefined; returnedUs: number }
    own.outcome = outcome
    if (outcome.ok || outcome.error.definite) own.returnedUs = this.#log.nowUs
    if (!outcome.ok) {
      this.#member = this.#anyMember()
      yield* sleep('real', pauseMs)
    }
    return outcome
  }
}
