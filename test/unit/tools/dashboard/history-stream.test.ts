// Tests the recent history that a running cluster retains, what it drops, and how a browser resumes after an
// interruption.

import t from 'tap'
import { formatTraceLine, TraceReader } from '../../../../lib/runtime/trace/index.js'
import {
  HistoryBuffer,
  LagTracker,
  markLine,
  StreamReader,
  sampleMessages
} from '../../../../lib/tools/dashboard/stream/index.js'

const head = { what: 'trace', version: 1, source: 'cluster', title: 'a test', beganMs: 0 }
const message = (id: number, more: object = {}): any => {
  const outline = {
    what: 'message',
    atUs: id * 10,
    sentUs: id * 10 - 1,
    id,
    cause: 0,
    from: 'a/b',
    to: 'c/d',
    kind: 'tell',
    type: 'beat',
    text: ''
  }
  return { ...outline, ...more }
}
const object = (key: string, atUs: number, data: unknown = {}): any => ({
  what: 'object',
  atUs,
  revision: atUs,
  key,
  object: data === null ? null : { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: key }, data }
})
const readBack = (text: string): any[] => new TraceReader().parseChunk(formatTraceLine(head as any) + text)

t.test('when there are too many messages, sampling keeps the rare ones and spreads the rest over time', async t => {
  const beats = Array.from({ length: 1_000 }, (_, at) => message(at + 1))
  t.equal(sampleMessages(beats, 1_000), beats, 'all messages are kept if they fit')
  const vote = [message(2_001, { type: 'vote' }), message(2_002, { cause: 2_001, kind: 'answer', type: '' })]
  const sampled = sampleMessages([...beats, ...vote], 100)
  t.equal(sampled.length, 100)
  t.strictSame(sampled.slice(-2), vote, 'a rare message is kept with its reply')
  t.ok(sampled[0].id < 100 && sampled[97].id > 900, 'common messages are sampled across the whole interval')
  const chain = Array.from({ length: 500 }, (_, at) => message(at + 1, { cause: at }))
  t.hasStrict(
    sampleMessages([...chain, ...vote], 100).slice(-2),
    vote,
    'an endless causal chain does not crowd out rare messages'
  )
})

t.test('the history drops old records but keeps the current state', async t => {
  const history = new HistoryBuffer({ lengthMax: 5_000, ageMsMax: 1_000, messagesPerSecondMax: 100 })
  history.add(0, [object('a', 1), object('b', 1), message(1), message(2)])
  history.add(10, [object('b', 2, null), message(3)])
  t.hasStrict(readBack(history.read(1, 1e6, false).text), [
    { key: 'a' },
    { key: 'b' },
    { id: 1 },
    { id: 2 },
    { key: 'b', object: null },
    { id: 3 }
  ])
  t.hasStrict(
    readBack(history.read(1, 1e6, true).text),
    [{ key: 'a' }, { key: 'b' }, { key: 'b', object: null }, { what: 'gap', sinceUs: 10, atUs: 30, messages: 3 }],
    'a lagging reader gets the number of skipped messages'
  )
  t.equal(history.read(1, 1, false).next, 2, 'a read with a small limit returns one batch')
  history.add(1_005, [object('a', 3, { now: 'new' })])
  t.equal(history.first, 2, 'a batch that is too old is dropped')
  t.strictSame(
    readBack(history.base().join('')).map(({ what, key }) => [what, key]),
    [
      ['gap', undefined],
      ['snapshot', undefined],
      ['object', 'a'],
      ['object', 'b']
    ]
  )
  history.add(1_020, [object('c', 4, { much: 'x'.repeat(6_000) })])
  t.equal(history.first, history.next, 'batches are dropped when the history is too large')
  const base = readBack(history.base().join(''))
  t.hasStrict(
    base,
    [
      { what: 'gap', messages: 3 },
      { what: 'snapshot', atUs: 4 },
      { key: 'a', object: { data: { now: 'new' } } },
      { key: 'c' }
    ],
    'a deleted object is not in the base state'
  )
  const many = Array.from({ length: 50 }, (_, at) => message(at + 1))
  history.add(1_030, many)
  const { text } = history.read(history.first, 1e6, false)
  t.hasStrict(readBack(text)[0], { what: 'gap', sinceUs: 10, atUs: 500, messages: 35 })
  t.equal(readBack(text).length, 16)
})

