import t from 'tap'
import type { Ref } from '../../../../../lib/runtime/actor/index.js'
import { noFaults, type RuntimeOptions } from '../../../../../lib/runtime/threads/index.js'
import type { ActorRecord, MessageRecord, TraceRecord } from '../../../../../lib/runtime/trace/index.js'
import { play } from '../../actor/harness.js'
import type { TraceReaderProtocol } from '../actor-catalog.js'
import { bundle } from '../bundle.js'
import { HostHarness } from '../harness-for-actor-semantics.js'

const a = 'm1/a'
const b = 'm2/b'
const traceReader = 'm3/historian' as Ref<TraceReaderProtocol>
const timeoutMs = 60_000
const bundled = bundle('./actor-catalog.js')

/** `records` holds the trace records read so far. `until` reads more until a condition holds. */
type Body = (
  t: import('tap').Test,
  h: HostHarness,
  records: TraceRecord[],
  until: (description: string, condition: () => boolean) => Promise<void>
) => Promise<void>

const test = (name: string, body: Body, options: Partial<RuntimeOptions> = { isTraced: true }): void => {
  t.test(name, async t => {
    const h = await HostHarness.start({ ...(await bundled), ...options })
    const records: TraceRecord[] = []
    const until = (description: string, condition: () => boolean): Promise<void> =>
      h.until(description, async () => {
        const read = await h.runtime.call(traceReader, timeoutMs, 'read')
        if (!read.ok) throw new Error(read.error.detail)
        records.push(...read.value)
        return condition()
      })
    try {
      await h.start(a)
      await h.start(b)
      await h.start(traceReader, 'historian')
      await body(t, h, records, until)
    } finally {
      await h.close()
    }
  })
}

const between = (records: readonly TraceRecord[], from: string, to: string): MessageRecord[] =>
  records.filter(record => record.what === 'message' && record.from === from && record.to === to) as MessageRecord[]
const lastOf = (records: readonly TraceRecord[], address: string): ActorRecord | undefined =>
  records.findLast(record => record.what === 'actor' && record.address === address) as ActorRecord | undefined

test('an ask between threads and its reply are each traced once, in order, with their cause', async (t, h, records, until) => {
  await play(h, a, { do: 'ask', to: b, type: 'echo', body: 'hello', timeoutMs, tag: 'x' })
  await until('the reply is traced', () => between(records, b, a).length > 0)
  const played = between(records, 'root/client', a).find(({ type }) => type === 'play')
  const [request] = between(records, a, b)
  t.hasStrict(between(records, a, b), [{ kind: 'ask', type: 'echo', cause: played?.id }])
  t.hasStrict(between(records, b, a), [{ kind: 'answer', cause: request?.id }])
  const times = [...between(records, a, b), ...between(records, b, a)].flatMap(({ sentUs, atUs }) => [sentUs, atUs])
  t.strictSame(
    times,
    [...times].sort((x, y) => x - y)
  )
  t.strictSame(
    records.map(({ atUs }) => atUs),
    records.map(({ atUs }) => atUs).sort((x, y) => x - y)
  )
  t.hasStrict(lastOf(records, b), { actor: 'puppet', thread: b, state: 'running' })
  t.hasStrict(
    records.find(({ what: description }) => description === 'clock'),
    { scale: 1 }
  )
  t.ok(records.some(record => record.what === 'load' && record.thread === a && record.heapBytes > 0))
})

test("a thread's trace can still be read after the thread is killed", async (t, h, records, until) => {
  await play(h, b, { do: 'log', text: 'last words' })
  await h.kill({ thread: b })
  await until('the exit is traced', () => lastOf(records, b)?.state === 'down')
  t.hasStrict(lastOf(records, b), { reason: 'killed' })
  t.ok(
    records.some(
      record => record.what === 'note' && record.address === b && JSON.stringify(record.fields).includes('last words')
    )
  )
  t.equal(between(records, 'root/client', b).length, 1)
})

test('the trace records a message lost to a cut, a pause, and a change of clock speed', async (t, h, records, until) => {
  const cut = [`m1>m2`]
  await play(h, a, { do: 'tell', to: b, text: 'arrives' })
  await until('the message is traced', () => between(records, a, b).length === 1)
  await h.runtime.setFaults({ ...noFaults, cut })
  await play(h, a, { do: 'tell', to: b, text: 'does not' })
  await until('the message is traced as lost', () => between(records, a, b).length === 2)
  t.strictSame(
    between(records, a, b).map(({ isLost }) => isLost),
    [undefined, true]
  )
  t.hasStrict(
    records.findLast(({ what: description }) => description === 'network'),
    { cuts: cut }
  )
  await h.pause({ thread: b })
  await until('the pause is traced', () => lastOf(records, b)?.state === 'paused')
  await h.resume({ thread: b })
  await until('the resume is traced', () => lastOf(records, b)?.state === 'running')
  await h.runtime.setClockScale(3)
  const scales = () => records.flatMap(record => (record.what === 'clock' ? [record.scale] : []))
  await until('the change of speed is traced', () => scales().length > 1)
  t.strictSame(scales(), [1, 3])
})

test(
  'reading the trace fails if tracing is off',
  async (t, h) => {
    t.hasStrict(await h.runtime.call(traceReader, timeoutMs, 'read'), {
      ok: false,
      error: { code: 'not traced', definite: true }
    })
  },
  {}
)
