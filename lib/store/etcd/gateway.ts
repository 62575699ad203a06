// The gateway serves etcd's v3 API for one store member. It translates gRPC calls into messages to the member, and the
// replies into responses.
//
// Responses reflect what the member replied, and a request is retried only if it had no effect. If the member has no
// leader, a call waits as long as it would in etcd and then fails with the same error. The gateway has no persistent
// state. A restart only closes the streams, which clients reopen.

import {
  frameHeaderBytes,
  type GrpcCall,
  type GrpcOwner,
  type GrpcProtocol,
  type GrpcStatus,
  grpcCodes,
  grpcPort,
  writeFrameHeader
} from '../../io/grpc/index.js'
import {
  type AskName,
  ask,
  type Context,
  type Flow,
  type MessageBody,
  type Outcome,
  open,
  type Ref,
  type Reply,
  type Source,
  sleep
} from '../../runtime/actor/index.js'
import {
  type MethodDescriptor,
  ProtobufCodec,
  type ProtobufDescriptor,
  WireFormatError
} from '../../runtime/protobuf/index.js'
import type { StoreMemberProtocol, StoreStatus } from '../member/index.js'
import type { StoreWatch, StoreWatchBatch } from '../storage/index.js'
import { electionTimeoutMsDefault, requestTimeoutMsOf } from '../storage/index.js'
import { callerOf } from './caller-identity.js'
import { clusterIdOf, memberIdOf } from './cluster-and-member-ids.js'
import { etcdErrors, isRetryable, isRetryableRead } from './errors.js'
import { streamHandlers, unaryHandlers } from './grpc-method-table.js'
import type { ResponseHeader } from './messages.js'
import { type OpenStream, RpcError, type StreamHandler, type UnaryHandler } from './method-handler.js'
import {
  deliveryTimeoutMs,
  estimateResponseBytes,
  isLargeRead,
  ResponseLimiter,
  smallResponseBytesMax
} from './response-limiter.js'
import { WatchGroups } from './watch.js'

export type EtcdProtocol = GrpcOwner
export type EtcdTimer = 'leader'
type MemberRef = Ref<StoreMemberProtocol>
export type EtcdContext = Context<EtcdProtocol, EtcdTimer>

export interface GatewayOptions {
  readonly store: MemberRef
  readonly cluster: string
  readonly descriptor: ProtobufDescriptor
  /** etcd's --election-timeout, from which the timeouts of requests and streams follow. */
  readonly electionTimeoutMs: number | undefined
  /** Returns the client URLs of a member's gateway, or an empty array if it has none. */
  readonly clientUrlsOf: (address: string) => readonly string[]
}

export const requestBytesMax = 1_572_864 // The default of etcd's --max-request-bytes.
/**
 * As in etcd, the transport accepts this much more than `requestBytesMax`, so that the error can name the limit that
 * was exceeded.
 */
export const requestOverheadBytes = 512 << 10
const retryMs = 20
const deliverySlackMs = 10_000 // Extra time that lets the gRPC server's own delivery timeout expire first.
const streamWindow = 16 // The number of batches that the store may send ahead of a slow client.
/** After this many election timeouts without a leader, etcd closes the streams that require one. */
const leaderlessElectionsMax = 3
const writeMethods = new Set(['Put', 'DeleteRange', 'Txn', 'LeaseGrant'])

/**
 * As in etcd, a range end that is present but empty means no upper bound. Watches and requests that go through the Raft
 * log treat it as absent.
 */
const emptyKey = (message: string, field: string): string =>
  message === 'etcdserverpb.RangeRequest' && field === 'rangeEnd' ? '\0' : ''
const isKeyField = (field: string): boolean => field === 'key' || field === 'rangeEnd' || field === 'keys'

interface Method {
  readonly name: string
  readonly descriptor: MethodDescriptor
  readonly unary: UnaryHandler | undefined
  readonly streaming: StreamHandler | undefined
  readonly bytesMax: number
}

