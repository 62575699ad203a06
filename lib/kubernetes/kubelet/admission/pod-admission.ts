// Decides whether each pod that is new on this node may run, tracks the resources of admitted pods, and preempts pods
// for critical ones.
//
// As upstream, admission takes the node's labels and taints from the kubelet's watch of its Node, which may lag.

import type { Flow } from '../../../runtime/actor/index.js'
import { resources } from '../../client/index.js'
import type { Node, Pod } from '../../kinds/index.js'
import { type NodeFacts as KnownNode, nodeFactsOf } from '../../scheduler/index.js'
import type { NodePressure } from '../eviction/node-pressure.js'
import { newNode } from '../node/build-node-status-and-lease.js'
import type { NodeHost } from '../pod-worker-dependencies.js'
import type { ResizeRejection } from '../pods/resize.js'
import { usersOfPorts, usersOfResource } from './occupants.js'
import {
  checkNodeAffinity,
  checkPodFits,
  checkPodOs,
  checkSysctls,
  checkTaints,
  NodeLoad,
  type PodRejection,
  type PodReservation,
  reservationOf,
  shortageRejection
} from './predicates.js'
import { isCritical, selectPodsToPreempt } from './preemption.js'

export interface AdmissionVerdict {
  readonly rejection?: PodRejection
  readonly occupants?: readonly Pod[] // The pods that hold the resource or the port that the rejected pod lacks.
  readonly preempted?: readonly Pod[] // The pods that must be stopped to free resources for the admitted pod.
}

const admitted: AdmissionVerdict = {}

type AdmissionHost = Pick<NodeHost, 'ctx' | 'client' | 'facts' | 'gates' | 'nodeCache'>

export class PodAdmission {
  readonly load = new NodeLoad()
  readonly #host: AdmissionHost
  readonly #pressure: NodePressure
  /** The Node as the kubelet would register it. It is used while the cache has none. */
  readonly #localNode: Node
  #known: { readonly node: Node; readonly facts: KnownNode } | undefined

  constructor(host: AdmissionHost, pressure: NodePressure) {
    this.#host = host
    this.#pressure = pressure
    this.#localNode = newNode(host.facts, host.ctx.clusterMs) as Node
  }

  get #node(): KnownNode {
    const node = this.#host.nodeCache.store.get(this.#host.facts.name) ?? this.#localNode
    if (this.#known?.node !== node) this.#known = { node, facts: this.#factsOf(node) }
    return this.#known.facts
  }

  /** The kubelet knows its own capacity, even before the Node shows it. */
  #factsOf(node: Node): KnownNode {
    const allocatable = { ...node.status?.allocatable, ...this.#localNode.status?.allocatable }
    return nodeFactsOf({ ...node, status: { ...node.status, allocatable } })
  }

  resize(pod: Pod): ResizeRejection | undefined {
    const reservation = reservationOf(pod)
    const { allocatable } = this.#node
    for (const [resource, requested, capacity] of [
      ['memory', reservation.requests.memory, allocatable.memory],
      ['cpu', reservation.requests.milliCpu, allocatable.milliCpu]
    ] as const) {
      if (requested <= capacity || this.#host.gates.has('PodResizeValidator')) continue
      const message = `Node didn't have enough capacity: ${resource}, requested: ${requested}, capacity: ${capacity}`
      return { reason: 'Infeasible', message }
    }
    const old = this.load.remove(pod.metadata.uid ?? '')
    const [shortage] = checkPodFits(pod, reservation, this.#node, this.load).shortages
    this.load.add(pod, shortage === undefined ? reservation : old)
    return shortage && { reason: 'Deferred', message: shortageRejection(shortage).message }
  }

  /** Returns undefined if the Node must be read again first. The caller must then use `fetchNodeAndDecide`. */
  decide(pod: Pod, runningPods: () => readonly Pod[]): AdmissionVerdict | undefined {
    const needsFreshNode = this.#host.gates.has('1.35') && checkNodeAffinity(pod, this.#node) !== undefined
    return needsFreshNode ? undefined : this.#decide(pod, this.#node, runningPods)
  }

  *fetchNodeAndDecide(pod: Pod, runningPods: () => readonly Pod[]): Flow<AdmissionVerdict> {
    const found = yield* this.#host.client.get(resources.nodes, { name: this.#host.facts.name })
    return this.#decide(pod, found.ok ? this.#factsOf(found.value) : this.#node, runningPods)
  }

  /**
   * Checks a pod from before a restart. Upstream admits all pods again at each start, so a label, a taint or
   * pressure that came after their admission ends them then.
   */
  readmit(pod: Pod): PodRejection | undefined {
    const pressure = this.#pressure.checkAdmission(pod, this.#host.ctx.clusterMs)
    return pressure ?? checkNodeAffinity(pod, this.#node) ?? checkTaints(pod, this.#node)
  }

  #decide(pod: Pod, node: KnownNode, runningPods: () => readonly Pod[]): AdmissionVerdict {
    const reservation = reservationOf(pod)
    const { shortages, predicateFailure } = checkPodFits(pod, reservation, node, this.load)
    const rejection =
      this.#pressure.checkAdmission(pod, this.#host.ctx.clusterMs) ??
      checkSysctls(pod, this.#host.gates) ??
      checkPodOs(pod)
    if (rejection !== undefined) return { rejection: rejection }
    const [shortage] = shortages
    if (shortage === undefined && predicateFailure === undefined) return this.#admit(pod, reservation, admitted)
    if (shortage !== undefined && !isCritical(pod))
      return { rejection: shortageRejection(shortage), occupants: usersOfResource(shortage.resource, runningPods()) }
    if (predicateFailure?.reason === 'NodePorts')
      return { rejection: predicateFailure, occupants: usersOfPorts(reservation.ports, runningPods()) }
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
