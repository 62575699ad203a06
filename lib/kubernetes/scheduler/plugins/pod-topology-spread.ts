// The PodTopologySpread plugin spreads matching pods evenly over topology domains, such as zones or nodes. A pod that
// belongs to a workload and has no constraints of its own gets default ones. These spread over nodes (maxSkew 3) and
// zones (maxSkew 5), unless the plugin's arguments specify others.

import { getOwn } from '../../../runtime/std/index.js'
import type { ConfigReader } from '../../object/index.js'
import { matchesLabels, type Selector } from '../../object/index.js'
import type { Cluster } from '../cache/cluster.js'
import type { PodGroup } from '../cache/pods-by-labels.js'
import type { NodeFacts, NodeInfo } from '../framework/node-info.js'
import { matchesRequired } from '../framework/node-selector.js'
import {
  type ClusterEvent,
  type FilterStart,
  type NodeScorer,
  type Plugin,
  rejection,
  scoreMax
} from '../framework/plugin.js'
import type { Labels, PodInfo, SpreadConstraint } from '../framework/pod-info.js'
import { findUntoleratedTaint } from '../framework/tolerations.js'

const hostnameLabel = 'kubernetes.io/hostname'
const zoneLabel = 'topology.kubernetes.io/zone'
const missingLabel = rejection("node(s) didn't match pod topology spread constraints (missing required label)", false)
const skewExceeded = rejection("node(s) didn't match pod topology spread constraints", true)

interface DefaultConstraint {
  readonly topologyKey: string
  readonly maxSkew: number
}

interface SpreadDefaults {
  readonly required: readonly DefaultConstraint[]
  readonly preferred: readonly DefaultConstraint[]
  /** Whether these are upstream's system defaults, which also apply to nodes without a zone label. */
  readonly isSystem: boolean
}

const createPlugin = (defaults: SpreadDefaults): Plugin => {
  const requiredOf = (pod: PodInfo, cluster: Cluster): readonly SpreadConstraint[] =>
    pod.spreads ? pod.spreadRequired : defaultConstraints(pod, cluster, defaults.required)
  return {
    name: 'PodTopologySpread',
    weight: 2,
    filter: (pod, cluster) => {
      const constraints = requiredOf(pod, cluster)
      return constraints.length === 0 ? undefined : spreadFilter(pod, cluster, constraints)
    },
    score: (pod, cluster, nodes) => {
      const constraints = pod.spreads ? pod.spreadPreferred : defaultConstraints(pod, cluster, defaults.preferred)
      return constraints.length === 0
        ? undefined
        : spreadScorer(pod, cluster, nodes, constraints, pod.spreads || !defaults.isSystem)
    },
    helpedBy: (event, pod, cluster) => isHelpedBy(event, pod, requiredOf(pod, cluster)),
    configured: args => createPlugin(parseDefaults(args))
  }
}

const systemDefaults: SpreadDefaults = {
  required: [],
  preferred: [
    { topologyKey: hostnameLabel, maxSkew: 3 },
    { topologyKey: zoneLabel, maxSkew: 5 }
  ],
  isSystem: true
}

export const podTopologySpread = createPlugin(systemDefaults)

function parseDefaults(args: ConfigReader): SpreadDefaults {
  const type = args.text('defaultingType', ['System', 'List']) || 'System'
  const constraints = args.maps('defaultConstraints').map(fields => {
    const topologyKey = fields.text('topologyKey')
    if (topologyKey === '') fields.fault('topologyKey', 'is missing')
    const maxSkew = fields.whole('maxSkew', 0, { min: 1 })
    if (maxSkew === 0) fields.fault('maxSkew', 'is missing')
    const action = fields.text('whenUnsatisfiable', ['DoNotSchedule', 'ScheduleAnyway'])
    if (action === '') fields.fault('whenUnsatisfiable', 'is missing')
    fields.end()
    return { topologyKey, maxSkew, action }
  })
  if (type === 'System' && constraints.length > 0)
    args.fault('defaultingType', 'must be List when there are defaultConstraints')
  if (type === 'System') return systemDefaults
  return {
    required: constraints.filter(({ action }) => action === 'DoNotSchedule'),
    preferred: constraints.filter(({ action }) => action === 'ScheduleAnyway'),
    isSystem: false
  }
}

