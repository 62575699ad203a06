// Test cases for link and clock faults, which must behave the same in worker threads and in the simulator.

import { awaitOutcome, type Harness, linesOf, loggedTexts, play, playAndFlush, type SemanticsCase } from './harness.js'

const a = 'm1/a'
const b = 'm2/b'
const hourMs = 3_600_000
const numbered = (count: number): string[] => Array.from({ length: count }, (_, index) => `n${index}`)
const fired = (h: Harness, address: string, timer: string) =>
  linesOf(h, address, 'fired').filter(line => line.fields.timer === timer)

/** Reads the real clock and the cluster clock of an actor. */
export async function readClocks(h: Harness, address: string): Promise<{ nowMs: number; clusterMs: number }> {
  const before = fired(h, address, 'b').length
  await play(h, address, { do: 'timer', name: 'b', clock: 'monotonic', delayMs: 0 })
  await h.until('the clocks are reported', () => fired(h, address, 'b').length > before)
  return fired(h, address, 'b').at(-1)?.fields as { nowMs: number; clusterMs: number }
}

/** Returns how many hours the first actor's cluster clock is ahead of the second's, rounded. */
export const hoursAhead = async (h: Harness, address: string, other: string): Promise<number> =>
  Math.round(((await readClocks(h, address)).clusterMs - (await readClocks(h, other)).clusterMs) / hourMs) + 0

