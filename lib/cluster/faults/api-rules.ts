// Applies API fault rules to a cluster that runs on threads. While any rule is active, an actor in the main thread
// counts the matching requests.

import { setImmediate as nextTurn } from 'node:timers/promises'
import { apiserversOf, type Hits, RuleCounter, ruleCounterAddress } from '../../faults/index.js'
import type { ApiRule } from '../../kubernetes/apiserver/index.js'
import type { ClusterActors } from '../cluster-info.js'

const answerTimeoutMs = 30_000

export class ApiRules {
  readonly #cluster: ClusterActors
  readonly #counter = new RuleCounter({ countsMissed: true })
  #latest: Promise<void> = Promise.resolve()

  constructor(cluster: ClusterActors) {
    this.#cluster = cluster
  }

  get hits(): Hits {
    return this.#counter.counts
  }

  /** Replaces the active rules. Changes run one at a time, so that the counter is never stopped just after a new rule has started. */
  enforce(rules: readonly ApiRule[]): Promise<void> {
    const enforce = (): Promise<void> => this.#enforce(rules)
    this.#latest = this.#latest.then(enforce, enforce)
    return this.#latest
  }

  async letGo(id: string | undefined): Promise<string> {
    const done = this.#counter.releaseInWords(id)
    await this.#cluster.runtime.call(ruleCounterAddress, answerTimeoutMs, 'release', { id })
    return done
  }

  async #enforce(rules: readonly ApiRule[]): Promise<void> {
    const { runtime, plan } = this.#cluster
    if (runtime.where.of(ruleCounterAddress) === undefined) await runtime.startInMain(ruleCounterAddress, this.#counter.actor)
    await runtime.call(ruleCounterAddress, answerTimeoutMs, 'enforce', { rules, apiservers: apiserversOf(plan.machines) })
    if (rules.length > 0) return
    await runtime.stopActor(ruleCounterAddress, 'no rule is in force')
    while (runtime.where.of(ruleCounterAddress) !== undefined && !this.#cluster.isStopping) await nextTurn()
  }
}