t.test('when old records are compacted, Kubernetes Events are listed after the other objects', async t => {
  const history = new HistoryBuffer({ lengthMax: 5_000, ageMsMax: 1_000, messagesPerSecondMax: 100 })
  history.add(0, [
    object('events/default/a', 1),
    object('pods/default/a', 2),
    object('events/default/b', 3),
    object('pods/default/b', 4)
  ])
  history.add(2_000, [])
  t.strictSame(
    readBack(history.base().join('')).flatMap(({ key }) => key ?? []),
    ['pods/default/a', 'pods/default/b', 'events/default/a', 'events/default/b']
  )
})

t.test('a snapshot has the state at one moment and all later changes, however long the past is', async t => {
  const history = new HistoryBuffer({ lengthMax: 1e6, ageMsMax: 50, messagesPerSecondMax: 100 })
  const down = (actor: string): any => ({
    what: 'actor',
    atUs: 0,
    address: actor,
    actor,
    thread: '',
    state: 'down',
    reason: '',
    facts: {}
  })
  history.add(0, [down('store'), down('container'), object('gone', 0)])
  for (let at = 1; at <= 100; at++)
    history.add(at, [object('a', at), message(at), ...(at === 70 ? [object('gone', at, null)] : [])], at)
  const snapshot = (us: number) =>
    readBack(history.snapshot(us).join('')).map(({ key, address, atUs }) => `${key ?? address} ${atUs}`)
  t.strictSame(snapshot(101), ['store 0', 'a 100'], 'a component that is down stays in the snapshot')
  t.strictSame(snapshot(99), ['store 0', 'a 98', 'a 99', 'a 100'])
  t.hasStrict(readBack(history.before(history.next - 1).join('')).slice(-2), [{ key: 'a', atUs: 99 }, { id: 99 }])
  t.strictSame([history.knownUsBefore(history.next - 1), history.knownUsBefore(history.next)], [99, 100])
})

t.test('a reader measures its lag whether the server, the reader or the connection is slow', async t => {
  const lag = new LagTracker()
  const take = (sentMs: number, untilMs: number, nowMs: number): number | undefined => {
    lag.handleMark({ isAnew: false, sentUs: sentMs * 1000, untilUs: untilMs * 1000 }, nowMs)
    return lag.msAt(nowMs)
  }
  lag.handleMark({ isAnew: true, sentUs: 1_000_000 }, 0)
  t.equal(lag.msAt(0), undefined, 'the lag is unknown while the snapshot loads')
  t.equal(take(2_000, 2_000, 1_000), 0)
  t.equal(take(6_000, 2_000, 5_000), 4_000, 'a slow server counts as lag')
  t.equal(take(7_000, 7_000, 11_000), 5_000, 'a slow reader counts as lag')
  t.equal(lag.msAt(20_000), 14_000, 'a silent connection counts as lag')
})

t.test('the stream reader delivers a batch of records only after its end marker arrives', async t => {
  const reader = new StreamReader()
  const text =
    formatTraceLine(head as any) +
    markLine('x.1', true) +
    formatTraceLine(message(1)) +
    formatTraceLine(message(2)) +
    markLine('x.2') +
    formatTraceLine(message(3))
  const chunks = [...text].flatMap(letter => reader.take(letter))
  t.match(chunks, [
    { isAnew: true, mark: 'x.1', records: { length: 0 } },
    { isAnew: false, mark: 'x.2', records: [{ id: 1 }, { id: 2 }] }
  ])
  t.equal(chunks.length, 2)
  t.equal(reader.head.title, 'a test')
  t.throws(() => reader.take(`{"what":"nonsense"}\n${markLine('x.3')}`), /line/)
  t.throws(() => new StreamReader().take(`<html>\n${markLine('')}`), /not a trace/)
})

t.test('every reader gets all clock records, including those of evicted batches', async t => {
  const clocks: any[] = [1, 2, 3].map(step => ({ what: 'clock', atUs: step, clusterMs: 1000 * step, scale: 1 }))
  const buffer = new HistoryBuffer({ lengthMax: 1 << 20, ageMsMax: 100, messagesPerSecondMax: 1000 })
  buffer.add(0, clocks.slice(0, 2))
  buffer.add(1000, clocks.slice(2))
  t.strictSame(readBack(buffer.snapshot(10).join('')), clocks)
  t.strictSame(readBack(buffer.before(buffer.next).join('')), [{ what: 'snapshot', atUs: 2 }, ...clocks])
})
