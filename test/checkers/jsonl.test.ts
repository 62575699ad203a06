// Tests that histories survive encoding and decoding, that invalid lines are rejected by number, and that sampled histories pass.

import t from 'tap'
import {
  checkHistory,
  decodeHistory,
  encodeHistory,
  guarantees,
  type History,
  type RangeOperation,
  sampleHistory,
  shrinkHistory,
  storeQuestion,
  violationPage
} from '../../lib/checkers/index.js'
import { isLong, unlessLong } from '../long.js'

const sample = (seed: number, watches = 2): History =>
  sampleHistory({ seed, operations: 3000, clients: 10, keys: 50, lostShare: 0.02, watches })
const head = '{"format":"kabuki history","version":1,"kind":"store"}'

const leases = '{"format":"kabuki history","version":1,"kind":"lease"}'
const api = '{"format":"kabuki history","version":1,"kind":"api"}'

t.test('a history round-trips through JSON Lines', async t => {
  const history = sample(1)
  const lines = [...encodeHistory(history, { about: 'a sample', quiet: true })]
  const decoded = decodeHistory(lines)
  if (typeof decoded === 'string' || decoded.kind !== 'store') return t.fail(String(decoded))
  t.equal(decoded.history.operations.length, 3000)
  t.strictSame([...encodeHistory(decoded.history, decoded.header)], lines)
  t.hasStrict(checkHistory(decoded), { verdict: 'passed', unknown: undefined })
})

t.test('binary values are encoded as base64', async t => {
  const value = new Uint8Array([0xff, 0, 1])
  const put = { type: 'put', key: 'a', value } as const
  const asked = { client: 'c', to: 'm', invokedUs: 0, returnedUs: 1 }
  const answer = { succeeded: true, revision: 2, results: [{ type: 'put' }] } as const
  const operations = [
    { ...asked, kind: 'txn', txn: { compares: [], success: [put], failure: [] }, outcome: { ok: true, value: answer } }
  ] as const
  const lines = [...encodeHistory({ operations, watches: [] })]
  t.match(lines[1], /"value":\{"base64":"\/wAB"\}/)
  const decoded = decodeHistory(lines)
  if (typeof decoded === 'string' || decoded.kind !== 'store') return t.fail(String(decoded))
  t.hasStrict(decoded.history.operations[0], { txn: { success: [{ value }] } })
})

t.test('an invalid line is rejected with its line number and field path', async t => {
  const bad: [lines: string[], says: RegExp][] = [
    [[], /no header/],
    [['{'], /^line 1: invalid JSON/],
    [['{"format":"other"}'], /^line 1: format: expected "kabuki history"/],
    [['{"format":"kabuki history","version":2,"kind":"store"}'], /^line 1: version: expected 1, got 2/],
    [['{"format":"kabuki history","version":1,"kind":"queue"}'], /^line 1: kind: expected one of store, register, api, lease/],
    [[head, '[]'], /^line 2: the line: expected an object/],
    [[head, '', '{"op":"push"}'], /^line 3: op: expected one of txn/],
    [[head, '{"op":"revision","client":"c","from":5,"until":4}'], /^line 2: until: expected a time that is not before 5/],
    [
      [head, '{"op":"revision","client":"c","from":5,"until":null,"answer":{"revision":1}}'],
      /^line 2: until: expected a time, because the operation returned/
    ],
    [
      [head, '{"op":"range","client":"c","from":0,"until":1,"range":{"key":"a"},"answer":{"revision":2,"kvs":[{"key":"a","value":1}]}}'],
      /^line 2: answer\.kvs\[0\]\.modRevision: expected a non-negative integer/
    ],
    [
      [head, '{"op":"txn","client":"c","from":0,"until":1,"txn":{"success":[{"type":"delete","key":"a"}]},"answer":{"revision":2}}'],
      /^line 2: answer\.results: expected a list/
    ],
    [
      [head, '{"op":"txn","client":"c","from":0,"until":1,"txn":{"success":[{"type":"put","key":"a","value":{"base64":"*"}}]}}'],
      /value: expected base64/
    ],
    [[head, '{"op":"batch","id":3,"at":0,"revision":1}'], /^line 2: id: expected the id of a watch opened/],
    [
      ['{"format":"kabuki history","version":1,"kind":"register"}', '{"op":"read","client":"c","from":0,"until":1}'],
      /^line 2: value: expected a value/
    ],
    [
      [
        '{"format":"kabuki history","version":1,"kind":"register"}',
        '{"op":"write","client":"c","from":0,"until":1,"value":1,"outcome":"differed"}'
      ],
      /only a cas/
    ],
    [[api, '{"op":"put","id":1}'], /^line 2: op: expected one of get, list/],
    [[api, '{"op":"get","client":"c","key":"a","from":0,"until":1}'], /^line 2: id: expected a non-negative integer/],
    [
      [api, '{"op":"get","id":1,"client":"c","key":"a","from":0,"until":1}', '{"op":"get","id":1}'],
      /^line 3: id: expected a unique number/
    ],
    [
      [api, '{"op":"get","id":1,"client":"c","key":"a","from":0,"until":1,"answer":{"kind":"list"}}'],
      /^line 2: answer\.kind: expected one of object, got "list"/
    ],
    [
      [api, '{"op":"get","id":1,"client":"c","key":"a","from":0,"until":1,"answer":{"kind":"object","state":{"key":"a","uid":"u"}}}'],
      /^line 2: answer\.state\.revision: expected a non-negative integer/
    ],
    [
      [api, '{"op":"get","id":1,"client":"c","key":"a","from":0,"until":null,"failure":{"code":404,"reason":"NotFound","definite":true}}'],
      /^line 2: until: expected a time, because the operation returned/
    ],
    [
      [api, '{"op":"list","id":1,"client":"c","key":"a","from":0,"until":1,"firstPage":9}'],
      /^line 2: firstPage: expected the id of a list/
    ],
    [[api, '{"op":"list","id":1,"client":"c","key":"a","from":0,"until":1,"selector":{"a":1}}'], /^line 2: selector\.a: expected a string/],
    [[api, '{"op":"watch","id":1,"session":1,"from":0,"revision":1}'], /^line 2: session: expected the id of a session/],
    [[api, '{"op":"event","id":1,"at":0,"type":"ADDED"}'], /^line 2: id: expected the id of a watch opened/],
    [[api, '{"op":"stored","key":"a","revision":1}'], /^line 2: op: expected another op/],
    [[api.replace('}', ',"written":"a"}')], /^line 1: written: expected a list of strings/],
    [[leases, '{"op":"renew"}'], /^line 2: op: expected one of grant, keepAlive/],
    [
      [leases, '{"op":"grant","client":"c","lease":1,"from":0,"until":1,"answer":{"ttlSeconds":1}}'],
      /^line 2: ttlSeconds: expected a non-negative integer/
    ],
    [[leases, '{"op":"read","client":"c","lease":1,"from":0,"until":1,"answer":{}}'], /^line 2: answer\.keys: expected a list of strings/],
    [[leases.replace('}', ',"clockJumps":[{"at":1}]}')], /^line 1: clockJumps\[0\]\.by: expected a non-negative integer/]
  ]
  for (const [lines, says] of bad) t.match(decodeHistory(lines), says)
})

