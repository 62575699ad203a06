// The Kubernetes API client for actors. Each verb is a flow that sends its request over an `ApiConnection`.
//
// A write whose outcome is unknown is not resent, so the caller must handle that failure. A call has no timeout unless
// its caller sets one.

import { type Context, type Flow, unattributed } from '../../runtime/actor/index.js'
import { escapeForYaml } from '../../runtime/std/index.js'
import {
  type ApiList,
  type ApiObject,
  apiVersionOf,
  type DeleteOptions,
  excerptOf,
  type Json,
  JsonMembers,
  withoutNulls
} from '../object/index.js'
import { ApiConnection, type ApiConnectionOptions, type OpenedWatch } from './api-connection.js'
import type { ApiRequest, ApiResponse } from './api-protocol.js'
import type { Expectation, TrackedWrite } from './expectations.js'
import { RateLimiter, type ThrottlingObserver } from './rate-limiter.js'
import type { RequestFailures, Subject } from './request-failures.js'
import { formatQuery, type ObjectName, type Query, type Resource, resourcePath, resources } from './resource.js'
import { type ApiResult, failed, isStatus, ok, statusError } from './result.js'
import { noRateLimit, type RateLimit } from './token-bucket.js'

/** The subset of the actor context that the client library needs. */
export type ClientContext = Pick<
  Context<unknown, string>,
  ClockMembers | 'random' | 'run' | 'tell' | 'log' | 'self' | 'disconnect' | HistoryMembers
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
export interface SharedInformerOptions extends Pick<ApiConnectionOptions, 'owner'> {
  /**
   * Makes the first list accept any state of the API server's cache, as client-go's does without streaming lists. That
   * state can be older than what an earlier incarnation saw.
   */
  readonly startsFromCache?: boolean
  /** Retries within a second or two. It is for tools that observe the cluster, and are not part of it. */
  readonly skipsBackOff?: boolean
}

export interface ApiClientOptions extends ApiConnectionOptions, SharedInformerOptions {
  readonly fieldManager?: string // The manager that owns the written fields. The server has a default.
  readonly timeoutMs?: number // Covers the whole call, including retries. By default, there is none.
  /** Without a rate, requests are not limited. Watches never are, as in client-go. */
  readonly timing?: Partial<ClientTiming> | undefined
  readonly throttling?: ThrottlingObserver | undefined
  /** Learns the outcome of each request about an object. */
  readonly failures?: RequestFailures
  /** Learns the outcome of each `create`, `update`, `patch` and `delete` that succeeds or finds the object missing. */
  readonly expectation?: Expectation
}

export interface CallOptions {
  readonly timeoutMs?: number
}

interface GetOptions extends CallOptions, Pick<WriteOptions, 'responseFields'> {
  readonly subresource?: string
}

interface RequestOptions extends GetOptions {
  readonly contentType?: string
  readonly heads?: boolean | undefined
  readonly light?: boolean
  /** Skips parsing the body of a successful response, which would cost as much as serializing the request. */
  readonly discardsBody?: true
}

export interface ListOptions extends CallOptions {
  readonly namespace?: string | undefined
  readonly labelSelector?: string | undefined
  readonly fieldSelector?: string | undefined
  readonly resourceVersion?: string | undefined
  readonly resourceVersionMatch?: 'NotOlderThan' | undefined
  readonly limit?: number | undefined
  /** Requests only the metadata of the objects. */
  readonly heads?: boolean | undefined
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
  readonly fieldManager?: string // Replaces the client's own manager.
  /**
   * Only these response fields and the metadata (without managedFields) are parsed. Other fields are missing, despite
   * the type.
   */
  readonly responseFields?: readonly string[]
}

export interface PatchOptions extends WriteOptions {
  readonly type?: keyof typeof patchTypes // The default is a JSON merge patch.
  readonly force?: boolean // For an apply: take ownership of conflicting fields.
  readonly fieldValidation?: 'Strict' // Rejects unknown fields. By default, the server drops them.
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

const encoder = new TextEncoder()
const decoder = new TextDecoder()

export class ApiClient {
  readonly #ctx: ClientContext
  readonly #options: ApiClientOptions
  readonly connection: ApiConnection
  readonly timing: ClientTiming
  readonly rateLimiter: RateLimiter

  constructor(
    ctx: ClientContext,
    options: ApiClientOptions,
    connection = new ApiConnection(ctx, options),
    rateLimiter?: RateLimiter
  ) {
    this.#ctx = ctx
    this.#options = options
    this.timing = { ...timingDefaults, ...options.timing }
    this.rateLimiter = rateLimiter ?? new RateLimiter(ctx, this.timing, options.throttling)
    this.connection = connection
  }

