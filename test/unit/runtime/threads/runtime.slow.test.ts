import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { type AddressInfo, connect, createServer } from 'node:net'
import { join } from 'node:path'
import t from 'tap'
import type { SupervisorProtocol } from '../../../../actors/supervisor.js'
import type { Ref } from '../../../../lib/runtime/actor/index.js'
import { unknownCount } from '../../../../lib/runtime/std/index.js'
import {
  confirmActivity,
  mainThread,
  type NetworkFaults,
  noFaults,
  type RuntimeOptions
} from '../../../../lib/runtime/threads/index.js'
import { testdir } from '../../../support/testdir.js'
import { hoursAhead } from '../actor/fault-cases.js'
import { linesOf, loggedTexts, play, playAndFlush } from '../actor/harness.js'
import type { MisbehavingProtocol } from './actor-catalog.js'
import { bundle } from './bundle.js'
import { HostHarness } from './harness-for-actor-semantics.js'
import { ManualWatchdog } from './manual-watchdog.js'

const a = 'm1/a'
const b = 'm2/b'
const misbehaving = b as Ref<MisbehavingProtocol>
const timeoutMs = 60_000
const bundled = bundle('./actor-catalog.js')

type Body = (t: import('tap').Test, h: HostHarness) => Promise<void>

const test = (name: string, body: Body, options: Partial<RuntimeOptions> = {}): void => {
  t.test(name, async t => {
    const h = await HostHarness.start({ ...(await bundled), ...options })
    try {
      await body(t, h)
    } finally {
      await h.close()
    }
  })
}

/**
 * Runs a test in which the watchdog's time passes only during `exceedLimit`. Meanwhile, the thread of `a` is paused to
 * protect it.
 */
function testWithWatchdog(
  name: string,
  body: (t: import('tap').Test, h: HostHarness, exceedLimit: () => Promise<void>) => Promise<void>
): void {
  t.test(name, async t => {
    const watchdog = new ManualWatchdog()
    const h = await watchdog.startHarness(await bundled)
    try {
      await body(t, h, async () => {
        await h.pause({ thread: a })
        watchdog.exceedLimit()
        await h.resume({ thread: a })
      })
    } finally {
      await h.close()
    }
  })
}

const exitReasons = (h: HostHarness, address: string): unknown[] =>
  linesOf(h, a, 'down').flatMap(line => (line.fields.actor === address ? [line.fields.reason] : []))

async function startAndMonitor(h: HostHarness, actor: string): Promise<void> {
  await h.start(a)
  await h.start(b, actor)
  // This also waits for the reply to a later ask, which proves that the monitor is in place.
  await playAndFlush(h, a, b, { do: 'monitor', actor: b })
}

test('a parent learns of a child that is killed before the main thread has linked the two', async (t, h) => {
  await h.start(a)
  // A starved main thread reads the child's request for a link only after the child has exited, and just before
  // it learns of that exit.
  const route = h.runtime.route.bind(h.runtime)
  let hasAsked = false
  h.runtime.route = async (from, address) => {
    const child = h.runtime.where.named(b)
    if (child?.ordinal !== from) return route(from, address)
    hasAsked = true
    return new Promise(resolve => child.worker.prependOnceListener('exit', () => resolve(route(from, address))))
  }
  const init = [{ do: 'monitor', actor: a }]
  void h.ask(a, 'play', [{ do: 'spawn', name: b, actor: 'puppet', args: { init }, thread: b }])
  await h.until('the child has asked for a link', () => hasAsked)
  await h.kill({ thread: b })
  await h.until('the parent is notified', () => exitReasons(h, b).length > 0)
  t.strictSame(exitReasons(h, b), ['killed'])
})

