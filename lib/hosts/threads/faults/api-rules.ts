// Applies API fault rules to a cluster that runs on threads. While any rule is active, an actor in the main thread
// counts the matching requests.

import { setImmediate as nextTurn } from 'node:timers/promises'
import { apiserversOf, type FaultHitCounts, RuleCounter, ruleCounterAddress } from '../../../faults/index.js'
import type { ApiRule } from '../../../kubernetes/apiserver/index.js'
import type { ClusterActors } from '../read-only-cluster-views.js'

const replyTimeoutMs = 30_000

export class ApiRules {
  readonly #cluster: ClusterActors
  readonly #counter = new RuleCounter({ countsMissed: true })
  #lastChange: Promise<void> = Promise.resolve()

  constructor(cluster: ClusterActors) {
    this.#cluster = cluster
  }

  get hits(): FaultHitCounts {
    return this.#counter.counts
  }

  /**
   * Replaces the active rules. Changes run one at a time, so that the counter is never stopped just after a new rule
   * has started.
   */
  enforce(rules: readonly ApiRule[]): Promise<void> {
    const enforce = (): Promise<void> => this.#enforce(rules)
    this.#lastChange = this.#lastChange.then(enforce, enforce)
    return this.#lastChange
  }

  async release(id: string | undefined): Promise<string> {
    const message = this.#counter.describeRelease(id)
    await this.#cluster.runtime.call(ruleCounterAddress, replyTimeoutMs, 'release', { id })
    return message
  }

  async #enforce(rules: readonly ApiRule[]): Promise<void> {
    const { runtime, topology } = this.#cluster
    if (runtime.where.of(ruleCounterAddress) === undefined)
      await runtime.startInMain(ruleCounterAddress, this.#counter.actor)
    await runtime.call(ruleCounterAddress, replyTimeoutMs, 'enforce', {
      rules,
      apiservers: apiserversOf(topology.machines)
    })
    if (rules.length > 0) return
    await runtime.stopActor(ruleCounterAddress, 'no rule is in force')
    while (runtime.where.of(ruleCounterAddress) !== undefined && !this.#cluster.isStopping) await nextTurn()
  }
}
