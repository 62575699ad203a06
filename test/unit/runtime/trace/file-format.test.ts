// Tests the trace file format. A trace can be read back in chunks of any length. Damaged, truncated, malicious and
// newer files are rejected.

import t from 'tap'
import {
  encodeMessageBatches,
  formatTraceLine,
  TraceReader,
  traceVersion
} from '../../../../lib/runtime/trace/index.js'

const head = { what: 'trace', version: traceVersion, source: 'simulator', title: 'a run', beganMs: 0 }
const object = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'web', labels: { app: 'web' }, ownerReferences: [{ uid: 'u' }] },
  spec: {}
}
const records = [
  { what: 'clock', atUs: 0, clusterMs: 1, scale: 1 },
  {
    what: 'message',
    atUs: 5,
    sentUs: 3,
    id: 1,
    cause: 0,
    from: 'a/x',
    to: 'b/y',
    kind: 'tell',
    type: 'hello',
    text: 'name \u2028 \u{1f600}\n'
  },
  {
    what: 'actor',
    atUs: 6,
    address: 'a/x',
    actor: 'x',
    thread: 'a/x',
    state: 'running',
    reason: '',
    facts: { term: 1, isLeader: true }
  },
  { what: 'note', atUs: 7, address: 'a/x', event: 'became leader', fields: { term: 1, more: { deep: [1] } } },
  { what: 'object', atUs: 8, revision: 3, key: 'pods/default/web', object },
  { what: 'object', atUs: 9, revision: 4, key: 'pods/default/web', object: null },
  { what: 'network', atUs: 10, cuts: ['a>b'], slowMs: { 'b>a': 2.5 } },
  { what: 'load', atUs: 11, thread: 'a/x', turns: 1, busyMs: 0.5, waiting: 0, heapBytes: 0 },
  { what: 'deed', atUs: 12, deed: 'kill', text: 'You kill a/x', targets: ['a/x'], isHarm: true },
  { what: 'verdict', atUs: 13, guarantee: 'g', excerpt: 'e' },
  { what: 'gap', atUs: 14, sinceUs: 13, messages: 9 }
]
const text = [head, ...records].map(formatTraceLine).join('')

const read = (whole: string, chunkLength = whole.length || 1) => {
  const reader = new TraceReader()
  const found = []
  for (let at = 0; at < whole.length; at += chunkLength)
    found.push(...reader.parseChunk(whole.slice(at, at + chunkLength)))
  return { head: reader.head, records: [...found, ...reader.end()] }
}

t.test('a trace file is read back correctly, even after an editor has saved it', async t => {
  const rows = [
    ['unchanged', text],
    ['without the final newline', text.trimEnd()],
    ['with a byte order mark', `\uFEFF${text}`],
    ['with Windows line endings', text.replaceAll('\n', '\r\n')],
    ['with empty lines', text.replaceAll('\n', '\n\n')]
  ]
  for (const [name, saved] of rows) t.strictSame(read(saved), { head, records }, name)
  for (const length of [1, 7, 100])
    t.strictSame(read(text, length), { head, records }, `the trace is read in chunks of ${length}`)
})

const many: any[] = Array.from({ length: 5_000 }, (_, at) => {
  const message = {
    ...records[1],
    atUs: 1e12 + at,
    sentUs: 1e12 - at,
    id: at + 7,
    cause: at % 3 === 0 ? 0 : at,
    text: `${at % 9}"\u2028`
  }
  return { ...message, ...(at % 4 === 0 ? { isLost: true } : {}), ...(at % 5 === 0 ? { stream: at } : {}) }
})

t.test('messages that are batched into a few lines are read back unchanged', async t => {
  const lines = encodeMessageBatches(many)
  t.ok(lines.split('\n').length < 9)
  t.strictSame(read(formatTraceLine(head) + lines).records, many)
  t.strictSame(
    read(formatTraceLine({ ...head, version: 1 }) + many.map(formatTraceLine).join('')).records,
    many,
    'format version 1 is still read'
  )
})