test('each thread has its own worker and reports the actors that run in it', async (t, h) => {
  await h.start(a)
  await h.start('m1/c', 'puppet', {}, a)
  await h.start(b)
  const status = await h.runtime.status()
  t.strictSame(
    status.map(({ name }) => name),
    ['root/main', a, b]
  )
  t.equal(new Set(status.map(({ threadId }) => threadId)).size, 3)
  t.hasStrict(
    status[1]?.actors.map(({ address }) => address),
    [a, 'm1/c']
  )
  t.ok(status.slice(1).every(({ heapUsedBytes }) => heapUsedBytes > 1_000_000))
})

test('bytes that wait in a socket of the main thread count as activity', async (t, h) => {
  await h.start(a, 'puppet', {}, mainThread)
  const server = createServer(socket => socket.on('data', () => void h.ask(a, 'echo', 'request'))).listen(
    0,
    '127.0.0.1'
  )
  await once(server, 'listening')
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1')
  t.teardown(() => client.destroy() && server.close())
  await Promise.all([once(client, 'connect'), once(server, 'connection')])
  await h.ask(a, 'echo', 'The actor is idle after this.')
  t.equal((await confirmActivity(h.runtime.where)).isMoving, false)
  client.write('request')
  t.equal((await confirmActivity(h.runtime.where)).isMoving, true)
})

test('the main thread frees the memory of killed threads', async (t, h) => {
  // This is enough for three forced garbage collections. Without those, V8 would wait for hundreds of kills.
  const killsMax = 48
  let isFreed = false
  const registry = new FinalizationRegistry(() => (isFreed = true))
  for (let kills = 0; kills < killsMax && !isFreed; kills++) {
    await h.start(a)
    if (kills === 0) registry.register(h.runtime.where.named(a)?.worker as object, undefined)
    await h.kill({ thread: a })
  }
  t.ok(isFreed)
})

test('the main thread does not store the facts of port actors, because it does not track their exit', async (t, h) => {
  await h.start(a)
  for (const address of [a, `${a}:http`]) await h.runtime.shown(address, { listeners: 1 }, 0)
  t.strictSame([h.runtime.facts.of(a), h.runtime.facts.of(`${a}:http`)], [{ listeners: 1 }, undefined])
})

const deaths: Readonly<Record<string, { actor?: string; reason: RegExp; kill(h: HostHarness): Promise<unknown> }>> = {
  'the actor is killed': { reason: /^killed$/, kill: h => h.kill({ actor: b }) },
  'a handler throws': { reason: /^failed: blown$/, kill: h => h.ask(b, 'blow', []) },
  'the thread is killed': { reason: /^killed$/, kill: h => h.kill({ thread: b }) },
  'code throws outside a turn': {
    actor: 'trouble',
    reason: /^failed: bang$/,
    kill: h => h.runtime.call(misbehaving, timeoutMs, 'crash')
  },
  'the actor stops itself': { reason: /^done$/, kill: h => h.ask(b, 'play', [{ do: 'stop', reason: 'done' }]) },
  'the heap exceeds its budget': {
    actor: 'trouble',
    reason: /^memory$/,
    kill: h => h.runtime.call(misbehaving, timeoutMs, 'hoard', 100_000)
  }
}

async function assertExit(t: import('tap').Test, h: HostHarness, reason: RegExp): Promise<void> {
  await h.until('the monitor is notified', () => exitReasons(h, b).length > 0)
  t.match(exitReasons(h, b), [reason])
  await h.until('the thread is gone', () => h.runtime.where.named(b) === undefined)
  t.equal(h.runtime.threadOf(b), undefined)
  await h.start(b)
  t.hasStrict(await h.ask(b, 'echo', 'again'), { ok: true, value: 'again' })
}

for (const [cause, { actor = 'puppet', reason, kill }] of Object.entries(deaths)) {
  test(
    `a monitor learns why an actor in another thread exited: ${cause}`,
    async (t, h) => {
      await startAndMonitor(h, actor)
      void kill(h).catch(() => undefined)
      await assertExit(t, h, reason)
    },
    { heapBudgetBytes: 48 << 20, hungAfterMs: 60_000 }
  )
}