export class Gateway {
  readonly ctx: EtcdContext
  readonly options: GatewayOptions
  readonly codec: ProtobufCodec
  readonly clusterId: bigint
  readonly memberId: bigint
  readonly port: Ref<GrpcProtocol>
  readonly groups: WatchGroups
  readonly responseLimiter: ResponseLimiter
  readonly leaderlessTimeoutMs: number
  term = 0
  leader: string | null = null
  isLearner = false
  /**
   * Whether the member is stopped or recovering. This is distinct from running without a leader, which makes clients
   * that require one give up.
   */
  isMemberDown = true
  readonly #requestTimeoutMs: number
  readonly #methods = new Map<string, Method>()
  readonly #streams = new Map<
    number,
    { readonly stream: OpenStream; readonly method: Method; readonly needsLeader: boolean }
  >()
  #revision = 0

  constructor(ctx: EtcdContext, options: GatewayOptions) {
    const { store, cluster, descriptor, electionTimeoutMs = electionTimeoutMsDefault } = options
    this.#requestTimeoutMs = requestTimeoutMsOf({ electionTimeoutMs })
    this.leaderlessTimeoutMs = leaderlessElectionsMax * electionTimeoutMs
    this.ctx = ctx
    this.options = options
    this.codec = new ProtobufCodec(descriptor, { isKey: isKeyField, emptyKey })
    this.clusterId = clusterIdOf(cluster)
    this.memberId = memberIdOf(cluster, store)
    this.port = ctx.port(grpcPort)
    this.groups = new WatchGroups(this)
    this.responseLimiter = new ResponseLimiter((id, frame) => ctx.run(this.#deliver(id, frame)))
    for (const [path, method] of Object.entries(descriptor.methods)) {
      const name = path.slice(path.lastIndexOf('/') + 1)
      const bytesMax = writeMethods.has(name) ? requestBytesMax : requestBytesMax + requestOverheadBytes
      this.#methods.set(path, {
        name,
        descriptor: method,
        unary: unaryHandlers[path],
        streaming: streamHandlers[path],
        bytesMax
      })
    }
  }

  get store(): MemberRef {
    return this.options.store
  }

