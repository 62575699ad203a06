// Computes what a starting cluster is still waiting for. Only the kubelet that changed is examined, so an update costs
// the same with three nodes as with thousands.

import { isHeldByOtherMember } from '../../../kubernetes/names/index.js'
import type { ChildSpec, ClusterTopology } from '../../../kubernetes/topology/index.js'
import { machineOf } from '../../../runtime/actor/index.js'
import type { FactsLookup } from './startup-failures.js'

interface Requirement {
  readonly name: string
  readonly isMet: boolean
}

const nodeActors = ['kubelet', 'kube-proxy', 'containers', 'shim', 'simulated-shim', 'runc']
const listedNodesMax = 10 // With more nodes, progress is reported as a count, in this many steps.

export class ClusterReadiness {
  readonly #factsOf: FactsLookup
  readonly #stores: () => readonly string[]
  readonly #controlPlane: readonly ChildSpec[]
  readonly #kubelets: readonly string[]
  readonly #unreadyKubelets: Set<string>
  readonly #reported = new Set<string>()
  readonly #loadedBytes = new Map<string, number>()

  /** `stores` returns the current store members. The topology only has the initial ones. */
  constructor({ machines }: Pick<ClusterTopology, 'machines'>, factsOf: FactsLookup, stores: () => readonly string[]) {
    const children = machines.flatMap(machine => machine.children)
    this.#factsOf = factsOf
    this.#stores = stores
    this.#controlPlane = children.filter(({ actor }) => !nodeActors.includes(actor))
    this.#kubelets = children.filter(({ actor }) => actor === 'kubelet').map(({ address }) => address)
    this.#unreadyKubelets = new Set(this.#kubelets.filter(address => !this.#isReady(address)))
  }

  /** Returns the milestones that were reached since the last call, in the order in which they usually occur. */
  takeNewMilestones(): readonly string[] {
    const reached = [
      ...this.#controlPlaneRequirements().flatMap(({ name, isMet }) => (isMet ? [name] : [])),
      ...this.#nodeMilestones()
    ]
    const unreported = reached.filter(name => !this.#reported.has(name))
    for (const name of unreported) this.#reported.add(name)
    return unreported
  }

  /**
   * Handles a change in an actor's facts. Returns true if the change is progress, which means that more of the store
   * was loaded or a node became ready.
   */
  handleFactsChange(address: string): boolean {
    if (!address.endsWith('/kubelet')) return this.#hasLoadedMore(address)
    if (this.#isReady(address)) return this.#unreadyKubelets.delete(address)
    if (this.#kubelets.includes(address)) this.#unreadyKubelets.add(address)
    return false
  }

  get isClusterReady(): boolean {
    // Check every kubelet again, because one that crashed after becoming ready has not published a change.
    return (
      this.#unreadyKubelets.size === 0 &&
      this.#controlPlaneRequirements().every(({ isMet }) => isMet) &&
      this.#kubelets.every(address => this.#isReady(address))
    )
  }

  /**
   * Describes a webhook that rejects the writes of Leases or Nodes, once all API servers serve the request that deletes
   * it.
   */
  get blockingWebhook(): string | undefined {
    const servers = this.#controlPlane
      .filter(({ actor }) => actor === 'apiserver')
      .map(({ address }) => this.#factsOf(address))
    if (!servers.every(facts => facts?.ready === true)) return undefined
    return servers.find(facts => facts?.webhookBlocksStart === true)?.webhookProblem?.toString()
  }

  get missing(): string {
    const unready = this.#kubelets.filter(address => !this.#isReady(address))
    const unmet = this.#controlPlaneRequirements().flatMap(({ name, isMet }) => (isMet ? [] : [`not yet: ${name}`]))
    const more = unready.length > listedNodesMax ? [`and ${unready.length - listedNodesMax} more nodes`] : []
    return [...unmet, ...unready.slice(0, listedNodesMax).map(address => `not yet: ${address} is ready`), ...more].join(
      ', '
    )
  }

  /** A full store may take minutes to load. An actor that keeps starting over makes no progress. */
  #hasLoadedMore(address: string): boolean {
    const bytes = Number(this.#factsOf(address)?.loadedBytes ?? 0)
    if (bytes <= (this.#loadedBytes.get(address) ?? 0)) return false
    this.#loadedBytes.set(address, bytes)
    return true
  }

  #nodeMilestones(): readonly string[] {
    const { length } = this.#kubelets
    if (length <= listedNodesMax)
      return this.#kubelets.flatMap(address => (this.#unreadyKubelets.has(address) ? [] : [`${address} is ready`]))
    const tenths = Math.floor(((length - this.#unreadyKubelets.size) * listedNodesMax) / length)
    return tenths === 0 ? [] : [`${Math.ceil((tenths * length) / listedNodesMax)} of ${length} nodes are ready`]
  }

  /** Returns all readiness requirements except those of the nodes. */
  #controlPlaneRequirements(): readonly Requirement[] {
    const [children, factsOf] = [this.#controlPlane, this.#factsOf]
    const has = (actor: string): boolean => children.some(child => child.actor === actor)
    const isReady = (address: string): Requirement => ({ name: `${address} is ready`, isMet: this.#isReady(address) })
    const allReady = (actor: string): Requirement[] =>
      children.filter(child => child.actor === actor).map(({ address }) => isReady(address))
    const hasLeader = (actor: string): Requirement[] => {
      const replicas = children.filter(child => child.actor === actor).map(({ address }) => address)
      if (replicas.some(address => isHeldByOtherMember(factsOf(address)?.holder, address)))
        return [{ name: `the ${actor} of another member leads`, isMet: true }]
      return has(actor)
        ? [{ name: `the ${actor} leads`, isMet: replicas.some(address => factsOf(address)?.leader === true) }]
        : []
    }
    return [
      ...(has('store')
        ? [{ name: 'the store has a leader', isMet: this.#stores().some(store => factsOf(store)?.role === 'leader') }]
        : allReady('etcd-storage')),
      ...(has('etcd') ? this.#stores().map(store => isReady(`${machineOf(store)}/etcd`)) : []),
      ...allReady('apiserver'),
      ...hasLeader('controller-manager'),
      ...hasLeader('scheduler')
    ]
  }

  #isReady(address: string): boolean {
    return this.#factsOf(address)?.ready === true
  }
}
