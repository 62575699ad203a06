// The Kubernetes API client for actors. Each verb is a flow that sends messages to one of several API servers.
//
// The client uses one API server until that fails, and then moves to the next. A read that got no response is retried.
// As in client-go, a write is resent only if it definitely had no effect, so the caller must handle a failure with an
// unknown outcome. Also as in client-go, Retry-After is honoured on 429 and 5xx responses.
//
// A call has no timeout unless its caller sets one. It waits for as long as the server works on it, and pings the
// server meanwhile to notice a silent connection or a lost message.

import {
  ask,
  askWithKeepAlive,
  type Context,
  type Failure,
  type Flow,
  type KeepAlive,
  type Outcome,
  openWithKeepAlive,
  type Source,
  unattributed
} from '../../runtime/actor/index.js'
import { escapeForYaml } from '../../runtime/std/index.js'
import { pingPath } from '../names/index.js'
import {
  type ApiList,
  type ApiObject,
  apiVersionOf,
  type DeleteOptions,
  errors,
  excerptOf,
  type Json,
  JsonMembers,
  withoutNulls
} from '../object/index.js'
import type { ApiRef, ApiRequest, ApiResponse, MetadataOnlyMode } from './api-protocol.js'
import { BackOff } from './back-off.js'
import { causesOfFailure } from './failed-requests.js'
import { RateLimiter, type ThrottlingObserver } from './rate-limiter.js'
import { formatQuery, type ObjectName, type Query, type Resource, resourcePath, resources } from './resource.js'
import { type ApiError, type ApiResult, failed, isStatus, ok, statusError, transportError } from './result.js'
import { noRateLimit, type RateLimit } from './token-bucket.js'
import type { WriteTracker } from './unobserved-write-tracker.js'

/** The subset of the actor context that the client library needs. */
export type ClientContext = Pick<
  Context<unknown, string>,
  ClockMembers | 'random' | 'run' | 'tell' | 'log' | 'self' | HistoryMembers
>
type ClockMembers = 'nowMs' | 'realMs' | 'clusterMs'
type HistoryMembers = 'attribution' | 'keepsHistory' | 'record' | 'recordDecision' | 'onInspect'

export interface ClientTiming extends RateLimit {
  /** The longest wait of an informer after a failure, before its jitter. */
  readonly informerBackOffMsMax: number
  /** How many writes a component starts at once. Upstream leaves that to the rate limit. */
  readonly writesInFlightMax: number
}

const timingDefaults: ClientTiming = {
  ...noRateLimit,
  informerBackOffMsMax: 30_000,
  writesInFlightMax: Number.POSITIVE_INFINITY
}

/** These options apply to all informers that use a client. */
export interface SharedInformerOptions {
  /**
   * Makes the first list accept any state of the API server's cache, as client-go's does without streaming lists. That
   * state can be older than what an earlier incarnation saw.
   */
  readonly startsFromCache?: boolean
  /** Retries within a second or two. It is for tools that observe the cluster, and are not part of it. */
  readonly skipsBackOff?: boolean
}

export interface ApiClientOptions extends SharedInformerOptions {
  readonly apiservers: readonly ApiRef[] // The list must not be empty. The first server is tried first.
  readonly fieldManager?: string // The manager that owns the written fields. The server has a default.
  readonly timeoutMs?: number // Covers the whole call, including retries. By default, there is none.
  readonly attemptTimeoutMs?: number
  /** Without a rate, requests are not limited. Watches never are, as in client-go. */
  readonly timing?: Partial<ClientTiming> | undefined
  readonly throttling?: ThrottlingObserver | undefined
  /**
   * Stays with an API server that has stopped responding until `connectionTimeoutMs` has passed, as client-go keeps its
   * HTTP/2 connection. A leader therefore loses its Lease if its server freezes.
   */
  readonly keepsConnection?: boolean
  /** Records the outcome of `create`, `update`, `patch` and `delete` calls that succeed or find the object missing. */
  readonly writes?: WriteTracker
}

