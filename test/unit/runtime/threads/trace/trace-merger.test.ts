import t from 'tap'
import { slotsMax, traceMemoryBytes } from '../../../../../lib/runtime/threads/trace/memory-layout.js'
import { graceUs, lostAfterUs, TraceMerger } from '../../../../../lib/runtime/threads/trace/trace-merger.js'
import type { GapRecord, MessageRecord, TraceRecord } from '../../../../../lib/runtime/trace/index.js'
import { deliver, message, messagesIn, TraceFixture } from './trace-fixture.js'

const a = 'm1/a'
const b = 'm2/b'
const threadsIdle = 23
const gapsIn = (records: readonly { readonly what: string }[]): GapRecord[] =>
  records.filter(({ what }) => what === 'gap') as GapRecord[]
const outline = ({ from, to, kind, type }: MessageRecord): string =>
  `${from} ${kind}${type === '' ? '' : ` ${type}`} ${to}`

t.test('a request and the messages that it causes are each traced once, in order, with their cause', async t => {
  const fixture = new TraceFixture()
  const [one, two] = [fixture.thread('m1/a'), fixture.thread('m2/b')]
  one.turnStarted(a, 'timer', 0)
  const ask = deliver(one, two, message('ask', a, b, 'get'))
  deliver(two, two, message('ask', b, 'm2/b:disk', 'read'))
  const late = deliver(one, two, message('tell', a, b, 'hurry'))
  deliver(two, two, message('answer', 'm2/b:disk', b))
  // The cause of a reply is its request, regardless of the messages handled in between.
  deliver(two, one, { ...message('answer', b, a), stamp: ask.stamp as number })
  deliver(two, two, { ...message('tell', b, 'm2/c', 'done'), stamp: late.stamp as number })
  const messages = messagesIn(fixture.readFromStart())
  t.strictSame(messages.map(outline), [
    'm1/a ask get m2/b',
    'm2/b ask read m2/b:disk',
    'm1/a tell hurry m2/b',
    'm2/b:disk answer m2/b',
    'm2/b answer m1/a',
    'm2/b tell done m2/c'
  ])
  const [get, read, hurry] = messages.map(({ id }) => id)
  t.strictSame(
    messages.map(({ cause }) => cause),
    [0, get, 0, read, get, 0],
    "a reply's cause is its request, and an earlier tell is not recorded as a cause"
  )
  t.ok(messages.every(({ sentUs, atUs }) => sentUs < atUs))
  t.equal(hurry, messages[2]?.id)
})

t.test('the messages after a wait are attributed to the message whose work they continue, if there is one', async t => {
  const fixture = new TraceFixture()
  const [one, two] = [fixture.thread('m1/a'), fixture.thread('m2/b')]
  const { stamp = 0 } = deliver(one, two, message('tell', a, b, 'wait'))
  deliver(one, two, message('tell', a, b, 'other'))
  two.turnStarted(b, 'timer', stamp)
  deliver(two, one, message('tell', b, a, 'waited'))
  two.turnStarted(b, 'timer', 0)
  deliver(two, one, message('tell', b, a, 'again'))
  const [wait, , waited, again] = messagesIn(fixture.readFromStart())
  t.equal(waited?.cause, wait?.id)
  t.equal(again?.cause, 0)
})

t.test('an actor spawned in another thread has its first message attributed to the cause of the spawn', async t => {
  const fixture = new TraceFixture()
  const [one, two, three] = [fixture.thread('m1/a'), fixture.thread('m2/b'), fixture.thread('m2/c')]
  deliver(one, two, message('tell', a, b, 'begin'))
  two.spawned(b, 'm2/c')
  deliver(one, two, message('tell', a, b, 'other'))
  three.turnStarted('m2/c', 'start', 0)
  deliver(three, one, message('tell', 'm2/c', a, 'born'))
  three.turnStarted('m2/c', 'timer', 0)
  deliver(three, one, message('tell', 'm2/c', a, 'older'))
  const [begin, , born, older] = messagesIn(fixture.readFromStart())
  t.equal(born?.cause, begin?.id)
  t.equal(older?.cause, 0, 'later messages are not attributed to the spawn')
})

