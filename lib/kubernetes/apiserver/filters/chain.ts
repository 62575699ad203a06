// The filter chain that every request passes through, whether it arrives over HTTP, as an actor message or as an
// in-process watch. It corresponds to upstream's DefaultBuildHandlerChain.

import type { Flow } from '../../../runtime/actor/index.js'
import { TooManyRequests } from '../flowcontrol/too-many-requests.js'
import { errorReply, type RequestResult, sendResponse, sendResponseNow } from '../request/send-response.js'
import { audit } from './audit.js'
import { authentication } from './authentication.js'
import { authorization } from './authorization.js'
import { cpuArrival, cpuHandler, cpuResponse } from './cpu.js'
import { newerFeatureDetection } from './detect-use-of-newer-features.js'
import { dispatch } from './dispatch.js'
import { type FailingRequests, failureStatusMin } from './failing-requests.js'
import type { Exchange, Filter, RequestOrigin, WrappingFilter } from './filter.js'
import { flowControl } from './flow-control.js'
import { readiness } from './hold-until-ready.js'
import { impersonation } from './impersonation.js'
import { authenticatedConnections } from './lift-connection-limits-after-authentication.js'
import { metrics } from './metrics.js'
import { history } from './request-history.js'
import { requestInfo } from './request-info.js'
import { routing } from './routing.js'

const clientOrigins = ['http', 'message', 'watch'] as const
const allOrigins = [...clientOrigins, 'loopback'] as const

/**
 * The filters in order, each with the request origins that it applies to. Afterwards `dispatch` passes the request to
 * its verb handler, which continues with 5. Decode, 6. Admit, 7. Validate and 8. Store.
 */
export const filters = [
  [cpuResponse, clientOrigins], // It comes first, so that the other filters see the response when it is sent.
  [readiness, clientOrigins],
  [authentication, allOrigins], // 1. Authenticate.
  [authenticatedConnections, ['http']],
  [audit, clientOrigins],
  [impersonation, ['http']],
  [requestInfo, allOrigins],
  [history, ['http', 'message']],
  [newerFeatureDetection, ['http']],
  [cpuArrival, clientOrigins],
  [flowControl, clientOrigins], // 2. Wait for a flow control seat.
  // An in-process request counts as in flight during authorization and routing, but an HTTP request does not.
  [metrics, ['message']],
  [authorization, allOrigins], // 3. Authorize.
  [routing, allOrigins], // 4. Route.
  [metrics, ['http']],
  [cpuHandler, clientOrigins]
] as const

/** The combined dependencies of all filters and of `dispatch`, inferred from their parameter types. */
type FilterDependencies = (typeof filters)[number][0] | typeof dispatch extends (
  deps: infer Needs,
  ...more: never[]
) => unknown
  ? Needs
  : never

type ChainDependencies = FilterDependencies & { readonly failingRequests: FailingRequests }

type Hooks = { readonly [Name in keyof Filter]-?: readonly NonNullable<Filter[Name]>[] }

export class FilterChain {
  /**
   * The fault injection filter (../faults), which runs last and is set only while fault rules are active. It does not
   * apply to loopback requests.
   */
  faults: WrappingFilter | undefined
  readonly #deps: ChainDependencies
  readonly #hooks = new Map<RequestOrigin['by'], Hooks>()
  readonly #serve = (exchange: Exchange) => this.serve(exchange)

  constructor(deps: ChainDependencies) {
    this.#deps = deps
    const instances = filters.map(([createFilter, origins]): [Filter, readonly string[]] => [
      createFilter(deps),
      origins
    ])
    for (const by of allOrigins) {
      const applicable = instances.filter(([, origins]) => origins.includes(by))
      const hooks = <Name extends keyof Filter>(name: Name) => applicable.flatMap(([filter]) => filter[name] ?? [])
      this.#hooks.set(by, { before: hooks('before'), after: hooks('after'), end: hooks('end').reverse() })
    }
  }

  /**
   * Serves a request and returns the response or rejection, which has already been sent if the client uses HTTP.
   * Returns undefined if the response was streamed, relayed, or dropped by a fault.
   */
  *serve(exchange: Exchange): Flow<RequestResult | undefined> {
    const { origin } = exchange
    const { before, after, end } = this.#hooks.get(origin.by) as Hooks
    exchange.receivedMs = this.#deps.ctx.nowMs
    try {
      for (let index = 0; index < before.length; index++) {
        const pending = before[index]?.(exchange)
        if (pending !== undefined) yield* pending
      }
      exchange.answer = yield* this.faults === undefined
        ? dispatch(this.#deps, exchange, this.#serve)
        : this.#dispatchWithFaults(this.faults, exchange)
      for (let index = 0; index < after.length; index++) {
        const pending = after[index]?.(exchange)
        if (pending !== undefined) yield* pending
      }
      const { answer: response, responseHeaders } = exchange
      if (origin.by === 'http' && response !== undefined)
        yield* sendResponse(
          this.#deps.ctx,
          origin.request,
          response,
          this.#deps.loaded.protobuf,
          responseHeaders,
          origin.stream
        )
      return response
    } catch (error) {
      exchange.answer = this.#reject(exchange, error)
      return exchange.answer
    } finally {
      for (const hook of end) hook(exchange)
      // This is not a filter, so that a successful request pays for one comparison and no call.
      const { answer: result } = exchange
      if (result !== undefined && result.reply.status >= failureStatusMin)
        this.#deps.failingRequests.recordResponse(exchange, result)
    }
  }

  #dispatchWithFaults(faults: WrappingFilter, exchange: Exchange): Flow<RequestResult | undefined> {
    const serve = () => dispatch(this.#deps, exchange, this.#serve)
    return exchange.origin.by === 'loopback' ? serve() : faults(exchange, serve)
  }

  #reject({ origin, incoming, responseHeaders }: Exchange, error: unknown): RequestResult {
    const { ctx, loaded } = this.#deps
    const isThrottled = error instanceof TooManyRequests
    const response: RequestResult =
      isThrottled && origin.by === 'http'
        ? { reply: error.reply, warnings: [], form: 'forwarded', error }
        : { reply: errorReply(ctx, error), warnings: [], error }
    // If flow control rejects an in-process request, the audit log records only its arrival.
    if (!isThrottled || origin.by !== 'message') incoming.auditRecord?.recordResponse(response.reply)
    if (origin.by !== 'http') return response
    if (origin.stream.hasStarted) origin.stream.abort()
    else sendResponseNow(ctx, origin.request, response, loaded.protobuf, responseHeaders)
    return response
  }
}
