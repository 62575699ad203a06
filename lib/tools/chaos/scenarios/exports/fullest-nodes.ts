// Finds the node of each pool whose loss leaves the most to place elsewhere.

import type { Pod } from '../../../../kubernetes/kinds/index.js'
import { isDrained, milliValue, parseQuantity } from '../../../../kubernetes/object/index.js'
import type { NodeSpec } from '../../../../kubernetes/topology/index.js'
import { podTotals } from '../../../../kubernetes/usage/index.js'
import type { ClusterExport } from '../../../exports/index.js'

/** A node is as full as the resource of which its pods take the largest share. Of equal nodes, more pods win. */
export function findFullestNodes({ nodes, objects }: ClusterExport): NodeSpec[] {
  const pods = (objects.filter(({ kind }) => kind === 'Pod') as Pod[]).filter(
    pod => isDrained(pod) && !['Succeeded', 'Failed'].includes(pod.status?.phase ?? '')
  )
  const podsByNode = Map.groupBy(pods, ({ spec }) => spec.nodeName)
  const ranked = nodes
    .map(node => {
      const own = podsByNode.get(node.name) ?? []
      return { node, share: largestShareOf(node, own), count: own.length }
    })
    .sort((a, b) => b.share - a.share || b.count - a.count)
  const byPool = new Map<string, NodeSpec>()
  for (const { node } of ranked) byPool.getOrInsert(node.pool, node)
  return [...byPool.values()]
}

function largestShareOf({ capacity, allocatable }: NodeSpec, pods: readonly Pod[]): number {
  const requestedMilli = new Map([['pods', 1_000 * pods.length]])
  for (const { spec } of pods)
    for (const [name, quantity] of podTotals(spec, 'requests'))
      requestedMilli.set(name, (requestedMilli.get(name) ?? 0) + milliValue(quantity))
  const shares = Object.entries({ ...capacity, ...allocatable }).map(([name, text]) => {
    const parsed = parseQuantity(text)
    const totalMilli = parsed.ok ? milliValue(parsed.quantity) : 0
    return totalMilli === 0 ? 0 : (requestedMilli.get(name) ?? 0) / totalMilli
  })
  return Math.max(0, ...shares)
}