t.test('very busy threads trace the same part of each two-second window, and count the omitted messages', async t => {
  const fixture = new TraceFixture()
  const [one, two] = [fixture.thread('m1/a'), fixture.thread('m2/b')]
  const windows = 40
  const perWindow = 3_000
  const windowMs = 2 ** 21 / 1_000
  for (let window = 1; window <= windows; window++) {
    fixture.advance(windowMs)
    for (const { clockReadings } of [one, two]) clockReadings[0] = fixture.nowMs
    for (let n = 0; n < perWindow; n++) deliver(one, two, message('tell', a, b, `${window}`))
  }
  const records = fixture.readFromStart()
  const messages = messagesIn(records)
  const counts = new Map<string, number>()
  for (const { type, isLost } of messages) if (isLost !== true) counts.set(type, (counts.get(type) ?? 0) + 1)
  const last = Array.from({ length: 15 }, (_, at) => counts.get(`${windows - at}`) ?? 0)
  t.ok(
    last.every(count => count > 1_000),
    `each recent sample has over 1,000 messages (${last})`
  )
  const reported = messages.length + gapsIn(records).reduce((sum, gap) => sum + gap.messages, 0)
  t.equal(
    reported + perWindow - (last[0] as number),
    windows * perWindow,
    'every message up to the last sample is either traced or counted in a gap'
  )
  t.notOk(
    messages.some(({ isLost }) => isLost),
    'a message that was handled but not traced is not marked as lost'
  )
})

t.test('an incremental reader gets every message exactly once, and a later reader gets the same messages', async t => {
  const fixture = new TraceFixture()
  const [one, two] = [fixture.thread('m1/a'), fixture.thread('m2/b')]
  const first = new TraceMerger()
  const reported: MessageRecord[] = []
  for (let n = 0; n < 2000; n++) {
    deliver(one, two, message('tell', a, b, `n${n}`))
    if (n % 400 === 0) reported.push(...messagesIn(fixture.read(first, false, 7)))
  }
  reported.push(...messagesIn(fixture.read(first)))
  t.strictSame(
    reported.map(({ type }) => type),
    Array.from({ length: 2000 }, (_, n) => `n${n}`)
  )
  t.strictSame(messagesIn(fixture.readFromStart()), reported)
  t.strictSame(
    fixture.read(first).filter(({ what }) => what !== 'load'),
    []
  )
})

t.test('a reader gets the latest messages of a very busy thread, and a gap for the rest', async t => {
  const fixture = new TraceFixture()
  const [one, two] = [fixture.thread('m1/a'), fixture.thread('m2/b')]
  const merger = new TraceMerger()
  deliver(one, two, message('tell', a, b))
  fixture.read(merger)
  for (let n = 0; n < 10_000; n++) deliver(one, two, message('tell', a, b))
  const records = fixture.read(merger)
  const messages = messagesIn(records).length
  t.ok(messages >= 1000 && messages < 9000, `only part of the messages is traced (${messages})`)
  t.equal(messages + gapsIn(records).reduce((sum, gap) => sum + gap.messages, 0), 10_000)
})

t.test("a busy thread stops tracing at the reader's limit, but still traces Raft votes", async t => {
  const fixture = new TraceFixture()
  const [one, two] = [fixture.thread('m1/a'), fixture.thread('m2/b')]
  const merger = new TraceMerger()
  const vote = { messages: [{ type: 'vote', term: 2 }] }
  const records: TraceRecord[] = []
  const read = (): void => {
    records.push(...fixture.read(merger, true))
    fixture.advance(40) // Threads check every 16 ms how much the reader wants.
    for (const writer of [one, two]) writer.turnStarted(a, 'timer', 0)
  }
  const count = 20_000
  read()
  for (let n = 1; n <= count; n++)
    deliver(one, two, message('tell', a, b, n % 5_000 === 0 ? 'raft' : `n${n}`, n % 5_000 === 0 ? vote : {}))
  read()
  fixture.readerAheadUs += 2_000_000
  read()
  deliver(one, two, message('tell', a, b, 'after'))
  records.push(...fixture.read(merger, true))
  const messages = messagesIn(records)
  const numbers = messages.filter(({ type }) => type.startsWith('n')).map(({ type }) => Number(type.slice(1)))
  t.ok(numbers.length >= 1000 && numbers.length < count / 2, `only part of the messages is traced (${numbers.length})`)
  t.equal(numbers.at(-1), numbers.length, 'the traced messages are the first ones, without a gap')
  t.equal(messages.filter(({ text }) => text === 'vote term 2').length, 4)
  t.equal(messages.length + gapsIn(records).reduce((sum, gap) => sum + gap.messages, 0), count + 1)
  t.hasStrict(messages.at(-1), { type: 'after', cause: 0, isLost: undefined })
  t.notOk(
    messages.some(({ isLost }) => isLost),
    'a message that was handled but not traced is not marked as lost'
  )
})

