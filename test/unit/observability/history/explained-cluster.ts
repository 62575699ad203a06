// A simulated cluster that keeps its history, and answers as `kabuki why` does.

import { answerEffects, answerQuestion, History } from '../../../../lib/observability/history/why/index.js'
import { Cluster } from '../../../simulation/simulated-cluster.js'

export class ExplainedCluster extends Cluster {
  readonly records

  constructor(cluster: object, seed = 1) {
    const records: any[] = []
    super(cluster, seed, record => records.push(record))
    this.records = records
  }

  get components() {
    return this.host.cluster
      .parts()
      .filter(({ state }) => state !== 'not started')
      .map(({ address, role, state, leads, manager }) => ({
        address,
        actor: manager ? 'controller' : role,
        state,
        isLeader: leads === true && manager === undefined
      }))
  }

  why(target: string, namespace?: string, options: { at?: string; all?: boolean } = {}) {
    return this.#ask(answerQuestion, { target, namespace, ...options })
  }

  effects(target: string, options: { namespace?: string; at?: string; all?: boolean } = {}) {
    return this.#ask(answerEffects, { target, ...options })
  }

  #ask(answer, question) {
    const result = answer(new History(this.records), question, {
      components: this.components as never,
      nowMs: this.world.cluster.readAt(this.world.timeline.nowUs),
      cachesOf: address => this.world.threadOf(address)?.dispatcher?.inspect(address)?.caches
    })
    if (!result.ok) throw new Error(result.error)
    return result.answer
  }
}
