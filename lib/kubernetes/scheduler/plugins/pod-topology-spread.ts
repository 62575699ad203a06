// The PodTopologySpread plugin spreads matching pods evenly over topology domains, such as zones or nodes. A pod that
// belongs to a workload and has no constraints of its own gets default ones. These spread over nodes (maxSkew 3) and
// zones (maxSkew 5), unless the plugin's arguments specify others.

import { getOwn } from '../../../runtime/std/index.js'
import type { Fields } from '../../object/index.js'
import { matchesLabels, type Selector } from '../../object/index.js'
import type { Cluster } from '../cache/cluster.js'
import type { PodGroup } from '../cache/pod-groups.js'
import type { NodeFacts, NodeInfo } from '../framework/node-info.js'
import { matchesRequired } from '../framework/node-selector.js'
import { type ClusterEvent, type FilterStart, type NodeScorer, type Plugin, rejection, scoreMax } from '../framework/plugin.js'
import type { Labels, PodInfo, SpreadConstraint } from '../framework/pod-info.js'
import { untoleratedTaint } from '../framework/tolerations.js'

const hostnameLabel = 'kubernetes.io/hostname'
const zoneLabel = 'topology.kubernetes.io/zone'
const missingLabel = rejection("node(s) didn't match pod topology spread constraints (missing required label)", false)
const skewed = rejection("node(s) didn't match pod topology spread constraints", true)

interface Default {
  readonly topologyKey: string
  readonly maxSkew: number
}

interface Defaults {
  readonly required: readonly Default[]
  readonly preferred: readonly Default[]
  /** Whether these are upstream's system defaults, which also apply to nodes without a zone label. */
  readonly isSystem: boolean
}

const spreadBy = (defaults: Defaults): Plugin => {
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
      return constraints.length === 0 ? undefined : spreadScorer(pod, cluster, nodes, constraints, pod.spreads || !defaults.isSystem)
    },
    helpedBy: (event, pod, cluster) => isHelpedBy(event, pod, requiredOf(pod, cluster)),
    configured: args => spreadBy(defaultsOf(args))
  }
}

const systemDefaults: Defaults = {
  required: [],
  preferred: [
    { topologyKey: hostnameLabel, maxSkew: 3 },
    { topologyKey: zoneLabel, maxSkew: 5 }
  ],
  isSystem: true
}

export const podTopologySpread = spreadBy(systemDefaults)

function defaultsOf(args: Fields): Defaults {
  const type = args.text('defaultingType', ['System', 'List']) || 'System'
  const found = args.maps('defaultConstraints').map(fields => {
    const topologyKey = fields.text('topologyKey')
    if (topologyKey === '') fields.fault('topologyKey', 'is missing')
    const maxSkew = fields.whole('maxSkew', 0, { min: 1 })
    if (maxSkew === 0) fields.fault('maxSkew', 'is missing')
    const action = fields.text('whenUnsatisfiable', ['DoNotSchedule', 'ScheduleAnyway'])
    if (action === '') fields.fault('whenUnsatisfiable', 'is missing')
    fields.end()
    return { topologyKey, maxSkew, action }
  })
  if (type === 'System' && found.length > 0) args.fault('defaultingType', 'must be List when there are defaultConstraints')
  if (type === 'System') return systemDefaults
  return {
    required: found.filter(({ action }) => action === 'DoNotSchedule'),
    preferred: found.filter(({ action }) => action === 'ScheduleAnyway'),
    isSystem: false
  }
}

