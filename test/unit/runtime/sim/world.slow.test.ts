import t from 'tap'
import { planFaults, variantsOf } from '../../../../lib/faults/index.js'
import { Nemesis } from '../../../../lib/faults/sim/index.js'
import { storePorts } from '../../../../lib/io/simulated/index.js'
import { ask, type Flow, type Ref, sleep } from '../../../../lib/runtime/actor/index.js'
import { SimVolume, World } from '../../../../lib/runtime/sim/index.js'
import { isLong } from '../../../support/long.js'
import { topLevelSpecOf } from '../../../support/top-level-actors.js'
import { type PuppetRef, testActors } from '../actor/test-actors.js'
import { type LedgerProtocol, ledger } from './durable-ledger-actor.js'

const seeds = Array.from({ length: isLong ? 20 : 6 }, (_, seed) => seed)
const ledgers = ['m1/ledger', 'm2/ledger', 'm3/ledger'] as Ref<LedgerProtocol>[]
const failureDetectionUs = 15_000_000
const faultNames = ['kill', 'pause', 'cut', 'lose', 'reorder', 'drift', 'jump', 'slow-disk', 'fill-disk', 'fail-disk']
const puppet = testActors.puppet as NonNullable<(typeof testActors)[string]>

interface LedgerWrite {
  readonly to: Ref<LedgerProtocol>
  readonly number: number
}

/** Runs three ledgers under random faults. Each has a writer on another machine. */
function runWithFaults(seed: number): {
  world: World
  nemesis: Nemesis
  acked: LedgerWrite[]
  rejected: LedgerWrite[]
  attempts: number
} {
  const world = new World({ seed, ports: storePorts })
  for (const address of ledgers) world.start(address, ledger)
  const acked: LedgerWrite[] = []
  const rejected: LedgerWrite[] = []
  let attempts = 0
  ledgers.forEach((_, i) => {
    const client = world.newClient(`m${i + 1}/writer`)
    const to = ledgers[(i + 1) % ledgers.length] as Ref<LedgerProtocol>
    client.run(function* (): Flow<void> {
      for (;;) {
        const number = ++attempts
        const result = yield* ask(to, 500, 'add', number)
        if (result.ok) acked.push({ to, number })
        else if (result.error.definite) rejected.push({ to, number })
        yield* sleep('monotonic', 5)
      }
    })
  })
  const { faults } = planFaults(seed + 1000, {
    variants: variantsOf(faultNames),
    everyMs: 300,
    durationMs: { min: 0, max: 2000 },
    forMs: 10_000
  })
  const nemesis = new Nemesis(world, { seed, spec: topLevelSpecOf(ledgers) })
  nemesis.run(faults, 10_000)
  nemesis.heal()
  world.restart(() => true)
  world.run(world.nowMs + 3000)
  return { world, nemesis, acked, rejected, attempts }
}

t.test('the same seed gives the same run', async t => {
  const hashes = new Set<string>()
  for (const seed of seeds) {
    const first = runWithFaults(seed).world
    const second = runWithFaults(seed).world
    t.equal(first.trace.hash, second.trace.hash, `seed ${seed}`)
    t.equal(first.timeline.eventCount, second.timeline.eventCount)
    hashes.add(first.trace.hash)
  }
  t.equal(hashes.size, seeds.length, 'different seeds give different runs')
})

