// The scheduler's cache of nodes and their pods. It is updated by informers and by the scheduler's own assumed
// bindings.
//
// An assumed pod counts on its node until it is confirmed, forgotten or deleted, and informer updates override the
// assumption. Each pod counts once, on the node where it was last reported. This class is both upstream's cache and its
// snapshot, because scheduling is synchronous and needs no separate snapshot.

import { getOwn } from '../../../runtime/std/index.js'
import { defaultGates, type Gates } from '../../feature-gates/index.js'
import type { Node } from '../../kinds/index.js'
import { DeviceCache } from '../dra/device-cache.js'
import { emptyNodeFacts, type NodeFacts, NodeInfo, nodeFactsOf } from '../framework/node-info.js'
import type { Labels, PodInfo } from '../framework/pod-info.js'
import { StorageCache } from '../volumes/storage-cache.js'
import { DisruptionBudgets } from './disruption-budgets.js'
import { PodAffinities } from './pod-affinities.js'
import { PodGroups } from './pods-by-labels.js'
import { Workloads } from './workload-selectors.js'

export interface Placement {
  pod: PodInfo
  readonly node: NodeInfo
  readonly assumed: boolean
}

const labelListsMax = 16 // The cache is bounded, because pod specs determine which labels are queried.
const zoneLabels = ['topology.kubernetes.io/zone', 'failure-domain.beta.kubernetes.io/zone']
const regionLabels = ['topology.kubernetes.io/region', 'failure-domain.beta.kubernetes.io/region']

export class Cluster {
  readonly groups = new PodGroups()
  /** The pod affinities. The name must stay, because users' plugins refer to it. */
  readonly attitudes = new PodAffinities()
  readonly workloads = new Workloads()
  readonly storage = new StorageCache()
  readonly budgets = new DisruptionBudgets()
  readonly devices: DeviceCache
  readonly gates: Gates
  /**
   * UIDs of preemption victims that still exist. Their resources are reserved, so no other pod is preempted for them
   * again.
   */
  readonly condemned = new Set<string>()
  readonly namespaces = new Map<string, Labels>()
  readonly #nodes = new Map<string, NodeInfo>()
  readonly #placements = new Map<string, Placement>()
  readonly #assumed = new Set<Placement>()
  readonly #imageNodes = new Map<string, number>()
  readonly #nominated = new Map<string, Map<string, PodInfo>>()
  #nominations = new Map<string, string>()
  readonly #labelLists = new Map<string, readonly (string | undefined)[]>()
  #softTaints = 0
  #ordered: NodeInfo[] = []
  #orderStale = false

  constructor(gates = defaultGates) {
    this.gates = gates
    this.devices = new DeviceCache(gates)
  }

  // Nodes ------------------------------------------------------------------------------------------

