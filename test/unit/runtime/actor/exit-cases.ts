// Test cases for actor exits. They check which actors are notified, when and with what reason, and what happens to
// children and ports.

import { awaitOutcome, type Harness, linesOf, loggedTexts, play, playAndFlush, type SemanticsCase } from './harness.js'

const a = 'm1/a'
const b = 'm2/b'

const downNotifications = (h: Harness, watcher = a): unknown[] => linesOf(h, watcher, 'down').map(line => line.fields)

async function startAndMonitor(h: Harness): Promise<void> {
  await h.start(a)
  await h.start(b)
  await playAndFlush(h, a, b, { do: 'monitor', actor: b })
}

interface ExitCause {
  readonly how: string
  readonly reason: RegExp
  kill(h: Harness): Promise<unknown>
}

const exitCauses: readonly ExitCause[] = [
  { how: 'the actor stopping itself', reason: /^enough$/, kill: h => play(h, b, { do: 'stop', reason: 'enough' }) },
  { how: 'a stop request', reason: /^asked$/, kill: h => play(h, a, { do: 'stopActor', actor: b, reason: 'asked' }) },
  { how: 'a failure', reason: /^failed: blown$/, kill: h => h.ask(b, 'blow', []) },
  { how: 'killing the actor', reason: /./, kill: h => h.kill({ actor: b }) },
  { how: 'killing its thread', reason: /./, kill: h => h.kill({ thread: b }) },
  { how: 'killing its machine', reason: /./, kill: h => h.kill({ machine: 'm2' }) }
]

const monitorCases = exitCauses.map(
  ({ how, reason, kill }): SemanticsCase => ({
    name: `a monitor is notified exactly once of an exit caused by ${how}`,
    async run(t, h) {
      await startAndMonitor(h)
      await kill(h).catch(() => undefined) // A thread that terminates itself may not reply.
      await h.until('the monitor is notified', () => downNotifications(h).length > 0)
      await h.pass(10)
      t.match(downNotifications(h), [{ actor: b, reason }])
      t.equal(downNotifications(h).length, 1)
    }
  })
)

const parentCases = (['actor', 'thread', 'machine'] as const).flatMap(kind =>
  [false, true].map(
    (monitors): SemanticsCase => ({
      name: `a parent is notified exactly once when its child’s ${kind} is killed${monitors ? ', though it monitors it too' : ''}`,
      async run(t, h) {
        await h.start(a)
        await play(h, a, { do: 'spawn', name: b, actor: 'puppet', thread: b })
        await h.until('the child has started', () => linesOf(h, b, 'started').length === 1)
        if (monitors) await playAndFlush(h, a, b, { do: 'monitor', actor: b })
        await h.kill(kind === 'actor' ? { actor: b } : kind === 'thread' ? { thread: b } : { machine: 'm2' })
        await h.until('the parent is notified', () => downNotifications(h).length > 0)
        await h.pass(10)
        t.hasStrict(downNotifications(h), [{ actor: b }])
        t.equal(downNotifications(h).length, 1)
      }
    })
  )
)

