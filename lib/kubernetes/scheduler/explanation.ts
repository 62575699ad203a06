// Explanation: what every plugin says of every node for one pod: not only who wins, but why.
//
// Deciding stops at the first filter that turns a node away, and in large clusters once enough nodes are found; here all are asked. So it tells
// at least what the decision was made of. It asks the same plugins by the same code, and changes nothing.

import type { Cluster } from './cache/cluster.js'
import type { NodeInfo } from './framework/node-info.js'
import type { Plugin, Rejection } from './framework/plugin.js'
import type { PodInfo } from './framework/pod-info.js'
import { defaultPlugins } from './plugins/index.js'
import { Search, scoreBy, startFilters } from './schedule.js'

export interface PluginVerdict {
  readonly name: string
  /** Whether it can turn this pod away; if it has nothing to say, no node is in `rejections`. */
  readonly filters: boolean
  /** Upstream's reasons, by node. */
  readonly rejections: ReadonlyMap<string, readonly string[]>
  /** What it gives to each node that no filter turns away, with its weight; empty: it has nothing to say, or there is nothing to choose. */
  readonly points: ReadonlyMap<string, number>
}

export interface Explanation {
  readonly plugins: readonly PluginVerdict[]
  /** Those that no filter turns away. */
  readonly feasible: readonly string[]
  /** The sums of all points. */
  readonly totals: ReadonlyMap<string, number>
}

export function explain(pod: PodInfo, cluster: Cluster, plugins: readonly Plugin[] = defaultPlugins): Explanation {
  const filtered = plugins.map(plugin => ({ plugin, rejections: rejectionsOf(plugin, pod, cluster) }))
  const feasible = cluster.nodes.filter(({ name }) => !filtered.some(({ rejections }) => rejections?.has(name) === true))
  const totals = new Map<string, number>(feasible.map(({ name }) => [name, 0]))
  const scores: number[] = new Array(feasible.length).fill(0)
  const verdicts = filtered.map(({ plugin, rejections }) => {
    const points = new Map<string, number>()
    // One node is taken without a word.
    if (feasible.length > 1 && scoreBy(plugin, pod, cluster, feasible, scores)) {
      feasible.forEach(({ name }, i) => {
        const given = (scores[i] as number) * (plugin.weight ?? 1)
        points.set(name, given)
        totals.set(name, (totals.get(name) as number) + given)
      })
    }
    return { name: plugin.name, filters: rejections !== undefined, rejections: rejections ?? new Map(), points }
  })
  return { plugins: verdicts, feasible: feasible.map(({ name }) => name), totals }
}

/** Undefined: it has nothing to say of this pod. */
function rejectionsOf(plugin: Plugin, pod: PodInfo, cluster: Cluster): Map<string, readonly string[]> | undefined {
  const started = startFilters(pod, cluster, [plugin])
  const { refused, only, filters } = started
  if (refused === undefined && only === undefined && filters.length === 0) return undefined
  const search = new Search(pod, cluster, [plugin], started)
  const isOut = (node: NodeInfo): Rejection | undefined => {
    if (refused !== undefined) return refused.rejection
    if (only?.has(node.name) === false) return { reasons: [`node(s) didn't satisfy plugin(s) [${plugin.name}]`], resolvable: false }
    return search.rejects(node)
  }
  const found = new Map<string, readonly string[]>()
  for (const node of cluster.nodes) {
    const rejected = isOut(node)
    if (rejected !== undefined) found.set(node.name, rejected.reasons)
  }
  return found
}
