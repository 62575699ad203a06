// Test cases for streams: credit, buffer limits, completion, failures, and the death of either side.

import { type Harness, linesOf, loggedTexts, play, playAndFlush, type SemanticsCase } from './harness.js'

const a = 'm1/a'
const b = 'm2/b'
const unlimited = -1

const startBoth = async (h: Harness): Promise<void> => {
  await h.start(a)
  await h.start(b)
}
const receivedItems = (h: Harness): unknown[] => linesOf(h, a, 'items').flatMap(line => line.fields.items as unknown[])
const upTo = (count: number): number[] => Array.from({ length: count }, (_, i) => i)

export const streamCases: readonly SemanticsCase[] = [
  {
    name: 'a push fails at zero credit, and the earlier items arrive in order before the end',
    async run(t, h) {
      await startBoth(h)
      await play(h, a, { do: 'open', to: b, body: { items: 20, how: 'push' }, window: 8, tag: 's' })
      await h.until('the end', () => linesOf(h, a, 'end').length === 1)
      t.hasStrict(linesOf(h, b, 'pushed'), [{ fields: { count: 8, credit: 0 } }])
      t.strictSame(receivedItems(h), upTo(8))
    }
  },
  {
    name: 'a flow that waits for credit delivers all items through a small window',
    async run(t, h) {
      await startBoth(h)
      await play(h, a, { do: 'open', to: b, body: { items: 500, how: 'flow' }, window: 4, tag: 's' })
      await h.until('the end', () => linesOf(h, a, 'end').length === 1)
      t.strictSame(receivedItems(h), upTo(500))
      t.hasStrict(linesOf(h, b, 'feed over'), [{ fields: { ended: 'finished' } }])
    }
  },
  {
    name: 'a consumer that never reads receives no more than its window',
    async run(t, h) {
      await startBoth(h)
      await play(h, a, {
        do: 'open',
        to: b,
        body: { items: unlimited, how: 'push', finish: 'open' },
        window: 16,
        tag: 's',
        batches: 0,
        after: 'hold'
      })
      await h.until('the producer has pushed its items', () => linesOf(h, b, 'pushed').length === 1)
      await h.pass(20)
      t.hasStrict(linesOf(h, b, 'pushed'), [{ fields: { count: 16, credit: 0 } }])
      t.strictSame(linesOf(h, b, 'sink'), [], 'the producer received no more credit')
    }
  },
  {
    name: 'reading items returns credit to the producer',
    async run(t, h) {
      await startBoth(h)
      await play(h, a, {
        do: 'open',
        to: b,
        body: { items: unlimited, how: 'push', finish: 'open' },
        window: 16,
        tag: 's'
      })
      await h.until('credit', () => linesOf(h, b, 'sink').length > 0)
      t.hasStrict(linesOf(h, b, 'sink')[0], { fields: { event: 'credit', open: true, credit: 16 } })
    }
  },
  {
    name: 'a stream failure arrives after the items, and a rejected open fails definitely',
    async run(t, h) {
      await startBoth(h)
      await play(h, a, { do: 'open', to: b, body: { items: 3, how: 'push', finish: 'fail' }, window: 8, tag: 's' })
      await h.until('the failure', () => linesOf(h, a, 'failed').length === 1)
      t.strictSame(receivedItems(h), upTo(3))
      t.hasStrict(linesOf(h, a, 'failed'), [{ fields: { tag: 's', code: 'spoilt' } }])
      await play(h, a, { do: 'open', to: b, body: { items: 3, how: 'flow', finish: 'fail' }, window: 8, tag: 'f' })
      await h.until('the failure', () => linesOf(h, a, 'failed').length === 2)
      await play(h, a, { do: 'open', to: b, body: { items: 3, how: 'refuse' }, window: 8, tag: 'r' })
      await h.until('the rejection', () => linesOf(h, a, 'stream failed').length === 1)
      t.hasStrict(linesOf(h, a, 'stream failed'), [{ fields: { tag: 'r', code: 'not today', definite: true } }])
      await play(h, a, { do: 'open', to: 'm2/nobody', body: { items: 3, how: 'push' }, window: 8, tag: 'n' })
      await h.until('the rejection', () => linesOf(h, a, 'stream failed').length === 2)
      t.hasStrict(linesOf(h, a, 'stream failed')[1], { fields: { tag: 'n', code: 'unreachable', definite: true } })
    }
  },
  {
    name: 'closing a stream stops its producer, whether that is a flow or a sink',
    async run(t, h) {
      await startBoth(h)
      await play(h, a, {
        do: 'open',
        to: b,
        body: { items: unlimited, how: 'flow' },
        window: 4,
        tag: 'f',
        batches: 3,
        after: 'close'
      })
      await h.until('the flow ended', () => linesOf(h, b, 'feed over').length === 1)
      t.hasStrict(linesOf(h, b, 'feed over'), [{ fields: { ended: 'closed' } }])
      await play(h, a, {
        do: 'open',
        to: b,
        body: { items: 2, how: 'push', finish: 'open' },
        window: 8,
        tag: 's',
        batches: 1,
        after: 'close'
      })
      await h.until('the sink closed', () => linesOf(h, b, 'sink').some(line => line.fields.event === 'closed'))
      t.hasStrict(linesOf(h, b, 'sink').at(-1), { fields: { event: 'closed', open: false } })
    }
  },
  {
    name: 'closing a stream cancels a producer flow that opened it late and is waiting on a timer',
    async run(t, h) {
      await startBoth(h)
      await play(h, a, {
        do: 'open',
        to: b,
        body: { items: 1, how: 'late' },
        window: 4,
        tag: 'l',
        batches: 1,
        after: 'close'
      })
      await h.until('the flow ended', () => linesOf(h, b, 'feed over').length === 1)
      t.hasStrict(linesOf(h, b, 'feed over'), [{ fields: { ended: 'given up' } }])
    }
  },
  ...(['actor', 'thread', 'machine'] as const).flatMap((kind): SemanticsCase[] => [
    {
      name: `killing the consumer’s ${kind} stops the producer`,
      async run(t, h) {
        await startBoth(h)
        await play(h, a, {
          do: 'open',
          to: b,
          body: { items: unlimited, how: 'flow' },
          window: 4,
          tag: 'f',
          batches: 1,
          after: 'hold'
        })
        await h.until('items', () => linesOf(h, a, 'items').length === 1)
        await h.kill(kind === 'actor' ? { actor: a } : kind === 'thread' ? { thread: a } : { machine: 'm1' })
        await h.until('the flow ended', () => linesOf(h, b, 'feed over').length === 1)
        t.hasStrict(linesOf(h, b, 'feed over'), [{ fields: { ended: 'closed' } }])
      }
    },
    {
      name: `killing the producer’s ${kind} fails the stream after the items that have arrived`,
      async run(t, h) {
        await startBoth(h)
        await play(h, a, { do: 'open', to: b, body: { items: 4, how: 'push', finish: 'open' }, window: 8, tag: 's' })
        await h.until('items', () => linesOf(h, a, 'items').length === 1)
        await h.kill(kind === 'actor' ? { actor: b } : kind === 'thread' ? { thread: b } : { machine: 'm2' })
        await h.until('the failure', () => linesOf(h, a, 'failed').length === 1)
        t.strictSame(receivedItems(h), upTo(4))
        t.hasStrict(linesOf(h, a, 'failed'), [{ fields: { tag: 's', code: 'down' } }])
      }
    }
  ]),
  {
    name: 'silently lost items stall the consumer, and no item is skipped',
    async run(t, h) {
      await startBoth(h)
      await play(h, a, { do: 'open', to: b, body: { items: unlimited, how: 'flow' }, window: 4, tag: 'f' })
      await h.until('items', () => receivedItems(h).length > 8)
      // While the consumer is paused, the producer spends all its credit. The items for any further credit are then
      // lost.
      await h.start('m1/c', 'puppet', {}, a)
      await h.pause({ actor: a })
      await playAndFlush(h, 'm1/c', b)
      await playAndFlush(h, 'm1/c', b)
      await h.setLinks({ 'm2>m1': { loss: 1 } })
      await h.resume({ actor: a })
      await play(h, a)
      await play(h, a, { do: 'tell', to: b, text: 'sent after the credit' })
      await h.until('the producer has the credit', () => loggedTexts(h, b).length === 1)
      await h.ask(b, 'echo', 'x')
      await h.setLinks({})
      const before = receivedItems(h).length
      t.equal(linesOf(h, a, 'failed').length, 0, 'the consumer keeps waiting, because the loss is not detectable yet')
      await play(h, a, { do: 'giveUp' })
      await h.until('the producer ended', () => linesOf(h, b, 'feed over').length === 1)
      t.strictSame(receivedItems(h), upTo(before), 'nothing was skipped')
    }
  },
  {
    name: 'an idle consumer detects that the last items were lost, even if no more follow',
    async run(t, h) {
      await startBoth(h)
      await play(h, a, { do: 'open', to: b, body: { items: unlimited, how: 'flow' }, window: 4, tag: 'f', idleMs: 10 })
      await h.until('items', () => receivedItems(h).length > 8)
      await h.setLinks({ 'm2>m1': { loss: 1 } })
      const idleBefore = linesOf(h, a, 'idle').length
      await h.until('the window is lost', () => linesOf(h, a, 'idle').length > idleBefore + 3)
      await h.setLinks({})
      await h.until('the failure', () => linesOf(h, a, 'failed').length === 1)
      t.hasStrict(linesOf(h, a, 'failed'), [{ fields: { code: 'gap' } }])
    }
  },
  {
    name: 'a stream that has lost items never continues or ends as if it were complete',
    needs: 'skipTime', // Each stream whose acceptance is lost waits five seconds.
    async run(t, h) {
      await startBoth(h)
      await h.setLinks({ 'm2>m1': { loss: 0.25 } })
      const seen = { end: 0, failed: 0, other: 0 }
      for (let n = 0; n < 60; n++) {
        const tag = `s${n}`
        const linesFor = (...events: string[]) =>
          h.lines().filter(line => events.includes(line.event) && line.fields.tag === tag)
        const body = { items: 12, how: n % 2 === 0 ? 'push' : 'flow' } as const
        await play(h, a, { do: 'open', to: b, body, window: n % 2 === 0 ? 16 : 4, tag, batches: 20, idleMs: 5 })
        await h.until(
          `${tag} is over`,
          () => linesFor('end', 'failed', 'stream failed').length > 0 || linesFor('idle').length > 3
        )
        await play(h, a, { do: 'giveUp' })
        const items = linesFor('items').flatMap(line => line.fields.items as number[])
        t.strictSame(items, upTo(items.length), 'the received items are a prefix of those sent')
        const kind = linesFor('end').length > 0 ? 'end' : linesFor('failed').length > 0 ? 'failed' : 'other'
        if (kind === 'end') t.equal(items.length, 12, 'a stream that ended has all its items')
        if (kind === 'failed') t.match(linesFor('failed')[0]?.fields.code, /^(gap|down)$/)
        seen[kind]++
      }
      t.ok(seen.end > 2 && seen.failed > 2, JSON.stringify(seen))
    }
  },
  {
    name: 'a consumer with an idle timeout reports idleness, and detects that its producer has restarted',
    async run(t, h) {
      await startBoth(h)
      await play(h, a, {
        do: 'open',
        to: b,
        body: { items: 4, how: 'push', finish: 'open' },
        window: 8,
        tag: 's',
        idleMs: 10
      })
      await h.until('idle', () => linesOf(h, a, 'idle').length > 2)
      t.strictSame(linesOf(h, a, 'failed'), [])
      await h.setLinks({ 'm2>m1': { loss: 1 } })
      await h.kill({ actor: b })
      await h.start(b)
      await h.setLinks({})
      await h.until('the failure', () => linesOf(h, a, 'failed').length === 1)
      t.hasStrict(linesOf(h, a, 'failed'), [{ fields: { code: 'down' } }])
    }
  }
]
