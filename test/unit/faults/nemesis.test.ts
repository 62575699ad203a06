// Tests that the nemesis can replay part of its faults, and heal all machines but some.

import t from 'tap'
import { planFaults, variantsOf } from '../../../lib/faults/index.js'
import { Nemesis } from '../../../lib/faults/sim/index.js'
import { storePorts } from '../../../lib/io/simulated/index.js'
import type { Ref } from '../../../lib/runtime/actor/index.js'
import { World } from '../../../lib/runtime/sim/index.js'
import { topLevelSpecOf } from '../../support/top-level-actors.js'
import { type LedgerProtocol, ledger } from '../runtime/sim/durable-ledger-actor.js'

const machines = ['m1', 'm2', 'm3']
const addresses = machines.map(machine => `${machine}/ledger`)

function runNemesis(seed: number, strikes?: readonly number[], keepDown: readonly string[] = []) {
  const world = new World({ seed, ports: storePorts })
  for (const address of addresses) world.start(address, ledger)
  const { faults } = planFaults(seed, {
    variants: variantsOf(['kill', 'pause', 'partition', 'cut', 'slow', 'lose', 'drift', 'skew', 'fill-disk']),
    variantsMin: 4,
    everyMs: 200,
    durationMs: { min: 0, max: 2000 },
    forMs: 10_000
  })
  const nemesis = new Nemesis(world, { seed, spec: topLevelSpecOf(addresses), strikes })
  nemesis.run(faults, 10_000)
  const stillDown = nemesis.heal(keepDown)
  world.restart(() => true)
  return { world, nemesis, stillDown }
}

const responds = (world: World, machine: string): boolean =>
  world.client.call(`${machine}/ledger` as Ref<LedgerProtocol>, 2000, 'read').ok

t.test("replaying a subset of a run's faults keeps their timing and targets", async t => {
  for (let seed = 0; seed < 10; seed++) {
    const fullRun = runNemesis(seed)
    const strikes = fullRun.nemesis.strikes
    t.ok(strikes.length > 2, `seed ${seed}: ${strikes.length} strikes`)
    const numbers = strikes.map(({ number }) => number)
    t.equal(
      runNemesis(seed, numbers).world.trace.hash,
      fullRun.world.trace.hash,
      'selecting all strikes gives the same trace hash'
    )
    const everyThird = numbers.filter((_, at) => at % 3 === 0)
    const subset = runNemesis(seed, everyThird).nemesis.strikes
    t.strictSame(
      subset,
      strikes.filter(({ number }) => subset.some(other => other.number === number))
    )
    t.ok(subset.every(({ number }) => everyThird.includes(number)))
    t.strictSame(runNemesis(seed, []).nemesis.strikes, [])
  }
})

t.test('a machine that is excluded from healing stays unavailable until the final heal', async t => {
  const kinds = new Set<string>()
  for (let seed = 0; seed < 12; seed++) {
    const { world, nemesis, stillDown } = runNemesis(seed, undefined, ['m2'])
    t.strictSame(stillDown, ['m2'])
    const kind = nemesis.strikes.at(-1)?.fault.action ?? ''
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
    ['cut', 'kill', 'pause'],
    'the excluded machine is crashed, partitioned or paused, depending on the seed'
  )
})

t.test('a machine that is excluded from healing stays up in a run without faults', async t => {
  const { stillDown, world } = runNemesis(3, [], ['m2'])
  t.strictSame(stillDown, [])
  world.run(world.nowMs + 2000)
  t.ok(responds(world, 'm2'))
})

t.test('faults of one kind on one target do not add up, and end when the first of them is due to', async t => {
  const world = new World({ seed: 1, ports: storePorts })
  world.start('m1/ledger', ledger)
  const nemesis = new Nemesis(world, { seed: 1, spec: topLevelSpecOf(['m1/ledger']) })
  const variant = { action: 'drift', options: { rate: 1.2 } } as const
  const rates = []
  for (const atMs of [150, 250, 350]) world.at(atMs, () => rates.push(world.clockSettings.m1?.rate))
  nemesis.run(
    [100, 200].map(atMs => ({ atMs, variant, durationMs: 200, seed: 1 })),
    500
  )
  t.strictSame(rates, [1.2, 1.2, undefined])
})
