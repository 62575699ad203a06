// Tracks which nodes of a simulated cluster run their pods, and which of them clients can reach.

import type { FaultConditions } from '../../../faults/index.js'
import type { SimulatedCluster } from '../../../faults/sim/index.js'
import { outside } from '../../../runtime/actor/index.js'
import type { CallerNode } from '../../../tools/chaos/probe/index.js'
import type { SimulatedNodes } from './simulated-nodes.js'

export interface NodeState extends CallerNode {
  /** True if the node is paused or powered off, so that connections time out instead of being refused. */
  readonly isSilent: boolean
}

interface Snapshot {
  readonly conditions: FaultConditions
  readonly podPrefixes: SimulatedNodes['podPrefixes']
  /** Whether each of the nodes' actors exists. */
  readonly running: readonly (readonly [address: string, isRunning: boolean])[]
  readonly nodes: readonly NodeState[]
  /** The links between machines that have a fault, each in the form `from>to`. */
  readonly faultyLinks: readonly string[]
  /** The nodes that are down or paused as a whole, and those that clients outside the cluster cannot reach. */
  readonly unavailable: { readonly stopped: readonly string[]; readonly isolated: readonly string[] }
}

/** A fault is announced up to this long before it has reached all its components. */
const faultLagMs = 60

export class NodeStates {
  readonly #cluster: SimulatedCluster
  readonly #nodes: SimulatedNodes
  #snapshot: Snapshot | undefined
  #checkedMs = -1

  constructor(cluster: SimulatedCluster, nodes: SimulatedNodes) {
    this.#cluster = cluster
    this.#nodes = nodes
    const { world, injector } = cluster
    injector.listen(() => {
      this.#snapshot = undefined
      world.at(world.nowMs + faultLagMs, () => {
        this.#snapshot = undefined
      })
    })
  }

  /** This stays the same object until a node or a fault changes. */
  get current(): Snapshot {
    const { world } = this.#cluster
    if (this.#snapshot?.podPrefixes !== this.#nodes.podPrefixes) this.#snapshot = undefined
    if (this.#snapshot !== undefined && this.#checkedMs === world.nowMs) return this.#snapshot
    this.#checkedMs = world.nowMs
    const hasChanged = ([address, was]: Snapshot['running'][number]): boolean => was !== world.isRunning(address)
    if (this.#snapshot === undefined || this.#snapshot.running.some(hasChanged)) this.#snapshot = this.#takeSnapshot()
    return this.#snapshot
  }

  #takeSnapshot(): Snapshot {
    const { world, injector } = this.#cluster
    const { conditions } = injector
    const states = new Map(this.#cluster.parts().map(({ address, state }) => [address, state]))
    const stateOf = (name: string) => states.get(`${name}/shim`)
    const { podPrefixes } = this.#nodes
    const names = [...podPrefixes.keys()]
    const nodes = names.map(name => ({
      name,
      isRunning: stateOf(name) === 'running',
      isSilent: stateOf(name) === 'paused' || conditions.unpowered.includes(name),
      isProxyDown: states.get(`${name}/kube-proxy`) !== 'running'
    }))
    const stopped = nodes.filter(({ isRunning }) => !isRunning).map(({ name }) => name)
    const isolated = names.filter(name =>
      conditions.traffic.some(
        ({ ways, condition }) => (condition.cut === true || condition.loss === 1) && ways[`${name}>${outside}`]
      )
    )
    const actors = names.flatMap(name => [`${name}/shim`, `${name}/kube-proxy`])
    const running = actors.map(address => [address, world.isRunning(address)] as const)
    return {
      conditions,
      podPrefixes,
      running,
      nodes,
      faultyLinks: Object.keys(conditions.links),
      unavailable: { stopped, isolated }
    }
  }
}