t.test(
  'under random faults, acknowledged writes are kept, rejected writes are not, and all storage actors recover',
  async t => {
    let acknowledged = 0
    let recoveries = 0
    const faults = new Set<string>()
    for (const seed of seeds) {
      const { world, nemesis, acked, rejected } = runWithFaults(seed)
      t.ok(nemesis.strikes.length > 0, 'at least one fault was injected')
      for (const { kind } of nemesis.strikes) faults.add(kind)
      // Copy the lists, because the writers keep running during the reads.
      const [ackedWrites, rejectedWrites] = [[...acked], [...rejected]]
      for (const address of ledgers) {
        const read = world.client.call(address, 5000, 'read')
        if (!read.ok) {
          t.fail(`${address} of seed ${seed} does not respond: ${read.error.detail}`)
          continue
        }
        const stored = new Set(read.value)
        const numbersIn = (list: LedgerWrite[]): number[] =>
          list.filter(({ to }) => to === address).map(({ number }) => number)
        t.strictSame(
          numbersIn(ackedWrites).filter(number => !stored.has(number)),
          [],
          `seed ${seed} ${address}: no acknowledged write is lost`
        )
        t.strictSame(
          numbersIn(rejectedWrites).filter(number => stored.has(number)),
          [],
          `seed ${seed} ${address}: no rejected write is stored`
        )
        acknowledged += numbersIn(ackedWrites).length
      }
      recoveries += world.count('recovered')
    }
    t.ok(acknowledged > 1000, `more than 1,000 writes were acknowledged (got ${acknowledged})`)
    t.ok(recoveries > 5 * seeds.length, `${recoveries} recoveries`)
    for (const fault of faultNames) t.ok(faults.has(fault), `${fault} was among the faults`)
  }
)

t.test('machine clocks differ, and timers follow them', async t => {
  const world = new World({ seed: 5, ports: storePorts })
  world.start('m1/a', puppet)
  world.start('m2/a', puppet)
  world.run(100)
  t.not(world.machine('m1').real.readAt(0), world.machine('m2').real.readAt(0))
  const fired: number[] = []
  world.onLog(({ event, atUs }) => void (event === 'fired' && fired.push(atUs)))
  world.setClocks({ m1: { rate: 2 } })
  const startUs = world.timeline.nowUs
  world.client.call('m1/a' as PuppetRef, 1000, 'play', [{ do: 'timer', name: 'a', clock: 'monotonic', delayMs: 1000 }])
  world.client.call('m2/a' as PuppetRef, 1000, 'play', [{ do: 'timer', name: 'a', clock: 'monotonic', delayMs: 1000 }])
  world.run(world.nowMs + 2000)
  t.strictSame(
    fired.map(us => Math.round((us - startUs) / 100_000)),
    [5, 10],
    'a timer on a clock that runs twice as fast fires in half the time'
  )
})

t.test('a crash behind a partition is reported when the partition heals, or after the detection timeout', async t => {
  for (const heals of [true, false]) {
    const world = new World({ seed: 3, ports: storePorts })
    world.start('m1/a', puppet)
    world.start('m2/b', puppet)
    const down: number[] = []
    world.onLog(({ event, atUs }) => void (event === 'down' && down.push(atUs)))
    world.client.call('m1/a' as PuppetRef, 1000, 'play', [{ do: 'monitor', actor: 'm2/b' }])
    world.run(world.nowMs + 100)
    world.network.setConditions({ 'm2>m1': { cut: true } })
    world.killMachine('m2', false)
    const diedUs = world.timeline.nowUs
    world.run(world.nowMs + 5000)
    t.strictSame(down, [], 'the crash is not detected yet')
    if (heals) world.network.setConditions({})
    world.run(world.nowMs + 20_000)
    t.equal(down.length, 1)
    const afterUs = (down[0] as number) - diedUs
    if (heals)
      t.ok(afterUs > 5_000_000 && afterUs < 5_100_000, `the crash is reported right after the heal (${afterUs} µs)`)
    else
      t.ok(
        afterUs >= failureDetectionUs && afterUs < failureDetectionUs + 100_000,
        `the crash is reported after the detection timeout (${afterUs} µs)`
      )
  }
})

