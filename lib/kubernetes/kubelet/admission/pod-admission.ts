// Decides whether each pod that is new on this node may run, tracks the resources of admitted pods, and preempts pods
// for critical ones.
//
// Admission normally uses the kubelet's own description of the node. If a label or taint that another client set could
// change the verdict, the Node is read from the API first, as upstream does.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { type ApiClient, type ClientContext, isNotFound, resources } from '../../client/index.js'
import type { Gates } from '../../feature-gates/index.js'
import type { Node, Pod } from '../../kinds/index.js'
import { type NodeFacts as KnownNode, nodeFactsOf } from '../../scheduler/index.js'
import type { NodePressure } from '../eviction/node-pressure.js'
import { type KubeletNodeConfig, newNode } from '../node/build-node-status-and-lease.js'
import type { ResizeRejection } from '../pods/resize.js'
import {
  checkNodeAffinity,
  checkPodFits,
  checkPodOs,
  checkSysctls,
  type FitResult,
  NodeLoad,
  type PodRejection,
  type PodReservation,
  reservationOf,
  shortageRejection
} from './predicates.js'
import { isCritical, selectPodsToPreempt } from './preemption.js'

export interface AdmissionVerdict {
  readonly rejection?: PodRejection
  readonly preempted?: readonly Pod[] // The pods that must be stopped to free resources for the admitted pod.
}

const admitted: AdmissionVerdict = {}
const retryMs = 1_000
// How long a fetched Node is reused. Pods that select the same label often arrive together.
const nodeCacheTtlMs = 5_000

export class PodAdmission {
  readonly load = new NodeLoad()
  readonly #ctx: ClientContext
  readonly #client: ApiClient
  readonly #name: string
  readonly #localNode: KnownNode // The node as the kubelet itself describes it, without changes by other clients.
  readonly #pressure: NodePressure
  readonly #gates: Gates
  #cachedNode: { readonly node: KnownNode; readonly atMs: number } | undefined

  constructor(ctx: ClientContext, client: ApiClient, facts: KubeletNodeConfig, pressure: NodePressure, gates: Gates) {
    this.#gates = gates
    this.#ctx = ctx
    this.#client = client
    this.#name = facts.name
    this.#pressure = pressure
    this.#localNode = nodeFactsOf(newNode(facts, ctx.clusterMs) as Node)
  }

  get #node(): KnownNode {
    return this.#cachedNode !== undefined && this.#ctx.nowMs - this.#cachedNode.atMs < nodeCacheTtlMs
      ? this.#cachedNode.node
      : this.#localNode
  }

  resize(pod: Pod): ResizeRejection | undefined {
    const reservation = reservationOf(pod)
    const { allocatable } = this.#node
    for (const [resource, requested, capacity] of [
      ['memory', reservation.requests.memory, allocatable.memory],
      ['cpu', reservation.requests.milliCpu, allocatable.milliCpu]
    ] as const) {
      if (requested <= capacity || this.#gates.has('PodResizeValidator')) continue
      const message = `Node didn't have enough capacity: ${resource}, requested: ${requested}, capacity: ${capacity}`
      return { reason: 'Infeasible', message }
    }
    const old = this.load.remove(pod.metadata.uid ?? '')
    const [shortage] = checkPodFits(pod, reservation, this.#node, this.load).shortages
    this.load.add(pod, shortage === undefined ? reservation : old)
    return shortage && { reason: 'Deferred', message: shortageRejection(shortage).message }
  }

  /**
   * Returns undefined if the verdict depends on labels or taints of the Node in the API. The caller must then use
   * `fetchNodeAndDecide`.
   */
  decide(pod: Pod, runningPods: () => readonly Pod[]): AdmissionVerdict | undefined {
    const reservation = reservationOf(pod)
    const fit = checkPodFits(pod, reservation, this.#node, this.load)
    const { shortages, predicateFailure } = fit
    const needsFreshNode =
      shortages.length === 0 &&
      predicateFailure !== undefined &&
      predicateFailure.reason !== 'NodePorts' &&
      checkPodOs(pod) === undefined
    return needsFreshNode ? undefined : this.#decide(pod, reservation, fit, runningPods)
  }

  *fetchNodeAndDecide(pod: Pod, runningPods: () => readonly Pod[]): Flow<AdmissionVerdict> {
    for (;;) {
      const found = yield* this.#client.get(resources.nodes, { name: this.#name })
      if (found.ok) this.#cachedNode = { node: nodeFactsOf(found.value), atMs: this.#ctx.nowMs }
      const reservation = reservationOf(pod)
      if (found.ok || isNotFound(found))
        return this.#decide(pod, reservation, checkPodFits(pod, reservation, this.#node, this.load), runningPods)
      yield* sleep('monotonic', retryMs)
    }
  }

  /**
   * Returns the rejections, by UID, of pods from before a restart whose node affinity no longer holds. Upstream admits
   * all pods again at each start, so a label that was removed long ago ends them then.
   */
  *readmit(pods: readonly Pod[]): Flow<ReadonlyMap<string, PodRejection>> {
    const rejections = new Map<string, PodRejection>()
    const doubtful = pods.filter(pod => checkNodeAffinity(pod, this.#localNode) !== undefined)
    if (doubtful.length === 0) return rejections
    const found = yield* this.#client.get(resources.nodes, { name: this.#name })
    if (!found.ok) return rejections
    for (const pod of doubtful) {
      const rejection = checkNodeAffinity(pod, nodeFactsOf(found.value))
      if (rejection !== undefined) rejections.set(pod.metadata.uid ?? '', rejection)
    }
    return rejections
  }

  #decide(
    pod: Pod,
    reservation: PodReservation,
    { shortages, predicateFailure }: FitResult,
    runningPods: () => readonly Pod[]
  ): AdmissionVerdict {
    const rejection =
      this.#pressure.checkAdmission(pod, this.#ctx.clusterMs) ?? checkSysctls(pod, this.#gates) ?? checkPodOs(pod)
    if (rejection !== undefined) return { rejection: rejection }
    const [shortage] = shortages
    if (shortage === undefined && predicateFailure === undefined) return this.#admit(pod, reservation, admitted)
    if (!isCritical(pod))
      return { rejection: shortage === undefined ? (predicateFailure as PodRejection) : shortageRejection(shortage) }
    if (predicateFailure !== undefined) return { rejection: predicateFailure }
    const victims = selectPodsToPreempt(pod, runningPods(), shortages)
    if (victims.ok) return this.#admit(pod, reservation, { preempted: victims.pods })
    const message = `Unexpected error while attempting to recover from admission failure: ${victims.message}`
    return { rejection: { reason: 'UnexpectedAdmissionError', message } }
  }

  #admit(pod: Pod, reservation: PodReservation, verdict: AdmissionVerdict): AdmissionVerdict {
    for (const { metadata } of verdict.preempted ?? []) this.load.remove(metadata.uid ?? '')
    this.load.add(pod, reservation)
    return verdict
  }
}