testWithWatchdog(
  'a monitor learns why an actor in another thread exited: a turn without end',
  async (t, h, exceedLimit) => {
    await startAndMonitor(h, 'trouble')
    void h.runtime.call(misbehaving, timeoutMs, 'hang')
    await h.until('the watchdog kills the thread', async () => {
      await exceedLimit()
      return exitReasons(h, b).length > 0
    })
    await assertExit(t, h, /^hung$/)
  }
)

test("an actor's failure to start is reported to the caller or to its supervisor", async (t, h) => {
  await h.start(a)
  const failingInit = { init: [{ do: 'throw', text: 'stillborn' }] } as const
  await t.rejects(h.start('m1/root', 'puppet', failingInit), /m1\/root did not start: failed: stillborn/)
  await t.rejects(h.start('m1/root', 'nonesuch'), /no actor is called nonesuch/)
  await t.rejects(h.start(a), /m1\/a runs already/)
  await h.start('m1/root')
  t.hasStrict(await h.ask('m1/nobody', 'echo', 'x'), { ok: false, error: { code: 'unreachable', definite: true } })
  await h.start(
    'root/s',
    'supervisor',
    {
      children: [{ address: 'm1/x', actor: 'nonesuch', args: {}, thread: 'm1/x' }],
      policy: { restartsMax: 2, firstDelayMs: 1 }
    } as never,
    'root/main'
  )
  const children = () => h.runtime.call('root/s' as Ref<SupervisorProtocol>, timeoutMs, 'children')
  await h.until('the supervisor gives up', async () => JSON.stringify(await children()).includes('given up'))
  t.match(await children(), { value: [{ state: 'given up', lastDeath: /^not started: no actor is called nonesuch/ }] })
})

test('a supervisor restarts a dead child after a delay, but keeps a held child down until it is released', async (t, h) => {
  const supervisor = 'root/m2' as Ref<SupervisorProtocol>
  const child = { address: b, actor: 'puppet', args: {}, thread: b }
  await h.start(
    supervisor,
    'supervisor',
    { children: [child], policy: { firstDelayMs: 10, delayMsMax: 40 } } as never,
    'root/main'
  )
  const started = () => linesOf(h, b, 'started').length
  await h.until('the child starts', () => started() === 1)
  for (const incarnation of [2, 3, 4]) {
    await h.kill(incarnation === 3 ? { actor: b } : { thread: b })
    await h.until('the child restarts', () => started() === incarnation && h.runtime.threadOf(b) === b)
  }
  t.equal(h.runtime.where.restartsOf(b), 3)
  const childOf = async () => {
    const children = await h.runtime.call(supervisor, timeoutMs, 'children')
    return children.ok ? children.value[0] : undefined
  }
  t.hasStrict(await childOf(), { state: 'up', restarts: 3, lastDeath: 'killed' })
  await h.runtime.call(supervisor, timeoutMs, 'hold', { addresses: [b] })
  await h.kill({ thread: b })
  await h.until('the child is held', async () => (await childOf())?.state === 'held')
  await h.pass(80)
  t.equal(started(), 4)
  await h.runtime.call(supervisor, timeoutMs, 'release', { addresses: [b] })
  await h.until('the child restarts', () => started() === 5)
})

