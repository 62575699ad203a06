// Tracks a node's resource pressures and whether it is shutting down. Both appear in the node's status and can cause
// new pods to be rejected.
//
// As in upstream, a pressure is reported for five minutes after it was last observed, so that pods do not return to a
// node that has barely recovered.

import type { Cause } from '../../../runtime/actor/index.js'
import type { Pod } from '../../kinds/index.js'
import { toleratesTaint } from '../../scheduler/index.js'
import { storedQosClass } from '../../usage/index.js'
import type { PodRejection } from '../admission/predicates.js'
import { isCritical } from '../admission/preemption.js'
import { isMirror } from '../static-pods/mirror-pod.js'
import { type Pressure, thresholds } from './thresholds.js'

export type NodeProblem = Pressure | 'shutdown'

export const pressureTransitionMs = 300_000

export class NodePressure {
  isShuttingDown = false
  /** The pressures that were last observed while a fault exhausted their resource. */
  readonly #fromFault = new Set<Pressure>()
  readonly #seenAtMs = new Map<Pressure, number>()

  /** Records the observed pressures. Returns true if the node's set of problems changed. */
  observe(pressures: readonly Pressure[], nowMs: number): boolean {
    const before = this.problems(nowMs).join()
    for (const pressure of pressures) this.#seenAtMs.set(pressure, nowMs)
    return this.problems(nowMs).join() !== before
  }

  setFromFault(pressure: Pressure, isFromFault: boolean): void {
    if (isFromFault) this.#fromFault.add(pressure)
    else this.#fromFault.delete(pressure)
  }

  /** Returns the active pressures in upstream's order of node conditions. */
  pressures(nowMs: number): readonly Pressure[] {
    return thresholds
      .map(({ pressure }) => pressure)
      .filter(pressure => nowMs - (this.#seenAtMs.get(pressure) ?? -Infinity) < pressureTransitionMs)
  }

  problems(nowMs: number): readonly NodeProblem[] {
    return this.isShuttingDown ? [...this.pressures(nowMs), 'shutdown'] : this.pressures(nowMs)
  }

  /** Returns the fault behind a problem of this machine, if there is one. */
  causesOf(problem: NodeProblem, machine: string): Cause[] {
    if (problem === 'shutdown') return [{ type: 'machineFault', machine, action: 'shutdown' }]
    return this.#fromFault.has(problem) ? [{ type: 'machineFault', machine, action: 'exhaust' }] : []
  }

  /** Returns a rejection if shutdown or resource pressure prevents the pod from starting on this node. */
  checkAdmission(pod: Pod, nowMs: number): PodRejection | undefined {
    if (this.isShuttingDown)
      return { reason: 'NodeShutdown', message: 'Pod was rejected as the node is shutting down.' }
    const pressures = this.pressures(nowMs)
    if (pressures.length === 0 || isExemptFromEviction(pod)) return undefined
    const isAllowed =
      pressures.join() === 'MemoryPressure' && (storedQosClass(pod) !== 'BestEffort' || toleratesMemoryPressure(pod))
    return isAllowed ? undefined : { reason: 'Evicted', message: `The node had condition: [${pressures.join(' ')}]. ` }
  }
}

/** Mirror pods and critical pods are not evicted for node pressure or for exceeding a local storage limit. */
export const isExemptFromEviction = (pod: Pod): boolean => isMirror(pod) || isCritical(pod)

const toleratesMemoryPressure = ({ spec }: Pod): boolean =>
  toleratesTaint(spec.tolerations ?? [], { key: 'node.kubernetes.io/memory-pressure', effect: 'NoSchedule' })
