// The nodes of a simulated cluster, which an experiment can add and remove.

import type { SimulatedCluster } from '../../../faults/sim/index.js'
import type { Node } from '../../../kubernetes/kinds/index.js'
import { builtInOsImage, uninitializedTaint } from '../../../kubernetes/names/index.js'
import { isConditionTrue } from '../../../kubernetes/object/index.js'
import {
  type ClusterConfig,
  type ClusterNode,
  listNodes,
  listPools,
  type MachineSpec,
  type NodeChanges,
  type NodeRequest,
  noNodeChanges,
  type PoolState,
  planChildChanges,
  planNode,
  podPrefixesOf,
  withNode,
  withoutNode,
  withRangesRecorded
} from '../../../kubernetes/topology/index.js'
import type { PendingResult } from '../../../tools/chaos/experiment/index.js'
import type { StoredObjects } from './stored-objects.js'

export type MachinePlanner = (nodeChanges: NodeChanges) => readonly MachineSpec[]

/** The controllers remove these taints from a new node. */
const startupTaintKeys = [
  'node.kubernetes.io/not-ready',
  'node.kubernetes.io/network-unavailable',
  uninitializedTaint.key
]

export class SimulatedNodes {
  readonly #cluster: SimulatedCluster
  readonly #config: ClusterConfig
  readonly #planMachines: MachinePlanner
  readonly #initial: readonly ClusterNode[]
  #nodeChanges: NodeChanges
  #machines: readonly MachineSpec[]
  #podPrefixes: ReadonlyMap<string, string>
  /** A removed node keeps its entry, because calls may still be sent to its pods. */
  readonly #namesByPrefix = new Map<string, string>()

  /** `machines` are those with which the cluster has started. */
  constructor(
    cluster: SimulatedCluster,
    config: ClusterConfig,
    machines: readonly MachineSpec[],
    planMachines: MachinePlanner
  ) {
    this.#cluster = cluster
    this.#config = config
    this.#planMachines = planMachines
    this.#initial = listNodes(config)
    this.#nodeChanges = withRangesRecorded(config, { nodeChanges: noNodeChanges })
    this.#machines = machines
    this.#podPrefixes = this.#readPrefixes()
  }

  get machines(): readonly MachineSpec[] {
    return this.#machines
  }

  /** Each node's address prefix, by its name. This stays the same object until a node is added or removed. */
  get podPrefixes(): ReadonlyMap<string, string> {
    return this.#podPrefixes
  }

  nameAt(prefix: string): string | undefined {
    return this.#namesByPrefix.get(prefix)
  }

  pools(): PoolState[] {
    return listPools(this.#config, { nodeChanges: this.#nodeChanges })
  }

  /** Whether the kubelet of each initial node has reported it Ready. An exported Node looks Ready even before that. */
  areReady(objects: StoredObjects): boolean {
    return this.#initial.every(({ name }) => {
      const { conditions, nodeInfo } = objects.get<Node>('minions', name)?.status ?? {}
      return isConditionTrue(conditions, 'Ready') && nodeInfo?.osImage === builtInOsImage
    })
  }

  /** Whether an initial node still has a taint of its start that is not one of its own. */
  areInitializing(objects: StoredObjects): boolean {
    return this.#initial.some(({ name, taints: own }) => {
      const taints = objects.get<Node>('minions', name)?.spec?.taints ?? []
      return taints.some(({ key }) => startupTaintKeys.includes(key) && !own.some(taint => taint.key === key))
    })
  }

  add(request: NodeRequest): PendingResult<string> {
    const environment = { nodeChanges: this.#nodeChanges }
    let name: string
    try {
      const node = planNode(this.#config, environment, request, this.#nodeChanges.rangeOwners)
      name = node.name
      if (this.#cluster.placement.machines.some(machine => machine.name === name))
        throw new Error(`another machine is called ${name}: give the node another name`)
      this.#apply(withNode(this.#config, environment, node))
    } catch (error) {
      return { done: true, value: undefined, error: (error as Error).message }
    }
    this.#cluster.addMachine(this.#findMachine(name) as MachineSpec)
    return { done: true, value: name }
  }

  remove(name: string): PendingResult<unknown> {
    const machine = this.#findMachine(name)
    if (machine?.pool === undefined)
      return { done: true, value: undefined, error: `this cluster runs no node ${JSON.stringify(name)}` }
    this.#apply(withoutNode(this.#config, { nodeChanges: this.#nodeChanges }, name))
    return this.#cluster.removeMachine(machine)
  }

  #findMachine(name: string): MachineSpec | undefined {
    return this.#machines.find(machine => machine.name === name)
  }

  /** Updates the components that depend on the set of nodes, such as the fabric. */
  #apply(nodeChanges: NodeChanges): void {
    const machines = this.#planMachines(nodeChanges)
    for (const machine of machines.filter(({ pool }) => pool === undefined)) {
      const changes = planChildChanges(this.#findMachine(machine.name) as MachineSpec, machine)
      for (const { type, child } of changes) this.#cluster.tellSupervisor(type, child)
      // The first node brings the fabric and the DNS server, which faults can then target.
      if (changes.some(({ type }) => type !== 'revise')) this.#cluster.placement.record(machine)
    }
    this.#nodeChanges = nodeChanges
    this.#machines = machines
    this.#podPrefixes = this.#readPrefixes()
  }

  #readPrefixes(): ReadonlyMap<string, string> {
    const prefixes = podPrefixesOf(this.#machines)
    for (const [name, prefix] of prefixes) this.#namesByPrefix.set(prefix, name)
    return prefixes
  }
}
