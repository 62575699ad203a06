// Decides whether each pod that is new on this node may run, tracks the resources of admitted pods, and preempts pods
// for critical ones.
//
// Admission normally uses the kubelet's own description of the node. If a label or taint that another client set could
// change the verdict, the Node is read from the API first, as upstream does.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { type ApiClient, type ClientContext, isNotFound, resources } from '../../client/index.js'
import type { Gates } from '../../gates/index.js'
import type { Node, Pod } from '../../kinds/index.js'
import { factsOf, type NodeFacts as KnownNode } from '../../scheduler/index.js'
import type { NodePressure } from '../eviction/node-pressure.js'
import { type NodeFacts, newNode } from '../node/status.js'
import type { ResizeRefusal } from '../pods/resize.js'
import {
  forbiddenSysctl,
  foreignness,
  type Judgement,
  judge,
  NodeLoad,
  type Rejection,
  type Seat,
  seatOf,
  shortageText
} from './predicates.js'
import { isCritical, preempted } from './preemption.js'

export interface Verdict {
  readonly rejection?: Rejection
  readonly preempted?: readonly Pod[] // The pods that must be stopped to free resources for the admitted pod.
}

const admitted: Verdict = {}
const retryMs = 1_000 // This delay is in real time, because it waits for the API server to become reachable.
const readForMs = 5_000 // How long a fetched Node is reused, in real time. Pods that select the same label often arrive together.

export class PodAdmission {
  readonly load = new NodeLoad()
  readonly #ctx: ClientContext
  readonly #client: ApiClient
  readonly #name: string
  readonly #own: KnownNode // The node as the kubelet itself describes it, without changes by other clients.
  readonly #pressure: NodePressure
  readonly #gates: Gates
  #read: { readonly node: KnownNode; readonly atMs: number } | undefined

  constructor(ctx: ClientContext, client: ApiClient, facts: NodeFacts, pressure: NodePressure, gates: Gates) {
    this.#gates = gates
    this.#ctx = ctx
    this.#client = client
    this.#name = facts.name
    this.#pressure = pressure
    this.#own = factsOf(newNode(facts, ctx.clusterMs) as Node)
  }

  get #node(): KnownNode {
    return this.#read !== undefined && this.#ctx.nowMs - this.#read.atMs < readForMs ? this.#read.node : this.#own
  }

  resize(pod: Pod): ResizeRefusal | undefined {
    const seat = seatOf(pod)
    const { allocatable } = this.#node
    for (const [resource, requested, capacity] of [
      ['memory', seat.requests.memory, allocatable.memory],
      ['cpu', seat.requests.milliCpu, allocatable.milliCpu]
    ] as const) {
      if (requested <= capacity || this.#gates.has('PodResizeValidator')) continue
      const message = `Node didn't have enough capacity: ${resource}, requested: ${requested}, capacity: ${capacity}`
      return { reason: 'Infeasible', message }
    }
    const old = this.load.remove(pod.metadata.uid ?? '')
    const [shortage] = judge(pod, seat, this.#node, this.load).shortages
    this.load.add(pod, shortage === undefined ? seat : old)
    return shortage && { reason: 'Deferred', message: shortageText(shortage).message }
  }

  /** Returns undefined if the verdict depends on labels or taints of the Node in the API. The caller must then use `ask`. */
  decide(pod: Pod, others: () => readonly Pod[]): Verdict | undefined {
    const seat = seatOf(pod)
    const judgement = judge(pod, seat, this.#node, this.load)
    const { shortages, unfit } = judgement
    const isOpen = shortages.length === 0 && unfit !== undefined && unfit.reason !== 'NodePorts' && foreignness(pod) === undefined
    return isOpen ? undefined : this.#decide(pod, seat, judgement, others)
  }

  *ask(pod: Pod, others: () => readonly Pod[]): Flow<Verdict> {
    for (;;) {
      const found = yield* this.#client.get(resources.nodes, { name: this.#name })
      if (found.ok) this.#read = { node: factsOf(found.value), atMs: this.#ctx.nowMs }
      const seat = seatOf(pod)
      if (found.ok || isNotFound(found)) return this.#decide(pod, seat, judge(pod, seat, this.#node, this.load), others)
      yield* sleep('real', retryMs)
    }
  }

  #decide(pod: Pod, seat: Seat, { shortages, unfit }: Judgement, others: () => readonly Pod[]): Verdict {
    const refused = this.#pressure.refusal(pod, this.#ctx.clusterMs) ?? forbiddenSysctl(pod, this.#gates) ?? foreignness(pod)
    if (refused !== undefined) return { rejection: refused }
    const [shortage] = shortages
    if (shortage === undefined && unfit === undefined) return this.#admit(pod, seat, admitted)
    if (!isCritical(pod)) return { rejection: shortage === undefined ? (unfit as Rejection) : shortageText(shortage) }
    if (unfit !== undefined) return { rejection: unfit }
    const chosen = preempted(pod, others(), shortages)
    if (chosen.ok) return this.#admit(pod, seat, { preempted: chosen.pods })
    const message = `Unexpected error while attempting to recover from admission failure: ${chosen.message}`
    return { rejection: { reason: 'UnexpectedAdmissionError', message } }
  }

  #admit(pod: Pod, seat: Seat, verdict: Verdict): Verdict {
    for (const { metadata } of verdict.preempted ?? []) this.load.remove(metadata.uid ?? '')
    this.load.add(pod, seat)
    return verdict
  }
}
