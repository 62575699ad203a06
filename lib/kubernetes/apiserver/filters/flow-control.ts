// The filter that acquires a flow control seat for a request, waiting if necessary. The seat is held until the response
// has been sent, but a watch releases it earlier (see `serve-long-running-requests.ts`).

import type { FlowControl } from '../flowcontrol/flow-control.js'
import { isLongRunning } from '../request/request-info.js'
import { parseTimeoutMs } from '../request/validate-query-parameters.js'
import type { Filter } from './filter.js'

export const flowControl = ({ flowControl: seats }: { flowControl: FlowControl }): Filter => ({
  before(exchange) {
    const { incoming, target, attributes, responseHeaders } = exchange
    // As upstream, long-running requests take no seat, except for the initialization of a watch.
    if (incoming.user === undefined || isLongRunning(attributes.subresource)) return
    const seat = seats.requestSeat(incoming.user, target, attributes)
    exchange.seat = seat
    exchange.responseHeaders =
      incoming.auditRecord === undefined
        ? seat.classification.headers
        : { ...responseHeaders, ...seat.classification.headers }
    if (seats.canStart(seat, attributes)) return
    const requestedMs = attributes.verb === 'watch' ? Number.POSITIVE_INFINITY : parseTimeoutMs(target.query)
    const timeoutMs = Math.min(incoming.timeoutMs, requestedMs)
    return seats.wait(seat, incoming.user, attributes, { receivedMs: exchange.receivedMs, timeoutMs })
  },
  end: ({ seat, work }) => seats.release(seat, work?.remainingMs)
})
