// The filter that acquires a flow control seat for a request, waiting if necessary. The seat is held until the response
// has been sent, but a watch releases it earlier (see `streams.ts`).

import type { FlowControl } from '../flowcontrol/flow-control.js'
import { isLongRunning } from '../request/request-info.js'
import type { Filter } from './filter.js'

export const flowControl = ({ flowControl: seats }: { flowControl: FlowControl }): Filter => ({
  before(exchange) {
    const { incoming, target, attributes, marks } = exchange
    // As upstream, long-running requests take no seat, except for the initialization of a watch.
    if (incoming.user === undefined || isLongRunning(attributes.subresource)) return
    const seat = seats.arrive(incoming.user, target, attributes)
    exchange.seat = seat
    exchange.marks = incoming.audited === undefined ? seat.class.headers : { ...marks, ...seat.class.headers }
    if (!seats.mayBegin(seat, attributes)) return seats.wait(seat, incoming.user, attributes, incoming.timeoutMs)
  },
  end: ({ seat }) => seats.leave(seat)
})