test("when a link's window is full, asks are rejected immediately and tells become dead letters", async (t, h) => {
  await h.start(a, 'trouble')
  await h.start(b, 'trouble')
  const sender = a as Ref<MisbehavingProtocol>
  const flood = (asks: number, tells: number) =>
    h.runtime.call(sender, timeoutMs, 'flood', { to: b, asks, tells, timeoutMs: 60_000 })
  t.hasStrict(await flood(1, 0), { ok: true })
  const outcomeCounts = async () => {
    const outcomes = await h.runtime.call(sender, timeoutMs, 'tally')
    return outcomes.ok ? outcomes.value : {}
  }
  await h.until('the link is established', async () => (await outcomeCounts()).answered === 1)
  await h.pause({ thread: b })
  const window = 4096 * 16
  for (let sent = 0; sent < window + 20_000; sent += 20_000) t.hasStrict(await flood(0, 20_000), { ok: true })
  await flood(100, 0)
  await h.until('the asks are rejected', async () => (await outcomeCounts())['overloaded definite'] === 100)
  const { deadLetters, refused } = await h.counters(a)
  t.equal(refused, 100)
  t.ok(deadLetters > 5000 && deadLetters < 40_000, `the excess tells become dead letters (${deadLetters})`)
  await h.resume({ thread: b })
  await h.until('the receiver gets all other messages', async () => {
    const count = await h.runtime.call(misbehaving, timeoutMs, 'count')
    return count.ok && count.value === Math.ceil((window + 20_000) / 20_000) * 20_000 - deadLetters
  })
  await flood(1, 1)
  await h.until('the link accepts messages again', async () => (await outcomeCounts()).answered === 2)
})

test('a thread that has fallen behind reads the replies that have arrived before it times out their asks', async (t, h) => {
  await h.start(a, 'trouble')
  await h.start(b)
  const sender = a as Ref<MisbehavingProtocol>
  const directory = testdir(t)
  await h.runtime.call(sender, timeoutMs, 'flood', { to: b, asks: 1, tells: 0, timeoutMs })
  await h.until('the link is established', async () => {
    const outcomes = await h.runtime.call(sender, timeoutMs, 'tally')
    return outcomes.ok && Object.keys(outcomes.value).length > 0
  })
  // On a busy machine, an ask can expire before b handles it. There is no reply then, so the next ask waits longer.
  for (let round = 1; !loggedTexts(h, b).includes('served'); round++) {
    const askMs = 100 * 2 ** round
    const gate = join(directory, `gate-${round}`)
    void h.runtime.call(sender, timeoutMs, 'fallBehind', { to: b, timeoutMs: askMs, gate })
    await h.until('the asks reach b', () => loggedTexts(h, b).filter(text => text === 'reached').length === round)
    // The second echo belongs to a later batch, so b has sent its replies by then.
    await h.ask(b, 'echo', 'first')
    await h.ask(b, 'echo', 'second')
    await h.pass(askMs + 10)
    writeFileSync(gate, '')
    await h.until('the ask completes', () => linesOf(h, a, 'served').length === round)
  }
  t.strictSame(linesOf(h, a, 'served').at(-1)?.fields, { code: 'answered' })
})

test('a message that cannot be serialized fails its sender, and the link keeps working', async (t, h) => {
  await h.start('m1/keeps', 'puppet', {}, a)
  await h.start(a, 'trouble', undefined, a)
  await h.start(b, 'trouble')
  await h.start('m3/c')
  await play(h, 'm3/c', { do: 'monitor', actor: a })
  // This ask follows the monitor request on the same link, so its reply proves that the monitor is in place.
  await play(h, 'm3/c', { do: 'ask', to: a, type: 'count', timeoutMs, tag: 'watched' })
  await h.until('the monitor is in place', () => linesOf(h, 'm3/c', 'outcome').length === 1)
  const down = () => linesOf(h, 'm3/c', 'down').map(line => line.fields.reason)
  await h.runtime.call(a as Ref<MisbehavingProtocol>, timeoutMs, 'tangle', b)
  await h.until('the monitor is notified', () => down().length === 1)
  t.match(down(), [/^failed: cannot send note to m2\/b: /])
  const count = async () => h.runtime.call(misbehaving, timeoutMs, 'count')
  await h.until(
    "the sender's other messages arrive",
    async () => JSON.stringify(await count()) === '{"ok":true,"value":2}'
  )
  await play(h, 'm1/keeps', { do: 'ask', to: b, type: 'count', timeoutMs, tag: 'after' })
  await h.until('the link still works', () => linesOf(h, 'm1/keeps', 'outcome').some(line => line.fields.value === 2))
  await h.start('m2/guarded', 'guarded-trouble', undefined, b)
  t.hasStrict(await h.runtime.call('m2/guarded' as Ref<MisbehavingProtocol>, timeoutMs, 'knot'), {
    error: { code: 'internal', definite: false }
  })
  await h.runtime.call('m2/guarded' as Ref<MisbehavingProtocol>, timeoutMs, 'tangle', 'm1/keeps')
  await h.until('the messages before and after the bad one arrive', () => loggedTexts(h, 'm1/keeps').length === 2)
  t.hasStrict(
    await h.runtime.call('m2/guarded' as Ref<MisbehavingProtocol>, timeoutMs, 'count'),
    { ok: true },
    'a guarded actor survives'
  )
})