export const faultCases: readonly SemanticsCase[] = [
  {
    name: 'a faulty link can lose, duplicate and reorder messages, but jitter alone preserves their order',
    async run(t, h) {
      await h.start(a)
      await h.start(b)
      await playAndFlush(h, a, b)
      const sendOver = async (link: Parameters<Harness['setLinks']>[0][string]): Promise<unknown[]> => {
        const before = loggedTexts(h, b).length
        await h.setLinks({ 'm1>m2': link })
        await play(h, a, { do: 'tell', to: b, text: 'n#', times: 100 })
        await h.setLinks({})
        await h.pass(link.reorder === undefined ? 0 : 100)
        await playAndFlush(h, a, b)
        return loggedTexts(h, b).slice(before)
      }
      const delivered = await sendOver({ loss: 0.5 })
      t.ok(
        delivered.length > 10 && delivered.length < 90,
        `about half of the 100 messages arrive (got ${delivered.length})`
      )
      t.strictSame(
        await sendOver({ duplicate: 1 }),
        numbered(100).flatMap(text => [text, text])
      )
      t.strictSame(await sendOver({ delayMs: 1, jitterMs: 10 }), numbered(100))
      const shuffled = await sendOver({ reorder: 0.5 })
      t.strictNotSame(shuffled, numbered(100))
      t.strictSame(shuffled.sort(), numbered(100).sort())
    }
  },
  {
    name: 'a connection delivers each message once and in order, whatever the link does to its packets',
    async run(t, h) {
      await h.start(a)
      await h.start(b)
      await playAndFlush(h, a, b)
      await h.setLinks({ 'm1>m2': { loss: 0.2, duplicate: 1, reorder: 0.5, jitterMs: 5 } }, 'connections')
      await play(h, a, { do: 'tell', to: b, text: 'n#', times: 100 })
      await h.setLinks({}, 'connections')
      await playAndFlush(h, a, b)
      t.strictSame(loggedTexts(h, b), numbered(100))
    }
  },
  {
    name: 'a connection holds its messages until the opposite link is healed',
    async run(t, h) {
      await h.start(a)
      await h.start(b)
      await h.setLinks({ 'm2>m1': { cut: true } }, 'connections')
      await play(h, a, { do: 'tell', to: b, text: 'held' })
      await h.pass(30)
      t.strictSame(loggedTexts(h, b), [])
      await h.setLinks({}, 'connections')
      await playAndFlush(h, a, b, { do: 'tell', to: b, text: 'healed' })
      t.strictSame(loggedTexts(h, b), ['held', 'healed'])
    }
  },
  {
    name: 'a request whose reply was lost fails indefinitely when the last actor of the receiving thread exits',
    async run(t, h) {
      await h.start(a)
      await h.start(b)
      await h.setLinks({ 'm2>m1': { loss: 1 } })
      const body = [{ do: 'stop', reason: 'done' }]
      await play(h, a, { do: 'ask', to: b, type: 'play', body, timeoutMs: 5_000, tag: 'handled' })
      t.hasStrict(await awaitOutcome(h, 'handled'), { definite: false })
      t.hasStrict(await h.ask(b, 'echo', 'x'), { ok: false }, 'the request took effect')
    }
  },
  {
    name: 'an exit notification survives message loss, and is delayed until a partition heals',
    async run(t, h) {
      await h.start(a)
      await h.start(b)
      await h.start('m2/c', 'puppet', {}, b)
      await h.start('m2/stays', 'puppet', {}, b)
      await playAndFlush(h, a, b, { do: 'monitor', actor: b }, { do: 'monitor', actor: 'm2/c' })
      const dead = (): unknown[] => linesOf(h, a, 'down').map(line => line.fields.actor)
      await h.setLinks({ 'm2>m1': { loss: 1 } })
      await h.kill({ actor: b })
      await h.until('the first exit is reported', () => dead().length > 0)
      await h.setLinks({ 'm2>m1': { cut: true } })
      await h.kill({ actor: 'm2/c' })
      await h.pass(30)
      t.strictSame(dead(), [b])
      await h.setLinks({})
      await h.until('the second exit is reported', () => dead().length > 1)
      t.strictSame(dead(), [b, 'm2/c'])
    }
  },
  {
    name: 'a clock skew changes only the time of day, a jump fires timers, and a drift changes their rate',
    async run(t, h) {
      await h.start(a)
      await h.start(b)
      await play(h, a, { do: 'timer', name: 'a', clock: 'cluster', delayMs: hourMs })
      await h.setClocks({ m1: { skewMs: 2 * hourMs } })
      await h.start('m1/later')
      t.strictSame([await hoursAhead(h, a, b), await hoursAhead(h, 'm1/later', b)], [2, 2])
      await h.setClocks({ m1: { skewMs: -3 * hourMs } })
      t.equal(await hoursAhead(h, a, b), -3)
      t.equal(fired(h, a, 'a').length, 0)

      const before = await readClocks(h, a)
      await h.setClocks({ m1: { jumps: { first: hourMs } } })
      await h.until('the timer fires', () => fired(h, a, 'a').length === 1)
      await h.setClocks({ m1: { jumps: { first: hourMs, second: hourMs } } })
      t.equal(await hoursAhead(h, a, b), 2)
      await h.setClocks({})
      t.equal(await hoursAhead(h, a, b), 0)
      t.equal(
        Math.round(((await readClocks(h, a)).nowMs - before.nowMs) / hourMs),
        2,
        'the real clock does not go back when the fault is healed'
      )

      await play(h, a, { do: 'timer', name: 'a', clock: 'monotonic', delayMs: hourMs })
      const armed = await readClocks(h, a)
      await h.setClocks({ m1: { rate: 100_000 } })
      await h.until('the one-hour timer fires', () => fired(h, a, 'a').length === 2)
      t.ok(
        (fired(h, a, 'a')[1]?.fields.nowMs as number) - armed.nowMs > hourMs - 60_000,
        'the timer is not early by the clock of its machine'
      )
      t.ok((await hoursAhead(h, a, b)) >= 1)
      await h.setClocks({ m1: { rate: 2 } })
      t.ok((await hoursAhead(h, a, b)) >= 1, 'the accumulated offset remains while any drift is active')
      await h.setClocks({})
      t.equal(await hoursAhead(h, a, b), 0)
    }
  }
]
