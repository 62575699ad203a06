// Sizes the cluster in which the manifests run. It has room for them, but no spare node for a pod that needs its own.

import { listenAfterAnnotation, needsListener } from '../../../../kubernetes/container-environment/index.js'
import type { Service } from '../../../../kubernetes/kinds/index.js'
import { milliValue, parseQuantity } from '../../../../kubernetes/object/index.js'
import type { Manifest, ManifestObject } from '../../../manifests/index.js'
import {
  containersOf,
  hasClaims,
  needsOwnNodes,
  objectsOf,
  podSpecOf,
  replicasOf,
  type ScenarioSettings,
  templateOf,
  type Workload,
  workloadsOf
} from '../application.js'
import { hasFixedPlacement, type PodGroup, podGroupsOf, schedulerConfigurationOf } from '../placement.js'
import { customTopologyKeys, isZoneKey, type Labels, nodePools, selectedZones } from './node-labels.js'

export interface ClusterPlan {
  readonly nodes: number
  readonly zones: readonly string[]
  readonly pools: readonly Labels[]
  /** Each node has these labels, with its zone as their value. */
  readonly topologyKeys: readonly string[]
  /** The resources of each node that differ from the default. */
  readonly capacity: Readonly<Record<string, string>>
  /** The scheduler keeps the pods of each group apart. */
  readonly podGroups: readonly PodGroup[]
  readonly listenAfterMs: number
  /** Only Jobs are deleted with their dependents. The collector's watches are costly in a long simulation. */
  readonly needsGarbageCollector: boolean
}

const zonesDefault = 3
const automaticNodesMax = { threads: 7, simulator: 36 }
/** This leaves room for a second replica, a rollout and a drained node. */
const podsPerNode = 35
const listenAfterMsDefault = 3_000
const gibibyte = 2 ** 30
const capacityDefaults = new Map([
  ['cpu', 8],
  ['memory', 16 * gibibyte],
  ['ephemeral-storage', 100 * gibibyte]
])

const most = (numbers: readonly number[]): number => Math.max(0, ...numbers.filter(Number.isInteger))

export function planCluster(manifests: readonly Manifest[], settings: ScenarioSettings, nodesMin = 0): ClusterPlan {
  const [workloads, isSimulated, nodesMax] = [
    workloadsOf(manifests),
    settings.host === 'simulator',
    automaticNodesMax[settings.host]
  ]
  const selecting = settings.hasPlaceholders ? objectsOf(manifests) : []
  const [named, pools] = [selectedZones(selecting), nodePools(selecting)]
  const zoneCount =
    settings.zones ??
    Math.min(nodesMax, most([zonesDefault, named.length, ...workloads.filter(needsOwnZones).map(replicasOf)]))
  const numbered = Array.from({ length: zoneCount }, (_, index) => `zone-${index + 1}`)
  const ownNodes = most(workloads.filter(needsOwnNodes).map(replicasOf))
  const pods = workloads.reduce((sum, workload) => sum + replicasOf(workload), 0)
  // A pod that is tied to a zone needs another node there to move to.
  const perZone = named.length > 0 ? Math.max(2, ownNodes) : isSimulated && workloads.some(hasClaims) ? 2 : 1
  const perPool = most([zonesDefault, zoneCount * perZone, ownNodes, Math.ceil(pods / podsPerNode)])
  const needed = pools.length === 1 ? perPool : pools.length * zoneCount * Math.ceil(perPool / zoneCount)
  const nodes = settings.nodes ?? Math.min(nodesMax, Math.max(needed, nodesMin))
  return {
    ...{
      nodes,
      pools,
      zones: [...new Set([...named, ...numbered])].slice(0, Math.min(nodes, zoneCount)),
      topologyKeys: customTopologyKeys(selecting)
    },
    capacity: {
      ...neededCapacity(objectsOf(manifests)),
      ...(pods > podsPerNode && { pods: '250' }),
      ...settings.nodeCapacity
    },
    podGroups: podGroupsOf({ workloads, services: objectsOf(manifests, 'Service') as unknown as Service[] }),
    needsGarbageCollector: !isSimulated || objectsOf(manifests).some(({ kind }) => kind.endsWith('Job')),
    listenAfterMs: isSimulated ? (settings.listenAfterMs ?? listenAfterMsDefault) : 0
  }
}

const needsOwnZones = (workload: Workload): boolean =>
  templateOf(workload).spec?.affinity?.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.some(
    ({ topologyKey }) => isZoneKey(topologyKey)
  ) === true

/**
 * A program that runs in production starts before its own probes give up on it. This annotates the workloads whose
 * probes allow less than the default, so that no other workload is affected, and returns them.
 */