/** Changes one successful single-key read so that it returns an outdated version. */
function spoil(history: History): RangeOperation | undefined {
  const reads = history.operations.filter(one => one.kind === 'range' && one.outcome?.ok === true && one.query.end === undefined)
  const victim = reads.findLast(one => one.kind === 'range' && one.outcome?.ok === true && (one.outcome.value.kvs[0]?.version ?? 0) > 2)
  if (victim?.kind !== 'range' || victim.outcome?.ok !== true) return undefined
  const [kv] = victim.outcome.value.kvs
  if (kv === undefined) return undefined
  // Use the revision and version that the key had when it was created.
  const old = { ...kv, modRevision: kv.createRevision, version: 1 }
  victim.outcome = { ok: true, value: { ...victim.outcome.value, kvs: [old] } }
  return victim
}

t.test('shrinking reduces thousands of operations to the few that contradict each other', { skip: unlessLong }, async t => {
  for (let seed = 1; seed <= 10; seed++) {
    const history = sample(seed)
    if (spoil(history) === undefined) return t.fail('the sample must contain a read to corrupt')
    const question = storeQuestion(history)
    const decoded = decodeHistory(encodeHistory(history))
    if (typeof decoded === 'string') return t.fail(decoded)
    const { verdict, violations } = checkHistory(decoded)
    t.equal(verdict, 'violated')
    const [first] = violations
    if (first === undefined) return
    const smallest = shrinkHistory(question, first)
    t.equal(smallest.partial, true)
    t.ok(
      smallest.operations.length + smallest.watches.length <= 3,
      `at most 3 items remain (got ${smallest.operations.length} operations and ${smallest.watches.length} watches)`
    )
    const again = decodeHistory(encodeHistory(smallest))
    t.equal(typeof again === 'string' ? again : checkHistory(again).violations[0]?.guarantee, first.guarantee)
  }
})

t.test('the HTML report is self-contained, escapes text, and shows only the operations near the violation', async t => {
  const history = sample(3)
  const victim = spoil(history)
  const evil = '<script>alert(1)</script>'
  const { violations } = checkHistory({ kind: 'store', header: {}, history })
  const page = violationPage({ title: evil, violations, history })
  t.notMatch(page, /<script|https?:|src=|@import/)
  t.match(page, /&lt;script&gt;alert\(1\)/)
  t.match(page, /The history of a store: the nearest 1500 of \d+/)
  t.match(page, guarantees[violations[0]?.guarantee === guarantees.values ? 'values' : 'noLostWrite'])
  t.ok(
    victim !== undefined && new RegExp(`class="bar ok marked[^>]*title="${victim.client} `).test(page),
    'the corrupted response is highlighted'
  )
  const opened = page.match(/<(div|section|ol|li|a|p|span|pre|h1|h2)[ >]/g)?.length ?? 0
  const closed = page.match(/<\/(div|section|ol|li|a|p|span|pre|h1|h2)>/g)?.length ?? 0
  t.equal(opened, closed)
  t.match(violationPage({ title: 'x', violations: [], unknown: 'gave up', history }), /Undecided: this is not a pass/)
})

t.test('a large history with 50 clients and 1,000 keys passes', async t => {
  const operations = isLong ? 100_000 : 10_000
  const history = sampleHistory({ seed: 1, operations, clients: 50, keys: 1000, lostShare: 0.01, watches: 1 })
  t.match(checkHistory({ kind: 'store', header: { quiet: true }, history }), {
    verdict: 'passed',
    violations: { length: 0 },
    unknown: undefined
  })
})
