// Sends calls to an external etcd cluster and fails over between its members.
//
// - A member is verified before its first use and again after a failure (`verification.ts`). It gets no requests until
//   it passes.
// - A read is retried on the next member after any member failure. A write is retried only if it definitely had no
//   effect.
// - A write that may have taken effect is reported as indefinite and is never sent twice.
// - Once etcd is found to have been restored from a backup, every call is rejected with `restored`.

import { type GrpcConnectOptions, grpcClientPort } from '../../io/grpc-client/index.js'
import { ask, type Context, doubt, type Flow, type Outcome, Refusal, refuse, sleep } from '../../runtime/actor/index.js'
import { Codec, type Descriptor } from '../../runtime/protobuf/index.js'
import { restoredText, type StorageProtocol } from '../storage/index.js'
import { isOfMember, isSilence, refusalOf } from './failures.js'
import { History } from './history.js'
import { KeyPrefix } from './key-prefix.js'
import { type EtcdHeader, isKey } from './messages.js'
import { type Call, findRights, type Trouble, verify } from './verification.js'

export interface EtcdConfig {
  readonly servers: readonly string[]
  readonly prefix: string
  readonly tls?: NonNullable<GrpcConnectOptions['tls']>
}
export interface EtcdStorageArgs extends EtcdConfig {
  /** 0 leaves compaction to other clients. */
  readonly compactEveryMs?: number
}
export type EtcdContext = Context<StorageProtocol>

export interface EtcdMember {
  readonly endpoint: string
  /** Whether the member has passed verification and has not failed since. */
  isVerified: boolean
  /** Whether the last verification found that the member belongs to a different cluster. */
  isOther: boolean
  /** The member's etcd version, or an empty string if it is unknown. */
  version: string
}

/** With this gRPC metadata, a member that has no leader rejects calls and closes streams instead of hanging. */
export const requireLeader = { hasleader: 'true' }

const connectTimeoutMs = 5_000
/** Timeout for each verification call when another member could be tried instead. */
const verifyTimeoutMs = 2_000
/** This matches etcd's own request timeout. */
const soleVerifyTimeoutMs = 7_000
const retryMs = 200
/**
 * How long startup tolerates each kind of failure. An etcd that starts together with kabuki may not be listening yet,
 * or may be electing a leader.
 */
export const startPatienceMs = { absent: 5_000, busy: 20_000, unfit: 0, other: 0, restored: 0 } as const
/** A read gives up on an unresponsive member after this time, if there is another member to try. */
const readPatienceMs = 1_000
/** If a caller abandons a call that has been pending this long, the member is considered unresponsive. */
const suspectMs = 800

export class EtcdConnection {
  readonly codec: Codec
  readonly history = new History()
  readonly prefix: KeyPrefix
  /** Whether our user may read keys outside the prefix. */
  mayReadAll = false
  readonly #ctx: EtcdContext
  readonly #config: EtcdConfig
  readonly #methods: Descriptor['methods']
  readonly #members: readonly EtcdMember[]
  #at = 0
  #turns = 0 // The number of failovers since the last response.
  #clusterId: bigint | undefined
  #isUsed = false // While this is false, `start` publishes the status itself.
  #problem = '' // The published problem. It is set when a call has failed on every member.
  #restored: Refusal | undefined

  constructor(ctx: EtcdContext, config: EtcdConfig, descriptor: Descriptor) {
    this.codec = new Codec(descriptor, { isKey })
    this.prefix = new KeyPrefix(config.prefix)
    this.#ctx = ctx
    this.#config = config
    this.#methods = descriptor.methods
    this.#members = config.servers.map(endpoint => ({ endpoint, isVerified: false, isOther: false, version: '' }))
  }

