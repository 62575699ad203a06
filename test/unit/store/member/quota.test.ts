// Tests the store's quota, both for clients of etcd's API and for kabuki's own actors, and its check of a write's
// encoding.

import t from 'tap'
import { packValue } from '../../../../lib/runtime/std/index.js'
import { type MemberHarness, self, startSingleMember } from './member-harness.js'

function sendAndSettle(harness: MemberHarness, type: string, body?: unknown): any {
  const id = harness.deliver(type, body)
  for (let turn = 0; turn < 3; turn++) harness.settle()
  return harness.responseTo(id) ?? harness.failureOf(id)
}

/** Returns `ok`, or the code of the rejection. */
function write(harness: MemberHarness, op: object, options: object = {}): string {
  const response = sendAndSettle(harness, 'txn', { compares: [], success: [op], failure: [], ...options })
  return response.succeeded === true ? 'ok' : response.code
}
const putOf = (key: string, bytes: number) => ({ type: 'put', key, value: new Uint8Array(bytes) })

t.test('an etcd client that exceeds the quota raises the NOSPACE alarm, which lasts until it is cleared', async t => {
  const harness = startSingleMember(undefined, { quotaBytes: 10_000 })
  const put = (key: string): any =>
    sendAndSettle(harness, 'txn', {
      compares: [],
      success: [{ type: 'put', key, value: new Uint8Array(1000) }],
      failure: [],
      caller: {}
    })
  const acceptedKeys: string[] = []
  while (acceptedKeys.length < 20 && put(`k${acceptedKeys.length}`).succeeded === true)
    acceptedKeys.push(`k${acceptedKeys.length}`)
  t.equal(acceptedKeys.length, 8, 'eight writes of 1,130 bytes each fit the quota')
  const alarm = { member: self, alarm: 'noSpace' }
  t.strictSame(sendAndSettle(harness, 'alarms', { action: 'get' }).alarms, [alarm], 'the leader raises one alarm')
  const deletion = sendAndSettle(harness, 'txn', {
    compares: [],
    success: [{ type: 'delete', key: 'k', end: 'l' }],
    failure: []
  })
  t.hasStrict(deletion, { succeeded: true }, 'a delete succeeds during the alarm')
  sendAndSettle(harness, 'compact', { revision: deletion.revision })
  t.hasStrict(
    put('a'),
    { code: 'no space', definite: true },
    'a put is rejected during the alarm, even if there is space'
  )
  sendAndSettle(harness, 'alarms', { action: 'deactivate', ...alarm })
  t.hasStrict(put('a'), { succeeded: true })
  const from = harness.effects.length
  const succeeded = Array.from({ length: 20 }, (_, at) => put(`b${at}`)).filter(
    response => response.succeeded === true
  ).length
  t.ok(succeeded > 0 && succeeded < 8, `only the puts that fit the quota succeed (${succeeded})`)
  t.equal(
    harness.summarizeEffects(from).filter(summary => summary === 'save').length,
    succeeded + 1,
    'only the accepted puts and one alarm are saved to the log'
  )
})

t.test(
  'a store at its quota rejects writes from kabuki’s actors that would grow it, until deletes free space',
  async t => {
    const harness = startSingleMember(undefined, { quotaBytes: 10_000 })
    for (let count = 0; count < 20; count++) write(harness, putOf('a', 6_000))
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
    for (const [label, op, options, outcome] of rows) t.equal(write(harness, op, options), outcome, label)
    t.equal(
      write(startSingleMember(harness.disk, { quotaBytes: 10_000 }, 2), putOf('e', 1)),
      'over quota',
      'the quota still applies after a restart'
    )
  }
)

t.test(
  'a compressed value counts with its uncompressed size, both for the quota and for the page size of a range',
  async t => {
    const harness = startSingleMember(undefined, { quotaBytes: 250_000 })
    const value = packValue(new Uint8Array(100_000))
    const outcomes = ['a', 'b', 'c', 'd'].map(key => write(harness, { type: 'put', key, value }, { packed: true }))
    t.strictSame(outcomes, ['ok', 'ok', 'ok', 'over quota'])
    const { kvs, more, count } = sendAndSettle(harness, 'range', { key: 'a', end: 'z', bytesMax: 150_000 })
    t.strictSame([kvs.length, more, count], [2, true, 3])
  }
)

t.test('a write that cannot be encoded is rejected, and the next one succeeds', async t => {
  const harness = startSingleMember()
  for (const options of [{}, { caller: {} }]) {
    t.equal(write(harness, putOf('€', 1), options), 'invalid')
    t.equal(write(harness, putOf('a', 1), options), 'ok')
  }
})
