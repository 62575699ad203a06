// Finds the topology of a cluster on threads. The main thread knows the machines and components. Pods, zone labels and
// external nodes are read from the API.

import { setTimeout as sleep } from 'node:timers/promises'
import type { ControllerManagerProtocol, SupervisorProtocol } from '../../../../actors/catalog.js'
import { formatImage, parseImage } from '../../../containers/registry/index.js'
import {
  type ComponentInfo,
  type FaultTopology,
  isUnknownName,
  type PodInfo,
  podInfoOf,
  type RuntimeName,
  roleOf,
  type TopologyQuery
} from '../../../faults/index.js'
import type { ComponentFaults, Targets } from '../../../faults/threads/index.js'
import type { ApiRef } from '../../../kubernetes/client/index.js'
import { type Leadership, leaderFlagsOf, leadershipOf } from '../../../kubernetes/health/index.js'
import type { Pod } from '../../../kubernetes/kinds/index.js'
import { dnsActor, zoneLabel } from '../../../kubernetes/names/index.js'
import { clusterSupervisor, rootSupervisor } from '../../../kubernetes/topology/index.js'
import { machineOf, type Ref } from '../../../runtime/actor/index.js'
import { hasSignals } from '../../../runtime/platform/index.js'
import type { ActorPlacement } from '../../../runtime/threads/index.js'
import type { ClusterInfo } from '../read-only-cluster-views.js'
import { readAddedImages, withAddedImages } from '../saved-host-program-images.js'
import { ExternalNodes, type Node } from './external-nodes.js'
import { bypassesOf } from './pod-traffic-faults.js'

const managerActor = 'controller-manager'
const leaderElectedActors = ['store', 'scheduler', managerActor]
const requestTimeoutMs = 1_000
const listTimeoutMs = 3_000
const startTimeoutMs = 3_000
const pollIntervalMs = 5
const decoder = new TextDecoder()

export class TopologyDiscovery {
  readonly externalNodes = new ExternalNodes()
  readonly #cluster: ClusterInfo
  readonly #states: Pick<ComponentFaults, 'stateOf'>
  readonly #targets: Targets
  readonly #isGone: (machine: string) => boolean
  readonly #queriedManagers = new Set<string>() // The controller managers that have already listed their controllers.

  constructor(cluster: ClusterInfo, parts: ComponentFaults, isGone: (machine: string) => boolean) {
    this.#cluster = cluster
    this.#states = parts
    this.#targets = parts.targets
    this.#isGone = isGone
  }

