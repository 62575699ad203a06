// A client's connection to the API, as client-go has it. All its requests and watches share it, and one health check.
//
// A single API server that is down refuses the connection, and the request fails at once. A list of several stands for
// a load balancer on the client's machine. That sends a new connection to the first server that works, and leaves an
// established one alone. If no server works, it accepts the connection and closes it.
//
// Several actors can share a connection. Each sends its own requests, but only the owner chooses the server and checks
// its health. The others `follow` its status.
//
// As in client-go, a read is repeated up to ten times, a second apart, if its connection was closed or lost. A write is
// resent only if it definitely had no effect. Retry-After is honoured on 429 and 5xx responses.

import {
  Connection,
  type Context,
  connectionLost,
  type Failure,
  type Flow,
  type FlowHandle,
  type Keepalive,
  type Outcome,
  type Ref,
  type Source,
  sleep,
  sleepBeforeRetry
} from '../../runtime/actor/index.js'
import { errors } from '../object/index.js'
import type { ApiProtocol, ApiRef, ApiRequest, ApiResponse } from './api-protocol.js'
import { BackOff } from './back-off.js'
import { causesOfFailure } from './failed-requests.js'
import { type ApiError, type ApiResult, failed, isStatus, ok, statusError, transportError } from './result.js'
import type { SharedInformersProtocol } from './subscription.js'

type ConnectionContext = Pick<Context<unknown>, 'nowMs' | 'random' | 'run' | 'keepsHistory' | 'disconnect'>

export interface ApiConnectionOptions {
  readonly apiservers: readonly ApiRef[] // The list must not be empty. The first server is preferred.
  /**
   * Makes the client leave an API server as soon as a request fails there, and look for another until the call times
   * out. It is for tools that observe the cluster, and are not part of it.
   */
  readonly failsOver?: boolean
  readonly attemptTimeoutMs?: number
  /** Waits until the cores of the client's machine have done this much work. */
  readonly spend?: ((workMs: number) => Flow<unknown>) | undefined
  /** The actor whose connection and informers this client shares. */
  readonly owner?: Ref<SharedInformersProtocol> | undefined
  /** This is for an owner, which passes each status on to the actors that share its connection. */
  readonly onStatus?: (status: ConnectionStatus) => void
}

export interface ConnectionStatus {
  /** The position of the current server in `apiservers`. */
  readonly index: number
  readonly isBalancerDown: boolean
  /** The connection to that server has just been given up. */
  readonly isLost?: boolean
}

export interface OpenedWatch {
  readonly source: Source<Uint8Array>
  readonly apiserver: ApiRef
}

/** These are client-go's HTTP/2 health check and its timeout of a TLS handshake. */
const clientGoKeepalive: Keepalive = { keepaliveMs: 30_000, keepaliveTimeoutMs: 15_000, connectTimeoutMs: 10_000 }
const unchecked: Keepalive = { keepaliveMs: Infinity, keepaliveTimeoutMs: Infinity, connectTimeoutMs: Infinity }
const toolPingMs = 5_000
/** A tool gains nothing by giving up the only server. */
const toolPatienceMs = 3_600_000
/** These are the interval and the connect timeout of HAProxy's health checks. */
const balancerCheck = { intervalMs: 2_000, timeoutMs: 5_000 }

/** The server ends a request after 60 s at the latest. This is longer, so that the caller gets the server's error. */
const attemptTimeoutMsDefault = 65_000
/** For how long a tool's call without a timeout looks for an API server. */
const toolRetryMsMax = 30_000
/** When a whole cluster starts, the components are up before the API server. For this long, they wait for it. */
export const startupMs = 10_000
/** A refused attempt is very cheap, and an API server starts within tenths of a second. */
export const quickRetryLimits = { baseMs: 5, maxMs: 100 }
/** How many times client-go repeats a request. */
export const retriesMax = 10
export const closedConnectionRetryMs = 1_000

const transportCodes: readonly string[] = ['timeout', 'cancelled', 'overloaded', 'unreachable', 'down', connectionLost]
const noServer: Failure = { code: 'unreachable', definite: true, detail: 'no API server is reachable' }

/** Such an API server fails its readiness check. */
const isUnready = ({ message }: ApiError): boolean => message === errors.storageInitializingMessage

function keepaliveOf({ failsOver, apiservers, owner }: ApiConnectionOptions): Keepalive {
  if (owner !== undefined) return unchecked
  if (failsOver !== true) return clientGoKeepalive
  const waitMs = apiservers.length > 1 ? toolPingMs : toolPatienceMs
  return { keepaliveMs: waitMs, keepaliveTimeoutMs: waitMs, connectTimeoutMs: waitMs }
}

