// Tests that histories survive encoding and decoding, that an invalid line is rejected with its line number, and that
// generated histories pass.

import t from 'tap'
import {
  buildStoreCheckInput,
  checkHistory,
  decodeHistory,
  encodeHistory,
  guarantees,
  type RangeOperation,
  renderViolationReport,
  type StoreHistory,
  sampleHistory,
  shrinkHistory
} from '../../../../lib/tools/checkers/index.js'
import { isLong, skipUnlessLong } from '../../../support/long.js'

const sample = (seed: number, watches = 2): StoreHistory =>
  sampleHistory({ seed, operations: 3000, clients: 10, keys: 50, lostShare: 0.02, watches })
const storeHeader = '{"format":"kabuki history","version":1,"kind":"store"}'

const leaseHeader = '{"format":"kabuki history","version":1,"kind":"lease"}'
const apiHeader = '{"format":"kabuki history","version":1,"kind":"api"}'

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
  const invocation = { client: 'c', to: 'm', invokedUs: 0, returnedUs: 1 }
  const response = { succeeded: true, revision: 2, results: [{ type: 'put' }] } as const
  const operations = [
    {
      ...invocation,
      kind: 'txn',
      txn: { compares: [], success: [put], failure: [] },
      outcome: { ok: true, value: response }
    }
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
    [
      ['{"format":"kabuki history","version":1,"kind":"queue"}'],
      /^line 1: kind: expected one of store, register, api, lease/
    ],
    [[storeHeader, '[]'], /^line 2: the line: expected an object/],
    [[storeHeader, '', '{"op":"push"}'], /^line 3: op: expected one of txn/],
    [
      [storeHeader, '{"op":"revision","client":"c","from":5,"until":4}'],
      /^line 2: until: expected a time that is not before 5/
    ],
    [
      [storeHeader, '{"op":"revision","client":"c","from":5,"until":null,"answer":{"revision":1}}'],
      /^line 2: until: expected a time, because the operation returned/
    ],
    [
      [
        storeHeader,
        '{"op":"range","client":"c","from":0,"until":1,"range":{"key":"a"},"answer":{"revision":2,"kvs":[{"key":"a","value":1}]}}'
      ],
      /^line 2: answer\.kvs\[0\]\.modRevision: expected a non-negative integer/
    ],
    [
      [
        storeHeader,
        '{"op":"txn","client":"c","from":0,"until":1,"txn":{"success":[{"type":"delete","key":"a"}]},"answer":{"revision":2}}'
      ],
      /^line 2: answer\.results: expected a list/
    ],
    [
      [
        storeHeader,
        '{"op":"txn","client":"c","from":0,"until":1,"txn":{"success":[{"type":"put","key":"a","value":{"base64":"*"}}]}}'
      ],
      /value: expected base64/
    ],
    [[storeHeader, '{"op":"batch","id":3,"at":0,"revision":1}'], /^line 2: id: expected the id of a watch opened/],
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
    [[apiHeader, '{"op":"put","id":1}'], /^line 2: op: expected one of get, list/],
    [
      [apiHeader, '{"op":"get","client":"c","key":"a","from":0,"until":1}'],
      /^line 2: id: expected a non-negative integer/
    ],
    [
      [apiHeader, '{"op":"get","id":1,"client":"c","key":"a","from":0,"until":1}', '{"op":"get","id":1}'],
      /^line 3: id: expected a unique number/
    ],
    [
      [apiHeader, '{"op":"get","id":1,"client":"c","key":"a","from":0,"until":1,"answer":{"kind":"list"}}'],
      /^line 2: answer\.kind: expected one of object, got "list"/
    ],
    [
      [
        apiHeader,
        '{"op":"get","id":1,"client":"c","key":"a","from":0,"until":1,"answer":{"kind":"object","state":{"key":"a","uid":"u"}}}'
      ],
      /^line 2: answer\.state\.revision: expected a non-negative integer/
    ],
    [
      [
        apiHeader,
        '{"op":"get","id":1,"client":"c","key":"a","from":0,"until":null,"failure":{"code":404,"reason":"NotFound","definite":true}}'
      ],
      /^line 2: until: expected a time, because the operation returned/
    ],
    [
      [apiHeader, '{"op":"list","id":1,"client":"c","key":"a","from":0,"until":1,"firstPage":9}'],
      /^line 2: firstPage: expected the id of a list/
    ],
    [
      [apiHeader, '{"op":"list","id":1,"client":"c","key":"a","from":0,"until":1,"selector":{"a":1}}'],
      /^line 2: selector\.a: expected a string/
    ],
    [
      [apiHeader, '{"op":"watch","id":1,"session":1,"from":0,"revision":1}'],
      /^line 2: session: expected the id of a session/
    ],
    [[apiHeader, '{"op":"event","id":1,"at":0,"type":"ADDED"}'], /^line 2: id: expected the id of a watch opened/],
    [[apiHeader, '{"op":"stored","key":"a","revision":1}'], /^line 2: op: expected another op/],
    [[apiHeader.replace('}', ',"written":"a"}')], /^line 1: written: expected a list of strings/],
    [[leaseHeader, '{"op":"renew"}'], /^line 2: op: expected one of grant, keepAlive/],
    [
      [leaseHeader, '{"op":"grant","client":"c","lease":1,"from":0,"until":1,"answer":{"ttlSeconds":1}}'],
      /^line 2: ttlSeconds: expected a non-negative integer/
    ],
    [
      [leaseHeader, '{"op":"read","client":"c","lease":1,"from":0,"until":1,"answer":{}}'],
      /^line 2: answer\.keys: expected a list of strings/
    ],
    [
      [leaseHeader.replace('}', ',"clockJumps":[{"at":1}]}')],
      /^line 1: clockJumps\[0\]\.by: expected a non-negative integer/
    ]
  ]
  for (const [lines, expectedError] of bad) t.match(decodeHistory(lines), expectedError)
})