  header(revision: number): ResponseHeader {
    if (revision > this.#revision) this.#revision = revision
    return { clusterId: this.clusterId, memberId: this.memberId, revision, raftTerm: this.term }
  }

  /** The newest revision known here, for responses that have none of their own. */
  get lastKnownRevision(): number {
    return this.#revision
  }

  idOf(address: string): bigint {
    return memberIdOf(this.options.cluster, address)
  }

  // Handlers for the events of the gRPC server.
  handleCall(call: GrpcCall): void {
    const method = this.#methods.get(call.method)
    if (method === undefined || (method.unary === undefined && method.streaming === undefined))
      return this.finish(call.id, {
        code: grpcCodes.unimplemented,
        text: `${call.method.slice(1)} is not part of kabuki's etcd API`
      })
    const needsLeader = call.metadata.hasleader === 'true'
    if (needsLeader && this.leader === null && !this.isMemberDown) return this.finish(call.id, etcdErrors.noLeader)
    const request = call.message === null ? undefined : this.#decode(call.id, method, call.message)
    if (request === null) return
    if (this.isLearner && !isAllowedOnLearner(method.name, request)) return this.finish(call.id, etcdErrors.learner)
    if (method.streaming !== undefined)
      this.#streams.set(call.id, { stream: method.streaming(this, call, request as never), method, needsLeader })
    else if (method.unary !== undefined) {
      const flow = this.#respond(call, method, method.unary(this, request as never, call))
      if (isLargeRead(method.name, request as object)) this.responseLimiter.admit(call.id, () => this.ctx.run(flow))
      else this.ctx.run(flow)
    }
  }

  handleMessage(id: number, message: Uint8Array): void {
    const open = this.#streams.get(id)
    if (open === undefined) return
    const request = this.#decode(id, open.method, message)
    if (request !== null) open.stream.message(request as never)
  }

  halfClosed(id: number): void {
    this.#streams.get(id)?.stream.halfClosed()
  }

  closed(id: number): void {
    const open = this.#streams.get(id)
    this.#streams.delete(id)
    if (open === undefined) this.responseLimiter.cancel(id)
    else open.stream.closed()
  }

  stalled(id: number): void {
    this.#streams.get(id)?.stream.stalled()
  }

  drained(id: number): void {
    this.#streams.get(id)?.stream.drained()
  }

  /**
   * Closes the streams that require a leader, after there has been none for too long. If the member is down, the error
   * makes clients reconnect, to another member if possible.
   */
  handleLeaderLost(): void {
    for (const [id, { stream, needsLeader }] of [...this.#streams]) {
      if (!needsLeader) continue
      this.finish(id, this.isMemberDown ? etcdErrors.stopped : etcdErrors.noLeader)
      stream.closed()
    }
  }

  // Operations for the service implementations.
  /** Sends a request to the member, and repeats it after retryable failures until the deadline. */
  *ask<K extends AskName<StoreMemberProtocol>>(
    call: GrpcCall,
    kind: 'read' | 'write',
    type: K,
    ...body: MessageBody<StoreMemberProtocol, K>
  ): Flow<Outcome<Reply<StoreMemberProtocol, K>>> {
    const deadlineMs = this.ctx.nowMs + Math.min(this.#requestTimeoutMs, call.timeoutMs)
    const canRetry = kind === 'read' ? isRetryableRead : isRetryable
    const request = [{ ...(body[0] as object | undefined), caller: callerOf(call) }] as unknown as MessageBody<
      StoreMemberProtocol,
      K
    >
    for (;;) {
      const remainingMs = deadlineMs - this.ctx.nowMs
      const outcome = yield* ask(this.store, Math.max(1, remainingMs), type, ...request)
      if (outcome.ok || !canRetry(outcome.error) || remainingMs <= retryMs) return outcome
      yield* sleep('monotonic', retryMs)
    }
  }

  *openWatch(watch: StoreWatch): Flow<Outcome<Source<StoreWatchBatch>>> {
    return yield* open(this.store, this.#requestTimeoutMs, 'watch', watch, streamWindow)
  }

  *status(): Flow<Outcome<StoreStatus>> {
    return yield* ask(this.store, this.#requestTimeoutMs, 'status')
  }

  frame(message: string, value: object): Uint8Array {
    const bytes = this.codec.encode(message, value, frameHeaderBytes)
    writeFrameHeader(bytes)
    return bytes
  }

  send(ids: readonly number[], frame: Uint8Array): void {
    this.ctx.tell(this.port, 'send', { ids, frame })
  }

  /** Ends a call. Anything that its stream sends afterwards is dropped. */
  finish(id: number, { code, text }: GrpcStatus): void {
    this.#streams.delete(id)
    this.ctx.tell(this.port, 'finish', { id, code, text })
  }

  *#respond(call: GrpcCall, method: Method, flow: Flow<object | RpcError>): Flow<void> {
    let response: object | RpcError
    try {
      response = yield* flow
    } catch (error) {
      // Always send a status, or the client might wait forever.
      this.ctx.log('call failed', { method: call.method, detail: String(error) })
      response = new RpcError({ code: grpcCodes.internal, text: 'etcdserver: internal error' })
    }
    const encode = (): Uint8Array => this.frame(method.descriptor.response, response)
    if (!(response instanceof RpcError) && estimateResponseBytes(response) > smallResponseBytesMax)
      return this.responseLimiter.respond(call.id, encode)
    if (response instanceof RpcError) this.ctx.tell(this.port, 'finish', { id: call.id, ...response.status })
    else this.ctx.tell(this.port, 'respond', { id: call.id, frame: encode() })
    this.responseLimiter.release(call.id)
  }

  *#deliver(id: number, frame: Uint8Array): Flow<void> {
    const withinMs = deliveryTimeoutMs(frame.length)
    yield* ask(this.port, withinMs + deliverySlackMs, 'deliver', { id, frame, withinMs })
    this.responseLimiter.delivered(id)
  }

  #decode(id: number, method: Method, message: Uint8Array): object | null {
    try {
      if (message.length <= method.bytesMax) return this.codec.decode<object>(method.descriptor.request, message)
      this.finish(id, etcdErrors.tooLarge)
    } catch (error) {
      if (!(error instanceof WireFormatError)) throw error
      this.closed(id)
      // The message matches grpc-go's.
      this.finish(id, { code: grpcCodes.internal, text: `grpc: error unmarshalling request: ${error.message}` })
    }
    return null
  }
}

/** As in etcd, a learner serves only these requests, because it may be far behind. */
const isAllowedOnLearner = (method: string, request: object | undefined): boolean =>
  method === 'Status' ||
  method === 'Snapshot' ||
  (method === 'Range' && request !== undefined && 'serializable' in request && request.serializable === true)
