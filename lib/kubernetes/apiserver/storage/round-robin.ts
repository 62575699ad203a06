// Spreads requests over the store's members, as kube-apiserver's etcd client does.
//
// Upstream's client takes turns among all members to which it has a connection, however slow they are. So one bad
// member of three stalls a third of the requests. Upstream has a client for each resource. Each takes its own turns,
// and finds out for itself that a member is silent.
//
// Here all resources share one connection to each member, which has gRPC's keepalive. A paused member is given up only
// when its ping times out. If its machine does not even acknowledge a request, that resource stops using the member
// sooner, as a socket with TCP_USER_TIMEOUT does.

import {
  Connection,
  type Context,
  type Flow,
  type Keepalive,
  type Outcome,
  sleep
} from '../../../runtime/actor/index.js'
import { recoveringDetail, resourceOfKey, type StorageProtocol, type StoreRef } from '../../../store/storage/index.js'

export type StoreConnection = Connection<StorageProtocol>
export type SendToStore<T> = (connection: StoreConnection, timeoutMs: number) => Flow<Outcome<T>>
export type StoreClientContext = Pick<Context<unknown>, 'nowMs' | 'run' | 'disconnect' | 'isAcknowledgedBy'>

interface Member {
  readonly connection: StoreConnection
  /** When each resource stops using the member, unless that has responded since `sentMs`. */
  readonly closings: Map<string, { readonly sentMs: number; readonly atMs: number }>
  isReconnecting: boolean
  /** The number of requests that have timed out, and wait to hear from the member. */
  overdueCount: number
}

const neverMs = Number.POSITIVE_INFINITY
const allResources = '*'
const leaderPollMs = { min: 5, max: 100 }
const resourcesMax = 1_000

export class RoundRobin {
  readonly #ctx: StoreClientContext
  readonly #keepalive: Keepalive
  readonly #members = new Map<StoreRef, Member>()
  readonly #nextIndexes = new Map<string, number>()

  /** gRPC also makes the keepalive's timeout the socket's TCP_USER_TIMEOUT. */
  constructor(ctx: StoreClientContext, keepalive: Keepalive) {
    this.#ctx = ctx
    this.#keepalive = keepalive
  }

  connectionTo(store: StoreRef): StoreConnection {
    return this.#memberOf(store).connection
  }

  /**
   * Returns the member whose turn it is to serve this key, or the one after `failed` if the request is repeated.
   */
  pick(stores: readonly StoreRef[], key: string, failed: StoreRef | undefined): StoreRef {
    if (stores.length === 1) return stores[0] as StoreRef
    const resource = resourceOfKey(key)
    const members = this.#connectedOrAll(stores, resource)
    const failedIndex = failed === undefined ? -1 : members.indexOf(failed)
    const turn = failedIndex >= 0 ? failedIndex + 1 : this.#takeTurn(resource, members.length)
    return members[turn % members.length] as StoreRef
  }

  /**
   * A member without a leader rejects a request at once. etcd keeps it until there is a leader or the request times
   * out, so we repeat it for that long. `timeoutMs` stands for etcd's own timeout, which a silent member does not
   * report.
   */
  *send<T>(
    store: StoreRef,
    key: string,
    timeoutMs: number,
    deadlineMs: number,
    send: SendToStore<T>
  ): Flow<Outcome<T>> {
    const resource = resourceOfKey(key)
    const member = this.#memberOf(store)
    const { nowMs } = this.#ctx
    const closedMs = closedMsOf(member, resource)
    const timeoutAtMs = member.overdueCount > 0 ? neverMs : nowMs + timeoutMs
    const untilMs = Math.min(timeoutAtMs, deadlineMs, closedMs > nowMs ? closedMs : neverMs)
    for (let pollMs = leaderPollMs.min; ; pollMs = Math.min(2 * pollMs, leaderPollMs.max)) {
      const sentMs = this.#ctx.nowMs
      if (!this.#ctx.isAcknowledgedBy(store))
        closeUnlessHeard(member, resource, sentMs, sentMs + this.#keepalive.keepaliveTimeoutMs)
      const outcome = yield* send(member.connection, Math.max(1, untilMs - sentMs))
      if (isTimeout(outcome)) yield* this.#awaitClose(member, resource, sentMs, deadlineMs)
      else if (!outcome.ok && member.connection.state === 'closed') member.closings.clear() // It is dead, not silent.
      if (!lacksLeader(outcome) || untilMs - this.#ctx.nowMs < 2 * leaderPollMs.max) return outcome
      yield* sleep('monotonic', pollMs)
    }
  }

  *#awaitClose(member: Member, resource: string, sentMs: number, deadlineMs: number): Flow<void> {
    if (member.connection.heardMs >= sentMs) return // The member is only slow.
    const waitMs = Math.min(closedMsOf(member, resource), deadlineMs) - this.#ctx.nowMs
    if (waitMs <= 0) return
    member.overdueCount++
    try {
      yield* member.connection.awaitResponse(waitMs)
    } finally {
      member.overdueCount--
    }
  }

  #memberOf(store: StoreRef): Member {
    const existing = this.#members.get(store)
    if (existing !== undefined) return existing
    const onGivenUp = (): void => closeUnlessHeard(member, allResources, this.#ctx.nowMs, this.#ctx.nowMs)
    const connection = new Connection(this.#ctx, store, this.#keepalive, onGivenUp)
    const member: Member = { connection, closings: new Map(), isReconnecting: false, overdueCount: 0 }
    this.#members.set(store, member)
    return member
  }

  #takeTurn(resource: string, memberCount: number): number {
    if (this.#nextIndexes.size >= resourcesMax) this.#nextIndexes.clear()
    const index = (this.#nextIndexes.get(resource) ?? 0) % memberCount
    this.#nextIndexes.set(resource, index + 1)
    return index
  }

  /** If no member is connected, a request is the attempt to reconnect. */
  #connectedOrAll(stores: readonly StoreRef[], resource: string): readonly StoreRef[] {
    const { nowMs } = this.#ctx
    const connected = stores.filter(store => nowMs < closedMsOf(this.#memberOf(store), resource))
    if (connected.length === stores.length) return stores
    for (const store of stores) if (!connected.includes(store)) this.#ctx.run(reconnect(this.#memberOf(store)))
    return connected.length === 0 ? stores : connected
  }
}

function* reconnect(member: Member): Flow<void> {
  if (member.isReconnecting) return
  member.isReconnecting = true
  yield* member.connection.connect()
  if (member.connection.state !== 'givenUp') member.closings.clear()
  member.isReconnecting = false
}

function ownClosedMsOf({ connection, closings }: Member, resource: string): number {
  const closing = closings.get(resource)
  return closing === undefined || connection.heardMs >= closing.sentMs ? neverMs : closing.atMs
}

const closedMsOf = (member: Member, resource: string): number =>
  Math.min(ownClosedMsOf(member, resource), ownClosedMsOf(member, allResources))

function closeUnlessHeard(member: Member, resource: string, sentMs: number, atMs: number): void {
  if (ownClosedMsOf(member, resource) <= atMs) return
  if (member.closings.size >= resourcesMax) member.closings.clear()
  member.closings.set(resource, { sentMs, atMs })
}

const isTimeout = (outcome: Outcome<unknown>): boolean => !outcome.ok && outcome.error.code === 'timeout'

const lacksLeader = (outcome: Outcome<unknown>): boolean =>
  !outcome.ok &&
  outcome.error.definite &&
  outcome.error.code === 'no leader' &&
  outcome.error.detail !== recoveringDetail