function isHelpedBy(event: ClusterEvent, pod: PodInfo, required: readonly SpreadConstraint[]): boolean {
  const isCountedBy = ({ selector }: SpreadConstraint, other: PodInfo): boolean =>
    other.namespace === pod.namespace && matchesLabels(selector, other.labels)
  switch (event.type) {
    case 'nodeAdded':
      return hasKeys(event.node.facts.labels, required)
    case 'nodeDeleted':
      return hasKeys(event.before.labels, required)
    case 'nodeUpdated': {
      const { facts } = event.node
      if (!hasKeys(facts.labels, required) && !hasKeys(event.before.labels, required)) return false
      return required.some(
        constraint =>
          getOwn(facts.labels, constraint.topologyKey) !== getOwn(event.before.labels, constraint.topologyKey) ||
          counts(constraint, pod, facts) !== counts(constraint, pod, event.before)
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
type Domains = Map<string, number>

function spreadFilter(pod: PodInfo, cluster: Cluster, constraints: readonly SpreadConstraint[]): FilterStart {
  const rules = constraints.map(constraint => {
    const found: Domains = new Map()
    const eligible = ({ facts }: NodeInfo): boolean => hasKeys(facts.labels, constraints) && counts(constraint, pod, facts)
    for (const node of cluster.nodes) if (eligible(node)) found.set(getOwn(node.facts.labels, constraint.topologyKey) as string, 0)
    const all = constraints.length === 1 && countsAll(constraint, pod)
    addMatches(found, constraint, pod, cluster, all ? undefined : eligible)
    // With fewer domains than `minDomains`, the global minimum is treated as 0.
    const least = found.size < constraint.minDomains ? 0 : Math.min(...found.values())
    const self = matchesLabels(constraint.selector, pod.labels) ? 1 : 0
    return { key: constraint.topologyKey, found, countMax: constraint.maxSkew + least - self }
  })
  return {
    filter: ({ facts }) => {
      for (const { key, found, countMax } of rules) {
        const value = getOwn(facts.labels, key)
        if (value === undefined) return missingLabel
        if ((found.get(value) ?? 0) > countMax) return skewed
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
  const isIgnored = ({ facts }: NodeInfo): boolean => strict && !hasKeys(facts.labels, constraints)
  const scored = strict ? nodes.filter(node => !isIgnored(node)) : nodes
  const rules = constraints.map(constraint => {
    const { topologyKey: key, maxSkew } = constraint
    const values = cluster.labelValues(key)
    // As in upstream, per-node counts ignore the node inclusion policies.
    if (key === hostnameLabel) return spreadRule(values, nodeCounts(constraint, pod, cluster, scored), scored.length, maxSkew)
    const found: Domains = new Map()
    let last: string | undefined
    for (const { index } of scored) {
      const value = values[index] ?? ''
      if (value !== last) found.set(value, 0)
      last = value
    }
    const all = !strict && countsAll(constraint, pod)
    addMatches(found, constraint, pod, cluster, all ? undefined : node => !isIgnored(node) && counts(constraint, pod, node.facts))
    return spreadRule(values, node => found.get(values[node.index] as string) ?? 0, found.size, maxSkew)
  })
  return {
    score: node => {
      if (strict && isIgnored(node)) return -1
      let score = 0
      for (const { values, count, weight, base } of rules) if (values[node.index] !== undefined) score += count(node) * weight + base
      return Math.round(score)
    },
    normalize: normalizeSpread
  }
}

/** The weight grows with the number of domains, so that topologies with few domains do not dominate the score. */
const spreadRule = (values: readonly (string | undefined)[], count: (node: NodeInfo) => number, domains: number, maxSkew: number) => ({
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

/** Adds the matching pods on eligible nodes to the counts that already exist in `domains`. By default, all nodes are eligible. */
function addMatches(
  domains: Domains,
  { selector, topologyKey }: SpreadConstraint,
  { namespace }: PodInfo,
  cluster: Cluster,
  eligible?: (node: NodeInfo) => boolean
): void {
  const add = (value: string, count: number): void => {
    const known = domains.get(value)
    if (known !== undefined) domains.set(value, known + count)
  }
  for (const group of matchingGroups(selector, namespace, cluster)) {
    if (eligible === undefined) for (const [value, count] of cluster.groups.countsBy(group, topologyKey)) add(value, count)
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
  const found = new Map<NodeInfo, number>()
  for (const group of groups) for (const [node, count] of group.nodes) found.set(node, (found.get(node) ?? 0) + count)
  return node => found.get(node) ?? 0
}

function matchingGroups(selector: Selector, namespace: string, cluster: Cluster): PodGroup[] {
  const found: PodGroup[] = []
  for (const group of cluster.groups.of(namespace)) if (!group.terminating && matchesLabels(selector, group.labels)) found.push(group)
  return found
}

function defaultConstraints(pod: PodInfo, cluster: Cluster, defaults: readonly Default[]): readonly SpreadConstraint[] {
  if (defaults.length === 0) return []
  const selector = cluster.workloads.selectorFor(pod)
  if (selector === undefined) return []
  return defaults.map(constraint => ({ ...constraint, selector, minDomains: 1, honorAffinity: true, honorTaints: false }))
}

/** Whether the pods on this node count under the constraint's `nodeAffinityPolicy` and `nodeTaintsPolicy`. */
function counts({ honorAffinity, honorTaints }: SpreadConstraint, pod: PodInfo, facts: NodeFacts): boolean {
  if (honorAffinity && pod.nodeAffinity !== undefined && !matchesRequired(pod.nodeAffinity, facts)) return false
  return !honorTaints || untoleratedTaint(facts.taints, pod.tolerations) === undefined
}

/** Whether the constraint's node inclusion policies cannot exclude any node. */
const countsAll = ({ honorAffinity, honorTaints }: SpreadConstraint, { nodeAffinity }: PodInfo): boolean =>
  !honorTaints && !(honorAffinity && nodeAffinity !== undefined)

function hasKeys(labels: Labels, constraints: readonly SpreadConstraint[]): boolean {
  for (const { topologyKey } of constraints) if (getOwn(labels, topologyKey) === undefined) return false
  return true
}