export function hastenStarts(workloads: readonly Workload[]): Workload[] {
  const hasty = workloads.filter(workload => {
    const isAnnotated = templateOf(workload).metadata?.annotations?.[listenAfterAnnotation] !== undefined
    return !isAnnotated && latestListenMs(workload) < listenAfterMsDefault
  })
  for (const workload of hasty) {
    const template = templateOf(workload)
    const annotations = { ...template.metadata?.annotations, [listenAfterAnnotation]: `${latestListenMs(workload)}ms` }
    Object.assign(template, { metadata: { ...template.metadata, annotations } })
  }
  return hasty
}

function latestListenMs(workload: Workload): number {
  const limits = containersOf(workload)
    .flatMap(
      ({ startupProbe, livenessProbe }) =>
        startupProbe ?? (livenessProbe && needsListener(livenessProbe) ? livenessProbe : [])
    )
    .map(
      ({ initialDelaySeconds = 0, periodSeconds, failureThreshold }) =>
        // A probe's first tick can come up to a second before the end of its delay.
        Math.max(0, initialDelaySeconds - 1) + (periodSeconds || 10) * ((failureThreshold || 3) - 1)
    )
  return Math.min(listenAfterMsDefault, ...limits.filter(seconds => seconds >= 0).map(seconds => 1_000 * seconds))
}

/** The real nodes are unknown, so each can hold the application twice. A lack of room is then never a finding. */
function neededCapacity(objects: readonly ManifestObject[]): Record<string, string> {
  const totals = new Map<string, number>()
  for (const object of objects) {
    const spec = podSpecOf(object)
    for (const { resources } of spec ? [spec, ...(spec.initContainers ?? []), ...spec.containers] : [])
      for (const [name, text] of Object.entries({ ...resources?.limits, ...resources?.requests })) {
        const parsed = parseQuantity(String(text))
        if (parsed.ok)
          totals.set(
            name,
            (totals.get(name) ?? 0) + (2 * (object.spec.replicas ?? 1) * milliValue(parsed.quantity)) / 1_000
          )
      }
  }
  const exceeding = [...totals].filter(([name, total]) => total > (capacityDefaults.get(name) ?? 0))
  const isBytes = (name: string): boolean => /^(memory|ephemeral-storage|hugepages-.*)$/.test(name)
  return Object.fromEntries(
    exceeding.map(([name, total]) => [name, isBytes(name) ? `${Math.ceil(total / gibibyte)}Gi` : `${Math.ceil(total)}`])
  )
}

/** The number of nodes for a scenario that needs two in each zone. */
export const nodesForLargeZones = ({ nodes, zones }: ClusterPlan, settings: ScenarioSettings): number =>
  settings.host === 'simulator' && settings.nodes === undefined ? Math.max(nodes, 2 * zones.length) : nodes

export const nodeNamesOf = ({ nodes }: ClusterPlan): string[] =>
  Array.from({ length: nodes }, (_, index) => `worker-${index + 1}`)

/** Returns the fields of an experiment that describe the cluster. Its `manifests` label the nodes. */
export function clusterFields(plan: ClusterPlan, { host, runtime, defaultStorageClass }: ScenarioSettings) {
  const { nodes, zones, pools, topologyKeys, capacity, listenAfterMs } = plan
  const onThreads = {
    ...(runtime === 'runc' ? { runtime } : { unknownImages: 'simulate' }),
    ...(defaultStorageClass !== undefined && { defaultStorageClass })
  }
  // The zones take turns, so a pool gets a node in each if there are enough.
  const poolRun = Math.max(1, Math.min(zones.length, Math.floor(nodes / pools.length)))
  const manifests = nodeNamesOf(plan).flatMap((name, index): ManifestObject[] => {
    const labels = {
      ...Object.fromEntries(topologyKeys.map(key => [key, zones[index % zones.length]])),
      ...pools[Math.floor(index / poolRun) % pools.length]
    }
    return Object.keys(labels).length === 0 ? [] : [{ apiVersion: 'v1', kind: 'Node', metadata: { name, labels } }]
  })
  return {
    cluster: {
      nodes,
      zones,
      stores: 1,
      ...(hasFixedPlacement({ runtime }) && { schedulerConfiguration: schedulerConfigurationOf(plan.podGroups) }),
      ...(!plan.needsGarbageCollector && { controllers: ['*', '-garbage-collector'] }),
      ...(Object.keys(capacity).length > 0 && { nodeCapacity: capacity }),
      ...(host === 'threads' && onThreads)
    },
    // The account of the run has judged each target port already.
    ...(host === 'simulator' && {
      simulator: { listenAfter: `${listenAfterMs}ms`, cloudDisks: true, assumePorts: true }
    }),
    manifests
  }
}
