// Test cases for message order, asks and their failures, mailboxes, and turns that throw.

import { awaitOutcome, linesOf, loggedTexts, outcomeOf, play, playAndFlush, type SemanticsCase } from './harness.js'

const a = 'm1/a'
const b = 'm2/b'
const numbered = (count: number): string[] => Array.from({ length: count }, (_, i) => `n${i}`)

export const messageCases: readonly SemanticsCase[] = [
  {
    name: 'messages from one sender arrive in order across machines, across threads and within a thread',
    async run(t, h) {
      await h.start(a)
      await h.start(b)
      await h.start('m1/c')
      await h.start('m1/d', 'puppet', {}, a)
      for (const to of [b, 'm1/c', 'm1/d']) {
        await play(h, a, { do: 'tell', to, text: 'n#', times: 300 })
        await play(h, a, { do: 'tell', to, text: 'last' })
        await h.until(`${to} has received all messages`, () => loggedTexts(h, to).length === 301)
        t.strictSame(loggedTexts(h, to), [...numbered(300), 'last'], to)
      }
    }
  },
  {
    name: 'an ask gets its reply, or fails definitely if it is rejected, unknown or undeliverable',
    async run(t, h) {
      await h.start(a)
      t.strictSame(await h.ask(a, 'echo', 'x'), { ok: true, value: 'x' })
      t.hasStrict(await h.ask(a, 'decline'), {
        ok: false,
        error: { code: 'not today', definite: true, detail: 'declined' }
      })
      t.hasStrict(await h.ask(a, 'nonsense' as 'echo', 'x'), {
        ok: false,
        error: { code: 'unknown message', definite: true }
      })
      t.hasStrict(await h.ask('m1/nobody', 'echo', 'x'), { ok: false, error: { code: 'unreachable', definite: true } })
      t.hasStrict(await h.ask(`${a}:nothing`, 'echo', 'x'), {
        ok: false,
        error: { code: 'unreachable', definite: true }
      })
    }
  },
  {
    name: 'an ask that times out fails indefinitely, and its late reply is discarded',
    async run(t, h) {
      await h.start(a)
      await h.start(b)
      // On a busy machine, an ask can expire before b handles it. There is no reply then, so the next ask waits longer.
      const tags: string[] = []
      for (let timeoutMs = 10; linesOf(h, b, 'held').length === 0; timeoutMs *= 2) {
        const tag = `late after ${timeoutMs} ms`
        tags.push(tag)
        await play(h, a, { do: 'ask', to: b, type: 'hold', timeoutMs, tag })
        t.hasStrict(await awaitOutcome(h, tag), { code: 'timeout', definite: false })
        await playAndFlush(h, b, a)
      }
      await h.ask(b, 'release', 'late')
      await playAndFlush(h, a, b)
      const reportedTags = linesOf(h, a, 'outcome').map(line => String(line.fields.tag))
      t.strictSame(
        reportedTags.filter(tag => tag.startsWith('late')),
        tags,
        'each ask has exactly one outcome'
      )
      const remaining = await h.ask(a, 'left', undefined, 60_000)
      t.ok(
        remaining.ok && remaining.value > 0 && remaining.value <= 60_000,
        'the handler sees the remaining timeout of the caller'
      )
    }
  },
  {
    name: 'a deferred reply is sent from a later turn, exactly once',
    async run(t, h) {
      await h.start(a)
      await h.start(b)
      t.strictSame(await h.ask(a, 'later', { delayMs: 5, text: 'done' }), { ok: true, value: 'done' })
      await play(h, a, { do: 'ask', to: b, type: 'hold', timeoutMs: 60_000, tag: 'held' })
      await h.until('b has deferred the request', () => linesOf(h, b, 'held').length === 1)
      t.equal(outcomeOf(h, 'held'), undefined)
      t.strictSame(await h.ask(b, 'release', 'free'), { ok: true, value: 1 })
      t.hasStrict(await awaitOutcome(h, 'held'), { value: 'free' })
    }
  },
  {
    name: 'the flow of a handler is cancelled when the caller cancels, times out or dies',
    async run(t, h) {
      await h.start(a)
      await h.start(b)
      const flowEndLogs = (tag: string): readonly unknown[] =>
        linesOf(h, b, 'linger').filter(line => line.fields.tag === tag)
      const askLinger = (tag: string, timeoutMs: number) =>
        play(h, a, { do: 'ask', to: b, type: 'linger', body: { delayMs: 120_000, tag }, timeoutMs, tag })
      await askLinger('given up', 60_000)
      await play(h, a, { do: 'giveUp' })
      await h.until('the flow ended', () => flowEndLogs('given up').length === 1)
      await askLinger('timed out', 10)
      await h.until('the flow ended', () => flowEndLogs('timed out').length === 1)
      await askLinger('orphaned', 60_000)
      await h.ask(b, 'echo', 'after it began')
      await h.kill({ actor: a })
      await h.until('the flow ended', () => flowEndLogs('orphaned').length === 1)
      t.hasStrict(flowEndLogs('given up'), [{ fields: { ended: 'returned' } }])
      t.hasStrict(flowEndLogs('timed out'), [{ fields: { ended: 'returned' } }])
      t.hasStrict(flowEndLogs('orphaned'), [{ fields: { ended: 'returned' } }])
      t.equal(outcomeOf(h, 'given up'), undefined, 'a cancelled caller receives no outcome')
    }
  },
  {
    name: 'an expired ask is dropped without being handled',
    async run(t, h) {
      await h.start(a)
      await h.start(b)
      await h.start('m2/c', 'puppet', {}, b)
      await h.pause({ actor: b })
      // The reply from b's neighbour proves that the ask has arrived, and has started to age.
      await playAndFlush(h, a, 'm2/c', { do: 'ask', to: b, type: 'hold', timeoutMs: 10, tag: 'stale' })
      t.hasStrict(await awaitOutcome(h, 'stale'), { code: 'timeout', definite: false })
      await h.pass(30)
      await h.resume({ actor: b })
      await h.ask(b, 'echo', 'x')
      t.strictSame(linesOf(h, b, 'held'), [])
      t.hasStrict(await h.counters(b), { expired: 1 })
    }
  },
  {
    name: 'a full mailbox rejects asks immediately and definitely, and counts the tells that it drops',
    async run(t, h) {
      await h.start(a)
      await h.start(b, 'small-puppet')
      await h.pause({ actor: b })
      await play(h, a, { do: 'tell', to: b, text: 'n#', times: 10 })
      await play(h, a, { do: 'ask', to: b, type: 'echo', body: 'x', timeoutMs: 60_000, tag: 'refused' })
      t.hasStrict(await awaitOutcome(h, 'refused'), { code: 'overloaded', definite: true })
      await h.resume({ actor: b })
      await h.until('b has received four messages', () => loggedTexts(h, b).length === 4)
      t.strictSame(loggedTexts(h, b), numbered(4))
      t.hasStrict(await h.counters(b), { deadLetters: 6, refused: 1 })
    }
  },
  {
    name: 'a turn that throws sends nothing, and the actor fails',
    async run(t, h) {
      await h.start(a)
      await h.start(b)
      await playAndFlush(h, a, b, { do: 'monitor', actor: b })
      const outcome = await h.ask(b, 'blow', [
        { do: 'tell', to: a, text: 'never' },
        { do: 'log', text: 'never' },
        { do: 'spawn', name: 'child', actor: 'puppet' }
      ])
      t.hasStrict(outcome, { ok: false, error: { code: 'down', definite: false } })
      await h.until('the monitor is notified', () => linesOf(h, a, 'down').length === 1)
      t.hasStrict(linesOf(h, a, 'down'), [{ fields: { actor: b, reason: 'failed: blown' } }])
      t.strictSame(loggedTexts(h, a), [])
      t.strictSame(loggedTexts(h, b), [])
      t.strictSame(linesOf(h, 'm2/child', 'started'), [])
    }
  },
  {
    name: 'an actor that stops itself still completes the turn, including its reply',
    async run(t, h) {
      await h.start(a)
      await h.start(b)
      // This actor keeps the thread alive, so that it can report that the last ask was not handled.
      await h.start('m2/c', 'puppet', {}, b)
      const actions = [
        { do: 'stop', reason: 'one' },
        { do: 'stop', reason: 'two' },
        { do: 'tell', to: a, text: 'last words' }
      ] as const
      t.strictSame(await h.ask(b, 'play', actions), { ok: true, value: 'played' })
      await h.until('a has received the message', () => loggedTexts(h, a).length === 1)
      t.hasStrict(await h.ask(b, 'echo', 'x'), { ok: false, error: { definite: true } })
    }
  },
  {
    name: 'a guarded handler that throws sends nothing and returns an indefinite internal error, and the actor survives',
    async run(t, h) {
      await h.start(a)
      await h.start(b, 'guarded-puppet')
      const before = await h.ask(b, 'life')
      const outcome = await h.ask(b, 'blow', [{ do: 'tell', to: a, text: 'never' }])
      t.hasStrict(outcome, { ok: false, error: { code: 'internal', definite: false } })
      t.strictSame(await h.ask(b, 'life'), before, 'the actor has not restarted')
      t.strictSame(loggedTexts(h, a), [])
      await h.until('the error is logged', () => linesOf(h, b, 'guarded handler threw').length > 0)
      t.equal(linesOf(h, b, 'guarded handler threw').length, 1)
    }
  },
  {
    name: 'a guarded turn that throws leaves timers, deferred requests and streams unchanged, and starts no flow',
    async run(t, h) {
      await h.start(a)
      await h.start(b, 'guarded-puppet')
      await play(
        h,
        a,
        { do: 'ask', to: b, type: 'hold', timeoutMs: 60_000, tag: 'held' },
        { do: 'open', to: b, body: { items: 2, how: 'push', finish: 'open' }, window: 8, tag: 's' }
      )
      const items = () => linesOf(h, a, 'items').flatMap(line => line.fields.items)
      await h.until(
        'the request is deferred and the items have arrived',
        () => linesOf(h, b, 'held').length === 1 && items().length === 2
      )
      await play(h, b, { do: 'timer', name: 'a', clock: 'monotonic', delayMs: 40 })
      const throwOutcome = await h.ask(b, 'blow', [
        { do: 'cancel', name: 'a' },
        { do: 'timer', name: 'b', clock: 'monotonic', delayMs: 5 },
        { do: 'timer', name: 'a', clock: 'cluster', delayMs: 60_000 },
        { do: 'release', text: 'never' },
        { do: 'ask', to: a, type: 'hold', timeoutMs: 10, tag: 'never' },
        { do: 'push', items: 3 },
        { do: 'end' },
        { do: 'tell', to: a, text: 'never' }
      ])
      t.hasStrict(throwOutcome, { ok: false, error: { code: 'internal' } })
      await h.until('the timer fires', () => linesOf(h, b, 'fired').length > 0)
      await h.pass(20)
      t.hasStrict(linesOf(h, b, 'fired'), [{ fields: { timer: 'a' } }])
      t.strictSame(
        [outcomeOf(h, 'held'), outcomeOf(h, 'never'), loggedTexts(h, a), linesOf(h, a, 'held'), linesOf(h, a, 'end')],
        [undefined, undefined, [], [], []]
      )
      await play(h, b, { do: 'release', text: 'free' }, { do: 'push', items: 1 }, { do: 'end' })
      t.hasStrict(await awaitOutcome(h, 'held'), { value: 'free' })
      await h.until('the stream ends', () => linesOf(h, a, 'end').length === 1)
      t.strictSame(items(), [0, 1, 0])
    }
  },
  {
    name: 'a reply from a turn that throws is discarded, and the request fails',
    async run(t, h) {
      await h.start(a)
      await h.start(b)
      await play(h, a, { do: 'ask', to: b, type: 'hold', timeoutMs: 60_000, tag: 'held' })
      await h.until('b has deferred the request', () => linesOf(h, b, 'held').length === 1)
      t.hasStrict(await h.ask(b, 'blow', [{ do: 'release', text: 'never' }]), {
        ok: false,
        error: { code: 'down', definite: false }
      })
      t.hasStrict(await awaitOutcome(h, 'held'), { code: 'down', definite: false })
    }
  },
  {
    name: 'a restart discards the mailbox and the state, and queued requests fail definitely',
    async run(t, h) {
      await h.start(a)
      await h.start(b)
      await h.start('m2/c', 'puppet', {}, b) // This actor keeps the thread alive.
      await h.ask(b, 'echo', 'x')
      const before = await h.ask(b, 'life')
      await h.pause({ actor: b })
      const request = { do: 'ask', to: b, type: 'echo', body: 'x', timeoutMs: 60_000, tag: 'q' } as const
      await playAndFlush(h, a, 'm2/c', { do: 'tell', to: b, text: 'n#', times: 3 }, request)
      await h.kill({ actor: b })
      t.hasStrict(await awaitOutcome(h, 'q'), { code: 'down', definite: true })
      await h.start(b, 'puppet', {}, b)
      const after = await h.ask(b, 'life')
      t.strictSame(loggedTexts(h, b), [])
      t.hasStrict(before, { value: { handled: 1 } })
      t.hasStrict(after, { value: { handled: 0 } })
      t.not(before.ok && before.value.incarnation, after.ok && after.value.incarnation)
    }
  },
  {
    name: 'a reply to an old incarnation never reaches a new one',
    async run(t, h) {
      const thread = 'm1/t'
      await h.start(a, 'puppet', {}, thread)
      await h.start('m1/c', 'puppet', {}, thread)
      await h.start(b)
      const held = (count: number) =>
        h.until('b has deferred the request', () => linesOf(h, b, 'held').length === count)
      await play(h, a, { do: 'ask', to: b, type: 'hold', timeoutMs: 60_000, tag: 'old' })
      await held(1)
      await h.kill({ actor: a })
      await h.start(a, 'puppet', {}, thread)
      // The first request of the new incarnation has the same id as that of the old one. Both get a reply, the old one
      // first.
      await play(h, a, { do: 'ask', to: b, type: 'hold', timeoutMs: 60_000, tag: 'new' })
      await held(2)
      await h.ask(b, 'release', 'answer')
      t.hasStrict(await awaitOutcome(h, 'new'), { value: 'answer' })
      t.equal(outcomeOf(h, 'old'), undefined)
    }
  },
  {
    name: 'the settled hook is called once per batch, not once per message',
    async run(t, h) {
      await h.start(a)
      await h.start(b, 'puppet', { settles: true })
      await h.start('m2/c', 'puppet', {}, b)
      await h.pause({ actor: b })
      await playAndFlush(h, a, 'm2/c', { do: 'tell', to: b, text: 'n#', times: 20 })
      const before = linesOf(h, b, 'settled').length
      await h.resume({ actor: b })
      await h.until('b has settled', () => linesOf(h, b, 'settled').at(-1)?.fields.handled === 20)
      t.equal(linesOf(h, b, 'settled').length, before + 1)
      const order = h.lines().filter(line => line.address === b && (line.event === 'note' || line.event === 'settled'))
      t.equal(order.at(-1)?.event, 'settled', 'the hook runs after the last message')
    }
  },
  {
    name: 'actors get distinct random numbers between 0 and 1',
    async run(t, h) {
      await h.start(a, 'puppet', { init: [{ do: 'random' }, { do: 'random' }] })
      await h.start(b, 'puppet', { init: [{ do: 'random' }] })
      const numbers = (): number[] =>
        h.lines().flatMap(line => (line.event === 'random' ? [line.fields.number as number] : []))
      await h.until('all numbers are logged', () => numbers().length === 3)
      t.equal(new Set(numbers()).size, 3)
      t.ok(numbers().every(number => number >= 0 && number < 1))
    }
  }
]
