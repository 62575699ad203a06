// Sends calls to an external etcd cluster and fails over between its members.
//
// - A member is verified before its first use and again after a failure (`member-verification.ts`). It gets no requests
//   until it passes.
// - A read is retried on the next member after any member failure. A write is retried only if it definitely had no
//   effect.
// - A write that may have taken effect is reported as indefinite and is never sent twice.

import { type GrpcConnectOptions, grpcClientPort } from '../../io/grpc-client/index.js'
import {
  ask,
  type Context,
  type Flow,
  failIndefinitely,
  type Outcome,
  Rejection,
  reject,
  sleep
} from '../../runtime/actor/index.js'
import { ProtobufCodec, type ProtobufDescriptor } from '../../runtime/protobuf/index.js'
import type { StorageProtocol } from '../storage/index.js'
import { KeyPrefix } from './key-prefix.js'
import { type Call, checkPermissions, type VerificationFailure, verifyMember } from './member-verification.js'
import { type EtcdHeader, isKeyField } from './messages.js'
import { isMemberFailure, isTimeout, toStorageRejection } from './translate-errors.js'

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
  isInOtherCluster: boolean
  /** The member's etcd version, or an empty string if it is unknown. */
  version: string
}

/** With this gRPC metadata, a member that has no leader rejects calls and closes streams instead of hanging. */
export const requireLeader = { hasleader: 'true' }

const connectTimeoutMs = 5_000
/** Timeout for each verification call when another member could be tried instead. */
const verifyTimeoutMs = 2_000
/** This matches etcd's own request timeout. */
const singleMemberVerifyTimeoutMs = 7_000
const retryMs = 200
/**
 * How long startup tolerates each kind of failure. An etcd that starts together with kabuki may not be listening yet,
 * or may be electing a leader.
 */
export const startTimeoutsMs = { absent: 5_000, busy: 20_000, unfit: 0, other: 0 } as const
/** A read gives up on an unresponsive member after this time, if there is another member to try. */
const readFailoverMs = 1_000
/** If a caller abandons a call that has been pending this long, the member is considered unresponsive. */
const suspectAfterMs = 800

export class EtcdConnection {
  readonly codec: ProtobufCodec
  readonly prefix: KeyPrefix
  /** Whether our user may read keys outside the prefix. */
  mayReadAll = false
  readonly #ctx: EtcdContext
  readonly #config: EtcdConfig
  readonly #methods: ProtobufDescriptor['methods']
  readonly #members: readonly EtcdMember[]
  #currentIndex = 0
  #failoverCount = 0 // The number of failovers since the last response.
  #clusterId: bigint | undefined
  #isStarted = false // While this is false, `start` publishes the status itself.
  #problem = '' // The published problem. It is set when a call has failed on every member.

