// Finds the workloads that the cluster is too large for. A hard rule of placement blocks a rollout or a drain only
// without a spare node, so the nodes that another workload needs would hide that. Such workloads also run by
// themselves.

import { objectName } from '../diagnosis/index.js'
import { isWebhookConfiguration } from '../experiment/index.js'
import {
  needsOwnNodes,
  type PreparedManifest,
  podSpecOf,
  replicasOf,
  type ScenarioSettings,
  templateOf,
  type Workload,
  workloadsOf
} from './application.js'
import { type ClusterPlan, planCluster } from './setup/cluster-plan.js'

export interface SmallCluster {
  readonly plan: ClusterPlan
  /** The workloads that run there, such as `deployment/web`. */
  readonly workloads: readonly string[]
}

function hasHardSpread(workload: Workload): boolean {
  const spec = templateOf(workload).spec
  // It cannot start without the pods that it must run next to.
  if (spec?.affinity?.podAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.length) return false
  const isStrict =
    spec?.topologySpreadConstraints?.some(({ whenUnsatisfiable }) => whenUnsatisfiable === 'DoNotSchedule') === true
  return workload.kind !== 'DaemonSet' && replicasOf(workload) > 1 && (isStrict || needsOwnNodes(workload))
}

/** Removes the other workloads, and the webhooks that may need their pods. */
export const manifestsOfOnly = (
  workloads: readonly string[],
  manifests: readonly PreparedManifest[]
): PreparedManifest[] =>
  manifests.filter(
    ({ object }) =>
      workloads.includes(objectName(object)) || (podSpecOf(object) === undefined && !isWebhookConfiguration({ object }))
  )

/** Workloads that need the same cluster share it. */
export function smallClustersOf(
  manifests: readonly PreparedManifest[],
  whole: ClusterPlan,
  settings: ScenarioSettings
): SmallCluster[] {
  if (settings.host !== 'simulator' || settings.nodes !== undefined) return []
  const planFor = (workloads: readonly string[]): ClusterPlan => {
    const own = manifestsOfOnly(workloads, manifests)
    const namedNodes = [...JSON.stringify(own).matchAll(/"worker-(\d+)"/g)].map(([, number]) => Number(number))
    return planCluster(own, settings, Math.max(0, ...namedNodes))
  }
  const byShape = new Map<string, string[]>()
  for (const name of workloadsOf(manifests).filter(hasHardSpread).map(objectName)) {
    const { nodes, zones, pools } = planFor([name])
    if (nodes >= whole.nodes && zones.length >= whole.zones.length) continue
    const shape = JSON.stringify([nodes, zones, pools])
    byShape.getOrInsert(shape, []).push(name)
  }
  return [...byShape.values()].map(workloads => {
    const { nodes } = planFor(workloads.slice(0, 1))
    return { workloads, plan: { ...planFor(workloads), nodes } }
  })
}
