// Tests the limits on concurrent requests that may return many keys, and on the bytes of large responses in flight.

import t from 'tap'
import { estimateResponseBytes, isLargeRead, ResponseLimiter } from '../../../../lib/store/etcd/response-limiter.js'

const mib = 1 << 20

/** Creates a limiter that records, in order, which requests start and which responses are built and delivered. */
function setUp() {
  const events: string[] = []
  const limiter = new ResponseLimiter((id, frame) => events.push(`deliver ${id} ${frame.length / mib}`))
  const admit = (id: number): void => limiter.admit(id, () => events.push(`begin ${id}`))
  const respond = (id: number, mibs: number): void =>
    limiter.respond(id, () => {
      events.push(`make ${id}`)
      return new Uint8Array(mibs * mib)
    })
  return { limiter, admit, respond, did: events, take: () => events.splice(0) }
}

t.test('at most 32 requests for many keys run at once, and the others start in order as those complete', async t => {
  const { limiter, admit, respond, take } = setUp()
  for (let id = 1; id <= 35; id++) admit(id)
  t.equal(take().length, 32)
  t.equal(limiter.waiting, 3)
  limiter.release(7)
  t.strictSame(take(), ['begin 33'], 'a request that fails or has a small response frees its slot')
  respond(8, 1)
  t.strictSame(take(), ['make 8', 'deliver 8 1', 'begin 34'], 'a slot is freed as soon as the response is being sent')
  limiter.cancel(35)
  limiter.release(9)
  t.strictSame(take(), [], 'a request whose client has disconnected is not started')
  limiter.release(99)
  admit(36)
  t.strictSame(take(), ['begin 36'], 'the end of a call that had no slot is ignored')
})

t.test('large responses are built only while the bytes in flight are below the limit', async t => {
  const { limiter, admit, respond, take } = setUp()
  for (const id of [1, 2, 3, 4, 5]) admit(id)
  take()
  respond(1, 60)
  respond(2, 40)
  respond(3, 30)
  respond(4, 20)
  respond(5, 10)
  t.strictSame(take(), ['make 1', 'deliver 1 60', 'make 2', 'deliver 2 40'])
  t.equal(limiter.bytes, 100 * mib)
  limiter.delivered(2)
  t.strictSame(take(), ['make 3', 'deliver 3 30'], 'the next response is built once only 60 MiB are in flight')
  limiter.cancel(4)
  limiter.delivered(1)
  t.strictSame(take(), ['make 5', 'deliver 5 10'], 'a response whose client has disconnected is not built')
  for (const id of [3, 5, 5, 77]) limiter.delivered(id)
  t.strictSame([limiter.bytes, limiter.waiting], [0, 0])
  for (let id = 10; id < 42; id++) admit(id)
  t.equal(take().length, 32, 'the five requests no longer occupy slots')
})

t.test('a request counts as a large read if its response can contain many keys', async t => {
  const get = { key: 'a', rangeEnd: '' }
  const range = { key: 'a', rangeEnd: 'b' }
  const txn = (success: readonly object[], failure: readonly object[] = []) => ({ compare: [], success, failure })
  const requests: [method: string, request: object, expected: boolean][] = [
    ['Range', get, false],
    ['Range', range, true],
    ['Range', { ...range, limit: 500 }, true],
    ['Range', { ...range, countOnly: true }, false],
    ['Put', { key: 'a', prevKv: true }, false],
    ['DeleteRange', range, false],
    ['DeleteRange', { ...range, prevKv: true }, true],
    ['Txn', txn([{ requestPut: { key: 'a', prevKv: true } }], [{ requestRange: get }]), false],
    ['Txn', txn([], [{ requestRange: range }]), true],
    ['Txn', txn(Array(4).fill({ requestRange: get })), false],
    ['Txn', txn(Array(5).fill({ requestRange: get })), true],
    ['Txn', txn([{ requestTxn: txn([{ requestDeleteRange: { ...range, prevKv: true } }]) }]), true],
    ['LeaseGrant', { TTL: 1 }, false]
  ]
  for (const [method, request, expected] of requests)
    t.equal(isLargeRead(method, request), expected, `${method} ${JSON.stringify(request)} is classified correctly`)
})

t.test('the size estimate of a response counts keys at any nesting depth', async t => {
  const pair = { key: 'abc', value: new Uint8Array(1000), createRevision: 1, modRevision: 1, version: 1, lease: 0 }
  const pairBytes = estimateResponseBytes({ kvs: [pair] })
  t.ok(pairBytes > 1003 && pairBytes < 1100, String(pairBytes))
  const all = {
    responses: [
      { responseRange: { kvs: [pair, pair] } },
      { responseTxn: { responses: [{ responsePut: { prevKv: pair } }] } }
    ]
  }
  t.equal(estimateResponseBytes(all), 3 * pairBytes)
  t.equal(estimateResponseBytes({ prevKvs: [pair] }), pairBytes)
  t.equal(estimateResponseBytes({ header: {}, ttl: 5 } as object), 0)
})
