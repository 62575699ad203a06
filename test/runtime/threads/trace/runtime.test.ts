import t from 'tap'
import type { Ref } from '../../../../lib/runtime/actor/index.js'
import { noFaults, type RuntimeOptions } from '../../../../lib/runtime/threads/index.js'
import type { ActorRecord, MessageRecord, TraceRecord } from '../../../../lib/runtime/trace/index.js'
import { play } from '../../actor/harness.js'
import { bundle } from '../bundle.js'
import { HostHarness } from '../host-harness.js'
import type { HistorianProtocol } from '../roster.js'

const a = 'm1/a'
const b = 'm2/b'
const historian = 'm3/historian' as Ref<HistorianProtocol>
const timeoutMs = 60_000
const bundled = bundle('./roster.js')

/** `told` holds the trace records read so far. `until` reads more until a condition holds. */
type Body = (
  t: import('tap').Test,
  h: HostHarness,
  told: TraceRecord[],
  until: (what: string, isThere: () => boolean) => Promise<void>
) => Promise<void>

const test = (name: string, body: Body, options: Partial<RuntimeOptions> = { isTraced: true }): void => {
  t.test(name, async t => {
    const h = await HostHarness.start({ ...(await bundled), ...options })
    const told: TraceRecord[] = []
    const until = (what: string, isThere: () => boolean): Promise<void> =>
      h.until(what, async () => {
        const read = await h.runtime.call(historian, timeoutMs, 'read')
        if (!read.ok) throw new Error(read.error.detail)
        told.push(...read.value)
        return isThere()
      })
    try {
      await h.start(a)
      await h.start(b)
      await h.start(historian, 'historian')
      await body(t, h, told, until)
    } finally {
      await h.close()
    }
  })
}

const between = (told: readonly TraceRecord[], from: string, to: string): MessageRecord[] =>
  told.filter(record => record.what === 'message' && record.from === from && record.to === to) as MessageRecord[]
const lastOf = (told: readonly TraceRecord[], address: string): ActorRecord | undefined =>
  told.findLast(record => record.what === 'actor' && record.address === address) as ActorRecord | undefined

test('an ask between threads and its reply are each traced once, in order, with their cause', async (t, h, told, until) => {
  await play(h, a, { do: 'ask', to: b, type: 'echo', body: 'hello', timeoutMs, tag: 'x' })
  await until('the reply is traced', () => between(told, b, a).length > 0)
  const played = between(told, 'root/client', a).find(({ type }) => type === 'play')
  const [asked] = between(told, a, b)
  t.hasStrict(between(told, a, b), [{ kind: 'ask', type: 'echo', cause: played?.id }])
  t.hasStrict(between(told, b, a), [{ kind: 'answer', cause: asked?.id }])
  const times = [...between(told, a, b), ...between(told, b, a)].flatMap(({ sentUs, atUs }) => [sentUs, atUs])
  t.strictSame(
    times,
    [...times].sort((x, y) => x - y)
  )
  t.strictSame(
    told.map(({ atUs }) => atUs),
    told.map(({ atUs }) => atUs).sort((x, y) => x - y)
  )
  t.hasStrict(lastOf(told, b), { actor: 'puppet', thread: b, state: 'running' })
  t.hasStrict(
    told.find(({ what }) => what === 'clock'),
    { scale: 1 }
  )
  t.ok(told.some(record => record.what === 'load' && record.thread === a && record.heapBytes > 0))
})

test("a thread's trace can still be read after the thread is killed", async (t, h, told, until) => {
  await play(h, b, { do: 'log', text: 'last words' })
  await h.kill({ thread: b })
  await until('the exit is traced', () => lastOf(told, b)?.state === 'down')
  t.hasStrict(lastOf(told, b), { reason: 'killed' })
  t.ok(told.some(record => record.what === 'note' && record.address === b && JSON.stringify(record.fields).includes('last words')))
  t.equal(between(told, 'root/client', b).length, 1)
})

test('the trace records a message lost to a cut, a pause, and a change of clock speed', async (t, h, told, until) => {
  const cut = [`m1>m2`]
  await play(h, a, { do: 'tell', to: b, text: 'arrives' })
  await until('the message is traced', () => between(told, a, b).length === 1)
  await h.runtime.setFaults({ ...noFaults, cut })
  await play(h, a, { do: 'tell', to: b, text: 'does not' })
  await until('the message is traced as lost', () => between(told, a, b).length === 2)
  t.strictSame(
    between(told, a, b).map(({ isLost }) => isLost),
    [undefined, true]
  )
  t.hasStrict(
    told.findLast(({ what }) => what === 'network'),
    { cuts: cut }
  )
  await h.pause({ thread: b })
  await until('the pause is traced', () => lastOf(told, b)?.state === 'paused')
  await h.resume({ thread: b })
  await h.runtime.setClockScale(3)
  await until('the resume is traced', () => lastOf(told, b)?.state === 'running')
  t.hasStrict(
    told.findLast(({ what }) => what === 'clock'),
    { scale: 3 }
  )
})

test(
  'reading the trace fails if tracing is off',
  async (t, h) => {
    t.hasStrict(await h.runtime.call(historian, timeoutMs, 'read'), { ok: false, error: { code: 'not traced', definite: true } })
  },
  {}
)
