// Records which nodes were down during a run. A fault takes a node down before Kubernetes notices it.

import type { Node } from '../../../kubernetes/kinds/index.js'
import { isConditionTrue } from '../../../kubernetes/object/index.js'

export const isNodeReady = (node: Pick<Node, 'status'> | undefined): boolean =>
  isConditionTrue(node?.status?.conditions, 'Ready')

/** Whether the time for which the node's pods tolerate its loss has begun to run. */
export const hasEvictionTaint = (node: Node | undefined): boolean =>
  node?.spec?.taints?.some(({ key, effect }) => effect === 'NoExecute' && key.startsWith('node.kubernetes.io/')) ===
  true

export class NodeTracker {
  /** The latest version of each node that exists. */
  byName: ReadonlyMap<string, Node> = new Map()
  /** When a node last failed, returned or got its eviction taint. */
  changedMs = 0
  /** The sets of nodes that were down or removed at the same time. */
  readonly outages: ReadonlySet<string>[] = []
  /** When each node went down for the first time. */
  readonly failedAtMs = new Map<string, number>()
  readonly #known = new Set<string>()
  #down: ReadonlySet<string> = new Set()
  #states = ''

  isDown(name: string | undefined): boolean {
    return name !== undefined && (this.#down.has(name) || !this.byName.has(name))
  }

  /** `hitAtMs` has the targets of the active faults, each with the time of its fault. */
  record(atMs: number, nodes: readonly Node[], hitAtMs: ReadonlyMap<string, number>): void {
    this.byName = new Map(nodes.map(node => [node.metadata.name ?? '', node]))
    for (const name of this.byName.keys()) this.#known.add(name)
    const down = [...this.#known].filter(name => hitAtMs.has(name) || !isNodeReady(this.byName.get(name)))
    const describe = (name: string): string =>
      `${name} ${isNodeReady(this.byName.get(name))} ${hasEvictionTaint(this.byName.get(name))}`
    const states = down.map(describe).join()
    if (states === this.#states) return
    this.#states = states
    this.changedMs = atMs
    const hasFailure = down.some(name => !this.#down.has(name))
    this.#down = new Set(down)
    if (hasFailure) this.outages.push(this.#down)
    for (const name of down) this.failedAtMs.getOrInsert(name, hitAtMs.get(name) ?? atMs)
  }
}