test('a paused thread reports its last counters, and that its mailboxes are unknown', async (t, h) => {
  const metricsOf = async () =>
    (await h.runtime.status()).flatMap(({ actors }) => actors).find(({ address }) => address === b)
  await h.start(a)
  await h.start(b, 'trouble')
  await play(h, a, { do: 'ask', to: b, type: 'count', timeoutMs, tag: 'once' })
  await h.until('the actor replies', () => linesOf(h, a, 'outcome').length === 1)
  const { turns } = await metricsOf()
  await h.pause({ thread: b })
  await h.until('the counters have arrived', async () => (await metricsOf()).turns === turns)
  t.equal((await metricsOf()).mailbox, unknownCount)
})

testWithWatchdog('a thread can be paused while idle or busy, and is not treated as hung', async (t, h, exceedLimit) => {
  await h.start(a)
  await h.start(b, 'trouble')
  await h.pause({ thread: b })
  t.hasStrict(
    (await h.runtime.status()).find(({ name }) => name === b),
    { paused: true }
  )
  await play(h, a, { do: 'ask', to: b, type: 'count', timeoutMs, tag: 'idle' })
  await exceedLimit()
  await h.pass(200)
  t.strictSame(linesOf(h, a, 'outcome'), [])
  await h.resume({ thread: b })
  await h.until('the actor replies', () => linesOf(h, a, 'outcome').length === 1)
  const turns = async () => (await h.runtime.status()).find(({ name }) => name === b)?.actors[0]?.turns ?? 0
  const before = await turns()
  void h.runtime.call(misbehaving, timeoutMs, 'hoard', 300)
  await h.until('the actor is busy', async () => (await turns()) > before)
  await h.pause({ thread: b })
  await exceedLimit()
  await h.resume({ thread: b })
  await h.until('the actor replies', async () => (await h.runtime.call(misbehaving, timeoutMs, 'count')).ok)
  t.ok(h.runtime.where.named(b))
})

test('cluster time can be scaled and advanced in small steps, and never runs backwards', async (t, h) => {
  await h.start(a, 'trouble')
  await h.start(b, 'trouble')
  const [startMs, startedMs] = [h.runtime.clock.nowMs(), performance.now()]
  for (const actor of [a, b]) await h.runtime.call(actor as Ref<MisbehavingProtocol>, timeoutMs, 'tick', 1000)
  await h.advance(20_000)
  const tookMs = () => performance.now() - startedMs // The cluster's clock also advances by the real time that passes.
  const ticks = (actor: string) => linesOf(h, actor, 'tick').map(line => line.fields.clusterMs as number)
  for (const actor of [a, b]) {
    t.ok(
      ticks(actor).length >= 10 && ticks(actor).length <= 21 + tookMs() / 1000,
      `the timer fires about once per cluster second (${ticks(actor).length} ticks)`
    )
    const gaps = ticks(actor).map((atMs, i) => atMs - (ticks(actor)[i - 1] ?? startMs))
    t.ok(
      gaps.every(gapMs => gapMs >= 999 && gapMs < 2001 + tookMs()),
      `the timer fires in every step (gaps: ${gaps})`
    )
  }
  const advancedMs = h.runtime.clock.nowMs()
  t.ok(advancedMs >= startMs + 20_000)
  h.runtime.clock.set(0, 1)
  t.ok(h.runtime.clock.nowMs() >= advancedMs)
  await h.runtime.setClockScale(60)
  const count = ticks(a).length
  await h.until('six cluster seconds pass at 60 times real time', () => ticks(a).length >= count + 6)
  await t.rejects(h.runtime.setClockScale(61), /at most 60/)
  t.strictSame(
    ticks(a),
    [...ticks(a)].sort((x, y) => x - y)
  )
  await h.pause({ actor: b })
  await h.advance(2000)
  await h.resume({ actor: b })
  await h.pause({ thread: b })
  await h.advance(2000)
  await h.resume({ thread: b })
  void h.runtime.call(b as Ref<MisbehavingProtocol>, timeoutMs, 'hoard', 300)
  await h.pass(50)
  const advancing = h.advance(2000)
  await h.pass(10)
  await h.pause({ thread: b })
  await advancing
  await h.resume({ thread: b })
  // The clock must not wait for a thread that is paused between receiving the request and replying.
  t.pass('a pause does not block the clock, even if it begins during an advance')
})

