// Tests the limits on concurrent requests that may return many keys, and on the bytes of large responses in flight.

import t from 'tap'
import { bytesOf, isWide, Outgoing } from '../../../lib/store/etcd/outgoing.js'

const mib = 1 << 20

/** Creates a limiter that records, in order, which requests start and which responses are built and delivered. */
function scene() {
  const did: string[] = []
  const outgoing = new Outgoing((id, frame) => did.push(`deliver ${id} ${frame.length / mib}`))
  const admit = (id: number): void => outgoing.admit(id, () => did.push(`begin ${id}`))
  const answer = (id: number, mibs: number): void =>
    outgoing.answer(id, () => {
      did.push(`make ${id}`)
      return new Uint8Array(mibs * mib)
    })
  return { outgoing, admit, answer, did, take: () => did.splice(0) }
}

t.test('at most 32 requests for many keys run at once, and the others start in order as those complete', async t => {
  const { outgoing, admit, answer, take } = scene()
  for (let id = 1; id <= 35; id++) admit(id)
  t.equal(take().length, 32)
  t.equal(outgoing.waiting, 3)
  outgoing.ended(7)
  t.strictSame(take(), ['begin 33'], 'a request that fails or has a small response frees its slot')
  answer(8, 1)
  t.strictSame(take(), ['make 8', 'deliver 8 1', 'begin 34'], 'a slot is freed as soon as the response is being sent')
  outgoing.gone(35)
  outgoing.ended(9)
  t.strictSame(take(), [], 'a request whose client has disconnected is not started')
  outgoing.ended(99)
  admit(36)
  t.strictSame(take(), ['begin 36'], 'the end of a call that had no slot is ignored')
})

t.test('large responses are built only while the bytes in flight are below the limit', async t => {
  const { outgoing, admit, answer, take } = scene()
  for (const id of [1, 2, 3, 4, 5]) admit(id)
  take()
  answer(1, 60)
  answer(2, 40)
  answer(3, 30)
  answer(4, 20)
  answer(5, 10)
  t.strictSame(take(), ['make 1', 'deliver 1 60', 'make 2', 'deliver 2 40'])
  t.equal(outgoing.bytes, 100 * mib)
  outgoing.delivered(2)
  t.strictSame(take(), ['make 3', 'deliver 3 30'], 'the next response is built once only 60 MiB are in flight')
  outgoing.gone(4)
  outgoing.delivered(1)
  t.strictSame(take(), ['make 5', 'deliver 5 10'], 'a response whose client has disconnected is not built')
  for (const id of [3, 5, 5, 77]) outgoing.delivered(id)
  t.strictSame([outgoing.bytes, outgoing.waiting], [0, 0])
  for (let id = 10; id < 42; id++) admit(id)
  t.equal(take().length, 32, 'the five requests no longer occupy slots')
})

t.test('a request is limited if its response can contain any number of keys', async t => {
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
    t.equal(isWide(method, request), expected, `${method} ${JSON.stringify(request)} is classified correctly`)
})

t.test('the size estimate of a response counts keys at any nesting depth', async t => {
  const pair = { key: 'abc', value: new Uint8Array(1000), createRevision: 1, modRevision: 1, version: 1, lease: 0 }
  const one = bytesOf({ kvs: [pair] })
  t.ok(one > 1003 && one < 1100, String(one))
  const all = { responses: [{ responseRange: { kvs: [pair, pair] } }, { responseTxn: { responses: [{ responsePut: { prevKv: pair } }] } }] }
  t.equal(bytesOf(all), 3 * one)
  t.equal(bytesOf({ prevKvs: [pair] }), one)
  t.equal(bytesOf({ header: {}, ttl: 5 } as object), 0)
})
