// The InterPodAffinity plugin applies the pod's affinity and anti-affinity terms, and the terms of existing pods that
// match it.

import { getOwn } from '../../../runtime/std/index.js'
import { matchesLabels } from '../../object/index.js'
import type { Cluster } from '../cache/cluster.js'
import type { NodeInfo } from '../framework/node-info.js'
import { type FilterStart, type NodeScorer, type Plugin, rejection, scoreMax } from '../framework/plugin.js'
import { type AffinityTerm, type PodInfo, selectsPod } from '../framework/pod-info.js'

const affinityMismatch = rejection("node(s) didn't match pod affinity rules", false)
const antiAffinityMismatch = rejection("node(s) didn't match pod anti-affinity rules", true)
const existingAntiAffinityMismatch = rejection("node(s) didn't satisfy existing pods anti-affinity rules", true)

interface AffinityArgs {
  /**
   * The score that an existing pod's required affinity term adds if it matches the new pod (upstream's
   * `hardPodAffinityWeight`).
   */
  readonly requiredWeight: number
  /** If set, the terms of existing pods are ignored when scoring a pod that has no preferred terms of its own. */
  readonly ignoresExistingPods: boolean
}

/** Holds a count or score for each pair of a topology key and a value. */
class TopologyCounts {
  readonly #values = new Map<string, Map<string, number>>()

  get isEmpty(): boolean {
    return this.#values.size === 0
  }

  /**
   * Adds `amount` per pod to the topology domain of each node. Nodes without a Node object have no labels and are
   * skipped.
   */
  addAll(key: string, nodes: ReadonlyMap<NodeInfo, number>, amount: number): void {
    let values = this.#values.get(key)
    for (const [{ facts }, pods] of nodes) {
      const value = getOwn(facts.labels, key)
      if (value === undefined) continue
      if (values === undefined) {
        values = new Map()
        this.#values.set(key, values)
      }
      values.set(value, (values.get(value) ?? 0) + pods * amount)
    }
  }