export class ApiConnection {
  readonly #ctx: ConnectionContext
  readonly #options: ApiConnectionOptions
  readonly #connections: readonly Connection<ApiProtocol>[]
  #index = 0
  /** Whether the current server has served a request. */
  #isInUse = false
  #startupEndMs: number
  /** The load balancer's checks of each server. They run from the loss of a connection until one succeeds. */
  #checks: FlowHandle[] = []
  #ownerStatus: ConnectionStatus | undefined

  constructor(ctx: ConnectionContext, options: ApiConnectionOptions) {
    this.#ctx = ctx
    this.#options = options
    this.#startupEndMs = ctx.nowMs + startupMs
    const keepalive = keepaliveOf(options)
    this.#connections = options.apiservers.map(
      server => new Connection(ctx, server, keepalive, () => this.#handleGivenUp(server))
    )
  }

  /** The API server that the next request goes to. */
  get apiserver(): ApiRef {
    return this.#current.peer
  }

  get hasBalancer(): boolean {
    return this.#connections.length > 1
  }

  get status(): ConnectionStatus {
    return { index: this.#index, isBalancerDown: this.#isBalancerDown }
  }

  get #current(): Connection<ApiProtocol> {
    return this.#connections[this.#index] as Connection<ApiProtocol>
  }

  /** Makes the next request go to the server after this one. */
  leave(apiserver: ApiRef): void {
    if (this.apiserver !== apiserver) return
    this.#index = (this.#index + 1) % this.#connections.length
    this.#isInUse = false
    this.#options.onStatus?.(this.status)
  }

  follow(status: ConnectionStatus): void {
    this.#ownerStatus = status
    this.#index = status.index
    this.#isInUse = true
    this.#startupEndMs = Number.NEGATIVE_INFINITY
    if (status.isLost === true) this.#current.giveUp()
  }