t.test('when a thread dies, the untraced messages that it handled still count as delivered', async t => {
  const fixture = new TraceFixture()
  const [one, two] = [fixture.thread('m1/a'), fixture.thread('m2/b')]
  const merger = new TraceMerger()
  fixture.archive.started(2, b, 'puppet', 1)
  fixture.read(merger, true)
  fixture.advance(40)
  for (const writer of [one, two]) writer.turnStarted(a, 'timer', 0)
  // This makes the receiver stop tracing, while the sender continues.
  for (let n = 0; n < slotsMax; n++) two.handled(message('tell', b, b))
  for (let n = 0; n < 100; n++) deliver(one, two, message('tell', a, b))
  fixture.archive.threadEnded(2, 'killed', [b])
  const records = fixture.read(merger, true)
  fixture.readerAheadUs += 2 * graceUs
  records.push(...fixture.read(merger, true))
  t.ok(records.some(record => record.what === 'actor' && record.state === 'down'))
  t.strictSame(
    messagesIn(records).filter(({ isLost }) => isLost),
    []
  )
})

t.test('names that were evicted from the name table are never confused with other names', async t => {
  const fixture = new TraceFixture()
  const [one, two] = [fixture.thread('m1/a'), fixture.thread('m2/b')]
  const merger = new TraceMerger()
  const reported: MessageRecord[] = []
  const count = 6000
  for (let n = 0; n < count; n++) {
    const name = `m2/pod-${n}-${'x'.repeat(20)}`
    deliver(one, two, message('tell', a, name, `for ${name}`))
    if (n % 400 === 399) reported.push(...messagesIn(fixture.read(merger)))
  }
  t.equal(reported.length, count)
  const fromStart = fixture.readFromStart()
  const late = messagesIn(fromStart)
  for (const { to, type } of [...reported, ...late])
    if (type !== `for ${to}`) t.fail(`the message "${type}" should not be traced as sent to ${to}`)
  t.ok(late.length > 500)
  t.equal(late.length + gapsIn(fromStart).reduce((sum, gap) => sum + gap.messages, 0), count)
})

t.test('summaries of ordinary messages are recorded only while the trace is watched', async t => {
  const fixture = new TraceFixture()
  const [one, two] = [fixture.thread('m1/a'), fixture.thread('m2/b')]
  const merger = new TraceMerger()
  const sendGreeting = () => {
    one.turnStarted(a, 'timer', 0) // This makes the writer read the clock.
    return deliver(one, two, message('tell', a, b, 'greet', { word: 'hello' }))
  }
  sendGreeting()
  t.strictSame(
    messagesIn(fixture.read(merger, true)).map(({ text }) => text),
    ['']
  )
  fixture.advance(40) // The writer checks every 16 ms whether the trace is watched.
  sendGreeting()
  t.strictSame(
    messagesIn(fixture.read(merger, true)).map(({ text }) => text),
    ['word hello']
  )
})

t.test('the summaries of Raft election messages are always recorded', async t => {
  const fixture = new TraceFixture()
  const [one, two] = [fixture.thread('m1/a'), fixture.thread('m2/b')]
  for (const type of ['heartbeat', 'vote', 'voteResponse'])
    deliver(one, two, message('tell', a, b, 'raft', { messages: [{ type, term: 2 }] }))
  t.strictSame(
    messagesIn(fixture.readFromStart()).map(({ text }) => text),
    ['', 'vote term 2', 'voteResponse term 2']
  )
})

/** Sets up two threads, with functions to send a message and to read whether messages were traced as lost. */
function setUpSender() {
  const fixture = new TraceFixture()
  const [one, two] = [fixture.thread('m1/a'), fixture.thread('m2/b')]
  const merger = new TraceMerger()
  const send = (type: string) => {
    const envelope = message('tell', a, b, type)
    return { ...envelope, stamp: one.sent(envelope) }
  }
  const lost = () => messagesIn(fixture.read(merger)).map(({ type, isLost }) => `${type} ${isLost}`)
  return { stage: fixture, one, two, send, lost }
}

t.test('a message that is never delivered is traced once, as lost', async t => {
  const { stage: fixture, one, two, send, lost } = setUpSender()
  deliver(one, two, message('tell', a, b, 'handled'))
  one.lost(send('cut'))
  send('waits')
  t.strictSame(lost(), ['handled undefined', 'cut true'])
  fixture.readerAheadUs += lostAfterUs
  t.strictSame(lost(), ['waits true'])
  fixture.readerAheadUs += 2 * lostAfterUs
  t.strictSame(lost(), [])
})

