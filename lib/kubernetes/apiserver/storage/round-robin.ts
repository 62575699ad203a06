// Spreads requests over the store's members, as kube-apiserver's etcd client does.
//
// Upstream's client takes turns among all members to which it has a connection, however slow they are. So one bad
// member of three stalls a third of the requests. A detour through a healthy follower changes nothing but the cost, so
// the store client uses this class only while a follower lags.
//
// Upstream has a client for each resource. Each takes its own turns, and finds out for itself that a member is silent.
// We wait for that only with etcd's timing. By default, a member takes turns from its first response until its first
// timeout, so that failover from a paused or unreachable member stays quick.

import { ask, type Flow, type Outcome, type Ref, sleep } from '../../../runtime/actor/index.js'
import { seededRandom } from '../../../runtime/std/index.js'
import type { StoreLag, StoreRef } from '../../../store/storage/index.js'

export type SendToStore<T> = (store: StoreRef, timeoutMs: number) => Flow<Outcome<T>>

/** Only kabuki's own members report a lag. They respond to this message without the help of their leader. */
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

/**
 * Upstream pings a connection after 30 s of silence, and closes it if a ping or any other data is not acknowledged in
 * 10 s (keepaliveTime and keepaliveTimeout in storagebackend/factory/etcd3.go; gRPC also makes the latter the socket's
 * TCP_USER_TIMEOUT).
 */
const keepaliveMs = 30_000
const keepaliveTimeoutMs = 10_000
const reconnectTimeoutMs = 20_000 // This is upstream's dialTimeout.
const leaderPollMs = 100
const resourcesMax = 1_000

export class RoundRobin {
  readonly #ctx: RoundRobinContext
  readonly #lag: StoreLag
  readonly #nextIndexes = new Map<string, number>()
  readonly #random = seededRandom(1)
  readonly #silences = new Map<StoreRef, Silence>()
  readonly #lastResponseMs = new Map<StoreRef, number>()
  readonly #reconnecting = new Set<StoreRef>()

  constructor(ctx: RoundRobinContext, lag: StoreLag) {
    this.#ctx = ctx
    this.#lag = lag
  }

  /**
   * Returns the member whose turn it is to serve this key, or undefined if none is connected. A read of the revision
   * has no key and may be for any resource, so its turn is random.
   */
  pick(stores: readonly StoreRef[], key: string): StoreRef | undefined {
    const resource = resourceOf(key)
    const connected = stores.filter(store => this.#ctx.nowMs < this.#closedMsOf(store, resource))
    for (const store of stores) if (!connected.includes(store)) this.#startReconnecting(store)
    if (connected.length === 0) return undefined
    if (key === '') return connected[Math.floor(this.#random() * connected.length)]
    if (this.#nextIndexes.size >= resourcesMax) this.#nextIndexes.clear()
    const index = (this.#nextIndexes.get(resource) ?? 0) % connected.length
    this.#nextIndexes.set(resource, index + 1)
    return connected[index]
  }

  /**
   * A member without a leader rejects a request at once. etcd keeps it until there is a leader or the request times
   * out, so we repeat it for that long.
   */
  *send<T>(store: StoreRef, key: string, deadlineMs: number, send: SendToStore<T>): Flow<Outcome<T>> {
    const resource = resourceOf(key)
    const untilMs = Math.min(
      deadlineMs,
      this.#ctx.nowMs + this.#lag.requestTimeoutMs,
      this.#closedMsOf(store, resource)
    )
    for (;;) {
      const sentMs = this.#ctx.nowMs
      const outcome = yield* send(store, Math.max(1, untilMs - sentMs))
      if (isTimeout(outcome)) this.#recordSilence(store, resource, sentMs)
      else this.#recordResponse(store)
      const lacksLeader = !outcome.ok && outcome.error.definite && outcome.error.code === 'no leader'
      if (!lacksLeader || untilMs - this.#ctx.nowMs < 2 * leaderPollMs) return outcome
      yield* sleep('monotonic', leaderPollMs)
    }
  }

  #closedMsOf(store: StoreRef, resource: string): number {
    const silence = this.#silences.get(store)
    const isResponding = silence === undefined && this.#lastResponseMs.has(store)
    if (!isResponding && !this.#lag.hasEtcdTiming) return Number.NEGATIVE_INFINITY
    return silence?.closedMs.get(resource) ?? silence?.allClosedMs ?? Number.POSITIVE_INFINITY
  }

  #recordSilence(store: StoreRef, resource: string, sentMs: number): void {
    if ((this.#lastResponseMs.get(store) ?? Number.NEGATIVE_INFINITY) > sentMs) return // The member is only slow.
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

/** Returns the segment after `/registry/`, which names a resource or its group. */
const resourceOf = (key: string): string => key.split('/', 3)[2] ?? ''
