// Groups the nodes of the machine list by pool and zone.

import { foldNodeProblems, foldOverloadedPods, type Problem } from '../../../kubernetes/health/index.js'
import { defaultPoolName } from '../../../kubernetes/names/index.js'
import type { ClusterHistory } from '../../../observability/history/cluster/index.js'
import { problemsAt } from '../../../observability/history/story/index.js'
import { compareNatural } from './formatting.js'
import { type MachineView, machineListAt } from './machine-list.js'

export interface NodeGroup {
  /** A text such as "general · zone-a". It is '' if all nodes are in the default pool and in no zone. */
  readonly title: string
  readonly nodes: readonly MachineView[]
}

/** External nodes have no pool, and come last. */
export function groupNodes(nodes: readonly MachineView[]): NodeGroup[] {
  const isPlain = nodes.every(({ pool = defaultPoolName, zone }) => pool === defaultPoolName && zone === undefined)
  if (isPlain) return [{ title: '', nodes }]
  const sorted = nodes.toSorted(
    (a, b) =>
      Number(a.isExternal) - Number(b.isExternal) ||
      compareNatural(a.pool ?? '', b.pool ?? '') ||
      compareNatural(a.zone ?? '', b.zone ?? '')
  )
  return [...Map.groupBy(sorted, titleOf)].map(([title, members]) => ({ title, nodes: members }))
}

const titleOf = ({ pool = 'other nodes', zone }: MachineView): string =>
  zone === undefined ? pool : `${pool} · ${zone}`

/** Returns the fault targets of the pools and zones, unless one has all nodes. */
export function groupTargetsOf(nodes: readonly MachineView[]): string[] {
  const builtIn = nodes.filter(({ isExternal }) => !isExternal)
  return (['zone', 'pool'] as const).flatMap(kind => {
    const names = new Set(builtIn.map(node => node[kind]))
    return names.size < 2 ? [] : [...names].flatMap(name => (name === undefined ? [] : [`${kind}/${name}`])).sort()
  })
}

export function groupedProblemsAt(history: ClusterHistory, us: number): readonly Problem[] {
  const problems = foldOverloadedPods(problemsAt(history, us))
  return problems.length === 0 ? problems : foldNodeProblems(problems, machineListAt(history, us).workers)
}