  async topology(wanted: TopologyQuery): Promise<FaultTopology> {
    const [pods, nodes] = await Promise.all([
      wanted.pods ? this.#list('pods') : [],
      wanted.zones === true ? this.#list('nodes') : [],
      this.#discoverControllers()
    ])
    const parts = await this.#markRemovedMembers(this.#components())
    const kubelets = new Set(parts.filter(({ role }) => role === 'kubelet').map(({ address }) => machineOf(address)))
    // Start with the configured zones, which are available even while the API is down.
    const zones = new Map(this.#cluster.topology.machines.map(({ name, zone }) => [name, zone]))
    for (const { metadata } of typeof nodes === 'string' ? [] : (nodes as Node[]))
      zones.set(metadata.name, metadata.labels?.[zoneLabel] ?? zones.get(metadata.name))
    const pools = new Map(this.#cluster.topology.machines.map(({ name, pool }) => [name, pool]))
    const machines = this.#targets.machines().map(name => {
      const pool = pools.get(name)
      const zone = zones.get(name)
      return {
        name,
        isNode: kubelets.has(name),
        ...(pool !== undefined && { pool }),
        ...(zone !== undefined && { zone }),
        ...(this.#isGone(name) && { isGone: true })
      }
    })
    const names = new Set(machines.map(({ name }) => name))
    const markIfExternal = (pod: PodInfo): PodInfo =>
      pod.node === '' || names.has(pod.node) ? pod : { ...pod, isExternal: true }
    const faultyVolumes = this.#cluster.runtime.faultyVolumes.mounted.map(
      ({ socket: _, mounts: _mounts, ...volume }) => volume
    )
    const localTopology = {
      machines,
      parts,
      ...bypassesOf(this.#cluster),
      runtimes: runtimesOf(this.#cluster),
      areCallsFree: this.#cluster.config.timing === 'quick',
      ...(faultyVolumes.length > 0 && { faultyVolumes }),
      ...(!hasSignals && { unpausable: ['program' as const] }),
      ...(typeof pods === 'string'
        ? { pods: [], podsProblem: pods }
        : { pods: podInfosOf(pods, this.#cluster).map(markIfExternal) })
    }
    if (wanted.zones !== true && wanted.names?.some(name => isUnknownName(name, localTopology)) !== true)
      return localTopology
    const listed = wanted.zones === true ? nodes : await this.#list('nodes')
    if (typeof listed !== 'string')
      this.externalNodes.update((listed as Node[]).filter(({ metadata }) => !names.has(metadata.name)))
    const externalNodes = this.externalNodes.all(this.#cluster.topology.machines[0]?.name ?? '')
    return externalNodes.length === 0 ? localTopology : { ...localTopology, externalNodes }
  }

  /**
   * Returns true for the DNS server if it has not started yet, and for a controller that has not started yet and that
   * its manager can start.
   */
  canStartOnDemand(address: string): boolean {
    const { runtime } = this.#cluster
    if (address === dnsActor) return this.#states.stateOf(address) === 'not started'
    const manager = `${machineOf(address)}/${managerActor}`
    const facts = runtime.facts.of(manager)
    if (!this.#queriedManagers.has(manager) || this.#states.stateOf(manager) !== 'running') return false
    if (facts?.leader !== true || runtime.where.of(address) !== undefined) return false
    return (
      !String(facts.down).split(' ').includes(address) &&
      this.#targets.parts().some(part => part.address === address && part.parent === manager)
    )
  }

  /** Starts an actor for which `canStartOnDemand` is true, and waits until it runs. */
  async startOnDemand(address: string): Promise<void> {
    if (!this.canStartOnDemand(address)) return
    const { runtime } = this.#cluster
    const parent = address === dnsActor ? rootSupervisor : `${machineOf(address)}/${managerActor}`
    await runtime.call(parent as Ref<Pick<SupervisorProtocol, 'need'>>, requestTimeoutMs, 'need', { address })
    // A new thread is registered before its actor runs. Wait for the actor, because a trace would miss a pause between
    // the two.
    const hasStarted = (): boolean => (address === dnsActor ? runtime.facts : runtime.where).of(address) !== undefined
    for (const untilMs = performance.now() + startTimeoutMs; !hasStarted() && performance.now() < untilMs;)
      await sleep(pollIntervalMs)
    await runtime.where.of(address)?.report() // A controller's new thread replies only after it has loaded.
  }

  /**
   * Asks each controller manager for the names of its controllers. Importing their code would cost this thread
   * megabytes of memory.
   */
  async #discoverControllers(): Promise<void> {
    const { runtime, topology, config } = this.#cluster
    const managers = topology.machines.flatMap(({ children }) => children.filter(({ actor }) => actor === managerActor))
    const unknown = managers.filter(
      ({ address }) => !this.#queriedManagers.has(address) && this.#states.stateOf(address) === 'running'
    )
    const discover = async ({ address: parent, thread }: Omit<ActorPlacement, 'parent'>): Promise<void> => {
      const reply = await runtime.call(parent as Ref<ControllerManagerProtocol>, requestTimeoutMs, 'controllers')
      if (!reply.ok) return
      this.#queriedManagers.add(parent)
      const threadOf = (address: string): string => (config.controllerThreads === 'each' ? address : thread)
      this.#targets.expect(
        reply.value.map(address => ({ address, actor: 'controller', thread: threadOf(address), parent }))
      )
    }
    await Promise.all(unknown.map(discover))
  }

  #components(): ComponentInfo[] {
    const { facts } = this.#cluster.runtime
    const all = this.#targets.parts()
    const leaderships = new Map(
      leaderElectedActors.map(actor => [actor, this.#leadershipOf(all.filter(part => part.actor === actor))])
    )
    return all.map(component => {
      const { address, actor, parent } = component
      const part = {
        ...this.#targets.placeOf(component),
        role: roleOf(actor.split(':')[0] as string),
        state: this.#states.stateOf(address)
      }
      const leadership = leaderships.get(actor === 'controller' ? managerActor : actor)
      const leaderFlags = leadership && leaderFlagsOf(leadership, actor === 'controller' ? (parent ?? '') : address)
      if (actor === 'controller') return { ...part, role: address.slice(address.indexOf('/') + 1), ...leaderFlags }
      const standing = actor === 'store' ? facts.of(address)?.role : undefined
      return {
        ...part,
        ...leaderFlags,
        ...(typeof standing === 'string' && { standing })
      }
    })
  }

  /** A member that was removed from the store does not count towards its majority. */
  async #markRemovedMembers(parts: ComponentInfo[]): Promise<ComponentInfo[]> {
    const isMissing = ({ role, state }: ComponentInfo): boolean => role === 'store' && state === 'down'
    if (!parts.some(isMissing)) return parts
    const placed = await this.#cluster.runtime.call(
      clusterSupervisor as Ref<SupervisorProtocol>,
      requestTimeoutMs,
      'placed',
      {
        actor: 'store'
      }
    )
    if (!placed.ok || placed.value.length === 0) return parts
    return parts.map(part =>
      isMissing(part) && !placed.value.includes(part.address) ? { ...part, standing: 'removed' } : part
    )
  }

  #leadershipOf(replicas: readonly ActorPlacement[]): Leadership {
    const { facts } = this.#cluster.runtime
    return leadershipOf(
      replicas.map(({ address }) => ({ address, state: this.#states.stateOf(address), facts: facts.of(address) ?? {} }))
    )
  }

  /** Lists a resource from a watch cache, which needs no quorum. Returns an error message if no API server responds. */
  async #list(resource: string): Promise<unknown[] | string> {
    const { runtime, topology } = this.#cluster
    const servers = topology.machines.flatMap(({ children }) => children.filter(({ actor }) => actor === 'apiserver'))
    for (const { address } of servers.filter(({ address }) => this.#states.stateOf(address) === 'running')) {
      const reply = await runtime.call(address as ApiRef, listTimeoutMs, 'request', {
        method: 'GET',
        path: `/api/v1/${resource}?resourceVersion=0`
      })
      if (reply.ok && reply.value.status === 200)
        return (JSON.parse(decoder.decode(reply.value.body)) as { items: unknown[] }).items
    }
    return 'no apiserver lists them: run `kabuki status` to see why'
  }
}

function podInfosOf(pods: readonly unknown[], { dataDir }: ClusterInfo): PodInfo[] {
  if (hasSignals) return pods.map(podInfoOf)
  const added = readAddedImages(dataDir)
  const isProgram = (image = ''): boolean => {
    const reference = parseImage(image)
    return reference !== undefined && Object.hasOwn(added, formatImage({ ...reference, digest: '' }))
  }
  return pods.map(pod => {
    const { containers, initContainers = [] } = (pod as Pod).spec
    const programs = [...initContainers, ...containers].filter(({ image }) => isProgram(image))
    return { ...podInfoOf(pod), unpausable: programs.map(({ name }) => name) }
  })
}

function runtimesOf({ config, dataDir }: ClusterInfo): RuntimeName[] {
  if (config.runtime === 'simulated') return ['simulated']
  const added = withAddedImages(config, dataDir).images.map(({ program, url }): RuntimeName => {
    if (program !== undefined) return 'program'
    return url.endsWith('/') ? 'stand-in' : 'module'
  })
  return [...new Set([config.runtime, ...added])]
}
