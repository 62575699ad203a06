// Tests the store's quota, both for clients of etcd's API and for kabuki's own actors.

import t from 'tap'
import { packed } from '../../../lib/runtime/std/index.js'
import { alone, type Bench, self } from './bench.js'

function asked(bench: Bench, type: string, body?: unknown): any {
  const id = bench.put(type, body)
  for (let turn = 0; turn < 3; turn++) bench.settle()
  return bench.answer(id) ?? bench.failure(id)
}

/** Returns `ok`, or the code of the rejection. */
function write(bench: Bench, op: object, options: object = {}): string {
  const answer = asked(bench, 'txn', { compares: [], success: [op], failure: [], ...options })
  return answer.succeeded === true ? 'ok' : answer.code
}
const putOf = (key: string, bytes: number) => ({ type: 'put', key, value: new Uint8Array(bytes) })

t.test('an etcd client that exceeds the quota raises the NOSPACE alarm, which lasts until it is cleared', async t => {
  const bench = alone(undefined, { quotaBytes: 10_000 })
  const put = (key: string): any =>
    asked(bench, 'txn', { compares: [], success: [{ type: 'put', key, value: new Uint8Array(1000) }], failure: [], caller: {} })
  const took: string[] = []
  while (took.length < 20 && put(`k${took.length}`).succeeded === true) took.push(`k${took.length}`)
  t.equal(took.length, 8, 'eight writes of 1,130 bytes each fit the quota')
  const alarm = { member: self, alarm: 'noSpace' }
  t.strictSame(asked(bench, 'alarms', { action: 'get' }).alarms, [alarm], 'the leader raises one alarm')
  const gone = asked(bench, 'txn', { compares: [], success: [{ type: 'delete', key: 'k', end: 'l' }], failure: [] })
  t.hasStrict(gone, { succeeded: true }, 'a delete succeeds during the alarm')
  asked(bench, 'compact', { revision: gone.revision })
  t.hasStrict(put('a'), { code: 'no space', definite: true }, 'a put is rejected during the alarm, even if there is space')
  asked(bench, 'alarms', { action: 'deactivate', ...alarm })
  t.hasStrict(put('a'), { succeeded: true })
  const from = bench.effects.length
  const succeeded = Array.from({ length: 20 }, (_, at) => put(`b${at}`)).filter(answer => answer.succeeded === true).length
  t.ok(succeeded > 0 && succeeded < 8, `only the puts that fit the quota succeed (${succeeded})`)
  t.equal(
    bench.words(from).filter(word => word === 'save').length,
    succeeded + 1,
    'only the accepted puts and one alarm are saved to the log'
  )
})

t.test('a store at its quota rejects writes from kabuki’s actors that would grow it, until deletes free space', async t => {
  const bench = alone(undefined, { quotaBytes: 10_000 })
  for (let count = 0; count < 20; count++) write(bench, putOf('a', 6_000))
  const reserved = { mayUseReserve: true }
  const rows: readonly (readonly [why: string, op: object, options: object, outcome: string])[] = [
    ['the history does not count, and a write may cross the quota', putOf('b', 6_000), {}, 'ok'],
    ['a new key is rejected', putOf('c', 1), {}, 'over quota'],
    ['a longer value is rejected', putOf('a', 6_001), {}, 'over quota'],
    ['a value of the same length is accepted', putOf('a', 6_000), {}, 'ok'],
    ['a small write may use the reserve', putOf('c', 1_000), reserved, 'ok'],
    ['a large write may not use the reserve', putOf('d', 9_000), reserved, 'over quota'],
    ['a delete is accepted', { type: 'delete', key: 'b' }, {}, 'ok'],
    ['a delete frees space without a compaction', putOf('d', 9_000), {}, 'ok']
  ]
  for (const [why, op, options, outcome] of rows) t.equal(write(bench, op, options), outcome, why)
  t.equal(write(alone(bench.disk, { quotaBytes: 10_000 }, 2), putOf('e', 1)), 'over quota', 'the quota still applies after a restart')
})

t.test('a packed value counts with its unpacked size, both for the quota and for the page size of a range', async t => {
  const bench = alone(undefined, { quotaBytes: 250_000 })
  const value = packed(new Uint8Array(100_000))
  const outcomes = ['a', 'b', 'c', 'd'].map(key => write(bench, { type: 'put', key, value }, { packed: true }))
  t.strictSame(outcomes, ['ok', 'ok', 'ok', 'over quota'])
  const { kvs, more, count } = asked(bench, 'range', { key: 'a', end: 'z', bytesMax: 150_000 })
  t.strictSame([kvs.length, more, count], [2, true, 3])
})
