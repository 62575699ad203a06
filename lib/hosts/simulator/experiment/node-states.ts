// Tracks which nodes of a simulated cluster run their pods, and which of them clients can reach.

import type { FaultConditions, FaultRecord } from '../../../faults/index.js'
import type { SimulatedCluster } from '../../../faults/sim/index.js'
import { outside } from '../../../runtime/actor/index.js'
import type { CallerNode } from '../../../tools/chaos/probe/index.js'

export interface NodeState extends CallerNode {
  /** True if the node is paused or powered off, so that connections time out instead of being refused. */
  readonly isSilent: boolean
}

interface Snapshot {
  readonly conditions: FaultConditions
  /** Whether each of the nodes' actors exists. */
  readonly running: readonly boolean[]
  readonly nodes: readonly NodeState[]
  /** The links between machines that have a fault, each in the form `from>to`. */
  readonly faultyLinks: readonly string[]
  /** The nodes that are down or paused as a whole, and those that clients outside the cluster cannot reach. */
  readonly unavailable: { readonly stopped: readonly string[]; readonly isolated: readonly string[] }
}

/** A fault is announced up to this long before it has reached all its components. */
const faultLagMs = 60

const stopsTarget = ({ fault }: FaultRecord): boolean =>
  ['kill', 'terminate', 'shutdown', 'pause'].includes(fault.action)

export class NodeStates {
  readonly #cluster: SimulatedCluster
  readonly #names: readonly string[]
  readonly #actors: readonly string[]
  /** The nodes that were killed as a whole. If only its kubelet was stopped, a node's containers keep running. */
  readonly #killedNodes = new Set<string>()
  #snapshot: Snapshot | undefined
  #checkedMs = -1

  constructor(cluster: SimulatedCluster, names: readonly string[]) {
    this.#cluster = cluster
    this.#names = names
    this.#actors = names.flatMap(name => [`${name}/kubelet`, `${name}/kube-proxy`])
    const { world, injector } = cluster
    injector.listen(({ type, record }) => {
      if (type === 'began' && stopsTarget(record)) this.#trackKilledNodes(record)
      this.#snapshot = undefined
      world.at(world.nowMs + faultLagMs, () => {
        this.#snapshot = undefined
      })
    })
  }

  /** This stays the same object until a node or a fault changes. */
  get current(): Snapshot {
    const { world } = this.#cluster
    if (this.#snapshot !== undefined && this.#checkedMs === world.nowMs) return this.#snapshot
    this.#checkedMs = world.nowMs
    const hasChanged = (was: boolean, index: number): boolean => was !== world.isRunning(this.#actors[index] as string)
    if (this.#snapshot === undefined || this.#snapshot.running.some(hasChanged)) this.#snapshot = this.#takeSnapshot()
    return this.#snapshot
  }

  #trackKilledNodes({ id, fault, targets }: FaultRecord): void {
    const stopped = this.#cluster.activeFaults
      .filter(other => other.id !== id && stopsTarget(other))
      .flatMap(other => other.targets)
    for (const node of this.#names) {
      const includes = (names: readonly string[]): boolean => names.includes(node) || names.includes(`${node}/kubelet`)
      if (targets.includes(node) && fault.action !== 'pause') this.#killedNodes.add(node)
      // Unless another fault kept it down, the node has recovered from any earlier kill.
      else if (includes(targets) && !includes(stopped)) this.#killedNodes.delete(node)
    }
  }

  #takeSnapshot(): Snapshot {
    const { world, injector, activeFaults } = this.#cluster
    const { conditions } = injector
    const states = new Map(this.#cluster.parts().map(({ address, state }) => [address, state]))
    const stateOf = (name: string) => {
      const kubelet = states.get(`${name}/kubelet`)
      // After a kill of the node, its containers are down until the kubelet is back.
      if (kubelet === 'running' || this.#killedNodes.has(name)) return kubelet
      return activeFaults.some(({ fault, targets }) => fault.action === 'pause' && targets.includes(name))
        ? 'paused'
        : 'running'
    }
    const nodes = this.#names.map(name => ({
      name,
      isRunning: stateOf(name) === 'running',
      isSilent: stateOf(name) === 'paused' || conditions.unpowered.includes(name),
      isProxyDown: states.get(`${name}/kube-proxy`) !== 'running'
    }))
    const stopped = nodes.filter(({ isRunning }) => !isRunning).map(({ name }) => name)
    const isolated = this.#names.filter(name =>
      conditions.traffic.some(
        ({ ways, condition }) => (condition.cut === true || condition.loss === 1) && ways[`${name}>${outside}`]
      )
    )
    const running = this.#actors.map(address => world.isRunning(address))
    return {
      conditions,
      running,
      nodes,
      faultyLinks: Object.keys(conditions.links),
      unavailable: { stopped, isolated }
    }
  }
}