function isHelpedBy(event: ClusterEvent, pod: PodInfo, required: readonly SpreadConstraint[]): boolean {
  const isCountedBy = ({ selector }: SpreadConstraint, other: PodInfo): boolean =>
    other.namespace === pod.namespace && matchesLabels(selector, other.labels)
  switch (event.type) {
    case 'nodeAdded':
      return hasTopologyKeys(event.node.facts.labels, required)
    case 'nodeDeleted':
      return hasTopologyKeys(event.before.labels, required)
    case 'nodeUpdated': {
      const { facts } = event.node
      if (!hasTopologyKeys(facts.labels, required) && !hasTopologyKeys(event.before.labels, required)) return false
      return required.some(
        constraint =>
          getOwn(facts.labels, constraint.topologyKey) !== getOwn(event.before.labels, constraint.topologyKey) ||
          isNodeIncluded(constraint, pod, facts) !== isNodeIncluded(constraint, pod, event.before)
      )
    }
    case 'podAssigned':
    case 'podGone':
      return required.some(constraint => isCountedBy(constraint, event.pod))
    case 'podUpdated':
      return required.some(constraint => isCountedBy(constraint, event.pod) !== isCountedBy(constraint, event.before))
    default:
      return false
  }
}

/** The number of matching pods in each topology domain, keyed by label value. */
type DomainCounts = Map<string, number>

function spreadFilter(pod: PodInfo, cluster: Cluster, constraints: readonly SpreadConstraint[]): FilterStart {
  const rules = constraints.map(constraint => {
    const domainCounts: DomainCounts = new Map()
    const eligible = ({ facts }: NodeInfo): boolean =>
      hasTopologyKeys(facts.labels, constraints) && isNodeIncluded(constraint, pod, facts)
    for (const node of cluster.nodes)
      if (eligible(node)) domainCounts.set(getOwn(node.facts.labels, constraint.topologyKey) as string, 0)
    const allNodesEligible = constraints.length === 1 && includesAllNodes(constraint, pod)
    addMatches(domainCounts, constraint, pod, cluster, allNodesEligible ? undefined : eligible)
    // With fewer domains than `minDomains`, the global minimum is treated as 0.
    const minCount = domainCounts.size < constraint.minDomains ? 0 : Math.min(...domainCounts.values())
    const selfMatch = matchesLabels(constraint.selector, pod.labels) ? 1 : 0
    return { key: constraint.topologyKey, found: domainCounts, countMax: constraint.maxSkew + minCount - selfMatch }
  })
  return {
    filter: ({ facts }) => {
      for (const { key, found: domainCounts, countMax } of rules) {
        const value = getOwn(facts.labels, key)
        if (value === undefined) return missingLabel
        if ((domainCounts.get(value) ?? 0) > countMax) return skewExceeded
      }
      return undefined
    }
  }
}

/**
 * If `strict` is set, a node that lacks a topology label gets the lowest score. Otherwise a node without a zone is
 * still scored by its hostname.
 */
function spreadScorer(
  pod: PodInfo,
  cluster: Cluster,
  nodes: readonly NodeInfo[],
  constraints: readonly SpreadConstraint[],
  strict: boolean
): NodeScorer {
  const isIgnored = ({ facts }: NodeInfo): boolean => strict && !hasTopologyKeys(facts.labels, constraints)
  const scored = strict ? nodes.filter(node => !isIgnored(node)) : nodes
  const rules = constraints.map(constraint => {
    const { topologyKey: key, maxSkew } = constraint
    const values = cluster.labelValues(key)
    // As in upstream, per-node counts ignore the node inclusion policies.
    if (key === hostnameLabel)
      return spreadRule(values, nodeCounts(constraint, pod, cluster, scored), scored.length, maxSkew)
    const domainCounts: DomainCounts = new Map()
    let last: string | undefined
    for (const { index } of scored) {
      const value = values[index] ?? ''
      if (value !== last) domainCounts.set(value, 0)
      last = value
    }
    const allNodesEligible = !strict && includesAllNodes(constraint, pod)
    addMatches(
      domainCounts,
      constraint,
      pod,
      cluster,
      allNodesEligible ? undefined : node => !isIgnored(node) && isNodeIncluded(constraint, pod, node.facts)
    )
    return spreadRule(values, node => domainCounts.get(values[node.index] as string) ?? 0, domainCounts.size, maxSkew)
  })
  return {
    score: node => {
      if (strict && isIgnored(node)) return -1
      let score = 0
      for (const { values, count, weight, base } of rules)
        if (values[node.index] !== undefined) score += count(node) * weight + base
      return Math.round(score)
    },
    normalize: normalizeSpread
  }
}