  constructor(ctx: EtcdContext, config: EtcdConfig, descriptor: ProtobufDescriptor) {
    this.codec = new ProtobufCodec(descriptor, { isKey: isKeyField })
    this.prefix = new KeyPrefix(config.prefix)
    this.#ctx = ctx
    this.#config = config
    this.#methods = descriptor.methods
    this.#members = config.servers.map(endpoint => ({
      endpoint,
      isVerified: false,
      isInOtherCluster: false,
      version: ''
    }))
  }

  /**
   * Waits until a member is usable, and meanwhile publishes why none is. Returns false if the gRPC client cannot be set
   * up.
   */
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
      const failures: VerificationFailure[] = []
      for (const member of this.#members) {
        const result =
          (yield* this.#verify(member)) ??
          (yield* checkPermissions(member.endpoint, this.#createCall(member), this.prefix))
        if ('problem' in result) {
          failures.push(result)
          continue
        }
        this.mayReadAll = result.mayReadAll
        this.#currentIndex = this.#members.indexOf(member)
        this.#isStarted = true
        this.#publishStatus()
        return true
      }
      const hasTimedOut = failures.every(({ kind }) => this.#ctx.nowMs - startedMs >= startTimeoutsMs[kind])
      this.#ctx.show({
        ready: false,
        problem: failures.map(({ problem }) => problem).join('; '),
        ...(hasTimedOut ? { fatal: true } : {})
      })
      yield* sleep('monotonic', retryMs)
    }
  }

  /** Sends a unary request and returns the decoded response. A read may be sent more than once. */
  *call<T extends { readonly header?: EtcdHeader }>(
    method: string,
    request: object,
    timeoutMs: number,
    isRead: boolean
  ): Flow<T | Rejection> {
    const deadlineMs = this.#ctx.nowMs + timeoutMs
    for (let tries = 1; ; tries++) {
      const member = this.current
      const isLast = tries >= this.#members.length
      const attemptTimeoutMs = (): number =>
        Math.min(Math.max(1, deadlineMs - this.#ctx.nowMs), isRead && !isLast ? readFailoverMs : timeoutMs)
      const verifyRejection = yield* this.#suspectIfAbandoned(member, this.ensureVerified(member, attemptTimeoutMs()))
      let rejection = verifyRejection
      if (rejection !== undefined) this.failOverFrom(member)
      else {
        const response = yield* this.#suspectIfAbandoned(
          member,
          this.#unary<T>(member, method, request, attemptTimeoutMs())
        )
        if (response.ok) return this.#recordResponse(response.value)
        rejection = toStorageRejection(response.error)
        if (!isMemberFailure(response.error)) return rejection
        if (isTimeout(response.error)) this.#suspect(member)
        else this.failOverFrom(member)
      }
      if (isLast) this.#publishStatus(rejection.detail)
      if (isLast || this.#ctx.nowMs >= deadlineMs || !(isRead || rejection.definite)) return rejection
    }
  }

  #recordResponse<T extends { readonly header?: EtcdHeader }>(response: T): T {
    this.#failoverCount = 0
    if (this.#problem !== '') this.#publishStatus('')
    return response
  }

  decode<T>(name: string, bytes: Uint8Array): T | Rejection {
    try {
      return this.codec.decode<T & object>(name, bytes)
    } catch (error) {
      return failIndefinitely('unavailable', `cannot decode etcd's response: ${String(error)}`)
    }
  }

  get current(): EtcdMember {
    return this.#members[this.#currentIndex] as EtcdMember
  }

  /** Marks the member as unverified. If it is still the current member, switches to the next one. */
  failOverFrom(member: EtcdMember): void {
    member.isVerified = false
    if (this.current !== member) return
    this.#currentIndex = (this.#currentIndex + 1) % this.#members.length
    // While no member responds, we cycle through them many times per second, so only the first round is logged.
    if (this.#members.length > 1 && ++this.#failoverCount <= this.#members.length)
      this.#ctx.log('turned to another member of etcd', { from: member.endpoint, to: this.current.endpoint })
    this.#publishStatus()
  }

  /**
   * Verifies the member if necessary, and returns a rejection if it is unusable. The rejection is definite, because the
   * caller's request has not been sent.
   */
  *ensureVerified(member: EtcdMember, timeoutMs?: number): Flow<Rejection | undefined> {
    const failure = member.isVerified ? undefined : yield* this.#verify(member, timeoutMs)
    return failure && reject(failure.isDenied === true ? 'denied' : 'unavailable', failure.problem)
  }

  get #port() {
    return this.#ctx.port(grpcClientPort)
  }

  /**
   * Fails over from an unresponsive member. If it is the only member, we keep waiting, because verifying it again would
   * only slow it down further.
   */
  #suspect(member: EtcdMember): void {
    if (this.#members.length > 1) this.failOverFrom(member)
  }

  /**
   * Runs a request. The caller may give up and cancel this flow before the request times out, so a slow member must
   * also be detected on cancellation.
   */
  *#suspectIfAbandoned<T>(member: EtcdMember, request: Flow<T>): Flow<T> {
    const startMs = this.#ctx.nowMs
    let isDone = false
    try {
      const response = yield* request
      isDone = true
      return response
    } finally {
      if (!isDone && this.#ctx.nowMs - startMs >= suspectAfterMs) this.#suspect(member)
    }
  }

  *#unary<T>({ endpoint }: EtcdMember, method: string, request: object, timeoutMs: number): Flow<Outcome<T>> {
    const names = this.#methods[method] as ProtobufDescriptor['methods'][string]
    const response = yield* ask(this.#port, timeoutMs, 'unary', {
      endpoint,
      method,
      message: this.codec.encode(names.request, request)
    })
    if (!response.ok) return response
    const value = this.decode<T>(names.response, response.value)
    return value instanceof Rejection ? { ok: false, error: value } : { ok: true, value }
  }

  #createCall(member: EtcdMember, timeoutMs = Number.POSITIVE_INFINITY): Call {
    const limitMs = Math.min(timeoutMs, this.#members.length > 1 ? verifyTimeoutMs : singleMemberVerifyTimeoutMs)
    return (method, request) => this.#unary(member, method, request, limitMs)
  }

  *#verify(member: EtcdMember, timeoutMs?: number): Flow<VerificationFailure | undefined> {
    const expected = { prefix: this.prefix, clusterId: this.#clusterId }
    const result = yield* verifyMember(member.endpoint, this.#createCall(member, timeoutMs), expected)
    member.isInOtherCluster = 'problem' in result && result.kind === 'other'
    // A restore gives etcd a new cluster ID if its members have other addresses. Upstream goes on with any ID.
    const isReplaced = this.#isStarted && this.#members.every(({ isInOtherCluster }) => isInOtherCluster)
    if (isReplaced) this.#clusterId = undefined
    if ('problem' in result) return result
    this.#clusterId = result.clusterId
    member.version = result.version
    member.isVerified = true
    if (member === this.current) this.#publishStatus()
    return undefined
  }

  #publishStatus(problem = this.#problem): void {
    this.#problem = problem
    if (!this.#isStarted) return
    const facts = { endpoint: this.current.endpoint, version: this.current.version }
    this.#ctx.show(
      this.#problem === '' ? { ready: true, ...facts } : { ready: false, ...facts, problem: this.#problem }
    )
  }
}
