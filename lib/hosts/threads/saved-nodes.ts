// Reads the added and removed nodes that releases up to 0.9 saved in cluster.json. Every node was then called
// `worker-N`, and had the Nth address range.

import { defaultPoolName, type NodeChanges, type NodeSpec, zoneLabel } from '../../kubernetes/topology/index.js'

interface NumberedNodeChanges {
  readonly added: readonly Omit<NodeSpec, 'pool'>[]
  readonly removed: readonly string[]
}

/** The configured nodes need no entry, because they take the remaining ranges in order. */
export function upgradeNodeChanges(saved: NodeChanges | NumberedNodeChanges): NodeChanges {
  if ('rangeOwners' in saved) return saved
  const owners = new Map(saved.added.map(({ name }) => [Number(name.split('-').at(-1)) - 1, name]))
  const length = Math.max(-1, ...owners.keys()) + 1
  return {
    added: saved.added.map(node => ({ ...node, pool: defaultPoolName, zone: node.labels[zoneLabel] })),
    removed: saved.removed,
    rangeOwners: Array.from({ length }, (_, index) => owners.get(index) ?? '')
  }
}
