// Tests which rows the sequence diagram has, and their order.

import t from 'tap'
import type { ActorRecord, MessageRecord, TraceRecord } from '../../../../../lib/runtime/trace/index.js'
import {
  buildSequence,
  countFoldedMessages,
  type SequenceOptions,
  type SequenceRow
} from '../../../../../lib/tools/dashboard/views/index.js'
import { factChanges } from '../../../../../lib/tools/dashboard/views/sequence/published-state-changes.js'
import { historyFrom, message } from '../../../observability/history/trace-record-builders.js'

const ms = 1000

/** These builders take times in milliseconds, and identify an actor by the name of its machine. */
const actorState = (
  at: number,
  name: string,
  facts: ActorRecord['facts'] = {},
  state: ActorRecord['state'] = 'running'
): ActorRecord => {
  const [address, reason] = [`${name}/x`, state === 'down' ? 'killed' : '']
  return { what: 'actor', atUs: at * ms, address, actor: `own:${address}`, thread: '', state, reason, facts }
}
const tellMessage = (
  at: number,
  from: string,
  to: string,
  type: string,
  overrides: Partial<MessageRecord> = {}
): MessageRecord => message(at * ms + 500, `${from}/x`, `${to}/x`, 'tell', '', { sentUs: at * ms, type, ...overrides })
const fault = (at: number, text: string, isHarm = true): TraceRecord => ({
  what: 'deed',
  atUs: at * ms,
  deed: '',
  text,
  targets: [],
  isHarm
})
const verdict = (at: number, excerpt: string, guarantee = 'always: it holds'): TraceRecord => ({
  what: 'verdict',
  atUs: at * ms,
  guarantee,
  excerpt
})

/** An actor is recorded when it starts, and again when `init` has run. */
const started = ['a', 'b', 'c'].flatMap(name => [actorState(0, name), actorState(0, name)])
const defaults: SequenceOptions = { untilUs: 1e12, rowsMax: 100, hiddenTypes: new Set(), showsUnrelated: false }
const diagramOf = (records: readonly TraceRecord[], options: Partial<SequenceOptions> = {}) =>
  buildSequence(historyFrom([...started, ...records]), { ...defaults, ...options })

function lineOf(row: SequenceRow): string {
  const joinParts = (...parts: readonly unknown[]): string => parts.filter(Boolean).join(' ').replaceAll('/x', '')
  if (row.what === 'fault') return row.text
  if (row.what === 'fold') return joinParts('fold', ...countFoldedMessages(row).types)
  if (row.what === 'actor')
    return joinParts(
      row.address,
      row.event,
      row.text,
      ...row.changes.map(({ name, before, after }) => `${name}:${before}>${after}`)
    )
  const to = row.to.map(({ address, isLost }) => (isLost ? `${address}(lost)` : address))
  return joinParts(`${row.from}>${to}`, row.type, row.role !== 'request' && row.role, row.text, row.delay?.end)
}

function askAndReply(at: number, from: string, to: string, type: string, text = '', response = ''): MessageRecord[] {
  const request = tellMessage(at, from, to, type, { kind: 'ask', text })
  return [request, tellMessage(at + 0.5, to, from, '', { kind: 'answer', cause: request.id, text: response })]
}

const heartbeats = (from: number, count: number): MessageRecord[] =>
  Array.from({ length: count }, (_, n) =>
    ['b', 'c'].flatMap(to => askAndReply(from + 10 * n, 'a', to, 'beat', `round ${n}`))
  ).flat()
const ending = [1, 2, 3].map(n => fault(900 + n, 'end'))
const ended = ['end', 'end', 'end']
const request = tellMessage(1, 'a', 'b', 'get', { kind: 'ask' })

