// Test cases for timers on both clocks, pauses, and the order of messages around a save.

import { awaitOutcome, linesOf, loggedTexts, play, playAndFlush, type SemanticsCase } from './harness.js'

const a = 'm1/a'
const b = 'm2/b'

export const timerAndSaveCases: readonly SemanticsCase[] = [
  {
    name: 'a timer fires exactly once, and no earlier than its delay on its own clock',
    async run(t, h) {
      await h.start(a)
      const nowMs = async (): Promise<number> => {
        await play(h, a, { do: 'timer', name: 'b', clock: 'monotonic', delayMs: 0 })
        const fired = (): number => linesOf(h, a, 'fired').filter(line => line.fields.timer === 'b').length
        await h.until('the time is reported', () => fired() > 0)
        return linesOf(h, a, 'fired').at(-1)?.fields.nowMs as number
      }
      const before = await nowMs()
      await play(h, a, { do: 'timer', name: 'a', clock: 'monotonic', delayMs: 30 })
      const fired = () => linesOf(h, a, 'fired').filter(line => line.fields.timer === 'a')
      await h.until('the timer fires', () => fired().length === 1)
      t.ok((fired()[0]?.fields.nowMs as number) >= before + 30)
      await h.pass(40)
      t.equal(fired().length, 1)
      await play(h, a, { do: 'timer', name: 'a', clock: 'cluster', delayMs: 3_600_000 })
      await h.advanceCluster(3_600_000)
      await h.until('the cluster’s hour passed', () => fired().length === 2)
      t.ok((fired()[1]?.fields.clusterMs as number) - (fired()[0]?.fields.clusterMs as number) >= 3_600_000)
      t.ok(
        (fired()[1]?.fields.nowMs as number) - before < 60_000,
        'the monotonic clock did not move with the cluster clock'
      )
    }
  },
  {
    name: 'a timer is replaced when it is set again, and is dropped on cancel or restart',
    async run(t, h) {
      await h.start(a)
      await h.start('m1/c', 'puppet', {}, a)
      await play(
        h,
        a,
        { do: 'timer', name: 'a', clock: 'monotonic', delayMs: 5 },
        { do: 'timer', name: 'a', clock: 'cluster', delayMs: 30 },
        { do: 'timer', name: 'b', clock: 'monotonic', delayMs: 5 },
        { do: 'cancel', name: 'b' }
      )
      await h.until('the timer fires', () => linesOf(h, a, 'fired').length > 0)
      await h.pass(30)
      t.hasStrict(linesOf(h, a, 'fired'), [{ fields: { timer: 'a' } }], 'only the replacement timer fires')
      await play(h, a, { do: 'timer', name: 'a', clock: 'monotonic', delayMs: 50 })
      await h.kill({ actor: a })
      await h.start(a, 'puppet', {}, a)
      await h.until('the actor has restarted', () => linesOf(h, a, 'started').length === 2)
      await h.pass(70)
      const events = h.lines().flatMap(line => (line.address === a ? [line.event] : []))
      t.notOk(events.slice(events.lastIndexOf('started')).includes('fired'))
    }
  },
  ...(['actor', 'thread', 'machine'] as const).map(
    (kind): SemanticsCase => ({
      name: `a paused ${kind} holds its messages and timers until it resumes`,
      async run(t, h) {
        await h.start(a)
        await h.start(b)
        await play(h, b, { do: 'timer', name: 'a', clock: 'monotonic', delayMs: 25 })
        const target = kind === 'actor' ? { actor: b } : kind === 'thread' ? { thread: b } : { machine: 'm2' }
        await h.pause(target)
        const before = linesOf(h, b, 'fired').length // The timer may already have fired if pausing was slow.
        await play(h, a, { do: 'tell', to: b, text: 'n#', times: 3 })
        await h.pass(30)
        t.strictSame(loggedTexts(h, b), [])
        t.equal(linesOf(h, b, 'fired').length, before)
        await h.resume(target)
        await h.until(
          'the actor has resumed',
          () => loggedTexts(h, b).length === 3 && linesOf(h, b, 'fired').length === 1
        )
        t.strictSame(loggedTexts(h, b), ['n0', 'n1', 'n2'])
      }
    })
  ),
  {
    name: 'the ports of an actor are paused with it',
    async run(t, h) {
      await h.start(a)
      await h.start(b)
      const portTexts = (): unknown[] => linesOf(h, `${b}:jar`, 'jar').map(({ fields }) => fields.text)
      await play(h, b, { do: 'port', text: 'before' })
      await h.until('the port is open', () => portTexts().length === 1)
      await h.pause({ actor: b })
      await play(h, a, { do: 'ask', to: `${b}:jar`, type: 'keep', body: 'meanwhile', timeoutMs: 60_000, tag: 'kept' })
      await h.pass(50)
      t.strictSame(portTexts(), ['before'])
      await h.resume({ actor: b })
      await h.until('the port has resumed', () => portTexts().length === 2)
    }
  },
  {
    name: 'a stop request overtakes queued messages',
    async run(t, h) {
      await h.start(a)
      await h.start(b)
      await h.start('m2/c', 'puppet', {}, b)
      await playAndFlush(h, a, b, { do: 'monitor', actor: b })
      await h.pause({ actor: b })
      const stop = { do: 'stopActor', actor: b, reason: 'enough' } as const
      await playAndFlush(h, a, 'm2/c', { do: 'tell', to: b, text: 'n#', times: 3 }, stop)
      await h.resume({ actor: b })
      await h.until('the actor has stopped', () => linesOf(h, a, 'down').length === 1)
      t.hasStrict(linesOf(h, b, 'stopping'), [{ fields: { reason: 'enough' } }])
      t.hasStrict(linesOf(h, a, 'down'), [{ fields: { actor: b, reason: 'enough' } }])
      t.strictSame(loggedTexts(h, b), [])
    }
  },
  {
    name: 'messages before a save are sent immediately, and messages after it only once it is durable',
    needs: 'slowDisk',
    async run(t, h) {
      await h.start(a)
      await h.start(b)
      await h.slowDisk?.('m2', 50)
      await play(
        h,
        a,
        {
          do: 'ask',
          to: b,
          type: 'play',
          body: [
            { do: 'tell', to: a, text: 'before' },
            { do: 'save', text: 'x' },
            { do: 'tell', to: a, text: 'after' }
          ],
          timeoutMs: 60_000,
          tag: 'saved'
        },
        { do: 'ask', to: b, type: 'echo', body: 'x', timeoutMs: 60_000, tag: 'next' }
      )
      await h.until('the first arrived', () => loggedTexts(h, a).length === 1)
      t.strictSame(loggedTexts(h, a), ['before'])
      await h.pass(15)
      t.strictSame(loggedTexts(h, a), ['before'], 'the second message waits for the save')
      t.strictSame(linesOf(h, a, 'outcome'), [], 'the next turn waits for the save')
      t.hasStrict(await awaitOutcome(h, 'saved'), { value: 'played' })
      t.hasStrict(await awaitOutcome(h, 'next'), { value: 'x' })
      t.strictSame(loggedTexts(h, a), ['before', 'after'])
    }
  },
  {
    name: 'a turn that is waiting for a save completes before an exit notification is handled',
    needs: 'slowDisk',
    async run(t, h) {
      await h.start(a)
      await h.start(b)
      await h.start('m3/c')
      await play(
        h,
        b,
        { do: 'monitor', actor: 'm3/c' },
        { do: 'ask', to: 'm3/c', type: 'hold', timeoutMs: 60_000, tag: 'to the dead' }
      )
      await h.until('c has deferred the request', () => linesOf(h, 'm3/c', 'held').length === 1)
      await h.slowDisk?.('m2', 100)
      const body = [
        { do: 'save', text: 'x' },
        { do: 'log', text: 'saved' },
        { do: 'tell', to: a, text: 'after' }
      ]
      await play(h, a, { do: 'ask', to: b, type: 'play', body, timeoutMs: 60_000, tag: 'saved' })
      await h.pass(10)
      await h.kill({ machine: 'm3' })
      t.hasStrict(await awaitOutcome(h, 'to the dead'), { code: 'down', definite: false })
      await h.until('the monitor is notified', () => linesOf(h, b, 'down').length === 1)
      t.hasStrict(await awaitOutcome(h, 'saved'), { value: 'played' })
      t.strictSame(loggedTexts(h, a), ['after'])
      const order = h.lines().filter(line => line.address === b && ['note', 'down', 'outcome'].includes(line.event))
      t.strictSame(
        order.map(line => line.event),
        ['note', 'outcome', 'down']
      )
    }
  },
  {
    name: 'a failed save fails the actor, and only the messages before the save are sent',
    needs: 'fillDisk',
    async run(t, h) {
      await h.start(a)
      await h.start(b)
      await playAndFlush(h, a, b, { do: 'monitor', actor: b })
      await h.fillDisk?.('m2', true)
      const result = await h.ask(b, 'play', [
        { do: 'tell', to: a, text: 'before' },
        { do: 'save', text: 'x' },
        { do: 'tell', to: a, text: 'after' }
      ])
      t.hasStrict(result, { ok: false, error: { code: 'down', definite: false } })
      await h.until('the monitor is notified', () => linesOf(h, a, 'down').length === 1)
      t.match(linesOf(h, a, 'down')[0]?.fields.reason, /^save failed: no space/)
      t.strictSame(loggedTexts(h, a), ['before'])
    }
  }
]