const batchLineWith = (change: object) =>
  `${formatTraceLine(head)}${JSON.stringify({ ...JSON.parse(encodeMessageBatches(many.slice(0, 2))), ...change })}\n`
const recordLineWith = (change: object, index = 1) =>
  `${formatTraceLine(head)}${JSON.stringify({ ...records[index], ...change })}\n`
let deep: unknown = 1
for (let depth = 0; depth < 1_000; depth++) deep = [deep]

t.test('an invalid or incomplete trace file is rejected with a helpful message', async t => {
  const later = formatTraceLine({ ...head, version: traceVersion + 1 })
  const rows: [string, RegExp][] = [
    ['', /not a trace: it is empty/],
    ['\n\n', /not a trace: it is empty/],
    ['hello', /not a trace: `kabuki trace save`/],
    [' \n'.repeat(1 << 20), /not a trace: `kabuki trace save`/],
    ['{"a":1}\n', /not a trace: `kabuki trace save`/],
    [text.slice(text.indexOf('\n') + 1), /not a trace/],
    [later, /written by a newer kabuki \(format 6, not 5\): upgrade to open it/],
    [formatTraceLine({ ...head, title: 1 }), /the first line is damaged/],
    [formatTraceLine({ ...head, version: 0 }), /the first line is damaged/],
    [text.slice(0, -20), /^line 12 is incomplete/],
    [text.replace('"tell"', '"tell'), /^line 3 is incomplete/],
    [recordLineWith({ what: 'constructor' }), /^line 2 is not a trace record/],
    [recordLineWith({ what: undefined }), /^line 2 is not a trace record/],
    [`${formatTraceLine(head)}[]\n`, /^line 2 is not a trace record/],
    [recordLineWith({ atUs: '5' }), /^line 2 is not a trace record/],
    [recordLineWith({ atUs: -1 }), /^line 2 is not a trace record/],
    [recordLineWith({ sentUs: 1e300 }), /^line 2 has no valid sentUs/],
    [recordLineWith({ text: { toString: 1 } }), /has no valid text/],
    [recordLineWith({ state: 'asleep' }, 2), /has no valid state/],
    [recordLineWith({ facts: { term: {} } }, 2), /has no valid facts/],
    [recordLineWith({ fields: deep }, 3), /has no valid fields/],
    [recordLineWith({ fields: { deep } }, 3), /has no valid fields/],
    [recordLineWith({ object: [] }, 4), /has no valid object/],
    [recordLineWith({ object: { ...object, metadata: { name: 'web', labels: 'app' } } }, 4), /has no valid object/],
    [
      recordLineWith({ object: { ...object, metadata: { name: 'web', ownerReferences: {} } } }, 4),
      /has no valid object/
    ],
    [recordLineWith({ object: { ...object, spec: deep } }, 4), /has no valid object/],
    [recordLineWith({ cuts: 'a>b' }, 6), /has no valid cuts/],
    ...[
      { words: 'a' },
      { words: ['a', 1] },
      { words: ['a'] },
      { numbers: [1, 2] },
      { numbers: Array(10).fill('0') },
      { atUs: -1 },
      { id: null }
    ].map((change): [string, RegExp] => [batchLineWith(change), /^line 2 is not a trace record/]),
    [batchLineWith({ numbers: [0, 1e300, 0, 0, 0, 0, 0, 0, 0, 0] }), /^line 2 is not a trace record/]
  ]
  for (const [damaged, reason] of rows) t.throws(() => read(damaged), { message: reason }, String(reason))
})

t.test('an overlong line is rejected instead of being buffered forever', async t => {
  const reader = new TraceReader()
  reader.parseChunk(formatTraceLine(head))
  t.throws(() => {
    for (let chunks = 0; chunks < 100; chunks++) reader.parseChunk('x'.repeat(1 << 20))
  }, /has no end/)
})
