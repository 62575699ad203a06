// Tracks the assigned pods that have pod affinity or anti-affinity terms. Pods with the same terms are grouped, so an
// incoming pod is checked once per ReplicaSet instead of once per replica.

import type { NodeInfo } from '../framework/node-info.js'
import type { PodAffinityTerms, PodInfo } from '../framework/pod-info.js'

export interface AffinityGroup {
  readonly terms: PodAffinityTerms
  /** The number of pods with these terms on each node. */
  readonly nodes: Map<NodeInfo, number>
}

export class PodAffinities {
  readonly #byKey = new Map<string, AffinityGroup>()

  get all(): Iterable<AffinityGroup> {
    return this.#byKey.values()
  }

  add({ affinity: terms }: PodInfo, node: NodeInfo): void {
    if (terms === undefined) return
    const group = this.#byKey.getOrInsertComputed(terms.key, () => ({ terms, nodes: new Map() }))
    group.nodes.set(node, (group.nodes.get(node) ?? 0) + 1)
  }

  remove({ affinity: terms }: PodInfo, node: NodeInfo): void {
    const group = terms === undefined ? undefined : this.#byKey.get(terms.key)
    const pods = group?.nodes.get(node)
    if (terms === undefined || group === undefined || pods === undefined) return
    if (pods > 1) group.nodes.set(node, pods - 1)
    else group.nodes.delete(node)
    if (group.nodes.size === 0) this.#byKey.delete(terms.key)
  }
}
