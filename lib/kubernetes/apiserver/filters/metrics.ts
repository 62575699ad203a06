// Metrics: counts a request and its time for /metrics: one that is answered, and one that stays, as a watch or a log does.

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
      end(exchange) // The time that a client takes to read does not count.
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
    if (code === 200) incoming.audited?.over() // Else whoever caught it says what was answered.
    metrics.request(incoming, target, code, ctx.nowMs - startMs)
  }
}
