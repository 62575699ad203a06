// The FirstFit plugin is kabuki's own, and is off by default. Of the nodes that the other plugins rate equally, it
// chooses the one with the fewest relatives of the pod, and then the first by name. Unless a plugin that scores by load
// is on too, a pod's node then depends neither on chance nor on unrelated pods.
//
// Relatives are the pods of any version of the same Deployment, and those that match the same entry of `groups`.

import { type ConfigReader, deepEqual, matchesLabels, parseLabelSelector, type Selector } from '../../object/index.js'
import type { Cluster } from '../cache/cluster.js'
import type { NodeInfo } from '../framework/node-info.js'
import type { Plugin } from '../framework/plugin.js'
import type { Labels, PodInfo } from '../framework/pod-info.js'

interface Group {
  readonly namespace: string
  readonly selector: Selector
}

const createPlugin = (groups: readonly Group[]): Plugin => ({
  name: 'FirstFit',
  weight: 1,
  score: (pod, cluster, nodes) => {
    const relatives = countRelatives(pod, cluster, groups)
    const ranked = nodes.toSorted(
      (a, b) => (relatives.get(a) ?? 0) - (relatives.get(b) ?? 0) || compareNames(a.name, b.name)
    )
    const ranks = new Map(ranked.map((node, rank) => [node, rank]))
    // The other scores are whole numbers, so a fraction only breaks their ties.
    return { score: node => 1 / (2 + (ranks.get(node) ?? 0)) }
  },
  configured: args => createPlugin(args.maps('groups').flatMap(parseGroup))
})

export const firstFit = createPlugin([])

function parseGroup(fields: ConfigReader): Group[] {
  const namespace = fields.text('namespace') || 'default'
  const parsed = parseLabelSelector(fields.text('selector'))
  if (!parsed.ok) fields.fault('selector', parsed.fault)
  fields.end()
  return parsed.ok ? [{ namespace, selector: parsed.selector }] : []
}

/** The shorter name comes first, so that worker-10 follows worker-9. */
const compareNames = (a: string, b: string): number => a.length - b.length || (a < b ? -1 : 1)

const withoutVersion = ({ 'pod-template-hash': _, ...labels }: Labels): Labels => labels

function countRelatives(pod: PodInfo, cluster: Cluster, groups: readonly Group[]): Map<NodeInfo, number> {
  const own = groups.filter(
    ({ namespace, selector }) => namespace === pod.namespace && matchesLabels(selector, pod.labels)
  )
  const isRelative = (labels: Labels): boolean =>
    deepEqual(withoutVersion(labels), withoutVersion(pod.labels)) ||
    own.some(({ selector }) => matchesLabels(selector, labels))
  const counts = new Map<NodeInfo, number>()
  for (const { labels, terminating, nodes } of cluster.groups.of(pod.namespace)) {
    if (terminating || !isRelative(labels)) continue
    for (const [node, count] of nodes) counts.set(node, (counts.get(node) ?? 0) + count)
  }
  return counts
}