export const exitCases: readonly SemanticsCase[] = [
  ...monitorCases,
  ...parentCases,
  {
    name: 'an exit caused by a power loss is reported only when the power is restored',
    async run(t, h) {
      await startAndMonitor(h)
      await play(h, a, { do: 'ask', to: b, type: 'hold', timeoutMs: 60_000, tag: 'begun' })
      await h.until('b has deferred the request', () => linesOf(h, b, 'held').length === 1)
      await h.cutPower('m2')
      await play(h, a, { do: 'ask', to: b, type: 'echo', body: 'x', timeoutMs: 50, tag: 'later' })
      t.hasStrict(await awaitOutcome(h, 'later'), { code: 'timeout' })
      t.strictSame(downNotifications(h), [])
      t.notOk(
        linesOf(h, a, 'outcome').some(({ fields }) => fields.tag === 'begun'),
        'the request in progress is still pending'
      )
      await h.restorePower('m2')
      t.hasStrict(await awaitOutcome(h, 'begun'), { code: 'down', definite: false })
      await h.until('the monitor is notified', () => downNotifications(h).length > 0)
      t.strictSame(downNotifications(h), [{ actor: b, reason: 'power lost' }])
    }
  },
  {
    name: 'monitoring an actor that is not running gives an immediate notification',
    async run(t, h) {
      await h.start(a)
      await play(h, a, { do: 'monitor', actor: 'm1/nobody' })
      await h.until('the monitor is notified', () => downNotifications(h).length === 1)
      t.hasStrict(downNotifications(h), [{ actor: 'm1/nobody', reason: 'not running' }])
    }
  },
  {
    name: 'no notification arrives after demonitor',
    async run(t, h) {
      await startAndMonitor(h)
      await playAndFlush(h, a, b, { do: 'demonitor', actor: b })
      await h.kill({ actor: b })
      await h.pass(10)
      t.strictSame(downNotifications(h), [])
    }
  },
  {
    name: 'an exit notification arrives after the last message of the actor',
    async run(t, h) {
      await startAndMonitor(h)
      await h.ask(b, 'play', [
        { do: 'tell', to: a, text: 'n#', times: 50 },
        { do: 'stop', reason: 'done' }
      ])
      await h.until('the monitor is notified', () => downNotifications(h).length === 1)
      const seen = h.lines().filter(line => line.address === a && (line.event === 'note' || line.event === 'down'))
      t.equal(seen.length, 51)
      t.equal(seen.at(-1)?.event, 'down')
    }
  },
  {
    name: 'the notification for a killed thread arrives after the messages that its actors sent',
    async run(t, h) {
      await startAndMonitor(h)
      await h.start('m1/c', 'puppet', {}, a)
      await play(h, a, { do: 'ask', to: b, type: 'echo', body: 'answered', timeoutMs: 60_000, tag: 'q' })
      await h.until('the request has an outcome', () => h.lines().some(line => line.event === 'outcome'))
      await h.pause({ actor: a })
      await play(h, b, { do: 'tell', to: a, text: 'n#', times: 5 }, { do: 'tell', to: 'm1/c', text: 'sent' })
      await h.until('the messages have arrived', () => loggedTexts(h, 'm1/c').length === 1)
      await h.kill({ thread: b })
      await h.pass(10)
      await h.resume({ actor: a })
      await h.until('the monitor is notified', () => downNotifications(h).length === 1)
      t.strictSame(loggedTexts(h, a), ['n0', 'n1', 'n2', 'n3', 'n4'])
      t.equal(
        h
          .lines()
          .filter(line => line.address === a && ['note', 'down'].includes(line.event))
          .at(-1)?.event,
        'down'
      )
    }
  },
  {
    name: 'a notification for an old incarnation never reaches a new one',
    async run(t, h) {
      const thread = 'm1/t'
      await h.start(a, 'puppet', {}, thread)
      await h.start('m1/c', 'puppet', {}, thread)
      await h.start(b)
      await playAndFlush(h, a, b, { do: 'monitor', actor: b })
      await h.kill({ actor: a })
      await h.start(a, 'puppet', {}, thread)
      await h.kill({ actor: b })
      await h.pass(10)
      await h.ask(a, 'echo', 'x')
      t.strictSame(downNotifications(h), [])
    }
  },
  {
    name: 'a monitor does not carry over to the next incarnation of the monitored actor',
    async run(t, h) {
      await h.start('m2/keeps', 'puppet', {}, b)
      await startAndMonitor(h)
      await h.kill({ actor: b })
      await h.until('the monitor is notified', () => downNotifications(h).length === 1)
      await h.start(b, 'puppet', {}, b)
      await h.kill({ thread: b })
      await h.pass(10)
      t.equal(downNotifications(h).length, 1)
    }
  },
  {
    name: 'children stop with their parent, whether or not they share its thread',
    async run(t, h) {
      await h.start(a)
      // This actor keeps the thread alive, so that it can report that the last ask was not handled.
      await h.start('m1/stays', 'puppet', {}, 'm1/far')
      await play(
        h,
        a,
        { do: 'spawn', name: 'near', actor: 'puppet' },
        { do: 'spawn', name: 'far', actor: 'puppet', thread: 'm1/far' }
      )
      const started = (address: string) => linesOf(h, address, 'started').length === 1
      await h.until('the children have started', () => started('m1/near') && started('m1/far'))
      await h.ask(a, 'blow', [])
      const stopped = (address: string) => linesOf(h, address, 'stopping').length === 1
      await h.until('the children have stopped', () => stopped('m1/near') && stopped('m1/far'))
      t.hasStrict(linesOf(h, 'm1/near', 'stopping'), [{ fields: { reason: 'parent ended: failed: blown' } }])
      t.hasStrict(await h.ask('m1/far', 'echo', 'x'), { ok: false, error: { definite: true } })
    }
  },
  {
    name: 'spawning an actor that is already running sends a down notification and leaves the actor running',
    async run(t, h) {
      await h.start(a)
      const spawn = { do: 'spawn', name: 'child', actor: 'puppet' } as const
      await play(h, a, spawn)
      await play(h, a, spawn)
      await h.until('the parent is notified', () => downNotifications(h).length === 1)
      t.hasStrict(downNotifications(h), [{ actor: 'm1/child', reason: 'runs already' }])
      t.strictSame(await h.ask('m1/child', 'echo', 'x'), { ok: true, value: 'x' })
      await h.kill({ actor: 'm1/child' })
      await h.until('the parent is notified again', () => downNotifications(h).length === 2)
      t.equal(linesOf(h, 'm1/child', 'started').length, 1)
    }
  },
  {
    name: 'a parent is notified if its child fails in init',
    async run(t, h) {
      await h.start(a)
      const args = { init: [{ do: 'throw', text: 'stillborn' }] } as const
      await play(h, a, { do: 'spawn', name: 'near', actor: 'puppet', args })
      await play(h, a, { do: 'spawn', name: 'far', actor: 'puppet', args, thread: 'm1/far' })
      await h.until('the parent is notified', () => downNotifications(h).length === 2)
      t.hasStrict(
        downNotifications(h).sort((x, y) => ((x as { actor: string }).actor < (y as { actor: string }).actor ? -1 : 1)),
        [
          { actor: 'm1/far', reason: 'failed: stillborn' },
          { actor: 'm1/near', reason: 'failed: stillborn' }
        ]
      )
    }
  },
  {
    name: 'messages sent right after a spawn arrive even if the thread of the child is still starting',
    async run(t, h) {
      await h.start(a)
      await play(
        h,
        a,
        { do: 'spawn', name: 'far', actor: 'puppet', thread: 'm1/far' },
        { do: 'tell', to: 'm1/far', text: 'n#', times: 3 }
      )
      await h.until('the messages have arrived', () => loggedTexts(h, 'm1/far').length === 3)
      t.strictSame(loggedTexts(h, 'm1/far'), ['n0', 'n1', 'n2'])
    }
  },
  {
    name: 'the ports of an actor are closed before its next incarnation starts',
    async run(t, h) {
      await h.start('m1/c', 'puppet', {}, a)
      await h.start(a, 'puppet', {}, a)
      await play(h, a, { do: 'port', text: 'one' }, { do: 'port', text: 'two' })
      await h.kill({ actor: a })
      await h.start(a, 'puppet', {}, a)
      await play(h, a, { do: 'port', text: 'three' })
      await h.until(
        'the port has received all messages',
        () => h.lines().filter(line => line.event === 'jar').length === 3
      )
      const order = h
        .lines()
        .filter(line => line.event.startsWith('jar') || (line.event === 'started' && line.address === a))
      t.strictSame(
        order.map(line => line.event),
        ['started', 'jar opened', 'jar', 'jar', 'jar closed', 'started', 'jar opened', 'jar']
      )
      t.strictSame(downNotifications(h), [])
    }
  },
  {
    name: 'when an actor dies, requests in progress fail indefinitely and queued requests fail definitely',
    async run(t, h) {
      await h.start(a)
      await h.start(b)
      await h.start('m2/c', 'puppet', {}, b)
      await play(h, a, { do: 'ask', to: b, type: 'hold', timeoutMs: 60_000, tag: 'begun' })
      await h.until('b has deferred the request', () => linesOf(h, b, 'held').length === 1)
      await h.pause({ actor: b })
      await playAndFlush(h, a, 'm2/c', { do: 'ask', to: b, type: 'hold', timeoutMs: 60_000, tag: 'waiting' })
      await h.kill({ actor: b })
      t.hasStrict(await awaitOutcome(h, 'begun'), { code: 'down', definite: false })
      t.hasStrict(await awaitOutcome(h, 'waiting'), { code: 'down', definite: true })
    }
  }
]
