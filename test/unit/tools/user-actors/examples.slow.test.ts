// Tests the examples of `kabuki/actors`: a seed finds each bug, and each fixed version makes progress and passes under
// the same faults.

import t from 'tap'
import { supervisorOf } from '../../../../actors/supervisor.js'
import { loadSystem, simulate } from '../../../../lib/tools/user-actors/index.js'
import { compile, importCompiled } from '../../../../lib/tools/user-actors/node/index.js'
import { command, runNode } from '../../../e2e/cli-cluster-harness.js'
import { skipUnlessLong } from '../../../support/long.js'

const findingSeedsMax = 36
/** The long tests of the guided search run a hundred seeds of each fixed example. */
const passingSeeds = 3

/** `work` names the actor, and the field of its published facts, that measure the example's progress. */
const examples = [
  { name: 'lock', broken: 'always: every write adds one', work: ['storage/counter', 'writes'] },
  { name: 'failover', broken: 'reads and writes are linearizable', work: ['ann/client', 'served'] },
  { name: 'commit', broken: 'always: no money is lost', work: ['west/bank', 'balance'] }
] as const

const fileOf = (name: string): string => `examples/actors/${name}.ts`
const load = async (name: string) => loadSystem(await importCompiled(compile(fileOf(name))))
const seedsTo = (last: number): number[] => Array.from({ length: last }, (_, index) => index + 1)

for (const { name, broken, work } of examples) {
  t.test(`${name} passes without faults, and fails repeatably in an early seed`, async t => {
    const system = await load(name)
    const { failure, unknown } = simulate(system, supervisorOf, 1, { faults: [] }).verdict
    t.strictSame([failure, unknown], [undefined, undefined])
    const failureOf = (seed: number) => simulate(system, supervisorOf, seed).verdict.failure
    const seed = seedsTo(findingSeedsMax).find(failureOf)
    const found = seed === undefined ? undefined : failureOf(seed)
    t.equal(found?.guarantee, broken)
    t.strictSame(seed && failureOf(seed), found, 'the seed fails in the same way again')
  })

  t.test(`${name}-mended passes ${passingSeeds} seeds, and makes progress during faults`, async t => {
    const system = await load(`${name}-mended`)
    t.strictSame(system.faults, (await load(name)).faults)
    const runSeed = (seed: number, faults?: readonly string[]) => {
      let done = 0
      const record = record => {
        if (record.what === 'actor' && record.address === work[0] && record.atUs <= system.forMs * 1000)
          done = record.facts[work[1]] ?? done
      }
      const { failure, unknown } = simulate(system, supervisorOf, seed, { faults, observer: { record } }).verdict
      return { seed, done, fault: failure?.guarantee ?? unknown }
    }
    const runs = seedsTo(passingSeeds).map(seed => runSeed(seed))
    t.strictSame(
      runs.filter(({ fault }) => fault !== undefined),
      []
    )
    const share = runs.reduce((sum, { done }) => sum + done, 0) / runs.length / runSeed(1, []).done
    t.ok(
      share > 0.25 && share < 1,
      `faults reduce progress but do not stop it (${Math.round(share * 100)} % of a run without faults)`
    )
  })
}

t.test(`raft passes without faults, and raft-fixed passes ${passingSeeds} seeds`, async t => {
  t.strictSame(simulate(await load('raft'), supervisorOf, 1, { faults: [] }).verdict, { operations: 0 })
  const fixed = await load('raft-fixed')
  const verdicts = seedsTo(passingSeeds).map(seed => simulate(fixed, supervisorOf, seed).verdict)
  t.strictSame(
    verdicts.filter(({ failure, unknown }) => (failure ?? unknown) !== undefined),
    []
  )
})

t.test(
  'the lock, failover and commit examples pass on worker threads without faults',
  { skip: skipUnlessLong },
  async t => {
    for (const name of examples.flatMap(({ name }) => [name, `${name}-mended`])) {
      const { code, stdout } = await runNode([command, 'run', fileOf(name), '--for', '1s'])
      t.equal(code, 0, name, { stdout: stdout.slice(-2_000) })
    }
  }
)
