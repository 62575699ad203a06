// Explains a scheduling decision by collecting the result of every plugin for every node.
//
// Scheduling stops at the first filter that rejects a node, and in large clusters once enough nodes are found. An
// explanation runs all plugins on all nodes, so it covers everything that the decision was based on. It uses the same
// plugins and code, and changes no state.

import type { Cluster } from './cache/cluster.js'
import { NodeSearch, runPreFilters, scoreBy } from './filter-and-score.js'
import type { NodeInfo } from './framework/node-info.js'
import type { Plugin, Rejection } from './framework/plugin.js'
import type { PodInfo } from './framework/pod-info.js'
import { defaultPlugins } from './plugins/index.js'

export interface PluginVerdict {
  readonly name: string
  /** Whether the plugin filters nodes for this pod. If it does not, `rejections` is empty. */
  readonly filters: boolean
  /** Upstream's rejection reasons, keyed by node name. */
  readonly rejections: ReadonlyMap<string, readonly string[]>
  /**
   * The plugin's weighted score for each feasible node. It is empty if the plugin skips this pod or fewer than two
   * nodes are feasible.
   */
  readonly points: ReadonlyMap<string, number>
}

export interface SchedulingExplanation {
  readonly plugins: readonly PluginVerdict[]
  /** The nodes that pass all filters. */
  readonly feasible: readonly string[]
  /** The total score of each feasible node. */
  readonly totals: ReadonlyMap<string, number>
}

export function explain(
  pod: PodInfo,
  cluster: Cluster,
  plugins: readonly Plugin[] = defaultPlugins
): SchedulingExplanation {
  const filtered = plugins.map(plugin => ({ plugin, rejections: rejectionsOf(plugin, pod, cluster) }))
  const feasible = cluster.nodes.filter(
    ({ name }) => !filtered.some(({ rejections }) => rejections?.has(name) === true)
  )
  const totals = new Map<string, number>(feasible.map(({ name }) => [name, 0]))
  const scores: number[] = new Array(feasible.length).fill(0)
  const verdicts = filtered.map(({ plugin, rejections }) => {
    const points = new Map<string, number>()
    // A single feasible node is chosen without scoring.
    if (feasible.length > 1 && scoreBy(plugin, pod, cluster, feasible, scores)) {
      feasible.forEach(({ name }, i) => {
        const weighted = (scores[i] as number) * (plugin.weight ?? 1)
        points.set(name, weighted)
        totals.set(name, (totals.get(name) as number) + weighted)
      })
    }
    return { name: plugin.name, filters: rejections !== undefined, rejections: rejections ?? new Map(), points }
  })
  return { plugins: verdicts, feasible: feasible.map(({ name }) => name), totals }
}

/** Returns undefined if the plugin does not filter nodes for this pod. */
function rejectionsOf(plugin: Plugin, pod: PodInfo, cluster: Cluster): Map<string, readonly string[]> | undefined {
  const prepared = runPreFilters(pod, cluster, [plugin])
  const { rejectedBy, only, filters } = prepared
  if (rejectedBy === undefined && only === undefined && filters.length === 0) return undefined
  const search = new NodeSearch(pod, cluster, [plugin], prepared)
  const rejectionFor = (node: NodeInfo): Rejection | undefined => {
    if (rejectedBy !== undefined) return rejectedBy.rejection
    if (only?.has(node.name) === false)
      return { reasons: [`node(s) didn't satisfy plugin(s) [${plugin.name}]`], resolvable: false }
    return search.rejects(node)
  }
  const reasonsByNode = new Map<string, readonly string[]>()
  for (const node of cluster.nodes) {
    const rejected = rejectionFor(node)
    if (rejected !== undefined) reasonsByNode.set(node.name, rejected.reasons)
  }
  return reasonsByNode
}
