// PodFaults: the faults of `kabuki chaos` that are in force for pods, as one kubelet knows them. Pure.
//
// A fault is the cause alone: a process that exits, a probe that gets a bad answer, a pull that fails. Restarts, back-offs, events and
// the status follow as they do from any other cause. Pods are matched at each question, so a fault also holds for those that come later.

import type { Container, Pod } from '../kinds/index.js'
import { everything, matchesLabels, nothing, parseLabelSelector, type Selector } from '../object/index.js'
import type { ProbeKind } from './probes/probe.js'

export interface PodChoice {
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

/** Without `container`, a crash hits the regular containers, and the other faults hit init containers too. */
export type PodFault = PodEffect & { readonly pods: PodChoice; readonly container?: string }

/** Ends what logs and events say of a fault, so that nobody looks for the cause in their program. */
export const byFault = 'a fault of `kabuki chaos` is in force'

export class PodFaults {
  #faults: readonly { readonly fault: PodFault; readonly selector: Selector }[] = []

  constructor(faults: readonly PodFault[] | undefined) {
    this.set(faults)
  }

  get isEmpty(): boolean {
    return this.#faults.length === 0
  }

  /** These take the place of those before. */
  set(faults: readonly PodFault[] = []): void {
    this.#faults = faults.map(fault => ({ fault, selector: selectorOf(fault.pods) }))
  }

  /** The exit code with which the container crashes; undefined if it does not. Of two faults the later one decides. */
  crashCode(pod: Pod, container: Container): number | undefined {
    return this.#of(pod, container).findLast(fault => fault.effect === 'crash')?.exitCode
  }

  failsProbe(pod: Pod, container: Container, probe: ProbeKind): boolean {
    return this.#of(pod, container).some(fault => fault.effect === 'probe' && fault.probe === probe)
  }

  failsPull(pod: Pod, container: Container): boolean {
    return this.#of(pod, container).some(fault => fault.effect === 'pull')
  }

  pauses(pod: Pod, container: Container): boolean {
    return this.#of(pod, container).some(fault => fault.effect === 'pause')
  }

  #of(pod: Pod, { name }: Container): readonly PodFault[] {
    if (this.isEmpty) return none
    return this.#faults.flatMap(({ fault, selector }) =>
      hitsPod(fault.pods, selector, pod) && hitsContainer(fault, pod, name) ? [fault] : []
    )
  }
}

const none: readonly PodFault[] = []

function selectorOf({ selector }: PodChoice): Selector {
  if (selector === undefined) return everything
  const parsed = parseLabelSelector(selector)
  return parsed.ok ? parsed.selector : nothing
}

const hitsPod = ({ namespace, names }: PodChoice, selector: Selector, { metadata }: Pod): boolean =>
  metadata.namespace === namespace && names?.includes(metadata.name ?? '') !== false && matchesLabels(selector, metadata.labels)

function hitsContainer({ effect, container }: PodFault, { spec }: Pod, name: string): boolean {
  if (container !== undefined) return container === name
  const containers = effect === 'crash' ? spec.containers : [...(spec.initContainers ?? []), ...spec.containers]
  return containers.some(one => one.name === name)
}