test('a step of the clock waits for the messages that its timers cause', async (t, h) => {
  await h.start(a, 'trouble')
  await h.start(b, 'trouble')
  await h.runtime.call(a as Ref<MisbehavingProtocol>, timeoutMs, 'heartbeat', b)
  await h.advance(205_000)
  const stepsDuring = linesOf(h, a, 'heartbeat').map(({ fields }) =>
    Math.abs(Math.round((fields.advancedMs as number) / 10_000))
  )
  t.strictSame(stepsDuring, Array(20).fill(0))
})

test('a timer fires on time after an advance that ended shortly before it', async (t, h) => {
  await h.start(a, 'trouble')
  await h.runtime.call(a as Ref<MisbehavingProtocol>, timeoutMs, 'tick', 3_600_000)
  await h.advance(3_599_700)
  await h.until('the timer fires', () => linesOf(h, a, 'tick').length > 0)
  t.equal(linesOf(h, a, 'tick').length, 1)
})

test('an advance times out a request across a cut, and delivers one across a slow link', async (t, h) => {
  const hourMs = 3_600_000
  const outcomeOf = async (tag: string) => {
    await h.until(`the ${tag} request ends`, () => linesOf(h, a, 'outcome').some(line => line.fields.tag === tag))
    return linesOf(h, a, 'outcome').at(-1).fields.code
  }
  await h.start(a)
  await h.start(b)
  await playAndFlush(h, a, b)
  await h.runtime.setFaults({ ...noFaults, cut: ['m1>m2'] })
  await play(h, a, { do: 'ask', to: b, type: 'echo', timeoutMs: 100_000, tag: 'cut' })
  await h.advance(150_000)
  t.equal(await outcomeOf('cut'), 'timeout')
  // One jump of the time of day would be longer than both the delay and the timeout.
  await h.runtime.setFaults({ ...noFaults, slowMs: { 'm1>m2': 70_000 } })
  await play(h, a, { do: 'ask', to: b, type: 'echo', timeoutMs: 140_000, tag: 'slow' })
  await h.advance(100 * hourMs)
  t.equal(await outcomeOf('slow'), undefined)
})

test('an advance does not shorten the timeout of a call from outside', async (t, h) => {
  await h.start(b, 'trouble')
  await h.pause({ thread: b })
  const reply = h.runtime.call(misbehaving, timeoutMs, 'count')
  await h.advance(10 * timeoutMs)
  await h.resume({ thread: b })
  t.hasStrict(await reply, { ok: true })
})