export interface CallOptions {
  readonly timeoutMs?: number
}

interface GetOptions extends CallOptions {
  readonly subresource?: string
  /** Gives up once every API server has failed to respond, instead of waiting for one until the timeout. */
  readonly failsFast?: boolean
}

interface RequestOptions
  extends GetOptions,
    Pick<WriteOptions, 'responseFields' | 'retransmits'>,
    Pick<ListOptions, 'reconnectMs'> {
  readonly contentType?: string
  readonly heads?: MetadataOnlyMode | undefined
  readonly light?: boolean
  /** Skips parsing the body of a successful response, which would cost as much as serializing the request. */
  readonly discardsBody?: true
}

export interface ListOptions extends CallOptions {
  /** For how long the call looks for an API server that responds. The default is its timeout. */
  readonly reconnectMs?: number
  readonly namespace?: string | undefined
  readonly labelSelector?: string | undefined
  readonly fieldSelector?: string | undefined
  readonly resourceVersion?: string | undefined
  readonly resourceVersionMatch?: 'NotOlderThan' | undefined
  readonly limit?: number | undefined
  /** Requests only the metadata of the objects. */
  readonly heads?: MetadataOnlyMode | undefined
  /** Requests the compact encoding that informers use (see `ApiRequest`). */
  readonly light?: boolean
  readonly continue?: string | undefined
}

export interface WatchOptions extends Omit<ListOptions, 'limit' | 'continue'> {
  readonly allowWatchBookmarks?: boolean
  readonly timeoutSeconds?: number
}

export interface WriteOptions extends CallOptions {
  readonly subresource?: string
  readonly dryRun?: boolean
  /**
   * Only these response fields and the metadata (without managedFields) are parsed. Other fields are missing, despite
   * the type.
   */
  readonly responseFields?: readonly string[]
  /** Sends a lost request again within a second, as TCP would. Set it only if the write may safely happen twice. */
  readonly retransmits?: boolean
}

export interface PatchOptions extends WriteOptions, Pick<GetOptions, 'failsFast'> {
  readonly type?: keyof typeof patchTypes // The default is a JSON merge patch.
  readonly force?: boolean // For an apply: take ownership of conflicting fields.
}

export interface Eviction {
  readonly deleteOptions?: DeleteOptions
}

const patchTypes = {
  json: 'application/json-patch+json',
  merge: 'application/merge-patch+json',
  strategic: 'application/strategic-merge-patch+json',
  apply: 'application/apply-patch+yaml'
} as const

const serializeBody = (body: unknown, contentType: string | undefined): string =>
  contentType === patchTypes.apply ? escapeForYaml(JSON.stringify(body)) : JSON.stringify(body)

/** The server ends a request after 60 s at the latest. This is longer, so that the caller gets the server's error. */
const attemptTimeoutMs = 65_000
/** For how long a call looks for an API server that responds. */
const reconnectMsMax = 30_000
const livezTimeoutMs = 5_000
// client-go pings a connection after 30 s of silence, and waits 15 s for the response.
const connectionTimeoutMs = 45_000
/** A client that can use another API server leaves a silent one sooner, as a load balancer's health check would. */
const failoverTimeoutMs = 10_000
/** TCP would retransmit a lost request. Here a ping must find the loss, so pings are more frequent than client-go's. */
const pingIntervalMs = 5_000
const retransmitMs = 1_000
const retryAfterAttemptsMax = 10 // How many times a Retry-After is obeyed, as in client-go.
// The delays are short because a rejected attempt is very cheap, and a restarted API server is back within tenths of a
// second.
const retryLimits = { baseMs: 5, maxMs: 100 }

const encoder = new TextEncoder()
const decoder = new TextDecoder()

/** The object that a request is about. */
type Subject = readonly [Resource, ObjectName]

