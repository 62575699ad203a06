// Resizes a pool of a real cluster: it drops nodes evenly over the zones, and copies typical ones.

import { getOwn } from '../../runtime/std/index.js'
import { capacityOf } from './node-resources.js'
import type { NodeSpec, NodeTaint } from './nodes.js'

const hostnameLabel = 'kubernetes.io/hostname'
/** These taints describe the moment in a node's life, and not its pool. */
const lifecycleTaintPrefixes = [
  'node.kubernetes.io/',
  'node.cloudprovider.kubernetes.io/',
  'ToBeDeletedByClusterAutoscaler',
  'DeletionCandidateOfClusterAutoscaler',
  'karpenter.sh/disrupt',
  'karpenter.sh/unregistered',
  'aws-node-termination-handler/',
  'cloud.google.com/impending-node-termination'
]

/** Keeps `count` nodes, in their order. Each zone in turn keeps its next one, so the fullest zones lose their last. */
export function shrinkPool(nodes: readonly NodeSpec[], count: number): NodeSpec[] {
  const zones = Map.groupBy(nodes, ({ zone }) => zone)
  const ranked = [...zones.values()].flatMap(members => members.map((node, rank) => ({ node, rank })))
  const byRank = ranked.sort((a, b) => a.rank - b.rank).map(({ node }) => node)
  const kept = new Set(byRank.slice(0, count))
  return nodes.filter(node => kept.has(node))
}

/** Returns, for each zone, its first node of the shape that is most common in the whole pool. */
export function typicalNodesOf(nodes: readonly NodeSpec[]): Map<string | undefined, NodeSpec> {
  const shapes = [...Map.groupBy(nodes, shapeOf).values()].sort((a, b) => b.length - a.length)
  const typical = new Map<string | undefined, NodeSpec>()
  for (const node of shapes.flat()) typical.getOrInsert(node.zone, node)
  return typical
}

/** Memory is left out, because it differs by a few pages among machines of one type. */
function shapeOf(node: NodeSpec): string {
  const instanceType = getOwn(node.labels, 'node.kubernetes.io/instance-type')
  return JSON.stringify([instanceType, capacityOf(node, 'cpu'), lastingTaintsOf(node)])
}

const lastingTaintsOf = ({ taints }: NodeSpec): NodeTaint[] =>
  taints.filter(({ key }) => !lifecycleTaintPrefixes.some(prefix => key.startsWith(prefix)))

/** A label that holds the original's name, as the topology key of a local storage driver does, gets the new one. */
export function copyNode(original: NodeSpec, name: string): NodeSpec {
  const ownNames = [original.name, getOwn(original.labels, hostnameLabel)]
  const labels = Object.entries(original.labels).map(([key, value]) => {
    const isName = ownNames.includes(value) && value !== original.pool && value !== original.zone
    return [key, isName ? name : value]
  })
  return {
    ...original,
    name,
    labels: { ...Object.fromEntries(labels), [hostnameLabel]: name },
    taints: lastingTaintsOf(original)
  }
}
