// The filter chain that every request passes through, whether it arrives over HTTP, as an actor message or as an
// in-process watch. It corresponds to upstream's DefaultBuildHandlerChain.

import type { Flow } from '../../../runtime/actor/index.js'
import { TooManyRequests } from '../flowcontrol/too-many-requests.js'
import { type Answer, deliver, errorReply, respond } from '../request/replies.js'
import { audit } from './audit.js'
import { authenticatedConnections } from './authenticated-connections.js'
import { authentication } from './authentication.js'
import { authorization } from './authorization.js'
import { dispatch } from './dispatch.js'
import type { Around, Exchange, Filter, Origin } from './filter.js'
import { flowControl } from './flow-control.js'
import { history } from './history.js'
import { impersonation } from './impersonation.js'
import { laterVersions } from './later-versions.js'
import { metrics } from './metrics.js'
import { readiness } from './readiness.js'
import { requestInfo } from './request-info.js'
import { routing } from './routing.js'

const clients = ['http', 'message', 'watch'] as const
const all = [...clients, 'loopback'] as const

/**
 * The filters in order, each with the request origins that it applies to. Afterwards `dispatch` passes the request to
 * its verb handler, which continues with 5. Decode, 6. Admit, 7. Validate and 8. Store.
 */
export const filters = [
  [readiness, ['http']],
  [authentication, all], // 1. Authenticate.
  [authenticatedConnections, ['http']],
  [audit, clients],
  [impersonation, ['http']],
  [requestInfo, all],
  [history, ['http', 'message']],
  [laterVersions, ['http']],
  [flowControl, clients], // 2. Wait for a flow control seat.
  [metrics, ['message']], // An in-process request counts as in flight during authorization and routing, but an HTTP request does not.
  [authorization, all], // 3. Authorize.
  [routing, all], // 4. Route.
  [metrics, ['http']]
] as const

/** The combined dependencies of all filters and of `dispatch`, inferred from their parameter types. */
type ChainParts = (typeof filters)[number][0] | typeof dispatch extends (parts: infer Needs, ...more: never[]) => unknown ? Needs : never

type Hooks = { readonly [Name in keyof Filter]-?: readonly NonNullable<Filter[Name]>[] }

export class Chain {
  /**
   * The fault injection filter (../faults), which runs last and is set only while fault rules are active. It does not
   * apply to loopback requests.
   */
  faults: Around | undefined
  readonly #parts: ChainParts
  readonly #hooks = new Map<Origin['by'], Hooks>()
  readonly #serve = (exchange: Exchange) => this.serve(exchange)

  constructor(parts: ChainParts) {
    this.#parts = parts
    const made = filters.map(([make, origins]): [Filter, readonly string[]] => [make(parts), origins])
    for (const by of all) {
      const own = made.filter(([, origins]) => origins.includes(by))
      const hooks = <Name extends keyof Filter>(name: Name) => own.flatMap(([filter]) => filter[name] ?? [])
      this.#hooks.set(by, { before: hooks('before'), after: hooks('after'), end: hooks('end').reverse() })
    }
  }

  /**
   * Serves a request and returns the response or rejection, which has already been sent if the client uses HTTP.
   * Returns undefined if the response was streamed, relayed, or dropped by a fault.
   */
  *serve(exchange: Exchange): Flow<Answer | undefined> {
    const { origin } = exchange
    const { before, after, end } = this.#hooks.get(origin.by) as Hooks
    try {
      for (let index = 0; index < before.length; index++) {
        const waiting = before[index]?.(exchange)
        if (waiting !== undefined) yield* waiting
      }
      exchange.answer = yield* this.faults === undefined
        ? dispatch(this.#parts, exchange, this.#serve)
        : this.#around(this.faults, exchange)
      for (let index = 0; index < after.length; index++) {
        const waiting = after[index]?.(exchange)
        if (waiting !== undefined) yield* waiting
      }
      const { answer, marks } = exchange
      if (origin.by === 'http' && answer !== undefined)
        yield* deliver(this.#parts.ctx, origin.request, answer, this.#parts.loaded.protobuf, marks, origin.stream)
      return answer
    } catch (error) {
      exchange.answer = this.#refuse(exchange, error)
      return exchange.answer
    } finally {
      for (const hook of end) hook(exchange)
    }
  }

  #around(faults: Around, exchange: Exchange): Flow<Answer | undefined> {
    const serve = () => dispatch(this.#parts, exchange, this.#serve)
    return exchange.origin.by === 'loopback' ? serve() : faults(exchange, serve)
  }

  #refuse({ origin, incoming, marks }: Exchange, error: unknown): Answer {
    const { ctx, loaded } = this.#parts
    const isSeatless = error instanceof TooManyRequests
    const answer: Answer =
      isSeatless && origin.by === 'http'
        ? { reply: error.reply, warnings: [], form: 'forwarded' }
        : { reply: errorReply(ctx, error), warnings: [] }
    // If flow control rejects an in-process request, the audit log records only its arrival.
    if (!isSeatless || origin.by !== 'message') incoming.audited?.answers(answer.reply)
    if (origin.by !== 'http') return answer
    if (origin.stream.hasBegun) origin.stream.abort()
    else respond(ctx, origin.request, answer, loaded.protobuf, marks)
    return answer
  }
}