  /**
   * All existing nodes, interleaved by zone (upstream's nodeTree). A node's `index` is its position. Do not keep the
   * list.
   */
  get nodes(): readonly NodeInfo[] {
    if (this.#orderStale) this.#order()
    return this.#ordered
  }

  /**
   * This label's value on each node, by `index`, which is cheaper than reading hundreds of nodes' labels. Do not keep
   * the list.
   */
  labelValues(label: string): readonly (string | undefined)[] {
    const { nodes } = this
    let values = this.#labelLists.get(label)
    if (values === undefined) {
      if (this.#labelLists.size >= labelListsMax) this.#labelLists.clear()
      values = nodes.map(({ facts }) => getOwn(facts.labels, label))
      this.#labelLists.set(label, values)
    }
    return values
  }

  /** Whether any node has a taint with the effect PreferNoSchedule. */
  get hasSoftTaints(): boolean {
    return this.#softTaints > 0
  }

  node(name: string): NodeInfo | undefined {
    const node = this.#nodes.get(name)
    return node?.node === undefined ? undefined : node
  }

  /**
   * Returns the node's previous `NodeFacts`, which are the current ones if nothing changed. Returns undefined for a new
   * node.
   */
  setNode(object: Node): NodeFacts | undefined {
    const node = this.#getOrCreateNode(object.metadata.name ?? '')
    const before = node.node === undefined ? undefined : node.facts
    const labels = node.facts.labels
    this.#count(node.facts, -1)
    node.node = object
    node.facts = nodeFactsOf(object, before)
    this.#count(node.facts, 1)
    if (node.facts !== before) node.changed()
    if (node.facts.labels !== labels) this.#labelLists.clear()
    if (node.pods.size > 0 && node.facts.labels !== labels) this.groups.nodeLabelsChanged()
    if (before === undefined || zoneOf(before.labels) !== zoneOf(node.facts.labels)) this.#orderStale = true
    return before
  }

  deleteNode(name: string): void {
    const node = this.#nodes.get(name)
    if (node?.node === undefined) return
    this.#count(node.facts, -1)
    node.node = undefined
    node.facts = emptyNodeFacts(name)
    node.index = -1
    if (node.pods.size > 0) this.groups.nodeLabelsChanged()
    this.#orderStale = true
    this.#dropIfUnused(node)
  }

  imageNodes(image: string): number {
    return this.#imageNodes.get(image) ?? 0
  }

  // Pods -------------------------------------------------------------------------------------------

  placement(uid: string): Placement | undefined {
    return this.#placements.get(uid)
  }

  get podCount(): number {
    return this.#placements.size
  }

  /** Records that the pod is being bound to this node. */
  assume(pod: PodInfo, nodeName: string): void {
    this.#put(pod, nodeName, true)
  }

  /** The nodes to which pods are being bound, by pod key. */
  assumed(): Record<string, string> {
    return Object.fromEntries([...this.#assumed].map(({ pod, node }) => [pod.key, node.name]))
  }

  /** Undoes `assume` for a pod that was not bound. */
  forget(uid: string): void {
    if (this.#placements.get(uid)?.assumed === true) this.deletePod(uid)
  }

  /** Records that an informer has seen the pod on this node. */
  setPod(pod: PodInfo, nodeName: string): void {
    this.#put(pod, nodeName, false)
  }

  deletePod(uid: string): Placement | undefined {
    const placement = this.#placements.get(uid)
    if (placement === undefined) return undefined
    this.#placements.delete(uid)
    this.#assumed.delete(placement)
    this.removeFrom(placement.node, placement.pod)
    this.#dropIfUnused(placement.node)
    return placement
  }

  /** Counts a pod on a node without recording a placement, for example as a trial. Undo it with `removeFrom`. */
  addTo(node: NodeInfo, pod: PodInfo): void {
    node.add(pod)
    this.groups.add(pod, node)
    this.attitudes.add(pod, node)
    for (const claim of pod.claims) this.storage.count(claim, 1)
  }

  removeFrom(node: NodeInfo, pod: PodInfo): void {
    node.remove(pod)
    this.groups.remove(pod, node)
    this.attitudes.remove(pod, node)
    for (const claim of pod.claims) this.storage.count(claim, -1)
  }

  #put(pod: PodInfo, nodeName: string, assumed: boolean): void {
    this.deletePod(pod.uid)
    const node = this.#getOrCreateNode(nodeName)
    this.addTo(node, pod)
    const placement = { pod, node, assumed }
    this.#placements.set(pod.uid, placement)
    if (assumed) this.#assumed.add(placement)
  }

  // Nominations ------------------------------------------------------------------------------------

  /**
   * Reserves the capacity that preemption freed on this node for the pod. Other pods may use it only if they have a
   * higher priority.
   */
  nominate(pod: PodInfo, nodeName: string): void {
    this.clearNomination(pod.uid)
    const pods = this.#nominated.getOrInsertComputed(nodeName, () => new Map())
    pods.set(pod.uid, pod)
    this.#nominations.set(pod.uid, nodeName)
  }

  clearNomination(uid: string): void {
    const nodeName = this.#nominations.get(uid)
    if (nodeName === undefined) return
    this.#nominations.delete(uid)
    const pods = this.#nominated.get(nodeName)
    pods?.delete(uid)
    if (pods?.size === 0) this.#nominated.delete(nodeName)
  }

  nominationOf(uid: string): string | undefined {
    return this.#nominations.get(uid)
  }

  get hasNominations(): boolean {
    return this.#nominated.size > 0
  }

  nominatedTo(nodeName: string): Iterable<PodInfo> {
    return this.#nominated.get(nodeName)?.values() ?? noPods
  }

  // Bookkeeping ------------------------------------------------------------------------------------

  #getOrCreateNode(name: string): NodeInfo {
    return this.#nodes.getOrInsertComputed(name, () => new NodeInfo(name))
  }

  #dropIfUnused(node: NodeInfo): void {
    if (node.node === undefined && node.pods.size === 0) this.#nodes.delete(node.name)
  }

  #count(facts: NodeFacts, sign: 1 | -1): void {
    for (const { effect } of facts.taints) if (effect === 'PreferNoSchedule') this.#softTaints += sign
    for (const image of facts.images.keys()) {
      const count = this.imageNodes(image) + sign
      if (count > 0) this.#imageNodes.set(image, count)
      else this.#imageNodes.delete(image)
    }
  }

  #order(): void {
    this.#orderStale = false
    this.#labelLists.clear()
    const zones = new Map<string, NodeInfo[]>()
    for (const node of this.#nodes.values()) {
      if (node.node === undefined) continue
      const zone = zoneOf(node.facts.labels)
      zones.getOrInsert(zone, []).push(node)
    }
    this.#ordered = []
    const longest = Math.max(0, ...[...zones.values()].map(members => members.length))
    for (let round = 0; round < longest; round++) {
      for (const members of zones.values()) {
        const node = members[round]
        if (node === undefined) continue
        node.index = this.#ordered.length
        this.#ordered.push(node)
      }
    }
  }
}

const noPods: readonly PodInfo[] = []

function zoneOf(labels: Labels): string {
  const find = (names: readonly string[]): string =>
    getOwn(labels, names.find(name => getOwn(labels, name) !== undefined) ?? '') ?? ''
  return `${find(regionLabels)}\u0000${find(zoneLabels)}`
}