const cases: readonly (readonly [string, readonly TraceRecord[], readonly string[], Partial<SequenceOptions>?])[] = [
  [
    'a response is named after its request',
    askAndReply(1, 'a', 'b', 'get', '', '7'),
    ['a>b get', 'b>a get response 7']
  ],
  [
    'an error shows its code, and notices of the runtime are left out',
    [
      request,
      tellMessage(2, 'b', 'a', '', { kind: 'failure', cause: request.id, text: 'code taken, definite true' }),
      tellMessage(3, 'a', 'b', '', { kind: 'cancel' })
    ],
    ['a>b get', 'b>a get error taken']
  ],
  [
    'a broadcast is one row',
    [tellMessage(1, 'a', 'b', 'hi'), tellMessage(1, 'a', 'c', 'hi', { isLost: true })],
    ['a>b,c(lost) hi']
  ],
  [
    'a state change is shown after its message, even if it is recorded a few microseconds earlier',
    [
      tellMessage(1, 'a', 'b', 'put', { sentUs: 1495 }),
      actorState(1.49, 'b', { n: 1 }),
      tellMessage(1.5, 'b', 'a', 'ok')
    ],
    ['a>b put', 'b changes n:undefined>1', 'b>a ok']
  ],
  [
    'a restart shows which state was lost',
    [
      actorState(1, 'b', { term: 2, vote: 'a' }),
      tellMessage(1, 'b', 'a', 'vote'),
      fault(1, 'b crashes'),
      actorState(1, 'b', { term: 2, vote: 'a' }, 'down'),
      actorState(1, 'b'),
      actorState(2, 'b', { term: 2, vote: '' })
    ],
    ['b changes term:undefined>2 vote:undefined>a', 'b>a vote', 'b crashes', 'b down killed', 'b restarts vote:a>""']
  ],
  [
    'an actor resumes before it sends',
    [actorState(1, 'a', {}, 'paused'), tellMessage(5, 'a', 'b', 'put'), actorState(5, 'a'), fault(5, 'healed', false)],
    ['a paused', 'healed', 'a resumes', 'a>b put']
  ],
  [
    'a delayed message has separate rows for sending and arrival',
    [
      tellMessage(1, 'a', 'b', 'old', { atUs: 300 * ms }),
      tellMessage(2, 'a', 'b', 'new'),
      tellMessage(3, 'a', 'c', 'new')
    ],
    ['a>b old leaves', 'a>b new', 'a>c new', 'a>b old arrives']
  ],
  [
    'a message whose receiver restarts in the meantime has separate rows for sending and arrival',
    [actorState(1, 'b', {}, 'down'), tellMessage(2, 'a', 'b', 'get'), actorState(2.2, 'b')],
    ['b down killed', 'a>b get leaves', 'b restarts', 'a>b get arrives']
  ],
  [
    'a message that is overtaken by a state change gets an extra row where it is received',
    [tellMessage(1, 'a', 'b', 'put'), actorState(1.2, 'b', { n: 1 }), actorState(1.5, 'b', { n: 2 })],
    ['a>b put', 'b changes n:undefined>1', 'b receives put from a', 'b changes n:1>2']
  ],
  [
    'interleaved heartbeats and their responses are folded',
    [...heartbeats(10, 20), ...ending],
    ['a>b,c beat round 0', 'b>a beat response', 'c>a beat response', 'fold beat,76', ...ended]
  ],
  [
    'a repeated response that changes state stays visible, with its request',
    [...[1, 2, 3, 4].flatMap(at => askAndReply(at, 'a', 'b', 'get')), actorState(5, 'a', { n: 1 }), ...ending],
    ['a>b get', 'b>a get response', 'fold get,4', 'a>b get', 'b>a get response', 'a changes n:undefined>1', ...ended]
  ],
  [
    'requests that fail in the same way are folded, whatever they contain',
    [
      ...['x', 'y', 'z'].flatMap((text, at) =>
        askAndReply(at + 1, 'a', 'b', 'put', text, 'busy').map(record =>
          record.kind === 'answer' ? { ...record, kind: 'failure' } : record
        )
      ),
      ...ending
    ],
    ['a>b put x', 'b>a put error busy', 'fold put,4', ...ended]
  ],
  [
    'a message type can be hidden',
    [...heartbeats(10, 5), tellMessage(15, 'b', 'c', 'hi')],
    ['b>c hi'],
    { hiddenTypes: new Set(['beat']) }
  ],
  [
    'the diagram ends at the displayed time',
    [tellMessage(1, 'a', 'b', 'one'), tellMessage(9, 'a', 'b', 'two')],
    ['a>b one'],
    { untilUs: 5 * ms }
  ],
  [
    'the end of a partition is shown',
    [
      { what: 'network', atUs: 1, cuts: ['a>b', 'b>a'], slowMs: {} },
      { what: 'network', atUs: 9, cuts: [], slowMs: {} }
    ],
    ['The link a–b works again']
  ]
]

for (const [title, records, lines, options] of cases)
  t.test(title, async t => t.strictSame(diagramOf(records, options).rows.map(lineOf), lines))