  /** Returns a client with a rate limit of its own, by default an equal one. Both use the same connection. */
  withOwnRateLimit(limit: RateLimit = this.timing): ApiClient {
    const timing = { ...this.timing, qps: limit.qps, burst: limit.burst }
    return new ApiClient(this.#ctx, { ...this.#options, timing }, this.connection)
  }

  /** Returns a client that reports its writes to `expectation`. Both use the same connection and rate limit. */
  expecting(expectation: Expectation): ApiClient {
    return new ApiClient(this.#ctx, { ...this.#options, expectation }, this.connection, this.rateLimiter)
  }

  get failures(): RequestFailures | undefined {
    return this.#options.failures
  }

  get informerOptions(): SharedInformerOptions {
    return this.#options
  }

  get<T extends ApiObject>(resource: Resource<T>, target: ObjectName, options: GetOptions = {}): Flow<ApiResult<T>> {
    return this.call('GET', resourcePath(resource, target, options.subresource), undefined, options, [resource, target])
  }

  list<T extends ApiObject>(resource: Resource<T>, options: ListOptions = {}): Flow<ApiResult<ApiList<T>>> {
    const { namespace, timeoutMs: _, heads: _heads, light: _light, ...query } = options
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
    return expecting(this.#options.expectation, resource, object.metadata, 'created', call)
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
    return expecting(this.#options.expectation, resource, object.metadata, 'stored', call)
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
    const force = type === 'apply' ? options.force : undefined
    const query = Object.assign(this.#query(options), { force, fieldValidation: options.fieldValidation })
    const path = resourcePath(resource, target, options.subresource) + formatQuery(query)
    const call = this.call<T>('PATCH', path, patch, { contentType: patchTypes[type], ...options }, [resource, target])
    return expecting(this.#options.expectation, resource, target, 'stored', call)
  }

  /**
   * Returns the object if the server responds with it, for example because finalizers or a grace period delay its
   * removal. Returns undefined if the server responds with a Status.
   */
  delete(
    resource: Resource,
    target: ObjectName,
    deletion: DeleteOptions = {},
    options: CallOptions = {}
  ): Flow<ApiResult<ApiObject | undefined>> {
    const call = this.#delete(resourcePath(resource, target), deletion, options, [resource, target])
    return expecting(this.#options.expectation, resource, target, 'deleted', call)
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
    const decode = (response: ApiResponse) => decodeResponse(response, options) as ApiResult<V>
    const result = yield* this.connection.request(request, options.timeoutMs ?? this.#options.timeoutMs, decode)
    if (subject !== undefined && this.#ctx.keepsHistory)
      this.failures?.record({ method, subresource: options.subresource, subject }, result)
    return result
  }

  /** The caller decides whether to retry, and from which revision. */
  watch(resource: Resource, options: WatchOptions): Flow<ApiResult<OpenedWatch>> {
    const { namespace, timeoutMs, heads = false, light = false, ...query } = options
    const path = resourcePath(resource, { namespace }) + formatQuery({ watch: true, ...query })
    return this.connection.watch({ method: 'GET', path, heads, light }, timeoutMs)
  }

  /** Like `watch`, but takes a request path. */
  watchPath(path: string, timeoutMs?: number): Flow<ApiResult<OpenedWatch>> {
    return this.connection.watch({ method: 'GET', path }, timeoutMs)
  }

  /** An object whose name is yet to be generated gets a number instead, so that it counts among those that wait. */
  #objectOf([resource, { namespace = '', name }]: Subject): ApiObject {
    const metadata = { namespace, name: name ?? `#${++this.rateLimiter.unnamedCount}` }
    return { apiVersion: apiVersionOf(resource), kind: resource.kind, metadata }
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
    const fieldManager = options.fieldManager ?? this.#options.fieldManager
    return { fieldManager, dryRun: options.dryRun === true ? 'All' : undefined }
  }

  #writeQuery(options: WriteOptions): string {
    return formatQuery(this.#query(options))
  }
}

/** An object to write. `apiVersion` and `kind` are optional because the client fills them in from the resource. */
export type ObjectInput<T extends ApiObject> = Omit<T, 'apiVersion' | 'kind'> &
  Partial<Pick<ApiObject, 'apiVersion' | 'kind'>>

const withTypeMeta = (resource: Resource, object: object): object => ({
  ...object,
  apiVersion: apiVersionOf(resource),
  kind: resource.kind
})

/** Runs a write, and tells its expectation the outcome. */
function* expecting<T extends ApiObject | undefined>(
  expectation: Expectation | undefined,
  resource: Resource,
  target: ObjectName,
  outcome: Exclude<TrackedWrite['outcome'], 'missing'>,
  call: Flow<ApiResult<T>>
): Flow<ApiResult<T>> {
  const record = expectation?.(resource)
  const result = yield* call
  if (record === undefined) return result
  const { namespace = '', name = '', uid } = target
  // A removal is recorded only if the UID is known, because another object may already have the same name.
  const recordRemoval = (removal: 'deleted' | 'missing'): void => {
    if (uid !== undefined) record({ outcome: removal, metadata: { namespace, name, uid } })
  }
  if (isMissing(result, resource, target)) recordRemoval('missing')
  else if (result.ok && outcome === 'deleted') recordRemoval(outcome)
  else if (result.ok && outcome !== 'deleted' && result.value?.kind === resource.kind)
    record({ outcome, object: result.value })
  return result
}

/**
 * Returns whether the result is a NotFound for this very object. Admission can also return NotFound, for example for a
 * missing namespace.
 */
function isMissing(result: ApiResult<unknown>, { plural }: Resource, { name }: ObjectName): boolean {
  const details = result.ok || result.error.reason !== 'NotFound' ? undefined : result.error.status.details
  return details?.kind === plural && details.name === name
}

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
