// The threaded runtime, configured with a cluster's I/O ports and the network that they share.

import { faultyVolumeName, type MountedFaultyVolume } from '../../containers/faulty-volume/index.js'
import type { HostNetworkNode, KernelRules } from '../../containers/pod-network/node/index.js'
import {
  AddressTable,
  addressTableBytes,
  assignmentName,
  bypassName,
  firewallName,
  hostNetworkName,
  movedListenersPrefix,
  natName,
  trafficName
} from '../../io/network/index.js'
import {
  type AddressAssignment,
  type FaultBypass,
  type Firewall,
  type MovedListener,
  type NatUpdate,
  noFirewall,
  type PodTraffic
} from '../../io/sockets/index.js'
import {
  type ActorCatalog,
  linkConditionsOf,
  type NetworkFaults,
  type PortTable,
  Runtime,
  type RuntimeOptions,
  runWorker
} from '../../runtime/threads/index.js'
import { FaultyVolumes } from './faulty-volumes.js'
import { ports } from './io-port-adapters.js'

export class ClusterRuntime extends Runtime {
  readonly addresses = new AddressTable(this.portMemory)
  /**
   * This is set if pods are real containers. Every network rule that is sent to the threads is then also applied in the
   * kernel.
   */
  kernel: KernelRules | undefined
  /** The pods that have an address of their own, as their kubelets report them. */
  readonly pods = new Map<string, NonNullable<AddressAssignment['pod']>>()
  readonly faultyVolumes = new FaultyVolumes(this.pods, this.seed)
  /** Maps a pod's address to the kinds of its traffic that link faults cannot affect. */
  readonly bypasses = new Map<string, Set<string>>()
  /** Applies the active link faults to an address whose pod has changed. The fault host sets it. */
  onAssigned: ((address: string) => Promise<void>) | undefined
  /** Called when a pod, or the node with this name, turns out to have traffic that link faults cannot reach. */
  onBypass: ((source: FaultBypass | string) => void) | undefined
  readonly #movedListeners = new Map<string, readonly MovedListener[]>()

  static start(options: RuntimeOptions): Promise<ClusterRuntime> {
    const workerUrl = new URL('./worker-main.js', import.meta.url)
    return new ClusterRuntime(options, { portsOf, memoryBytes: addressTableBytes, workerUrl }).open()
  }

  useKernel(kernel: KernelRules): void {
    this.kernel = kernel
    this.addresses.route()
  }

  override async setFaults(faults: NetworkFaults): Promise<void> {
    await Promise.all([super.setFaults(faults), this.kernel?.set({ links: linkConditionsOf(faults) })])
  }

  /**
   * After publishing the traffic rules we resend the network faults, which makes the threads re-evaluate their open
   * connections.
   */
  async setTraffic(traffic: PodTraffic): Promise<void> {
    await Promise.all([
      super.publish(trafficName, traffic),
      super.setFaults(this.faults),
      this.kernel?.set({ traffic })
    ])
  }

  async #assign({ address, pod }: AddressAssignment): Promise<void> {
    const served = this.addresses.twinOf(address)
    if (pod?.name !== this.pods.get(served)?.name) this.bypasses.delete(served)
    if (pod === undefined) this.pods.delete(served)
    else this.pods.set(served, pod)
    void this.faultyVolumes.applyConditions()
    await this.onAssigned?.(served)
  }

  #addBypass(bypass: FaultBypass): void {
    const { address, traffic, actions } = bypass
    const served = this.addresses.twinOf(address)
    const existing = this.bypasses.get(served) ?? new Set<string>()
    if (existing.has(traffic)) return
    if (actions === undefined) this.bypasses.set(served, existing.add(traffic))
    this.onBypass?.({ ...bypass, address: served })
  }

  async #addHostNetwork(node: HostNetworkNode): Promise<void> {
    await this.kernel?.addHostNetwork(node)
    if (this.kernel?.unmarkedNodes.has(node.machine)) this.onBypass?.(node.machine)
  }

  override async publish(name: string, value: unknown): Promise<void> {
    if (name === bypassName) return this.#addBypass(value as FaultBypass)
    if (name === assignmentName) return this.#assign(value as AddressAssignment)
    if (name === hostNetworkName) return this.#addHostNetwork(value as HostNetworkNode)
    if (name === faultyVolumeName) return this.faultyVolumes.update(value as MountedFaultyVolume)
    if (name === natName) return this.kernel?.services.update(value as NatUpdate)
    if (name.startsWith(movedListenersPrefix)) {
      this.#movedListeners.set(name, value as readonly MovedListener[])
      return this.kernel?.set({ moved: [...this.#movedListeners.values()].flat() })
    }
    const kernelUpdate =
      name === firewallName ? this.kernel?.set({ firewall: (value as Firewall | undefined) ?? noFirewall }) : undefined
    await Promise.all([super.publish(name, value), kernelUpdate])
  }
}

export interface ClusterCatalog extends ActorCatalog {
  /** Custom I/O ports by kind. They add to or replace the built-in ones. */
  readonly ports?: PortTable
}

const portsOf = (catalog: ClusterCatalog): PortTable => ({ ...ports, ...catalog.ports })

/** Call this once, from the entry module of the worker thread. */
export const runClusterWorker = (catalog: ClusterCatalog | Promise<ClusterCatalog>): void => runWorker(catalog, portsOf)