interface Connection {
  serverIndex: number
  readonly lastContactMs: Map<ApiRef, number>
  /** The servers that have sent nothing since a liveness probe that is in flight, or has failed. */
  readonly probes: Map<ApiRef, 'pending' | 'failed'>
}

export class ApiClient {
  readonly #ctx: ClientContext
  readonly #options: ApiClientOptions
  readonly #keepAlive: KeepAlive
  readonly timing: ClientTiming
  readonly rateLimiter: RateLimiter
  #unnamedCount = 0
  #connection: Connection = { serverIndex: 0, lastContactMs: new Map(), probes: new Map() }

  constructor(ctx: ClientContext, options: ApiClientOptions) {
    this.#ctx = ctx
    this.#options = options
    this.timing = { ...timingDefaults, ...options.timing }
    this.rateLimiter = new RateLimiter(ctx, this.timing, options.throttling)
    const failsOver = options.apiservers.length > 1 && options.keepsConnection !== true
    this.#keepAlive = { pingIntervalMs, silenceMsMax: failsOver ? failoverTimeoutMs : connectionTimeoutMs }
  }

  /** Returns a client with a rate limit of its own, by default an equal one. Both use the same connection. */
  withOwnRateLimit(limit: RateLimit = this.timing): ApiClient {
    const timing = { ...this.timing, qps: limit.qps, burst: limit.burst }
    const client = new ApiClient(this.#ctx, { ...this.#options, timing })
    client.#connection = this.#connection
    return client
  }

  /** The API server that the next request goes to. */
  get apiserver(): ApiRef {
    const { apiservers } = this.#options
    return apiservers[this.#connection.serverIndex % apiservers.length] as ApiRef
  }

  get apiserverCount(): number {
    return this.#options.apiservers.length
  }

  get informerOptions(): SharedInformerOptions {
    return this.#options
  }

  /** Reports that an API server does not respond, so that the next request goes to another one. */
  reportFailure(apiserver: ApiRef): void {
    if (this.apiserver === apiserver) this.#connection.serverIndex++
  }

  /** Records that an API server has just sent a response or a watch event. */
  recordContact(apiserver: ApiRef): void {
    this.#connection.lastContactMs.set(apiserver, this.#ctx.nowMs)
    this.#connection.probes.delete(apiserver)
  }

  /**
   * Returns whether an API server was active within `recentMs`, or else responds to a liveness probe. Idle watches need
   * this because a stream from a paused or partitioned server does not end by itself (client-go pings its HTTP/2
   * connections instead). If several callers check at the same time, only one sends the probe. If that
   * fails, the others learn it at their next check.
   */
  *isAlive(apiserver: ApiRef, recentMs: number): Flow<boolean> {
    if (this.#ctx.nowMs - (this.#connection.lastContactMs.get(apiserver) ?? Number.NEGATIVE_INFINITY) < recentMs)
      return true
    if (this.#connection.probes.has(apiserver)) return this.#connection.probes.get(apiserver) === 'pending'
    const request = { method: 'GET', path: pingPath } as const
    this.#connection.probes.set(apiserver, 'pending')
    let outcome: Outcome<ApiResponse>
    try {
      outcome = yield* ask(apiserver, livezTimeoutMs, 'request', request)
    } finally {
      this.#connection.probes.delete(apiserver) // The caller may have been cancelled.
    }
    if (outcome.ok) {
      this.recordContact(apiserver)
      return true
    }
    this.#connection.probes.set(apiserver, 'failed')
    this.#connection.lastContactMs.delete(apiserver)
    this.reportFailure(apiserver)
    return false
  }

  get<T extends ApiObject>(resource: Resource<T>, target: ObjectName, options: GetOptions = {}): Flow<ApiResult<T>> {
    return this.call('GET', resourcePath(resource, target, options.subresource), undefined, options, [resource, target])
  }

  list<T extends ApiObject>(resource: Resource<T>, options: ListOptions = {}): Flow<ApiResult<ApiList<T>>> {
    const { namespace, timeoutMs: _, heads: _heads, light: _light, reconnectMs: _reconnectMs, ...query } = options
    return this.call('GET', resourcePath(resource, { namespace }) + formatQuery(query), undefined, options)
  }

  /** The namespace, and the name in the case of a subresource, are taken from the object's metadata. */
  create<T extends ApiObject>(
    resource: Resource<T>,
    object: ObjectInput<T>,
    options: WriteOptions = {}
  ): Flow<ApiResult<T>> {
    const { namespace, name } = object.metadata
    const target = options.subresource === undefined ? { namespace } : { namespace, name }
    const path = resourcePath(resource, target, options.subresource) + this.#writeQuery(options)
    const call = this.call<T>('POST', path, withTypeMeta(resource, object), options, [resource, object.metadata])
    return this.#recordWrite(resource, {}, options, call)
  }

  /** Creates an object without parsing the created object in the response. */
  post<T extends ApiObject>(resource: Resource<T>, object: ObjectInput<T>): Flow<ApiResult<undefined>> {
    const path = resourcePath(resource, { namespace: object.metadata.namespace }) + this.#writeQuery({})
    return this.call('POST', path, withTypeMeta(resource, object), { discardsBody: true })
  }

  update<T extends ApiObject>(
    resource: Resource<T>,
    object: ObjectInput<T>,
    options: WriteOptions = {}
  ): Flow<ApiResult<T>> {
    const path = resourcePath(resource, object.metadata, options.subresource) + this.#writeQuery(options)
    const body = options.subresource === 'scale' ? object : withTypeMeta(resource, object)
    const call = this.call<T>('PUT', path, body, options, [resource, object.metadata])
    return this.#recordWrite(resource, object.metadata, options, call)
  }

  updateStatus<T extends ApiObject>(
    resource: Resource<T>,
    object: ObjectInput<T>,
    options: Omit<WriteOptions, 'subresource'> = {}
  ): Flow<ApiResult<T>> {
    return this.update(resource, object, { ...options, subresource: 'status' })
  }

  patch<T extends ApiObject>(
    resource: Resource<T>,
    target: ObjectName,
    patch: unknown,
    options: PatchOptions = {}
  ): Flow<ApiResult<T>> {
    const type = options.type ?? 'merge'
    const query = Object.assign(this.#query(options), { force: type === 'apply' ? options.force : undefined })
    const path = resourcePath(resource, target, options.subresource) + formatQuery(query)
    return this.#recordWrite(
      resource,
      target,
      options,
      this.call('PATCH', path, patch, { contentType: patchTypes[type], ...options }, [resource, target])
    )
  }

  /**
   * Returns the object if the server responds with it, for example because finalizers or a grace period delay its
   * removal. Returns undefined if the server responds with a Status.
   */
  *delete(
    resource: Resource,
    target: ObjectName,
    deletion: DeleteOptions = {},
    options: CallOptions = {}
  ): Flow<ApiResult<ApiObject | undefined>> {
    const result = yield* this.#delete(resourcePath(resource, target), deletion, options, [resource, target])
    if (result.ok && (deletion.dryRun ?? []).length === 0) this.#recordRemoval(resource, target, 'deleted')
    else if (isMissing(result, resource, target)) this.#recordRemoval(resource, target, 'missing')
    return result
  }

  /**
   * Returns the deleted objects, with a continue token if a limit was set. Other API server implementations may respond
   * with a Status, in which case the list is empty.
   */
  *deleteCollection(
    resource: Resource,
    selection: ListOptions,
    deletion: DeleteOptions = {}
  ): Flow<ApiResult<ApiList<ApiObject>>> {
    const { namespace, timeoutMs: _, heads: _heads, ...query } = selection
    const deleted = yield* this.#delete(resourcePath(resource, { namespace }) + formatQuery(query), deletion, selection)
    return deleted.ok ? ok({ metadata: {}, items: [], ...deleted.value } as ApiList<ApiObject>) : deleted
  }

  /** Binds a pod to a node. `target` may include the UID, so that a different pod with the same name is not bound. */
  bind(target: ObjectName, nodeName: string): Flow<ApiResult<undefined>> {
    const { namespace, name, uid } = target
    const body = {
      apiVersion: 'v1',
      kind: 'Binding',
      metadata: { namespace, name, uid },
      target: { kind: 'Node', name: nodeName }
    }
    const path = resourcePath(resources.pods, target, 'binding')
    return this.call('POST', path, body, { discardsBody: true }, [resources.pods, target])
  }

  evict(target: ObjectName, { deleteOptions }: Eviction = {}, options: CallOptions = {}): Flow<ApiResult<Json>> {
    const { namespace, name } = target
    const body = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { namespace, name }, deleteOptions }
    return this.call('POST', resourcePath(resources.pods, target, 'eviction'), body, options)
  }

  /** Sends an arbitrary request, such as one for discovery, `/livez` or a subresource with its own body type. */
  *call<V>(
    method: ApiRequest['method'],
    path: string,
    body?: unknown,
    options: RequestOptions = {},
    subject?: Subject
  ): Flow<ApiResult<V>> {
    const { contentType, heads = false, light = false } = options
    const why = method === 'GET' || !this.#ctx.keepsHistory ? unattributed : this.#ctx.attribution
    const request: ApiRequest = {
      method,
      path,
      ...(contentType === undefined ? {} : { contentType }),
      ...(heads ? { heads } : {}),
      ...(light ? { light } : {}),
      ...(why === unattributed ? {} : { why }),
      ...(body === undefined ? {} : { body: encoder.encode(serializeBody(body, contentType)) })
    }
    // As in client-go, this wait does not count toward the timeout.
    const delayMs = this.rateLimiter.reserve()
    if (delayMs > 0) yield* this.rateLimiter.wait(delayMs, subject && this.#objectOf(subject))
    const result = yield* this.#sendWithRetries(request, options.timeoutMs ?? this.#options.timeoutMs, options)
    return result as ApiResult<V>
  }

  /**
   * Makes a single attempt to open a watch, and returns the stream with the API server that serves it. The informer
   * decides whether to retry, and from which revision.
   */
  *watch(
    resource: Resource,
    options: WatchOptions
  ): Flow<ApiResult<{ source: Source<Uint8Array>; apiserver: ApiRef }>> {
    const { namespace, timeoutMs, heads = false, light = false, ...query } = options
    return yield* this.watchPath(
      resourcePath(resource, { namespace }) + formatQuery({ watch: true, ...query }),
      timeoutMs,
      {
        heads,
        light
      }
    )
  }

  /** Like `watch`, but takes a request path. */
  *watchPath(
    path: string,
    timeoutMs = attemptTimeoutMs,
    form: Pick<ApiRequest, 'heads' | 'light'> = {}
  ): Flow<ApiResult<{ source: Source<Uint8Array>; apiserver: ApiRef }>> {
    const apiserver = this.apiserver
    const request: ApiRequest = { method: 'GET', path, ...form }
    const opened: Outcome<Source<Uint8Array>> = yield* openWithKeepAlive(
      apiserver,
      timeoutMs,
      this.#keepAlive,
      'watch',
      request
    )
    if (opened.ok) {
      this.recordContact(apiserver)
      return ok({ source: opened.value, apiserver })
    }
    const error = failureToApiError(opened.error)
    if (this.#hasLostConnection(apiserver, opened.error) || hasLostStore(error)) this.reportFailure(apiserver)
    return failed(error)
  }

  /** An object whose name is yet to be generated gets a number instead, so that it counts among those that wait. */
  #objectOf([resource, { namespace = '', name }]: Subject): ApiObject {
    const metadata = { namespace, name: name ?? `#${++this.#unnamedCount}` }
    return { apiVersion: apiVersionOf(resource), kind: resource.kind, metadata }
  }

  *#recordWrite<T extends ApiObject>(
    resource: Resource,
    target: ObjectName,
    options: WriteOptions,
    call: Flow<ApiResult<T>>
  ): Flow<ApiResult<T>> {
    const result = yield* call
    if (options.dryRun === true) return result
    if (result.ok && result.value?.kind === resource.kind)
      this.#options.writes?.record(resource, { outcome: 'stored', object: result.value })
    else if (isMissing(result, resource, target)) this.#recordRemoval(resource, target, 'missing')
    return result
  }

  /** A removal is recorded only if the UID is known, because another object may already have the same name. */
  #recordRemoval(
    resource: Resource,
    { namespace = '', name = '', uid }: ObjectName,
    outcome: 'deleted' | 'missing'
  ): void {
    if (uid !== undefined)
      this.#options.writes?.record(resource, {
        outcome,
        metadata: { ...(namespace === '' ? {} : { namespace }), name, uid }
      })
  }