t.test('a one-way partition drops messages in that direction, but only delays a signal to stop an actor', async t => {
  const world = new World({ seed: 4, ports: storePorts })
  world.start('m1/a', puppet)
  world.start('m2/b', puppet)
  world.run(100)
  world.network.setConditions({ 'm1>m2': { cut: true } }, 'datagrams')
  const notes: unknown[] = []
  world.onLog(({ event, fields }) => void (event === 'note' && notes.push(fields.text)))
  const play = (sender: string, to: string): unknown =>
    world.client.call(sender as PuppetRef, 1000, 'play', [{ do: 'tell', to, text: `${sender} to ${to}` }])
  play('m1/a', 'm2/b')
  play('m2/b', 'm1/a')
  world.client.call('m1/a' as PuppetRef, 1000, 'play', [{ do: 'stopActor', actor: 'm2/b', reason: 'x' }])
  world.run(world.nowMs + 1000)
  t.strictSame(notes, ['m2/b to m1/a'])
  t.ok(world.isRunning('m2/b'), 'the stop has not arrived')
  world.network.setConditions({})
  world.run(world.nowMs + 1000)
  t.notOk(world.isRunning('m2/b'), 'the stop arrives after the heal')
  t.equal(world.count('network: lost'), 1)
})

t.test('the `lose`, `duplicate` and `reorder` faults each have their intended effect on messages', async t => {
  const count = 2000
  for (const fault of ['lose', 'duplicate', 'reorder'] as const) {
    const world = new World({ seed: 6, ports: storePorts })
    world.start('m1/a', puppet)
    world.start('m2/b', puppet)
    world.run(100)
    world.network.setConditions({ 'm1>m2': { [fault === 'lose' ? 'loss' : fault]: 0.1 } }, 'datagrams')
    const notes: number[] = []
    world.onLog(({ event, fields }) => void (event === 'note' && notes.push(Number(fields.text))))
    for (let i = 0; i < count; i += 100) {
      const actions = Array.from({ length: 100 }, (_, n) => ({ do: 'tell', to: 'm2/b', text: String(i + n) }) as const)
      world.client.call('m1/a' as PuppetRef, 1000, 'play', actions)
    }
    world.run(world.nowMs + 1000)
    const distinct = new Set(notes).size
    const inOrder = notes.every((n, i) => i === 0 || n >= (notes[i - 1] as number))
    const between = (n: number, low: number, high: number): boolean => n > low * count && n < high * count
    if (fault === 'lose') t.ok(between(distinct, 0.85, 0.95) && notes.length === distinct && inOrder)
    if (fault === 'duplicate') t.ok(distinct === count && between(notes.length, 1.05, 1.15))
    if (fault === 'reorder') t.ok(distinct === count && notes.length === count && !inOrder)
  }
})

t.test('a power loss keeps synced data and an arbitrary part of unsynced data', async t => {
  const kinds = new Set<string>()
  for (const seed of Array.from({ length: 200 }, (_, i) => i)) {
    let state = seed
    const random = (): number => {
      state = (state * 1103515245 + 12345) % 2147483648
      return state / 2147483648
    }
    const volume = new SimVolume(random, () => {})
    volume.append(new Uint8Array(700).fill(1), 0)()
    const durable = volume.append(new Uint8Array(3000).fill(2), 0)
    volume.crash(true, seed % 4 === 0)
    if (durable()) t.fail('a save was acknowledged after the crash')
    const bytes = volume.segment(1) ?? new Uint8Array()
    if (!bytes.subarray(0, 700).every(byte => byte === 1)) t.fail(`seed ${seed} lost synced data`)
    const rest = [...bytes.subarray(700)]
    const last = rest.lastIndexOf(2)
    if (last < 0) kinds.add('nothing')
    else if (last === 2999 && !rest.slice(0, 3000).includes(0)) kinds.add('all')
    else kinds.add(rest.slice(0, last).includes(0) ? 'holes' : 'prefix')
  }
  t.strictSame(
    [...kinds].sort().filter(kind => kind !== 'all'),
    ['holes', 'nothing', 'prefix']
  )
})

