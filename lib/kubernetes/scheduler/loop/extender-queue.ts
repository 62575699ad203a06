// Sends requests to the extenders one pod at a time, as upstream does, because an extender's response may depend on
// where the previous pod was placed. Pods that need no extender wait only while this queue is full.

import type { Flow } from '../../../runtime/actor/index.js'
import type { ClientContext } from '../../client/index.js'
import { type Extender, filterPreemptionCandidates, runExtenders } from '../extenders/extender.js'
import type { Scheduler } from '../scheduler.js'
import type { ExtenderNodesRequest, ExtenderVictimsRequest, SchedulingDecision } from '../scheduling-attempt-result.js'

const requestsMax = 1_000

export class ExtenderQueue {
  readonly #ctx: ClientContext
  readonly #core: Scheduler
  readonly #extenders: readonly Extender[]
  readonly #onDecision: (decision: SchedulingDecision) => void
  readonly #requests: (ExtenderNodesRequest | ExtenderVictimsRequest)[] = []
  #isDraining = false

  constructor(
    ctx: ClientContext,
    core: Scheduler,
    extenders: readonly Extender[],
    onDecision: (decision: SchedulingDecision) => void
  ) {
    this.#ctx = ctx
    this.#core = core
    this.#extenders = extenders
    this.#onDecision = onDecision
  }

  get isFull(): boolean {
    return this.#requests.length >= requestsMax
  }

  add(request: ExtenderNodesRequest | ExtenderVictimsRequest): void {
    this.#requests.push(request)
    if (!this.#isDraining) this.#ctx.run(this.#drain())
  }

  *#drain(): Flow<void> {
    this.#isDraining = true
    try {
      for (let request = this.#requests.shift(); request !== undefined; request = this.#requests.shift()) {
        const decision = yield* this.#callExtenders(request)
        // If the pod now needs preemption, its second request goes ahead of the other pods.
        if (decision?.kind === 'whichVictims') this.#requests.unshift(decision)
        else if (decision !== undefined) this.#onDecision(decision)
      }
    } finally {
      this.#isDraining = false
    }
  }

  *#callExtenders(request: ExtenderNodesRequest | ExtenderVictimsRequest): Flow<SchedulingDecision | undefined> {
    if (request.kind === 'whichNode') {
      const nodes = yield* runExtenders(this.#extenders, request.pod, request.nodes)
      return this.#core.handleExtenderNodes(request, nodes, this.#ctx.clusterMs)
    }
    const victims = yield* filterPreemptionCandidates(this.#extenders, request.pod, request.victims.candidates)
    return this.#core.handleExtenderVictims(request, victims, this.#ctx.clusterMs)
  }
}
