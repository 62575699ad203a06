// The filter that counts requests and measures their duration for /metrics. It covers both ordinary requests and
// long-running ones, such as watches and logs. As upstream, a duration starts when the request arrives, so it includes
// the time in flow control's queue.

import type { Flow } from '../../../runtime/actor/index.js'
import { StatusError } from '../../object/index.js'
import type { ServerContext } from '../context/actor-protocol.js'
import { TooManyRequests } from '../flowcontrol/too-many-requests.js'
import type { Metrics } from '../monitoring/metrics.js'
import type { ResourceCall } from '../request/resource-request-and-response.js'
import type { Exchange, Filter } from './filter.js'

export interface MetricsDependencies {
  readonly ctx: ServerContext
  readonly metrics: Metrics
}

export function metrics({ ctx, metrics }: MetricsDependencies): Filter {
  function endInflight(exchange: Exchange): void {
    if (exchange.inflightSinceMs !== undefined) metrics.trackInflight(exchange.incoming, -1, ctx.nowMs)
    exchange.inflightSinceMs = undefined
  }
  return {
    before(exchange) {
      if (exchange.responseMode !== 'answer') return
      exchange.inflightSinceMs = ctx.nowMs
      metrics.trackInflight(exchange.incoming, 1, ctx.nowMs)
    },
    after(exchange) {
      const { incoming, answer: response, receivedMs } = exchange
      if (response?.resourceRequest !== undefined)
        metrics.recordRequest(incoming, response.resourceRequest, response.reply.status, ctx.nowMs - receivedMs)
      endInflight(exchange) // The time that the client takes to read the response is not counted.
    },
    end(exchange) {
      endInflight(exchange)
      const { origin, incoming, answer: response } = exchange
      const expiresMs = origin.by === 'http' ? origin.request.client?.expiresMs : undefined
      if (expiresMs !== undefined) metrics.recordClientCertificate(expiresMs - ctx.clusterMs)
      if (response?.error === undefined || !isTermination(response.error)) return
      if (exchange.target?.resource !== undefined)
        metrics.recordTermination(incoming, exchange.target.resource, response.reply.status)
    }
  }
}

/**
 * Upstream counts what its flow control and its timeout filter end. Other timeouts, such as that for a future version,
 * have causes.
 */
const isTermination = (error: unknown): boolean =>
  error instanceof TooManyRequests ||
  (error instanceof StatusError && error.code === 504 && error.status.details?.causes === undefined)

export function* measureLongRunning(
  { ctx, metrics }: MetricsDependencies,
  { incoming, receivedMs }: Exchange,
  { target }: ResourceCall,
  handler: Flow<void>
): Flow<void> {
  let code = 200
  metrics.trackLongRunning(incoming, target, 1)
  if (incoming.isInternal) incoming.auditRecord?.recordResponseStart(code)
  try {
    yield* handler
  } catch (error) {
    code = error instanceof StatusError ? error.code : 500
    throw error
  } finally {
    metrics.trackLongRunning(incoming, target, -1)
    // If the handler throws, the caller that catches the error audits the response.
    if (code === 200) incoming.auditRecord?.complete()
    metrics.recordRequest(incoming, target, code, ctx.nowMs - receivedMs)
  }
}
