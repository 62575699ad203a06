// Spreads requests over the store's members, as kube-apiserver's etcd client does.
//
// Upstream's client takes turns among all members to which it has a connection, however slow they are. So one bad
// member of three stalls a third of the requests. Upstream has a client for each resource. Each takes its own turns,
// and finds out for itself that a member is silent.

import { ask, type Flow, type Outcome, type Ref, sleep } from '../../../runtime/actor/index.js'
import { recoveringDetail, type StoreRef } from '../../../store/storage/index.js'

export type SendToStore<T> = (store: StoreRef, timeoutMs: number) => Flow<Outcome<T>>

/** A member responds to this message without the help of its leader. */
interface MemberProtocol {
  status(): unknown
}

interface RoundRobinContext {
  readonly nowMs: number
  run(flow: Flow<void>): void
}

/** What is known about a member that has not responded since a request to it timed out. */
interface Silence {
  /** The time at which the connections of all resources are closed. */
  readonly allClosedMs: number
  /** The earlier times for the resources that have sent it a request. */
  readonly closedMs: Map<string, number>
}

export interface Keepalive {
  /** A connection is pinged after this much silence. */
  readonly keepaliveMs: number
  /** It is closed if a ping or any other data is not acknowledged in this time. */
  readonly keepaliveTimeoutMs: number
}

/**
 * These are keepaliveTime and keepaliveTimeout in storagebackend/factory/etcd3.go. gRPC also makes the latter the
 * socket's TCP_USER_TIMEOUT.
 */
export const keepaliveDefaults: Keepalive = { keepaliveMs: 30_000, keepaliveTimeoutMs: 10_000 }
const reconnectTimeoutMs = 20_000 // This is upstream's dialTimeout.
const leaderPollMs = { min: 5, max: 100 }
const resourcesMax = 1_000

export class RoundRobin {
  readonly #ctx: RoundRobinContext
  readonly #keepalive: Keepalive
  readonly #nextIndexes = new Map<string, number>()
  readonly #silences = new Map<StoreRef, Silence>()
  readonly #lastResponseMs = new Map<StoreRef, number>()
  readonly #reconnecting = new Set<StoreRef>()

  constructor(ctx: RoundRobinContext, keepalive: Keepalive) {
    this.#ctx = ctx
    this.#keepalive = keepalive
  }

  /**
   * Returns the member whose turn it is to serve this key, or the one after `failed` if the request is repeated.
   */
  pick(stores: readonly StoreRef[], key: string, failed: StoreRef | undefined): StoreRef {
    const resource = resourceOf(key)
    const members = this.#connectedOrAll(stores, resource)
    const failedIndex = failed === undefined ? -1 : members.indexOf(failed)
    const turn = failedIndex >= 0 ? failedIndex + 1 : this.#takeTurn(resource, members.length)
    return members[turn % members.length] as StoreRef
  }

  /**
   * A member without a leader rejects a request at once. etcd keeps it until there is a leader or the request times
   * out, so we repeat it for that long.
   */
  *send<T>(store: StoreRef, key: string, timeoutMs: number, send: SendToStore<T>): Flow<Outcome<T>> {
    const resource = resourceOf(key)
    const { nowMs } = this.#ctx
    const closedMs = this.#closedMsOf(store, resource)
    const untilMs = closedMs > nowMs ? Math.min(nowMs + timeoutMs, closedMs) : nowMs + timeoutMs
    for (let pollMs = leaderPollMs.min; ; pollMs = Math.min(2 * pollMs, leaderPollMs.max)) {
      const sentMs = this.#ctx.nowMs
      const outcome = yield* send(store, Math.max(1, untilMs - sentMs))
      if (isTimeout(outcome)) this.#recordSilence(store, resource, sentMs)
      else this.#recordResponse(store)
      if (!lacksLeader(outcome) || untilMs - this.#ctx.nowMs < 2 * leaderPollMs.max) return outcome
      yield* sleep('monotonic', pollMs)
    }
  }

  #takeTurn(resource: string, memberCount: number): number {
    if (this.#nextIndexes.size >= resourcesMax) this.#nextIndexes.clear()
    const index = (this.#nextIndexes.get(resource) ?? 0) % memberCount
    this.#nextIndexes.set(resource, index + 1)
    return index
  }

  /** If no member is connected, a request is the attempt to reconnect. */
  #connectedOrAll(stores: readonly StoreRef[], resource: string): readonly StoreRef[] {
    if (this.#silences.size === 0) return stores
    const connected = stores.filter(store => this.#ctx.nowMs < this.#closedMsOf(store, resource))
    for (const store of stores) if (!connected.includes(store)) this.#startReconnecting(store)
    return connected.length === 0 ? stores : connected
  }

  #closedMsOf(store: StoreRef, resource: string): number {
    const silence = this.#silences.get(store)
    return silence?.closedMs.get(resource) ?? silence?.allClosedMs ?? Number.POSITIVE_INFINITY
  }

  #recordSilence(store: StoreRef, resource: string, sentMs: number): void {
    if ((this.#lastResponseMs.get(store) ?? Number.NEGATIVE_INFINITY) > sentMs) return // The member is only slow.
    const { keepaliveMs, keepaliveTimeoutMs } = this.#keepalive
    const silence = this.#silences.get(store) ?? {
      allClosedMs: sentMs + keepaliveMs + keepaliveTimeoutMs,
      closedMs: new Map()
    }
    this.#silences.set(store, silence)
    if (silence.closedMs.size >= resourcesMax) return
    silence.closedMs.set(resource, Math.min(this.#closedMsOf(store, resource), sentMs + keepaliveTimeoutMs))
  }

  #recordResponse(store: StoreRef): void {
    this.#silences.delete(store)
    this.#lastResponseMs.set(store, this.#ctx.nowMs)
  }

  #startReconnecting(store: StoreRef): void {
    if (this.#reconnecting.has(store)) return
    this.#reconnecting.add(store)
    this.#ctx.run(this.#reconnect(store))
  }

  *#reconnect(store: StoreRef): Flow<void> {
    const outcome = yield* ask(store as string as Ref<MemberProtocol>, reconnectTimeoutMs, 'status')
    if (!isTimeout(outcome)) this.#recordResponse(store)
    this.#reconnecting.delete(store)
  }
}

const isTimeout = (outcome: Outcome<unknown>): boolean => !outcome.ok && outcome.error.code === 'timeout'

const lacksLeader = (outcome: Outcome<unknown>): boolean =>
  !outcome.ok &&
  outcome.error.definite &&
  outcome.error.code === 'no leader' &&
  outcome.error.detail !== recoveringDetail

/** Returns the segment after `/registry/`, which names a resource or its group. */
const resourceOf = (key: string): string => key.split('/', 3)[2] ?? ''
