// Tests that the API keeps its guarantees and the simulated cluster converges while every kind of API fault rule
// affects its clients.

import t from 'tap'
import { find } from '../../../actors/catalog.js'
import { supervisorOf } from '../../../actors/supervisor.js'
import { apiserversOf, RuleCounter, ruleCounterAddress } from '../../../lib/faults/index.js'
import { clusterActors } from '../../../lib/hosts/simulator/node/cluster-seed.js'
import type { ApiRule } from '../../../lib/kubernetes/apiserver/index.js'
import { type Actor, type AnyActor, ask, type Flow, sleep } from '../../../lib/runtime/actor/index.js'
import { type ClusterActors, workloads } from '../../../lib/tools/sim-command/workloads/index.js'
import { skipUnlessLong } from '../../support/long.js'

const skip = skipUnlessLong
const seeds = Number(process.env.RULE_SEEDS ?? 10)
const forMs = 30_000
const roundMs = 2_000

const effects: readonly ApiRule['effect'][] = [
  ...[429, 500, 503, 504].map(code => ({ is: 'fail', code }) as const),
  { is: 'lose', by: 'timeout' },
  { is: 'lose', by: 'reset' },
  { is: 'wait', at: 'before', delayMs: 300 },
  { is: 'wait', at: 'before' },
  { is: 'wait', at: 'after' },
  { is: 'stale', changes: 3 },
  ...(['hold', 'end', 'reset', 'silence', 'expire'] as const).map(how => ({ is: 'watch', how }) as const),
  { is: 'watch', how: 'hold', delayMs: 400 }
]

/**
 * Installs new rules with all effects in every round, for users and for components, until the fault-free period at the
 * end of the run.
 */
function* enforce(counter: RuleCounter, apiservers: readonly string[], seed: number, hits: number[]): Flow<void> {
  yield* sleep('monotonic', roundMs)
  for (let round = 0; (round + 2) * roundMs <= forMs - 10_000; round++) {
    const rules = effects.flatMap((effect, index) =>
      [undefined, 'system:root'].map(user => {
        const share = effect.is === 'stale' ? 1 : effect.is === 'watch' ? 0.08 : 0.03
        return {
          id: `${index} ${round} ${user}`,
          user,
          effect,
          share,
          seed: seed * 10_000 + round * 100 + index * 2 + (user ? 1 : 0)
        }
      })
    )
    yield* ask(ruleCounterAddress, 60_000, 'enforce', { rules, apiservers })
    yield* sleep('monotonic', roundMs)
    for (const [id, count] of Object.entries(counter.counts)) (hits[Number.parseInt(id, 10)] as number) += count.hits
  }
  yield* ask(ruleCounterAddress, 60_000, 'enforce', { rules: [], apiservers })
}

function actorsWithRules(seed: number, hits: number[]): ClusterActors {
  const counter = new RuleCounter()
  const ruleGenerator: Actor<object, { readonly addresses: readonly string[] }, unknown> = {
    name: 'drawer',
    init: (ctx, { addresses }) => ctx.run(enforce(counter, addresses, seed, hits)),
    on: {}
  }
  const extraActors: Readonly<Record<string, unknown>> = { 'api-rules': counter.actor, drawer: ruleGenerator }
  return {
    ...clusterActors,
    supervisor: supervisorOf(name => (extraActors[name] ?? find(name)) as AnyActor) as unknown as AnyActor,
    topology(shape) {
      const machines = clusterActors.topology(shape)
      const addresses = apiserversOf(machines)
      const children = Object.keys(extraActors).map(actor => ({
        address: `root/${actor}`,
        actor,
        args: { addresses },
        thread: 'root/main'
      }))
      return machines.map(machine =>
        machine.name === 'root' ? { ...machine, children: [...machine.children, ...children] } : machine
      )
    }
  }
}

t.test('the API keeps its guarantees under every kind of API fault rule', { skip }, async t => {
  const hits = effects.map(() => 0)
  for (let seed = 1; seed <= seeds; seed++) {
    // Even seeds also inject the workload's usual faults. Odd seeds only kill apiservers, which must not lose the
    // rules.
    const options = seed % 2 === 0 ? { forMs } : { forMs, faults: ['killApiserver'], plan: { thinkMs: 200 } }
    const { result } = workloads.kubernetes.run(seed, actorsWithRules(seed, hits), options)
    t.strictSame(result.violations, [], `seed ${seed} has no violations`)
  }
  for (const [index, effect] of effects.entries())
    t.ok((hits[index] as number) > 0, `${JSON.stringify(effect)} fired ${hits[index]} times`)
})