  get(key: string, node: NodeInfo): number {
    const value = getOwn(node.facts.labels, key)
    return value === undefined ? 0 : (this.#values.get(key)?.get(value) ?? 0)
  }

  sum(node: NodeInfo): number {
    let sum = 0
    for (const key of this.#values.keys()) sum += this.get(key, node)
    return sum
  }

  hasAny(node: NodeInfo): boolean {
    for (const key of this.#values.keys()) if (this.get(key, node) > 0) return true
    return false
  }
}

const createPlugin = (args: AffinityArgs): Plugin => ({
  name: 'InterPodAffinity',
  weight: 2,
  filter: affinityFilter,
  score: (pod, cluster) => affinityScorer(pod, cluster, args),
  helpedBy: (event, pod, cluster) => {
    const { affinity = [], antiAffinity = [] } = pod.affinity ?? {}
    const selects = (terms: readonly AffinityTerm[], other: PodInfo): boolean =>
      terms.some(term => selectsPod(term, other, cluster.namespaces.get(other.namespace)))
    const hasAntiAffinityToPod = (other: PodInfo): boolean => selects(other.affinity?.antiAffinity ?? [], pod)
    switch (event.type) {
      case 'podAssigned':
        return selects(affinity, event.pod)
      case 'podGone':
        return selects(antiAffinity, event.pod) || hasAntiAffinityToPod(event.pod)
      case 'podUpdated':
        // Check each term separately, because a pod that still matches one term may have started or stopped matching
        // another.
        return (
          affinity.some(term => selects([term], event.pod) && !selects([term], event.before)) ||
          antiAffinity.some(term => selects([term], event.before) && !selects([term], event.pod))
        )
      case 'nodeAdded':
        return (
          affinity.length === 0 ||
          affinity.every(({ topologyKey }) => getOwn(event.node.facts.labels, topologyKey) !== undefined)
        )
      case 'nodeUpdated':
        return event.node.facts.labels !== event.before.labels
      case 'namespaceUpdated':
        return [...affinity, ...antiAffinity].some(({ namespaceSelector }) => namespaceSelector !== undefined)
      default:
        return false
    }
  },
  configured: args => {
    const requiredWeight = args.whole('hardPodAffinityWeight', 1, { min: 0, max: 100 })
    return createPlugin({ requiredWeight, ignoresExistingPods: args.flag('ignorePreferredTermsOfExistingPods', false) })
  }
})

export const interPodAffinity = createPlugin({ requiredWeight: 1, ignoresExistingPods: false })

function affinityFilter(pod: PodInfo, cluster: Cluster): FilterStart | undefined {
  const { affinity = [], antiAffinity = [] } = pod.affinity ?? {}
  const existingAntiAffinityCounts = countExistingAntiAffinity(pod, cluster)
  if (affinity.length === 0 && antiAffinity.length === 0 && existingAntiAffinityCounts.isEmpty) return undefined
  const affinityCounts = new TopologyCounts()
  const antiAffinityCounts = new TopologyCounts()
  if (affinity.length > 0 || antiAffinity.length > 0)
    countMatches(affinity, antiAffinity, cluster, affinityCounts, antiAffinityCounts)
  // If no existing pod matches the affinity terms but the pod itself does, it is the first of its group and may go to
  // any domain.
  const labels = cluster.namespaces.get(pod.namespace)
  const isFirst = affinityCounts.isEmpty && affinity.length > 0 && affinity.every(term => selectsPod(term, pod, labels))
  return {
    filter: node => {
      for (const { topologyKey } of affinity) {
        if (getOwn(node.facts.labels, topologyKey) === undefined) return affinityMismatch
        if (!isFirst && affinityCounts.get(topologyKey, node) <= 0) return affinityMismatch
      }
      for (const { topologyKey } of antiAffinity)
        if (antiAffinityCounts.get(topologyKey, node) > 0) return antiAffinityMismatch
      return existingAntiAffinityCounts.hasAny(node) ? existingAntiAffinityMismatch : undefined
    }
  }
}

/** Counts the existing pods in each topology domain whose anti-affinity terms match this pod. */
function countExistingAntiAffinity(pod: PodInfo, cluster: Cluster): TopologyCounts {
  const existingAntiAffinityCounts = new TopologyCounts()
  const labels = cluster.namespaces.get(pod.namespace)
  for (const { terms, nodes } of cluster.attitudes.all) {
    for (const term of terms.antiAffinity)
      if (selectsPod(term, pod, labels)) existingAntiAffinityCounts.addAll(term.topologyKey, nodes, 1)
  }
  return existingAntiAffinityCounts
}

function countMatches(
  affinity: readonly AffinityTerm[],
  antiAffinity: readonly AffinityTerm[],
  cluster: Cluster,
  affinityCounts: TopologyCounts,
  antiAffinityCounts: TopologyCounts
): void {
  for (const group of cluster.groups.all()) {
    const labels = cluster.namespaces.get(group.namespace)
    // A pod counts for affinity if it matches every term, and for anti-affinity if it matches any term.
    const matchesAffinity = affinity.length > 0 && affinity.every(term => selectsPod(term, group, labels))
    const matchingAntiTerms = antiAffinity.filter(term => selectsPod(term, group, labels))
    if (!matchesAffinity && matchingAntiTerms.length === 0) continue
    if (matchesAffinity) for (const { topologyKey } of affinity) affinityCounts.addAll(topologyKey, group.nodes, 1)
    for (const { topologyKey } of matchingAntiTerms) antiAffinityCounts.addAll(topologyKey, group.nodes, 1)
  }
}

function affinityScorer(
  pod: PodInfo,
  cluster: Cluster,
  { requiredWeight, ignoresExistingPods }: AffinityArgs
): NodeScorer | undefined {
  const { preferred = [] } = pod.affinity ?? {}
  if (ignoresExistingPods && preferred.length === 0) return undefined
  const topology = new TopologyCounts()
  for (const term of preferred) addPreference(term, cluster, topology)
  const labels = cluster.namespaces.get(pod.namespace)
  for (const { terms, nodes } of cluster.attitudes.all) {
    for (const term of requiredWeight === 0 ? [] : terms.affinity)
      if (selectsPod(term, pod, labels)) topology.addAll(term.topologyKey, nodes, requiredWeight)
    for (const term of terms.preferred)
      if (selectsPod(term, pod, labels)) topology.addAll(term.topologyKey, nodes, term.weight)
  }
  if (topology.isEmpty) return undefined
  return { score: node => topology.sum(node), normalize: normalizeRange }
}

function addPreference(term: AffinityTerm, cluster: Cluster, topology: TopologyCounts): void {
  for (const group of cluster.groups.all()) {
    // Check the labels first, because they rule out most groups.
    if (
      !matchesLabels(term.selector, group.labels) ||
      !selectsPod(term, group, cluster.namespaces.get(group.namespace))
    )
      continue
    topology.addAll(term.topologyKey, group.nodes, term.weight)
  }
}

function normalizeRange(scores: number[]): void {
  let min = scores[0] ?? 0
  let max = min
  for (const score of scores) {
    if (score < min) min = score
    if (score > max) max = score
  }
  const range = max - min
  for (let i = 0; i < scores.length; i++)
    scores[i] = range > 0 ? Math.floor(scoreMax * (((scores[i] as number) - min) / range)) : 0
}