  *#sendWithRetries(
    request: ApiRequest,
    timeoutMs: number | undefined,
    options: RequestOptions
  ): Flow<ApiResult<unknown>> {
    const startedMs = this.#ctx.nowMs
    const deadlineMs = startedMs + (timeoutMs ?? Number.POSITIVE_INFINITY)
    const reconnectDeadlineMs = startedMs + (options.reconnectMs ?? timeoutMs ?? reconnectMsMax)
    const failedServers: ApiRef[] = []
    const backOff = new BackOff(retryLimits, this.#ctx.random)
    const { retransmits = false } = options
    const keepAlive = retransmits ? { ...this.#keepAlive, pingIntervalMs: retransmitMs } : this.#keepAlive
    const isRepeatable = retransmits || request.method === 'GET'
    for (let attempts = 1; ; attempts++) {
      const remainingMs = Math.max(1, deadlineMs - this.#ctx.nowMs)
      const apiserver = this.apiserver
      const attemptMs = Math.min(remainingMs, this.#options.attemptTimeoutMs ?? attemptTimeoutMs)
      const outcome: Outcome<ApiResponse> = yield* askWithKeepAlive(apiserver, attemptMs, keepAlive, 'request', request)
      const result = outcome.ok ? decodeResponse(outcome.value, options) : failed(failureToApiError(outcome.error))
      if (outcome.ok) this.recordContact(apiserver)
      else if (this.#hasLostConnection(apiserver, outcome.error)) this.reportFailure(apiserver)
      if (result.ok) return result
      const { error } = result
      if (hasLostStore(error)) this.reportFailure(apiserver)
      if (!failedServers.includes(apiserver)) failedServers.push(apiserver)
      const failsNow = !outcome.ok && options.failsFast === true && attempts >= this.#options.apiservers.length
      const delayMs = failsNow ? undefined : this.#retryDelayMs(isRepeatable, outcome, error, attempts, backOff)
      const retryDeadlineMs = outcome.ok ? deadlineMs : reconnectDeadlineMs
      if (delayMs === undefined || this.#ctx.nowMs + delayMs >= retryDeadlineMs) {
        if (!this.#ctx.keepsHistory) return result
        const causes = causesOfFailure(error, {
          path: request.path,
          servers: outcome.ok ? [apiserver] : failedServers,
          forMs: this.#ctx.nowMs - startedMs,
          causes: outcome.ok ? outcome.value.causes : undefined
        })
        return causes.length === 0 ? result : failed({ ...error, causes })
      }
      if (delayMs > 0) yield { step: 'sleep', clock: 'monotonic', delayMs }
    }
  }

  #hasLostConnection(apiserver: ApiRef, failure: Failure): boolean {
    if (failure.code !== 'timeout' || this.#options.keepsConnection !== true) return isTransportFailure(failure)
    const contactMs = this.#connection.lastContactMs.get(apiserver)
    return contactMs === undefined || this.#ctx.nowMs - contactMs >= connectionTimeoutMs
  }

  /** Returns how long to wait before resending the request, or undefined if it must not be retried. */
  #retryDelayMs(
    isRepeatable: boolean,
    outcome: Outcome<ApiResponse>,
    error: ApiError,
    attempts: number,
    backOff: BackOff
  ): number | undefined {
    if (outcome.ok) {
      const afterSeconds = error.status.details?.retryAfterSeconds ?? 0
      if (!error.retryable || afterSeconds <= 0 || attempts > retryAfterAttemptsMax) return undefined
      return isRepeatable || error.definite ? afterSeconds * 1000 : undefined
    }
    if (!isTransportFailure(outcome.error)) return undefined
    if (!isRepeatable && !error.definite) return undefined
    // Try the other API servers immediately, and back off only after all of them have failed.
    return attempts % this.#options.apiservers.length === 0 ? backOff.nextMs() : 0
  }

  *#delete(
    path: string,
    deletion: DeleteOptions,
    options: CallOptions,
    subject?: Subject
  ): Flow<ApiResult<ApiObject | undefined>> {
    const body = { apiVersion: 'v1', kind: 'DeleteOptions', ...deletion }
    const result: ApiResult<unknown> = yield* this.call('DELETE', path, body, options, subject)
    if (!result.ok) return result
    return ok(isStatus(result.value) ? undefined : (result.value as ApiObject))
  }

  #query(options: WriteOptions): Query {
    return { fieldManager: this.#options.fieldManager, dryRun: options.dryRun === true ? 'All' : undefined }
  }

  #writeQuery(options: WriteOptions): string {
    return formatQuery(this.#query(options))
  }
}

/** Such an API server fails its readiness check, so a real cluster's load balancer would choose another one. */
const hasLostStore = ({ message }: ApiError): boolean => message === errors.storageInitializingMessage

/** An object to write. `apiVersion` and `kind` are optional because the client fills them in from the resource. */
export type ObjectInput<T extends ApiObject> = Omit<T, 'apiVersion' | 'kind'> &
  Partial<Pick<ApiObject, 'apiVersion' | 'kind'>>

const withTypeMeta = (resource: Resource, object: object): object => ({
  ...object,
  apiVersion: apiVersionOf(resource),
  kind: resource.kind
})

/**
 * Returns whether the result is a NotFound for this very object. Admission can also return NotFound, for example for a
 * missing namespace.
 */
function isMissing(result: ApiResult<unknown>, { plural }: Resource, { name }: ObjectName): boolean {
  const details = result.ok || result.error.reason !== 'NotFound' ? undefined : result.error.status.details
  return details?.kind === plural && details.name === name
}

const transportCodes: ReadonlySet<string> = new Set(['timeout', 'cancelled', 'overloaded', 'unreachable', 'down'])

/**
 * Returns true if the request did not reach a handler or no reply came back. Any other failure comes from the API
 * server itself.
 */
const isTransportFailure = (failure: Failure): boolean => transportCodes.has(failure.code)

function decodeResponse(
  { status, body }: ApiResponse,
  { discardsBody, responseFields }: RequestOptions
): ApiResult<unknown> {
  if (discardsBody && status < 400) return ok(undefined)
  const text = decoder.decode(
    responseFields === undefined || status >= 400 ? body : excerptOf(new JsonMembers(body), responseFields)
  )
  let value: unknown
  try {
    value = text === '' ? undefined : withoutNulls(JSON.parse(text), text)
  } catch {
    value = text
  }
  return status < 400 ? ok(value) : failed(statusError(status, value))
}

/** An API server that rejects a stream may put a serialized Status in the failure's detail. */
export function failureToApiError(failure: Failure): ApiError {
  if (!isTransportFailure(failure) && failure.detail.startsWith('{')) {
    try {
      const status: unknown = JSON.parse(failure.detail)
      if (isStatus(status)) return statusError(status.code ?? 500, status)
    } catch {
      // The detail is not a Status, so treat the failure as a transport error.
    }
  }
  return transportError(failure)
}
