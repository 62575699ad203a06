// Applies API fault rules on threads. Their hit counter runs in the main thread while any rule is active.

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

  /** One change after the other: the counter must not be stopped under a rule that has just begun. */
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