  /** Sends a request, and repeats it if that is due. Without `timeoutMs`, it waits while the server works on it. */
  *request<V>(
    request: ApiRequest,
    timeoutMs: number | undefined,
    decode: (response: ApiResponse) => ApiResult<V>
  ): Flow<ApiResult<V>> {
    const { attemptTimeoutMs = attemptTimeoutMsDefault, failsOver, spend } = this.#options
    const startedMs = this.#ctx.nowMs
    const deadlineMs = startedMs + (timeoutMs ?? Number.POSITIVE_INFINITY)
    const failedServers = new Set<ApiRef>()
    let quickRetries: BackOff | undefined
    for (let retries = 0, refusals = 0; ;) {
      const connection = this.#current
      const attemptMs = Math.min(Math.max(1, deadlineMs - this.#ctx.nowMs), attemptTimeoutMs)
      const outcome = this.#isBalancerDown ? failure(noServer) : yield* connection.ask(attemptMs, 'request', request)
      const result = outcome.ok ? decode(outcome.value) : failed(failureToApiError(outcome.error))
      this.#observe(connection.peer, result)
      const workMs = outcome.ok ? outcome.value.informerWorkMs : undefined
      if (workMs !== undefined && spend !== undefined) yield* spend(workMs)
      if (result.ok) return result
      const { error } = result
      failedServers.add(connection.peer)
      const isRepeatable = request.method === 'GET' || error.definite
      const hasResponse = !isTransportError(error)
      const quickEndMs = failsOver === true ? startedMs + (timeoutMs ?? toolRetryMsMax) : this.#startupEndMs
      let delayMs: number | undefined
      if (!isRepeatable) delayMs = undefined
      else if (!hasResponse && this.apiserver !== connection.peer && ++refusals % this.#connections.length !== 0)
        delayMs = 0
      else if (!hasResponse && this.#ctx.nowMs < quickEndMs) {
        quickRetries ??= new BackOff(quickRetryLimits, this.#ctx.random)
        delayMs = quickRetries.nextMs()
      } else if (retries++ < retriesMax) delayMs = this.#retryDelayMs(request, error)
      if (delayMs === undefined || this.#ctx.nowMs + delayMs >= deadlineMs) {
        const servers = outcome.ok ? [connection.peer] : this.#isBalancerDown ? this.#options.apiservers : failedServers
        return this.#withCauses(error, request, outcome, [...servers], startedMs)
      }
      if (delayMs > 0) yield* sleep('monotonic', delayMs)
    }
  }

  /** Tries to open a watch, once at each server that refuses it. The caller must close the stream. */
  *watch(request: ApiRequest, timeoutMs = attemptTimeoutMsDefault): Flow<ApiResult<OpenedWatch>> {
    for (let attempts = 1; ; attempts++) {
      const connection = this.#current
      const apiserver = connection.peer
      const opened = this.#isBalancerDown ? failure(noServer) : yield* connection.open(timeoutMs, 'watch', request)
      const result = opened.ok ? ok({ source: opened.value, apiserver }) : failed(failureToApiError(opened.error))
      this.#observe(apiserver, result)
      if (result.ok || !result.error.definite) return result
      if (this.apiserver === apiserver || attempts === this.#connections.length) return result
    }
  }

  get #isBalancerDown(): boolean {
    return this.#ownerStatus?.isBalancerDown ?? this.#checks.length > 0
  }

  /** Returns how long client-go waits before it repeats a request, or undefined if it does not. */
  #retryDelayMs({ method }: ApiRequest, error: ApiError): number | undefined {
    if (!isTransportError(error)) {
      const afterSeconds = error.status.details?.retryAfterSeconds ?? 0
      return error.retryable && afterSeconds > 0 ? afterSeconds * 1000 : undefined
    }
    if (error.reason === 'overloaded') return closedConnectionRetryMs // This stands for a 429.
    const isRefused = error.reason === 'unreachable' && !this.hasBalancer
    return method !== 'GET' || isRefused || error.reason === 'timeout' ? undefined : closedConnectionRetryMs
  }

  #observe(apiserver: ApiRef, result: ApiResult<unknown>): void {
    if (apiserver !== this.apiserver || this.#isBalancerDown) return
    if (!result.ok && this.#mustLeave(result.error)) return this.leave(apiserver)
    if (!result.ok && (isTransportError(result.error) || isUnready(result.error))) return
    this.#isInUse = true
    this.#startupEndMs = Number.NEGATIVE_INFINITY
    // A refusal may have sent this request elsewhere before the owner noticed it, or without that.
    this.#index = this.#ownerStatus?.index ?? this.#index
  }

  #mustLeave(error: ApiError): boolean {
    const { failsOver = false } = this.#options
    if (isUnready(error)) return failsOver || !this.#isInUse
    return failsOver ? isTransportError(error) : error.reason === 'unreachable' || error.reason === 'down'
  }

  #handleGivenUp(apiserver: ApiRef): void {
    if (apiserver !== this.apiserver || this.#isBalancerDown) return
    if (this.#options.failsOver === true && this.hasBalancer) return this.leave(apiserver)
    if (this.hasBalancer) this.#checks = this.#connections.map((_, index) => this.#ctx.run(this.#checkServer(index)))
    this.#options.onStatus?.({ ...this.status, isLost: true })
  }

  *#checkServer(index: number): Flow<void> {
    const connection = this.#connections[index] as Connection<ApiProtocol>
    // A server that has failed must pass two checks in a row.
    for (let needed = 1; ; yield* sleepBeforeRetry(balancerCheck.intervalMs)) {
      needed = (yield* connection.connect(balancerCheck.timeoutMs)) ? needed - 1 : 2
      if (needed === 0) break
    }
    this.#index = index
    this.#isInUse = false
    for (const check of this.#checks.splice(0)) check.cancel()
    this.#options.onStatus?.(this.status)
  }

  #withCauses(
    error: ApiError,
    { path }: ApiRequest,
    outcome: Outcome<ApiResponse>,
    servers: readonly ApiRef[],
    startedMs: number
  ): ApiResult<never> {
    if (!this.#ctx.keepsHistory) return failed(error)
    const forMs = this.#ctx.nowMs - startedMs
    const causes = causesOfFailure(error, {
      path,
      servers,
      forMs,
      causes: outcome.ok ? outcome.value.causes : undefined
    })
    return failed(causes.length === 0 ? error : { ...error, causes })
  }
}

const failure = (error: Failure): { readonly ok: false; readonly error: Failure } => ({ ok: false, error })

/** Returns true if the request did not reach a handler or no reply came back. */
const isTransportError = ({ code, reason }: ApiError): boolean => code === 0 && transportCodes.includes(reason)

/** An API server that rejects a stream may put a serialized Status in the failure's detail. */
function failureToApiError(failure: Failure): ApiError {
  if (!transportCodes.includes(failure.code) && failure.detail.startsWith('{')) {
    try {
      const status: unknown = JSON.parse(failure.detail)
      if (isStatus(status)) return statusError(status.code ?? 500, status)
    } catch {
      // The detail is not a Status, so treat the failure as a transport error.
    }
  }
  return transportError(failure)
}
