// FlowControl: takes a seat for a request, or waits for one. It is kept until the answer has left; a watch gives it back earlier (streams.ts).

import type { FlowControl } from '../flowcontrol/flow-control.js'
import { isLongRunning } from '../request/request-info.js'
import type { Filter } from './filter.js'

export const flowControl = ({ flowControl: seats }: { flowControl: FlowControl }): Filter => ({
  before(exchange) {
    const { incoming, target, attributes, marks } = exchange
    // As upstream: what goes on for long is not counted, but for the beginning of a watch.
    if (incoming.user === undefined || isLongRunning(attributes.subresource)) return
    const seat = seats.arrive(incoming.user, target, attributes)
    exchange.seat = seat
    exchange.marks = incoming.audited === undefined ? seat.class.headers : { ...marks, ...seat.class.headers }
    if (!seats.mayBegin(seat, attributes)) return seats.wait(seat, incoming.user, attributes, incoming.timeoutMs)
  },
  end: ({ seat }) => seats.leave(seat)
})
