// The filter that counts requests and measures their duration for /metrics. It covers both ordinary requests and
// long-running ones, such as watches and logs.

import type { Flow } from '../../../runtime/actor/index.js'
import { StatusError } from '../../object/index.js'
import type { ServerContext } from '../context/context.js'
import type { Metrics } from '../monitoring/metrics.js'
import type { Call } from '../request/call.js'
import type { Incoming } from '../request/incoming.js'
import type { Exchange, Filter } from './filter.js'

export interface Measuring {
  readonly ctx: ServerContext
  readonly metrics: Metrics
}

export function metrics({ ctx, metrics }: Measuring): Filter {
  function end(exchange: Exchange): void {
    if (exchange.inflightMs !== undefined) metrics.inflight(exchange.incoming, -1, ctx.nowMs)
    exchange.inflightMs = undefined
  }
  return {
    before(exchange) {
      if (exchange.response !== 'answer') return
      exchange.inflightMs = ctx.nowMs
      metrics.inflight(exchange.incoming, 1, ctx.nowMs)
    },
    after(exchange) {
      const { incoming, answer, inflightMs = 0 } = exchange
      if (answer?.asked !== undefined) metrics.request(incoming, answer.asked, answer.reply.status, ctx.nowMs - inflightMs)
      end(exchange) // The time that the client takes to read the response is not counted.
    },
    end
  }
}

export function* measuredStay({ ctx, metrics }: Measuring, incoming: Incoming, { target }: Call, stay: Flow<void>): Flow<void> {
  const startMs = ctx.nowMs
  let code = 200
  metrics.long(incoming, target, 1)
  if (incoming.inside) incoming.audited?.begins(code)
  try {
    yield* stay
  } catch (error) {
    code = error instanceof StatusError ? error.code : 500
    throw error
  } finally {
    metrics.long(incoming, target, -1)
    if (code === 200) incoming.audited?.over() // On an error, the code that catches it audits the response.
    metrics.request(incoming, target, code, ctx.nowMs - startMs)
  }
}