t.test('a sent message is frozen, and its byte arrays are copied', async t => {
  const world = new World({ seed: 8, ports: storePorts })
  const sent = { list: [1], bytes: new Uint8Array([1]) }
  let received: typeof sent | undefined
  world.start('m1/a', {
    name: 'a',
    init: () => null,
    on: {
      take(_ctx: unknown, _state: unknown, body: typeof sent) {
        received = body
      }
    }
  })
  world.client.tell('m1/a' as Ref<{ take(body: typeof sent): void }>, 'take', sent)
  world.run(100)
  t.strictSame(received, sent)
  t.throws(() => sent.list.push(2))
  t.throws(() => received?.list.push(2))
  sent.bytes[0] = 9
  t.equal(received?.bytes[0], 1)
})

t.test('with a wire codec, sent messages are frozen in only a fraction of the seeds', async t => {
  const wireCopy = (body: unknown): unknown => body
  const freezing = Array.from(
    { length: 300 },
    (_, seed) => new World({ seed, ports: storePorts, messagePassing: { wireCopy } }).freezesMessages
  ).filter(Boolean).length
  t.ok(freezing > 45 && freezing < 150, `between 45 and 150 of 300 seeds freeze messages (got ${freezing})`)
  for (const freezeShare of [0, 1]) {
    const world = new World({ seed: 8, ports: storePorts, messagePassing: { wireCopy, wireCopyShare: 0, freezeShare } })
    const sent = { list: [1] }
    world.start('m1/a', { name: 'a', init: () => null, on: { take: () => undefined } })
    world.client.tell('m1/a' as Ref<{ take(body: typeof sent): void }>, 'take', sent)
    world.run(100)
    t.equal(Object.isFrozen(sent.list), freezeShare === 1)
  }
})

t.test('a parent actor is notified when its child fails to start', async t => {
  const world = new World({ seed: 10, ports: storePorts, startUsMin: 20_000 })
  world.start('root/parent', puppet)
  const reported: unknown[] = []
  world.onLog(({ event, fields }) => void (event === 'down' && reported.push(fields)))
  const parent = 'root/parent' as PuppetRef
  const spawn = (): unknown =>
    world.client.call(parent, 1000, 'play', [{ do: 'spawn', name: 'm1/x', actor: 'puppet', thread: 'm1/x' }])
  const startCount = (): number => world.count('started')
  spawn()
  world.killThread('m1/x')
  world.run(world.nowMs + 100)
  t.hasStrict(reported, [{ actor: 'm1/x', reason: 'killed' }])
  world.killMachine('m1', true)
  spawn()
  world.run(world.nowMs + 100)
  t.hasStrict(reported[1], { actor: 'm1/x', reason: 'machine down' })
  t.equal(startCount(), 1, 'only the parent has started')
  world.restartMachine('m1')
  spawn()
  world.run(world.nowMs + 100)
  t.equal(startCount(), 2)
  t.ok(world.isRunning('m1/x'))
  world.client.call(parent, 1000, 'play', [{ do: 'spawn', name: 'm1/y', actor: 'puppet', thread: 'm2/y' }])
  world.run(world.nowMs + 100)
  t.match(reported[2], { actor: 'm1/y', reason: /not a thread of its machine/ })
})

t.test('two actors that keep each other busy do not stop time', async t => {
  const world = new World({ seed: 9, ports: storePorts })
  const busy = {
    name: 'busy',
    init: () => null,
    on: { ping: (ctx: { tell: (...x: string[]) => void; from: string }) => ctx.tell(ctx.from, 'ping') }
  }
  world.start(
    'm1/a',
    { ...busy, settled: (ctx: { tell: (...x: string[]) => void }) => ctx.tell('m1/b', 'ping') },
    undefined,
    'm1/t'
  )
  world.start('m1/b', busy, undefined, 'm1/t')
  world.start('m2/c', puppet)
  world.run(50)
  t.hasStrict(world.client.call('m2/c' as PuppetRef, 1000, 'echo', 'x'), { ok: true })
})