/** The weight grows with the number of domains, so that topologies with few domains do not dominate the score. */
const spreadRule = (
  values: readonly (string | undefined)[],
  count: (node: NodeInfo) => number,
  domains: number,
  maxSkew: number
) => ({
  values,
  count,
  weight: Math.log(domains + 2),
  base: maxSkew - 1
})

/** Gives higher scores to nodes with fewer matching pods. An input of -1 marks a node that lacks a topology label. */
function normalizeSpread(scores: number[]): void {
  let min = Number.POSITIVE_INFINITY
  let max = 0
  for (const score of scores) {
    if (score === -1) continue
    if (score < min) min = score
    if (score > max) max = score
  }
  for (let i = 0; i < scores.length; i++) {
    const score = scores[i] as number
    if (score === -1) scores[i] = 0
    else scores[i] = max === 0 ? scoreMax : Math.floor((scoreMax * (max + min - score)) / max)
  }
}

/**
 * Adds the matching pods on eligible nodes to the counts that already exist in `domains`. By default, all nodes are
 * eligible.
 */
function addMatches(
  domains: DomainCounts,
  { selector, topologyKey }: SpreadConstraint,
  { namespace }: PodInfo,
  cluster: Cluster,
  eligible?: (node: NodeInfo) => boolean
): void {
  const add = (value: string, count: number): void => {
    const current = domains.get(value)
    if (current !== undefined) domains.set(value, current + count)
  }
  for (const group of matchingGroups(selector, namespace, cluster)) {
    if (eligible === undefined)
      for (const [value, count] of cluster.groups.countsBy(group, topologyKey)) add(value, count)
    else
      for (const [node, count] of group.nodes)
        if (node.index >= 0 && eligible(node)) add(getOwn(node.facts.labels, topologyKey) ?? '', count)
  }
}

/**
 * Returns a function that counts the matching pods on a node. The counts are precomputed only if that is cheaper than
 * looking them up on demand.
 */
function nodeCounts(
  { selector }: SpreadConstraint,
  { namespace }: PodInfo,
  cluster: Cluster,
  nodes: readonly NodeInfo[]
): (node: NodeInfo) => number {
  const groups = matchingGroups(selector, namespace, cluster)
  const pairs = groups.reduce((sum, group) => sum + group.nodes.size, 0)
  if (groups.length * nodes.length <= pairs) {
    return node => {
      let count = 0
      for (const group of groups) count += group.nodes.get(node) ?? 0
      return count
    }
  }
  const countsByNode = new Map<NodeInfo, number>()
  for (const group of groups)
    for (const [node, count] of group.nodes) countsByNode.set(node, (countsByNode.get(node) ?? 0) + count)
  return node => countsByNode.get(node) ?? 0
}

function matchingGroups(selector: Selector, namespace: string, cluster: Cluster): PodGroup[] {
  const found: PodGroup[] = []
  for (const group of cluster.groups.of(namespace))
    if (!group.terminating && matchesLabels(selector, group.labels)) found.push(group)
  return found
}

function defaultConstraints(
  pod: PodInfo,
  cluster: Cluster,
  defaults: readonly DefaultConstraint[]
): readonly SpreadConstraint[] {
  if (defaults.length === 0) return []
  const selector = cluster.workloads.selectorFor(pod)
  if (selector === undefined) return []
  return defaults.map(constraint =>
    Object.assign({}, constraint, { selector, minDomains: 1, honorAffinity: true, honorTaints: false })
  )
}

/** Whether the pods on this node count under the constraint's `nodeAffinityPolicy` and `nodeTaintsPolicy`. */
function isNodeIncluded({ honorAffinity, honorTaints }: SpreadConstraint, pod: PodInfo, facts: NodeFacts): boolean {
  if (honorAffinity && pod.nodeAffinity !== undefined && !matchesRequired(pod.nodeAffinity, facts)) return false
  return !honorTaints || findUntoleratedTaint(facts.taints, pod.tolerations) === undefined
}

/** Whether the constraint's node inclusion policies cannot exclude any node. */
const includesAllNodes = ({ honorAffinity, honorTaints }: SpreadConstraint, { nodeAffinity }: PodInfo): boolean =>
  !honorTaints && !(honorAffinity && nodeAffinity !== undefined)

function hasTopologyKeys(labels: Labels, constraints: readonly SpreadConstraint[]): boolean {
  for (const { topologyKey } of constraints) if (getOwn(labels, topologyKey) === undefined) return false
  return true
}
