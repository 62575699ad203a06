import t from 'tap'
import { storePorts } from '../../../lib/io/simulated/index.js'
import type { Ref } from '../../../lib/runtime/actor/index.js'
import { type Injection, InjectionLog, Nemesis, World } from '../../../lib/runtime/sim/index.js'
import { type LedgerProtocol, ledger } from './ledger.js'

const machines = ['m1', 'm2', 'm3']

function raged(
  seed: number,
  only?: readonly number[],
  behind: readonly string[] = []
): { world: World; nemesis: Nemesis; left: readonly string[] } {
  const world = new World({ seed, ports: storePorts })
  for (const machine of machines) world.start(`${machine}/ledger`, ledger)
  const nemesis = new Nemesis(world, {
    seed,
    everyMs: 200,
    lastsMsMax: 2000,
    machines: () => machines,
    kindsMin: 4,
    log: new InjectionLog(only)
  })
  nemesis.rage(10_000)
  const left = nemesis.heal(behind)
  return { world, nemesis, left }
}

const answers = (world: World, machine: string): boolean => world.client.call(`${machine}/ledger` as Ref<LedgerProtocol>, 2000, 'read').ok

/**
 * Returns a strike's number, time, kind and duration. Its targets are left out, because they depend on which actors are
 * still running.
 */
const outside = ({ number, atMs, kind, lastsMs }: Injection): unknown => ({ number, atMs, kind, lastsMs })

t.test('omitting strikes does not change the others, and selecting all of them reproduces the run', async t => {
  for (let seed = 0; seed < 10; seed++) {
    const whole = raged(seed)
    const strikes = whole.nemesis.log.injected
    t.ok(strikes.length > 2, `seed ${seed}: ${strikes.length} strikes`)
    const numbers = strikes.map(({ number }) => number)
    t.equal(raged(seed, numbers).world.trace.hash, whole.world.trace.hash, 'selecting all strikes gives the same trace hash')
    const every = numbers.filter((_, at) => at % 3 === 0)
    const some = raged(seed, every).nemesis.log.injected
    t.strictSame(some.map(outside), strikes.filter(({ number }) => some.some(other => other.number === number)).map(outside))
    t.ok(some.every(({ number }) => every.includes(number)))
    t.strictSame(raged(seed, []).nemesis.log.injected, [])
  }
})

t.test('a machine that is excluded from healing stays unavailable until the final heal', async t => {
  const kinds = new Set<string>()
  for (let seed = 0; seed < 12; seed++) {
    const { world, nemesis, left } = raged(seed, undefined, ['m2'])
    t.strictSame(left, ['m2'])
    const kind = nemesis.log.injected.at(-1)?.faults[0]?.fault ?? ''
    kinds.add(kind)
    world.run(world.nowMs + 2000)
    if (kind !== 'cut') t.notOk(answers(world, 'm2'), `seed ${seed}: ${kind}`)
    t.ok(answers(world, 'm1') && answers(world, 'm3'), `seed ${seed}: the other machines respond`)
    nemesis.heal()
    world.run(world.nowMs + 2000)
    t.ok(
      machines.every(machine => answers(world, machine)),
      `seed ${seed}: all machines respond`
    )
  }
  t.strictSame(
    [...kinds].sort(),
    ['crashMachine', 'cut', 'pauseMachine'],
    'the excluded machine is crashed, partitioned or paused, depending on the seed'
  )
})

t.test('no machine is kept down if all strikes are omitted', async t => {
  const { left, world } = raged(3, [], ['m2'])
  t.strictSame(left, [])
  world.run(world.nowMs + 2000)
  t.ok(answers(world, 'm2'))
})
