// Runs one seed of a whole simulated cluster for the mutation tests.

import { find } from '../../actors/catalog.js'
import { supervisorOf } from '../../actors/supervisor.js'
import { apiserversOf, RuleCounter, ruleCounterAddress } from '../../lib/faults/index.js'
import { clusterActors } from '../../lib/hosts/simulator/node/cluster-seed.js'
import type { ApiRule } from '../../lib/kubernetes/apiserver/index.js'
import { type AnyActor, ask, type Flow, sleep } from '../../lib/runtime/actor/index.js'
import {
  type ClusterActors,
  type ClusterRunConfig,
  runSeedRequest
} from '../../lib/tools/sim-command/workloads/index.js'
import type { RunnerResult } from './workloads.js'

export interface ClusterPlan extends ClusterRunConfig {
  /** Delays the events of the controllers' watches of these resources, so that their caches lag behind their writes. */
  readonly lag: { readonly resource: string; readonly delayMs: number }
}

const startMs = 200
const enforceTimeoutMs = 10_000

function* enforce(rule: ApiRule, apiservers: readonly string[]): Flow<void> {
  yield* sleep('monotonic', startMs)
  yield* ask(ruleCounterAddress, enforceTimeoutMs, 'enforce', { rules: [rule], apiservers })
}

function actorsWithLag({ resource, delayMs }: ClusterPlan['lag']): ClusterActors {
  const rule: ApiRule = { id: 'lag', from: ['control-0'], resource, effect: { is: 'watch', how: 'hold', delayMs } }
  const counter = new RuleCounter()
  const enforcer = {
    name: 'enforcer',
    init: (ctx, { apiservers }) => ctx.run(enforce(rule, apiservers)),
    on: {}
  }
  const extraActors = { 'api-rules': counter.actor, enforcer }
  return {
    ...clusterActors,
    supervisor: supervisorOf(name => extraActors[name] ?? find(name)) as AnyActor,
    topology(shape) {
      const machines = clusterActors.topology(shape)
      const args = { apiservers: apiserversOf(machines) }
      const extras = Object.keys(extraActors).map(actor => ({
        address: `root/${actor}`,
        actor,
        args,
        thread: 'root/main'
      }))
      return machines.map(machine =>
        machine.name === 'root' ? { ...machine, children: [...machine.children, ...extras] } : machine
      )
    }
  }
}

export function runSeed(seed: number, { lag, ...plan }: Partial<ClusterPlan>): RunnerResult {
  const cluster = lag === undefined ? clusterActors : actorsWithLag(lag)
  return runSeedRequest({ cluster }, seed, { workload: 'kubernetes', options: { plan: { defines: false, ...plan } } })
}
