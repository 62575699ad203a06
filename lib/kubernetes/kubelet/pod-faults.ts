// Holds the active pod faults of `kabuki chaos` for one kubelet. It has no side effects.
//
// A fault injects only the cause, such as a process exit, a failed probe or a failed image pull. Restarts, backoffs,
// events and the status then follow as usual. Pods are matched on every lookup, so a fault also applies to pods that
// are created later.

import type { Cause } from '../../runtime/actor/index.js'
import type { Container, Pod } from '../kinds/index.js'
import { everything, matchesLabels, nothing, parseLabelSelector, type Selector } from '../object/index.js'
import type { ProbeKind } from './probes/probe-state.js'

export interface PodSelection {
  readonly namespace: string
  /** Default: pods with any name. */
  readonly names?: readonly string[]
  /** A label selector as for `kubectl get -l`. Default: pods with any labels. */
  readonly selector?: string
}

export type PodEffect =
  | { readonly effect: 'crash'; readonly exitCode: number }
  | { readonly effect: 'probe'; readonly probe: ProbeKind }
  | { readonly effect: 'pull' }
  | { readonly effect: 'pause' }

/** Without `container`, a crash affects the regular containers, and the other faults affect init containers too. */
export type PodFault = PodEffect & { readonly pods: PodSelection; readonly container?: string; readonly id?: string }

/**
 * This text ends the logs and events that a fault causes, so that users do not look for the cause in their own program.
 */
export const injectedFaultNotice = 'a fault of `kabuki chaos` is in force'

export class PodFaults {
  #faults: readonly { readonly fault: PodFault; readonly selector: Selector }[] = []

  constructor(faults: readonly PodFault[] | undefined) {
    this.set(faults)
  }

  get isEmpty(): boolean {
    return this.#faults.length === 0
  }

  /** Replaces all active faults. */
  set(faults: readonly PodFault[] = []): void {
    this.#faults = faults.map(fault => ({ fault, selector: selectorOf(fault.pods) }))
  }

  /**
   * Returns the exit code with which the container must crash, or undefined if no crash fault applies. If several
   * apply, the last one wins.
   */
  crashCode(pod: Pod, container: Container): number | undefined {
    return this.#faultsFor(pod, container).findLast(fault => fault.effect === 'crash')?.exitCode
  }

  failsProbe(pod: Pod, container: Container, probe: ProbeKind): boolean {
    return this.#faultsFor(pod, container).some(fault => fault.effect === 'probe' && fault.probe === probe)
  }

  failsPull(pod: Pod, container: Container): boolean {
    return this.#faultsFor(pod, container).some(fault => fault.effect === 'pull')
  }

  pauses(pod: Pod, container: Container): boolean {
    return this.#faultsFor(pod, container).some(fault => fault.effect === 'pause')
  }

  /** Returns the faults on this container that pass the test, as causes for the history. */
  causesOf(pod: Pod, container: Container, isRelevant: (fault: PodFault) => boolean): Cause[] {
    return this.#faultsFor(pod, container).flatMap(fault =>
      fault.id !== undefined && isRelevant(fault) ? [{ type: 'fault', id: fault.id }] : []
    )
  }

  #faultsFor(pod: Pod, { name }: Container): readonly PodFault[] {
    if (this.isEmpty) return noFaults
    return this.#faults.flatMap(({ fault, selector }) =>
      affectsPod(fault.pods, selector, pod) && affectsContainer(fault, pod, name) ? [fault] : []
    )
  }
}

const noFaults: readonly PodFault[] = []

function selectorOf({ selector }: PodSelection): Selector {
  if (selector === undefined) return everything
  const parsed = parseLabelSelector(selector)
  return parsed.ok ? parsed.selector : nothing
}

const affectsPod = ({ namespace, names }: PodSelection, selector: Selector, { metadata }: Pod): boolean =>
  metadata.namespace === namespace &&
  names?.includes(metadata.name ?? '') !== false &&
  matchesLabels(selector, metadata.labels)

function affectsContainer({ effect, container }: PodFault, { spec }: Pod, name: string): boolean {
  if (container !== undefined) return container === name
  const containers = effect === 'crash' ? spec.containers : [...(spec.initContainers ?? []), ...spec.containers]
  return containers.some(candidate => candidate.name === name)
}