  /** Waits until a member is usable, and meanwhile publishes why none is. Returns false if the gRPC client cannot be set up. */
  *start(): Flow<boolean> {
    const { servers, tls } = this.#config
    const options = { endpoints: servers, metadata: requireLeader, ...(tls === undefined ? {} : { tls }) }
    const connected = yield* ask(this.#port, connectTimeoutMs, 'connect', options)
    if (!connected.ok) {
      this.#ctx.show({ ready: false, fatal: true, problem: `etcd: ${connected.error.detail}` })
      return false
    }
    const startedMs = this.#ctx.nowMs
    for (;;) {
      const troubles: Trouble[] = []
      for (const member of this.#members) {
        const found = (yield* this.#verify(member)) ?? (yield* findRights(member.endpoint, this.#callAt(member), this.prefix))
        if ('problem' in found) {
          troubles.push(found)
          continue
        }
        this.mayReadAll = found.mayReadAll
        this.#at = this.#members.indexOf(member)
        this.#isUsed = true
        this.#show()
        return true
      }
      const isOver = troubles.every(({ kind }) => this.#ctx.nowMs - startedMs >= startPatienceMs[kind])
      this.#ctx.show({ ready: false, problem: troubles.map(({ problem }) => problem).join('; '), ...(isOver ? { fatal: true } : {}) })
      yield* sleep('real', retryMs)
    }
  }

  /** Sends a unary request and returns the decoded response. A read may be sent more than once. */
  *call<T extends { readonly header?: EtcdHeader }>(
    method: string,
    request: object,
    timeoutMs: number,
    isRead: boolean
  ): Flow<T | Refusal> {
    const deadlineMs = this.#ctx.nowMs + timeoutMs
    for (let tries = 1; ; tries++) {
      const member = this.current
      const isLast = tries >= this.#members.length
      const patienceMs = (): number => Math.min(Math.max(1, deadlineMs - this.#ctx.nowMs), isRead && !isLast ? readPatienceMs : timeoutMs)
      const unfit = yield* this.#watched(member, this.verified(member, patienceMs()))
      if (this.#restored !== undefined) return this.#restored
      let refusal = unfit
      if (refusal !== undefined) this.leave(member)
      else {
        const answer = yield* this.#watched(member, this.#unary<T>(member, method, request, patienceMs()))
        if (answer.ok) return this.#answered(answer.value)
        refusal = refusalOf(answer.error)
        if (!isOfMember(answer.error)) return refusal
        if (isSilence(answer.error)) this.#suspect(member)
        else this.leave(member)
      }
      if (isLast) this.#show(refusal.detail)
      if (isLast || this.#ctx.nowMs >= deadlineMs || !(isRead || refusal.definite)) return refusal
    }
  }

  #answered<T extends { readonly header?: EtcdHeader }>(answer: T): T {
    this.#turns = 0
    if (this.#problem !== '') this.#show('')
    this.history.told(answer.header?.revision ?? 0)
    return answer
  }

  decoded<T>(name: string, bytes: Uint8Array): T | Refusal {
    try {
      return this.codec.decode<T & object>(name, bytes)
    } catch (error) {
      return doubt('unavailable', `cannot decode etcd's response: ${String(error)}`)
    }
  }

  get current(): EtcdMember {
    return this.#members[this.#at] as EtcdMember
  }

  /** Marks the member as unverified. If it is still the current member, switches to the next one. */
  leave(member: EtcdMember): void {
    member.isVerified = false
    if (this.current !== member) return
    this.#at = (this.#at + 1) % this.#members.length
    // While no member responds, we cycle through them many times per second, so only the first round is logged.
    if (this.#members.length > 1 && ++this.#turns <= this.#members.length)
      this.#ctx.log('turned to another member of etcd', { from: member.endpoint, to: this.current.endpoint })
    this.#show()
  }

  /**
   * Verifies the member if necessary, and returns a rejection if it is unusable. The rejection is definite, because the
   * caller's request has not been sent.
   */
  *verified(member: EtcdMember, timeoutMs?: number): Flow<Refusal | undefined> {
    const trouble = member.isVerified || this.#restored !== undefined ? undefined : yield* this.#verify(member, timeoutMs)
    return this.#restored ?? (trouble && refuse(trouble.isDenied === true ? 'denied' : 'unavailable', trouble.problem))
  }

  get #port() {
    return this.#ctx.port(grpcClientPort)
  }

  /**
   * Fails over from an unresponsive member. If it is the only member, we keep waiting, because verifying it again would
   * only slow it down further.
   */
  #suspect(member: EtcdMember): void {
    if (this.#members.length > 1) this.leave(member)
  }

  /**
   * Runs a request. The caller may give up and cancel this flow before the request times out, so a slow member must
   * also be detected on cancellation.
   */
  *#watched<T>(member: EtcdMember, asking: Flow<T>): Flow<T> {
    const startMs = this.#ctx.nowMs
    let isOver = false
    try {
      const answer = yield* asking
      isOver = true
      return answer
    } finally {
      if (!isOver && this.#ctx.nowMs - startMs >= suspectMs) this.#suspect(member)
    }
  }

  *#unary<T>({ endpoint }: EtcdMember, method: string, request: object, timeoutMs: number): Flow<Outcome<T>> {
    const names = this.#methods[method] as Descriptor['methods'][string]
    const answer = yield* ask(this.#port, timeoutMs, 'unary', { endpoint, method, message: this.codec.encode(names.request, request) })
    if (!answer.ok) return answer
    const value = this.decoded<T>(names.response, answer.value)
    return value instanceof Refusal ? { ok: false, error: value } : { ok: true, value }
  }

  #callAt(member: EtcdMember, timeoutMs = Number.POSITIVE_INFINITY): Call {
    const limitMs = Math.min(timeoutMs, this.#members.length > 1 ? verifyTimeoutMs : soleVerifyTimeoutMs)
    return (method, request) => this.#unary(member, method, request, limitMs)
  }

  *#verify(member: EtcdMember, timeoutMs?: number): Flow<Trouble | undefined> {
    const known = { prefix: this.prefix, clusterId: this.#clusterId, history: this.history }
    const found = yield* verify(member.endpoint, this.#callAt(member, timeoutMs), known)
    member.isOther = 'problem' in found && found.kind === 'other'
    if ('problem' in found) {
      if (found.kind === 'restored') this.#giveUp(found.problem)
      else if (this.#isUsed && this.#members.every(({ isOther }) => isOther)) this.#giveUp('it has become another cluster')
      return found
    }
    this.#clusterId = found.clusterId
    member.version = found.version
    member.isVerified = true
    if (member === this.current) this.#show()
    return undefined
  }

  #giveUp(sign: string): void {
    if (this.#restored !== undefined) return
    this.#restored = refuse('restored', restoredText(sign))
    this.#ctx.log('etcd was restored', { sign })
    this.#show()
  }

  #show(problem = this.#problem): void {
    this.#problem = this.#restored?.detail ?? problem
    if (!this.#isUsed) return
    const facts = { endpoint: this.current.endpoint, version: this.current.version }
    const fatal = this.#restored !== undefined && { fatal: true }
    this.#ctx.show(this.#problem === '' ? { ready: true, ...facts } : { ready: false, ...facts, problem: this.#problem, ...fatal })
  }
}
