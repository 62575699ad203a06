// NodePressure: what ails a node: what it is short of, and whether it shuts down. Its status says so, and new pods may be turned away.
//
// As upstream, a pressure is told of for five minutes after it was seen last: pods are not to come back to a node that barely recovered.

import type { Pod } from '../../kinds/index.js'
import { toleratesTaint } from '../../scheduler/index.js'
import { storedQuality } from '../../usage/index.js'
import type { Rejection } from '../admission/predicates.js'
import { isCritical } from '../admission/preemption.js'
import { isMirror } from '../static-pods/mirror-pod.js'
import { type Pressure, thresholds } from './thresholds.js'

export type Ailment = Pressure | 'shutdown'

export const pressureTransitionMs = 300_000

export class NodePressure {
  /** It shuts down. */
  isLeaving = false
  readonly #seenAtMs = new Map<Pressure, number>()

  /** True: it ails of something else than before. */
  saw(pressures: readonly Pressure[], nowMs: number): boolean {
    const before = this.ailments(nowMs).join()
    for (const pressure of pressures) this.#seenAtMs.set(pressure, nowMs)
    return this.ailments(nowMs).join() !== before
  }

  /** As upstream's order of a node's conditions has it. */
  pressures(nowMs: number): readonly Pressure[] {
    return thresholds.map(({ pressure }) => pressure).filter(one => nowMs - (this.#seenAtMs.get(one) ?? -Infinity) < pressureTransitionMs)
  }

  ailments(nowMs: number): readonly Ailment[] {
    return this.isLeaving ? [...this.pressures(nowMs), 'shutdown'] : this.pressures(nowMs)
  }

  /** Why that pod may not begin here now. */
  refusal(pod: Pod, nowMs: number): Rejection | undefined {
    if (this.isLeaving) return { reason: 'NodeShutdown', message: 'Pod was rejected as the node is shutting down.' }
    const pressures = this.pressures(nowMs)
    if (pressures.length === 0 || isUntouchable(pod)) return undefined
    const isAllowed = pressures.join() === 'MemoryPressure' && (storedQuality(pod) !== 'BestEffort' || toleratesMemoryPressure(pod))
    return isAllowed ? undefined : { reason: 'Evicted', message: `The node had condition: [${pressures.join(' ')}]. ` }
  }
}

/** No pressure ends it. */
export const isUntouchable = (pod: Pod): boolean => isMirror(pod) || isCritical(pod)

const toleratesMemoryPressure = ({ spec }: Pod): boolean =>
  toleratesTaint(spec.tolerations ?? [], { key: 'node.kubernetes.io/memory-pressure', effect: 'NoSchedule' })
