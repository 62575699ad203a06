// Groups the assigned pods by namespace and labels, and counts each group's pods per node.
//
// Selectors depend only on the namespace and labels. The pods of a ReplicaSet form one group, so a selector is matched
// once per group where upstream matches every pod. Terminating pods form separate groups, because topology spreading
// ignores them but affinity does not.

import { getOwn } from '../../../runtime/std/index.js'
import type { NodeInfo } from '../framework/node-info.js'
import type { Labels, PodInfo } from '../framework/pod-info.js'

export interface PodGroup {
  readonly namespace: string
  readonly labels: Labels
  readonly terminating: boolean
  readonly nodes: Map<NodeInfo, number>
  /** Pod counts by the value of a node label, for the labels that have been queried. */
  readonly counts: Map<string, Map<string, number>>
}

const none: ReadonlyMap<string, PodGroup> = new Map()

export class PodGroups {
  readonly #namespaces = new Map<string, Map<string, PodGroup>>()

  add(pod: PodInfo, node: NodeInfo): void {
    const groups = this.#namespaces.getOrInsertComputed(pod.namespace, () => new Map())
    const name = groupName(pod)
    const group = groups.getOrInsertComputed(name, () => ({
      namespace: pod.namespace,
      labels: pod.labels,
      terminating: pod.terminating,
      nodes: new Map(),
      counts: new Map()
    }))
    group.nodes.set(node, (group.nodes.get(node) ?? 0) + 1)
    count(group, node, 1)
  }

  remove(pod: PodInfo, node: NodeInfo): void {
    const groups = this.#namespaces.get(pod.namespace)
    const name = groupName(pod)
    const group = groups?.get(name)
    const pods = group?.nodes.get(node)
    if (groups === undefined || group === undefined || pods === undefined) return
    if (pods > 1) group.nodes.set(node, pods - 1)
    else group.nodes.delete(node)
    count(group, node, -1)
    if (group.nodes.size > 0) return
    groups.delete(name)
    if (groups.size === 0) this.#namespaces.delete(pod.namespace)
  }

  /** Counts the group's pods by the value of this node label. '' stands for nodes without the label. */
  countsBy(group: PodGroup, label: string): ReadonlyMap<string, number> {
    let counts = group.counts.get(label)
    if (counts === undefined) {
      counts = new Map()
      group.counts.set(label, counts)
      for (const [{ facts }, pods] of group.nodes) {
        const value = getOwn(facts.labels, label) ?? ''
        counts.set(value, (counts.get(value) ?? 0) + pods)
      }
    }
    return counts
  }

  /** Call this when the labels of a node that may have pods change. Counts by label are then recomputed on demand. */
  nodeLabelsChanged(): void {
    for (const group of this.all()) group.counts.clear()
  }

  of(namespace: string): Iterable<PodGroup> {
    return (this.#namespaces.get(namespace) ?? none).values()
  }

  *all(): Iterable<PodGroup> {
    for (const groups of this.#namespaces.values()) yield* groups.values()
  }
}

function count({ counts }: PodGroup, { facts }: NodeInfo, pods: number): void {
  for (const [label, byValue] of counts) {
    const value = getOwn(facts.labels, label) ?? ''
    byValue.set(value, (byValue.get(value) ?? 0) + pods)
  }
}

function groupName({ labels, terminating }: PodInfo): string {
  let name = terminating ? '!' : ''
  for (const key of Object.keys(labels).sort()) name += `${key}=${getOwn(labels, key)},`
  return name
}