t.test('a message in flight to a killed thread is marked as lost after a short grace period', async t => {
  const { stage: fixture, send, lost } = setUpSender()
  fixture.archive.started(2, b, 'puppet', 1)
  send('under way')
  fixture.archive.threadEnded(2, 'killed', [b])
  t.strictSame(lost(), [])
  fixture.readerAheadUs += 2 * graceUs
  t.strictSame(lost(), ['under way true'])
  fixture.readerAheadUs += 2 * lostAfterUs
  t.strictSame(lost(), [])
})

t.test('messages from different threads are both traced even if their sender and timestamp are the same', async t => {
  const fixture = new TraceFixture()
  const [one, two, three] = [fixture.thread('m1/a'), fixture.thread('m2/b'), fixture.thread('m3/c')]
  const ahead = 500_000
  for (const thread of [one, two]) thread.handled({ ...message('tell', 'm4/x', a), stamp: ahead })
  const notice = (to: string) => message('failure', 'm9/dead', to)
  const [first, second] = [notice('m3/c'), notice('m3/d')]
  first.stamp = one.sent(first)
  second.stamp = two.sent(second)
  t.equal(first.stamp, second.stamp)
  three.handled(second)
  three.handled(first)
  fixture.readerAheadUs += 2 * lostAfterUs
  const reported = messagesIn(fixture.readFromStart()).filter(({ from }) => from === 'm9/dead')
  t.hasStrict(reported, [{ to: 'm3/d' }, { to: 'm3/c' }])
  t.equal(reported.length, 2)
  t.notOk(reported.some(({ isLost }) => isLost))
})

t.test(
  'a trace reader that starts late gets the current actor and network states, however long ago they were recorded',
  async t => {
    const fixture = new TraceFixture()
    const { archive } = fixture
    archive.memoryFor(1, 'm1/a')
    archive.started(1, a, 'store', 1)
    archive.started(1, 'm1/gone', 'store', 1)
    archive.ended('m1/gone', 'done', 2)
    archive.network({ cut: ['m1>m2'], slowMs: {} })
    for (let term = 0; term < 10_000; term++) archive.shown(a, { term }, 10 + term)
    archive.started(1, b, 'store', 20_000)
    const records = archive.since({ thread: 0, state: 0 }).states
    t.ok(records.length < 9000)
    t.hasStrict(
      records.find(({ what }) => what === 'network'),
      { cuts: ['m1>m2'] }
    )
    const last = new Map(
      records.flatMap(record => (record.what === 'actor' ? [[record.address, record] as const] : []))
    )
    t.hasStrict(last.get(a), { thread: 'm1/a', state: 'running', facts: { term: 9999 } })
    t.ok(last.has(b))
    t.notOk(last.has('m1/gone'))
  }
)

t.test('resuming a thread resumes all of its actors except those that were paused individually', async t => {
  const { archive } = new TraceFixture()
  for (const address of [a, b]) archive.started(1, address, 'puppet', 1)
  archive.actorPaused(a, true)
  archive.threadPaused([a, b], true)
  archive.threadPaused([a, b], false)
  const states = new Map(
    archive.since({ thread: 0, state: 0 }).states.flatMap(r => (r.what === 'actor' ? [[r.address, r.state]] : []))
  )
  t.strictSame(
    [...states],
    [
      [a, 'paused'],
      [b, 'running']
    ]
  )
})

t.test('the trace buffers of an idle cluster take less than 10 MB', async t => {
  t.ok(
    threadsIdle * traceMemoryBytes < 10e6,
    `the buffers take less than 10 MB (${threadsIdle * traceMemoryBytes} bytes)`
  )
})

t.test('the steps of a long advance are read once each, and push out no state change', async t => {
  const { archive } = new TraceFixture()
  const step = count => archive.clock({ nowMs: () => 1000 * count, scale: 1 })
  const clocksOf = ({ states }) => states.filter(({ what }) => what === 'clock').map(({ clusterMs }) => clusterMs)
  archive.started(1, a, 'store', 1)
  archive.shown(a, { term: 1 }, 2)
  for (let count = 0; count < 20_000; count++) step(count)
  const first = archive.since({ thread: 0, state: 0 })
  t.equal(first.states.filter(({ what }) => what === 'actor').length, 2)
  t.equal(clocksOf(first)[0], 0, 'the record from before the advance remains')
  t.ok(clocksOf(first).length < 10_000)
  step(20_000)
  t.strictSame(clocksOf(archive.since(first.progress)), [20_000_000])
})
