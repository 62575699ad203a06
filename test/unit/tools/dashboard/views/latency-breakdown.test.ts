// Tests the breakdown of a request's latency.

import t from 'tap'
import type { MessageRecord, TraceRecord } from '../../../../../lib/runtime/trace/index.js'
import { breakDownLatency } from '../../../../../lib/tools/dashboard/views/index.js'
import { historyFrom, message } from '../../../observability/history/trace-record-builders.js'

const api = 'c0/apiserver'
const store = 'c0/store'
const follower = 'c1/store'

/** Builds a message with the given send time, handling time and cause. */
const timedMessage = (
  sentUs: number,
  atUs: number,
  from: string,
  to: string,
  kind: string,
  cause?: MessageRecord,
  type = ''
): MessageRecord => message(atUs, from, to, kind, '', { sentUs, type, cause: cause?.id ?? 0 })

/**
 * Builds the record of a running store member. If several machines have an actor of the same name, the breakdown
 * includes the machine.
 */
const runningActor = (address: string): TraceRecord => {
  const fields = { address, actor: 'store', thread: address, state: 'running', reason: '', facts: {} } as const
  return { what: 'actor', atUs: 0, ...fields }
}

t.test('the breakdown includes only the critical path to the response', t => {
  const request = timedMessage(0, 100, 'c0/scheduler', api, 'ask', undefined, 'request')
  const txn = timedMessage(150, 400, api, store, 'ask', request, 'txn')
  const append = timedMessage(420, 500, store, follower, 'tell', txn, 'raft')
  const late = timedMessage(420, 510, store, 'c2/store', 'tell', txn, 'raft')
  const appended = timedMessage(1_500, 1_600, follower, store, 'tell', append, 'raft')
  const done = timedMessage(1_600, 1_700, store, api, 'answer', txn)
  const response = timedMessage(1_750, 2_000, api, 'c0/scheduler', 'answer', request)
  const tooLate = timedMessage(5_000, 5_100, 'c2/store', store, 'tell', late, 'raft')
  const history = historyFrom([
    runningActor(store),
    runningActor(follower),
    request,
    txn,
    append,
    late,
    appended,
    done,
    response,
    tooLate
  ])
  t.strictSame(breakDownLatency(history, request), {
    totalUs: 2_000,
    waits: [
      { text: 'c1/store', us: 1_000 },
      { text: 'waiting for c0/store', us: 350 },
      { text: 'on the way back', us: 250 },
      { text: 'waiting for apiserver', us: 200 },
      { text: 'apiserver', us: 100 },
      { text: 'waiting for c1/store', us: 80 }
    ]
  })
  t.equal(breakDownLatency(history, append), undefined, 'a one-way message has no breakdown')
  t.equal(breakDownLatency(historyFrom([request, txn]), request), undefined)
  t.end()
})

t.test('an HTTPS request is matched to its response by request id', t => {
  const port = `${api}:http`
  const request = message(10, port, api, 'tell', 'GET /api/v1/pods by kubectl (7)', { type: 'httpRequest' })
  const other = message(20, api, port, 'tell', 'id 71, status 200', { type: 'respond', cause: request.id })
  const response = message(50, api, port, 'tell', 'id 7, status 200', { type: 'respond', cause: request.id })
  t.strictSame(breakDownLatency(historyFrom([request, other, response]), request), {
    totalUs: 40,
    waits: [{ text: 'apiserver', us: 40 }]
  })
  t.end()
})

t.test('a latency includes a step of the clock only if the request spanned it', async t => {
  const clock = (atUs, aheadMs) => ({ what: 'clock', atUs, clusterMs: atUs / 1000 + aheadMs, scale: 1 })
  const request = message(1100, 'a/client', 'b/server', 'ask', '', { sentUs: 1000 })
  const response = message(1500, 'b/server', 'a/client', 'answer', '', { sentUs: 1400, cause: request.id })
  const totalUsWithStepAt = atUs =>
    breakDownLatency(historyFrom([clock(0, 0), clock(atUs, 1000), request, response]), request).totalUs
  t.strictSame([999, 1200, 1501].map(totalUsWithStepAt), [500, 1_000_500, 500])
})