test('a cut link drops datagrams in one direction, and a slow link delays them in order', async (t, h) => {
  await h.start(a)
  await h.start(b)
  const faults = (changed: Partial<NetworkFaults>) =>
    h.runtime.setFaults({ ...noFaults, sendsDatagrams: true, ...changed })
  await playAndFlush(h, a, b)
  await faults({ cut: ['m1>m2'] })
  await play(h, a, { do: 'tell', to: b, text: 'lost' }, { do: 'ask', to: b, type: 'echo', timeoutMs: 50, tag: 'cut' })
  await h.until('the ask times out', () => linesOf(h, a, 'outcome').some(line => line.fields.tag === 'cut'))
  t.hasStrict(linesOf(h, a, 'outcome').at(-1), { fields: { code: 'timeout', definite: false } })
  await play(h, b, { do: 'tell', to: a, text: 'the other way' })
  await h.until('the message arrives', () => loggedTexts(h, a).length === 1)
  await h.pause({ thread: a })
  await faults({ slowMs: { 'm1>m2': 100 } })
  await h.resume({ thread: a })
  await h.until('the sender has resumed', async () => (await h.ask(a, 'echo', 'x')).ok)
  const atMs = performance.now()
  await play(h, a, { do: 'tell', to: b, text: 'n#', times: 40 })
  await faults({})
  await play(h, a, { do: 'tell', to: b, text: 'last' })
  await h.until('all messages arrive', () => loggedTexts(h, b).length === 41)
  t.ok(performance.now() - atMs >= 99, 'the messages are delayed')
  t.strictSame(loggedTexts(h, b), [...Array.from({ length: 40 }, (_, i) => `n${i}`), 'last'])
  await h.start('m2/late')
  await faults({ cut: ['m2>m1', 'm1>m2'] })
  await h.start('m2/later')
  t.hasStrict(
    await h.ask('m2/later', 'play', [{ do: 'tell', to: a, text: 'lost' }]),
    { ok: true },
    'a thread that starts later also applies the cut'
  )
  await playAndFlush(h, 'm2/later', 'm2/late', { do: 'tell', to: a, text: 'lost' })
  t.equal(loggedTexts(h, a).length, 1)
})

test('machines that share a thread have separate links and clocks, and healing a link releases its delayed messages', async (t, h) => {
  for (const address of [a, b, 'm3/c']) await h.start(address, 'puppet', {}, 'root/shared')
  await h.setLinks({ 'm1>m2': { cut: true } })
  await playAndFlush(h, a, 'm3/c', { do: 'tell', to: b, text: 'lost' })
  await h.setLinks({ 'm1>m2': { delayMs: 3_600_000 } })
  await playAndFlush(h, a, 'm3/c', { do: 'tell', to: b, text: 'late' })
  t.strictSame(loggedTexts(h, b), [])
  await h.setLinks({})
  await playAndFlush(h, a, b, { do: 'tell', to: b, text: 'last' })
  t.strictSame(loggedTexts(h, b), ['late', 'last'])
  await h.setClocks({ m1: { skewMs: 3_600_000 } })
  t.strictSame([await hoursAhead(h, a, 'm3/c'), await hoursAhead(h, b, 'm3/c')], [1, 0])
})

// Timers of actors in the main thread would keep the process alive.
test('stopping the runtime fails pending calls and stops all actors, including those in the main thread', async (t, h) => {
  const timers = (): number => process.getActiveResourcesInfo().filter(kind => kind === 'Timeout').length
  await h.start(b, 'trouble')
  await h.start(a, 'trouble', undefined, 'root/main')
  const before = timers()
  await h.runtime.call(a as Ref<MisbehavingProtocol>, timeoutMs, 'pester', b)
  const waiting = h.runtime.call(misbehaving, timeoutMs, 'hang')
  await h.runtime.stop()
  t.notOk((await waiting).ok)
  t.hasStrict(
    await h.runtime.call(misbehaving, 2 * timeoutMs, 'count'), // A later deadline needs a new timer.
    { ok: false, error: { code: 'unreachable' } },
    'calls after the stop fail too'
  )
  for (let turn = 0; turn < 200; turn++) {
    await new Promise(resolve => setImmediate(resolve))
    if (timers() <= before) continue
    t.fail('no timer should remain after the stop')
    return
  }
})
