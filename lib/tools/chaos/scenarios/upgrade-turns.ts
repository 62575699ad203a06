// Divides the workloads into the turns of an upgrade. A drain ends when its slowest pod has stopped, which gives the
// replacements of all other pods time to start. So a workload that depends on that time is drained at its own pace.

import type { PodDisruptionBudget } from '../../../kubernetes/kinds/index.js'
import { isCoveredBy, objectName } from '../diagnosis/index.js'
import {
  type Application,
  containersOf,
  labelsOf,
  objectsOf,
  replicasOf,
  templateOf,
  type Workload
} from './application.js'
import { familiesOf, nodesOf } from './placement.js'

export interface UpgradeTurn {
  readonly workloads: readonly Workload[]
  readonly nodes: readonly string[]
}

/** An experiment has a limited number of steps. */
const ownTurnsMax = 10

function isProtected(workload: Workload, { manifests }: Application): boolean {
  const keepsPod = ({ spec: { minAvailable, maxUnavailable } }: PodDisruptionBudget): boolean =>
    !['0', '0%'].includes(String(minAvailable)) &&
    maxUnavailable !== '100%' &&
    !(Number(maxUnavailable) >= replicasOf(workload))
  const budgets = objectsOf(manifests, 'PodDisruptionBudget') as unknown as PodDisruptionBudget[]
  return budgets.some(
    budget => isCoveredBy(budget, workload.metadata.namespace, labelsOf(workload)) && keepsPod(budget)
  )
}

const stoppingOf = (workload: Workload): unknown => [
  templateOf(workload).spec?.terminationGracePeriodSeconds,
  [...new Set(containersOf(workload).map(({ lifecycle }) => JSON.stringify(lifecycle?.preStop)))]
]

/** Families that stop alike on the same nodes share a turn. Single pods and those that a budget protects come last. */
export function upgradeTurnsOf(application: Application, nodes: readonly string[]): UpgradeTurn[] {
  const { placement, workloads } = application
  const isPlaced = (workload: Workload): boolean =>
    placement?.get(objectName(workload))?.length === replicasOf(workload)
  // A patch may have added a pod since the placement was read.
  const nodesToDrain = (some: readonly Workload[]): readonly string[] =>
    some.every(isPlaced) ? nodesOf(some, placement, nodes) : nodes
  const byPace = new Map<string, Workload[][]>()
  for (const family of familiesOf(application)) {
    const evicted = family.filter(({ kind }) => kind !== 'DaemonSet')
    const pods = evicted.reduce((sum, workload) => sum + replicasOf(workload), 0)
    if (pods < 2 || evicted.every(workload => isProtected(workload, application))) continue
    byPace.getOrInsert(JSON.stringify([evicted.map(stoppingOf), nodesToDrain(evicted)]), []).push(family)
  }
  const own = [...byPace.values()].slice(0, ownTurnsMax).map(families => families.flat())
  const rest = workloads.filter(workload => !own.flat().includes(workload))
  return [
    ...own.map(some => ({ workloads: some, nodes: nodesToDrain(some) })),
    ...(rest.length === 0 ? [] : [{ workloads: rest, nodes }])
  ]
}
