import t from 'tap'
import { storePorts } from '../../../../lib/io/simulated/index.js'
import type { Ref } from '../../../../lib/runtime/actor/index.js'
import { type Injection, InjectionLog, Nemesis, World } from '../../../../lib/runtime/sim/index.js'
import { type LedgerProtocol, ledger } from './durable-ledger-actor.js'

const machines = ['m1', 'm2', 'm3']

function runNemesis(
  seed: number,
  only?: readonly number[],
  keepDown: readonly string[] = []
): { world: World; nemesis: Nemesis; stillDown: readonly string[] } {
  const world = new World({ seed, ports: storePorts })
  for (const machine of machines) world.start(`${machine}/ledger`, ledger)
  const nemesis = new Nemesis(world, {
    seed,
    everyMs: 200,
    durationMsMax: 2000,
    machines: () => machines,
    kindsMin: 4,
    log: new InjectionLog(only)
  })
  nemesis.runFaultPhase(10_000)
  const stillDown = nemesis.heal(keepDown)
  return { world, nemesis, stillDown }
}

const responds = (world: World, machine: string): boolean =>
  world.client.call(`${machine}/ledger` as Ref<LedgerProtocol>, 2000, 'read').ok

/**
 * Returns a strike's number, time, kind and duration. Its targets are left out, because they depend on which actors are
 * still running.
 */
const scheduleOf = ({ number, atMs, kind, lastsMs }: Injection): unknown => ({ number, atMs, kind, lastsMs })

t.test("replaying a subset of a run's faults keeps their original timing", async t => {
  for (let seed = 0; seed < 10; seed++) {
    const fullRun = runNemesis(seed)
    const strikes = fullRun.nemesis.log.injected
    t.ok(strikes.length > 2, `seed ${seed}: ${strikes.length} strikes`)
    const numbers = strikes.map(({ number }) => number)
    t.equal(
      runNemesis(seed, numbers).world.trace.hash,
      fullRun.world.trace.hash,
      'selecting all strikes gives the same trace hash'
    )
    const everyThird = numbers.filter((_, at) => at % 3 === 0)
    const subset = runNemesis(seed, everyThird).nemesis.log.injected
    t.strictSame(
      subset.map(scheduleOf),
      strikes.filter(({ number }) => subset.some(other => other.number === number)).map(scheduleOf)
    )
    t.ok(subset.every(({ number }) => everyThird.includes(number)))
    t.strictSame(runNemesis(seed, []).nemesis.log.injected, [])
  }
})

t.test('a machine that is excluded from healing stays unavailable until the final heal', async t => {
  const kinds = new Set<string>()
  for (let seed = 0; seed < 12; seed++) {
    const { world, nemesis, stillDown } = runNemesis(seed, undefined, ['m2'])
    t.strictSame(stillDown, ['m2'])
    const kind = nemesis.log.injected.at(-1)?.faults[0]?.fault ?? ''
    kinds.add(kind)
    world.run(world.nowMs + 2000)
    if (kind !== 'cut') t.notOk(responds(world, 'm2'), `seed ${seed}: ${kind}`)
    t.ok(responds(world, 'm1') && responds(world, 'm3'), `seed ${seed}: the other machines respond`)
    nemesis.heal()
    world.run(world.nowMs + 2000)
    t.ok(
      machines.every(machine => responds(world, machine)),
      `seed ${seed}: all machines respond`
    )
  }
  t.strictSame(
    [...kinds].sort(),
    ['crashMachine', 'cut', 'pauseMachine'],
    'the excluded machine is crashed, partitioned or paused, depending on the seed'
  )
})

t.test('a machine that is excluded from healing stays up in a run without faults', async t => {
  const { stillDown, world } = runNemesis(3, [], ['m2'])
  t.strictSame(stillDown, [])
  world.run(world.nowMs + 2000)
  t.ok(responds(world, 'm2'))
})
