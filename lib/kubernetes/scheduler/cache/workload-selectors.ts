// Caches the selectors of Services and controllers, which identify a pod's fellow replicas for default topology
// spreading.

import {
  everything,
  type LabelSelector,
  matchesLabels,
  type Selector,
  selectorOf,
  selectorOfMap
} from '../../object/index.js'
import type { PodInfo } from '../framework/pod-info.js'

export class Workloads {
  readonly #services = new Map<string, Map<string, Selector>>() // Keyed by namespace and then by name.
  readonly #owners = new Map<string, Selector>() // Keyed by kind/namespace/name.

  setService(namespace: string, name: string, selector: Record<string, string> | undefined): void {
    // A Service without a selector selects no pods, because its endpoints are managed externally.
    if (selector === undefined) return this.deleteService(namespace, name)
    const services = this.#services.getOrInsertComputed(namespace, () => new Map())
    services.set(name, selectorOfMap(selector))
  }

  deleteService(namespace: string, name: string): void {
    const services = this.#services.get(namespace)
    if (services?.delete(name) === true && services.size === 0) this.#services.delete(namespace)
  }

  /** `kind` is the kind of the controller, such as ReplicaSet. */
  setOwner(kind: string, namespace: string, name: string, selector: LabelSelector | undefined): void {
    this.#owners.set(`${kind}/${namespace}/${name}`, selectorOf(selector))
  }

  deleteOwner(kind: string, namespace: string, name: string): void {
    this.#owners.delete(`${kind}/${namespace}/${name}`)
  }

  /**
   * The selector that matches the pod's replicas (upstream's helper.DefaultSelector), or undefined if it is not a
   * replica.
   */
  selectorFor(pod: PodInfo): Selector | undefined {
    let requirements = everything.requirements
    for (const selector of this.#services.get(pod.namespace)?.values() ?? []) {
      if (matchesLabels(selector, pod.labels)) requirements = [...requirements, ...selector.requirements]
    }
    const { controller } = pod
    const owner =
      controller === undefined ? undefined : this.#owners.get(`${controller.kind}/${pod.namespace}/${controller.name}`)
    if (owner !== undefined && owner.nothing !== true) requirements = [...requirements, ...owner.requirements]
    return requirements.length === 0 ? undefined : { requirements }
  }
}
