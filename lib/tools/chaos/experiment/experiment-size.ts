// Estimates from an experiment's file how many pods it runs, and how much memory its simulation needs. The estimate
// only rejects a file early: pod-limit.ts enforces the limit during the run.

import { defaultClusterConfig, nodeCountOf } from '../../../kubernetes/topology/index.js'
import type { ClusterExport } from '../../exports/index.js'
import type { ManifestObject } from '../../manifests/index.js'
import { type Experiment, manifestsOf } from './experiment.js'

export const podsMax = 10_000

/** These are fitted to the benchmark `large-clusters`. */
const memoryMb = { base: 450, perNode: 1, perPod: 0.2 }

const countNodes = ({ cluster, export: exported }: Experiment): number =>
  nodeCountOf({ ...defaultClusterConfig, ...cluster, exportedNodes: exported?.nodes })
const countPodsIn = (exported: ClusterExport | undefined): number =>
  exported?.objects.filter(({ kind }) => kind === 'Pod').length ?? 0

/** An object that is applied several times counts with its largest size. Patches and autoscalers are not counted. */
export function podCountOf(experiment: Experiment): number {
  const nodeCount = countNodes(experiment)
  const counts = new Map<string, number>()
  for (const { object } of manifestsOf(experiment)) {
    const key = `${object.kind}/${object.metadata.namespace}/${object.metadata.name}`
    counts.set(key, Math.max(counts.get(key) ?? 0, replicasOf(object, nodeCount)))
  }
  return counts.values().reduce((sum, count) => sum + count, 0)
}

function replicasOf({ kind, spec }: ManifestObject, nodeCount: number): number {
  if (kind === 'Pod') return 1
  if (kind === 'DaemonSet') return nodeCount
  if (spec?.template === undefined) return 0
  return Number(spec.replicas ?? spec.parallelism ?? 1) || 0
}

const memoryMbOf = (nodeCount: number, podCount: number): number =>
  memoryMb.base + memoryMb.perNode * nodeCount + memoryMb.perPod * podCount

export const estimateMemoryMb = (experiment: Experiment): number =>
  memoryMbOf(countNodes(experiment), podCountOf(experiment) + countPodsIn(experiment.export))

export const estimateExportMemoryMb = (exported: ClusterExport): number =>
  memoryMbOf(exported.nodes.length, countPodsIn(exported))