/** Changes one successful single-key read so that it returns an outdated version. */
function corruptRead(history: StoreHistory): RangeOperation | undefined {
  const reads = history.operations.filter(
    operation => operation.kind === 'range' && operation.outcome?.ok === true && operation.query.end === undefined
  )
  const target = reads.findLast(
    operation =>
      operation.kind === 'range' && operation.outcome?.ok === true && (operation.outcome.value.kvs[0]?.version ?? 0) > 2
  )
  if (target?.kind !== 'range' || target.outcome?.ok !== true) return undefined
  const [kv] = target.outcome.value.kvs
  if (kv === undefined) return undefined
  // Use the revision and version that the key had when it was created.
  const old = { ...kv, modRevision: kv.createRevision, version: 1 }
  target.outcome = { ok: true, value: { ...target.outcome.value, kvs: [old] } }
  return target
}

t.test(
  'shrinking reduces thousands of operations to the few that contradict each other',
  { skip: skipUnlessLong },
  async t => {
    for (let seed = 1; seed <= 10; seed++) {
      const history = sample(seed)
      if (corruptRead(history) === undefined) return t.fail('the sample must contain a read to corrupt')
      const input = buildStoreCheckInput(history)
      const decoded = decodeHistory(encodeHistory(history))
      if (typeof decoded === 'string') return t.fail(decoded)
      const { verdict, violations } = checkHistory(decoded)
      t.equal(verdict, 'violated')
      const [first] = violations
      if (first === undefined) return
      const smallest = shrinkHistory(input, first)
      t.equal(smallest.partial, true)
      t.ok(
        smallest.operations.length + smallest.watches.length <= 3,
        `at most 3 items remain (got ${smallest.operations.length} operations and ${smallest.watches.length} watches)`
      )
      const again = decodeHistory(encodeHistory(smallest))
      t.equal(typeof again === 'string' ? again : checkHistory(again).violations[0]?.guarantee, first.guarantee)
    }
  }
)

t.test('the HTML report is self-contained, escapes text, and shows only the operations near the violation', async t => {
  const history = sample(3)
  const target = corruptRead(history)
  const markup = '<script>alert(1)</script>'
  const { violations } = checkHistory({ kind: 'store', header: {}, history })
  const html = renderViolationReport({ title: markup, violations, history })
  t.notMatch(html, /<script|https?:|src=|@import/)
  t.match(html, /&lt;script&gt;alert\(1\)/)
  t.match(html, /The history of a store: the nearest 1500 of \d+/)
  t.match(html, guarantees[violations[0]?.guarantee === guarantees.values ? 'values' : 'noLostWrite'])
  t.ok(
    target !== undefined && new RegExp(`class="bar ok marked[^>]*title="${target.client} `).test(html),
    'the corrupted response is highlighted'
  )
  const opened = html.match(/<(div|section|ol|li|a|p|span|pre|h1|h2)[ >]/g)?.length ?? 0
  const closed = html.match(/<\/(div|section|ol|li|a|p|span|pre|h1|h2)>/g)?.length ?? 0
  t.equal(opened, closed)
  t.match(
    renderViolationReport({ title: 'x', violations: [], unknown: 'gave up', history }),
    /Undecided: this is not a pass/
  )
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
