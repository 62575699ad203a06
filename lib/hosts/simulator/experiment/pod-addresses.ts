// Finds the pod that serves an address and port in a simulated cluster, and the containers that must listen for it.
//
// A pod need not declare its ports, so it serves any port, with two exceptions. If another program behind the same
// Service declares the port, only that program does. A node port belongs to kube-proxy, even while it does not listen.

import type { Container, EndpointSlice, Pod, Service } from '../../../kubernetes/kinds/index.js'
import { containersNeededFor, servingContainerOf } from '../../../tools/chaos/probe/index.js'
import type { StoredObjects } from './stored-objects.js'

export class PodAddresses {
  readonly #objects: StoredObjects
  /** The last pod that had each address. It stays after its deletion, because nodes may still send it calls. */
  readonly #lastOwners = new Map<string, Pod>()
  /** The pods with `hostNetwork`, and the last one that has ended, by their node's address. */
  readonly #onHosts = new Map<string, readonly Pod[]>()
  readonly #endedOnHosts = new Map<string, Pod>()
  #needed = new WeakMap<Pod, Map<number, readonly Container[]>>()

  constructor(objects: StoredObjects) {
    this.#objects = objects
    objects.listen<Pod>('pods', (pod, isDeleted) => this.#handlePod(pod, isDeleted))
    objects.listen('endpointslices', () => {
      this.#needed = new WeakMap()
    })
  }

  /** Returns the pod that has this address for itself. */
  ownerOf(address: string): Pod | undefined {
    return this.#lastOwners.get(address)
  }

  podAt(address: string, port: number): Pod | undefined {
    const running = this.#onHosts.get(address)
    if (running === undefined) return this.#lastOwners.get(address)
    const onHost = [this.#endedOnHosts.get(address) ?? [], running].flat()
    return onHost.findLast(pod => declares(pod, port)) ?? (this.#isNodePort(port) ? undefined : onHost.at(-1))
  }

  /** Returns none if the pod does not serve the port. */
  containersFor(pod: Pod, port: number): readonly Container[] {
    const byPort = this.#needed.getOrInsertComputed(pod, () => new Map())
    return byPort.getOrInsertComputed(port, () =>
      this.#isOtherProgram(pod, port) ? [] : containersNeededFor(pod, port)
    )
  }

  #handlePod(pod: Pod, isDeleted: boolean): void {
    const { metadata, spec, status } = pod
    const address = status?.podIP
    if (!address) return
    const isOver = isDeleted || status.phase === 'Succeeded' || status.phase === 'Failed'
    const isAnother = (other: Pod): boolean => other.metadata.uid !== metadata.uid
    if (spec.hostNetwork === true) {
      const others = (this.#onHosts.get(address) ?? []).filter(isAnother)
      this.#onHosts.set(address, isOver ? others : [...others, pod])
      if (isOver) this.#endedOnHosts.set(address, pod)
      return
    }
    const last = this.#lastOwners.get(address)
    // A pod that has ended may be written after its address went to another.
    if (!isOver || last === undefined || !isAnother(last)) this.#lastOwners.set(address, pod)
  }

  #isNodePort(port: number): boolean {
    const services = this.#objects.list<Service>('services')
    return services.some(({ spec }) => spec?.ports?.some(({ nodePort }) => nodePort === port))
  }

  #isOtherProgram(pod: Pod, port: number): boolean {
    if (declares(pod, port)) return false
    const neighbours = this.#objects
      .list<EndpointSlice>('endpointslices')
      .filter(
        ({ ports, endpoints }) =>
          ports?.some(each => each.port === port) &&
          endpoints?.some(({ targetRef }) => targetRef?.uid === pod.metadata.uid)
      )
      .flatMap(({ endpoints }) => endpoints ?? [])
      .flatMap(({ targetRef }) => this.#objects.get<Pod>('pods', `${targetRef?.namespace}/${targetRef?.name}`) ?? [])
    return neighbours.some(other => declares(other, port) && programOf(other, port) !== programOf(pod, port))
  }
}

const declares = (pod: Pod, port: number): boolean =>
  servingContainerOf(pod, port).ports?.some(({ containerPort }) => containerPort === port) === true

function programOf(pod: Pod, port: number): string {
  const { image = '', command, args } = servingContainerOf(pod, port)
  return String([image.replace(/[:@][^/]*$/, ''), command, args])
}