t.test('by default the diagram shows only the messages that could have caused the violation', async t => {
  const records = [
    tellMessage(1, 'd', 'c', 'first'),
    tellMessage(2, 'c', 'b', 'second'),
    tellMessage(3, 'd', 'c', 'late'),
    tellMessage(4, 'e', 'a', 'missed', { isLost: true }),
    tellMessage(5, 'b', 'a', 'third'),
    actorState(6, 'a', { n: 1 }),
    tellMessage(7, 'a', 'b', 'after')
  ]
  const causes = ['d>c first', 'c>b second', 'e>a(lost) missed', 'b>a third', 'a changes n:undefined>1']
  const diagram = diagramOf([...records, verdict(6, 'a/x  n=1')])
  t.strictSame(diagram.rows.map(lineOf), causes)
  t.hasStrict(diagram, {
    unrelated: 1,
    lanes: ['a/x', 'b/x', 'c/x', 'd/x', 'e/x'],
    verdict: { atUs: 6 * ms },
    hasEarlier: false
  })
  t.equal(diagramOf([...records, verdict(6, 'a/x  n=1')], { showsUnrelated: true }).rows.length, causes.length + 1)
  t.equal(
    diagramOf([...records, verdict(6, 'a/x  n=1', 'eventually: it holds')]).unrelated,
    0,
    'no message is unrelated to a liveness violation'
  )
  t.equal(
    diagramOf([...records, actorState(4, 'c', { n: 1 }), verdict(6, 'a/x  n=1\nc/x  n=1')]).unrelated,
    0,
    'the causes include the messages to each actor in the verdict'
  )
})

t.test('a change of a long value shows only the changed part', async t => {
  const entries = (...terms: number[]): string => JSON.stringify(terms.map(term => ({ term })))
  const long = 'x'.repeat(40)
  const rows = [
    [1, 1, []],
    ['[1]', '[1,2]', [['v', '[1]', '[1,2]']]],
    [entries(1, 1, 2), entries(1, 1, 2, 3), [['v[3]', undefined, '{"term":3}']]],
    [entries(1, 1, 2, 2), entries(1, 1, 3), [['v[2…3]', '{"term":2}, {"term":2}', '{"term":3}']]],
    [JSON.stringify({ long, n2: 1 }), JSON.stringify({ long, n2: 2 }), [['v.n2', '1', '2']]],
    [`${long}a${long}`, `${long}b${long}`, [['v', '…xxxxxxxxaxxxxxxxx…', '…xxxxxxxxbxxxxxxxx…']]],
    ['[not json', long + long, [['v', '[not json', `${'x'.repeat(59)}…`]]]
  ] as const
  for (const [before, after, changes] of rows)
    t.strictSame(factChanges({ v: before }, { v: after }).map(Object.values), changes)
  t.strictSame(factChanges({}, { constructor: 1 }), [{ name: 'constructor', before: undefined, after: '1' }])
})

t.test('the diagram of 100,000 records reads only the latest messages, and has only the latest rows', async t => {
  const changes = Array.from({ length: 20_000 }, (_, n) => actorState(10 * n + 5, 'a', { n }))
  const history = historyFrom(
    [...started, ...heartbeats(0, 20_000), ...changes, verdict(199_995, 'a/x')].sort((a, b) => a.atUs - b.atUs)
  )
  const read = new Set<object>()
  for (const message of history.messages) {
    const { kind } = message
    const get = () => {
      read.add(message)
      return kind
    }
    Object.defineProperty(message, 'kind', { get })
  }
  const { rows, hasEarlier } = buildSequence(history, defaults)
  t.ok(
    read.size > 0 && read.size < history.messages.length / 10,
    `it reads ${read.size} of ${history.messages.length} messages`
  )
  t.strictSame([rows.length, hasEarlier], [defaults.rowsMax, true])
  t.strictSame(
    buildSequence(history, { ...defaults, rowsMax: 200 }).rows.slice(-defaults.rowsMax),
    rows,
    'earlier rows are added above'
  )
})

t.test('the diagram of 100,000 state changes computes diffs only for the most recent ones', async t => {
  let reads = 0
  const changes = Array.from({ length: 100_000 }, (_, n) =>
    actorState(n + 1, 'a', {
      get n() {
        reads++
        return n
      }
    })
  )
  const { rows, hasEarlier } = diagramOf(changes)
  t.strictSame([rows.length, hasEarlier], [defaults.rowsMax, true])
  t.ok(reads < 10 * defaults.rowsMax, `the number of reads is bounded by the row limit (got ${reads})`)
})
