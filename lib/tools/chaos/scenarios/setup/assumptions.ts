// Says what kabuki guessed about the cluster and the programs, and how to change each guess. Only those that apply are
// listed.

import { isHookTimeKnown, unknownHookSeconds } from '../../../../kubernetes/container-environment/index.js'
import { firstNames, formatCount, formatDuration } from '../../../../runtime/std/index.js'
import { objectName } from '../../diagnosis/index.js'
import { isWebhookConfiguration } from '../../experiment/index.js'
import {
  containersOf,
  hasClaims,
  needsOwnNodes,
  objectsOf,
  type PreparedManifest,
  replicasOf,
  type ScenarioSettings,
  templateOf,
  type Workload,
  workloadsOf
} from '../application.js'
import { originOf } from '../custom-workloads.js'
import { hasFixedPlacement } from '../placement.js'
import { smallClustersOf } from '../small-clusters.js'
import { type ClusterPlan, nodesForLargeZones } from './cluster-plan.js'

const listedNamesMax = 6

export const about = (names: readonly string[], text: (list: string) => string): string[] =>
  names.length === 0 ? [] : [text(firstNames(names, listedNamesMax))]

const pairsOf = (map: object): string[] => Object.entries(map).map(pair => pair.join('='))

export function describeCluster(
  manifests: readonly PreparedManifest[],
  plan: ClusterPlan,
  settings: ScenarioSettings,
  losesZones: boolean
): string[] {
  const { nodes, zones, pools, capacity } = plan
  const workloads = workloadsOf(manifests)
  const largerCount = nodesForLargeZones(plan, settings)
  const larger = losesZones && largerCount > nodes ? `; zone-dies uses ${largerCount} nodes` : ''
  const size = pairsOf(capacity).join(', ') || 'room for all pods'
  const smallClusters = smallClustersOf(manifests, plan, settings)
  const fewestNodes = (name: string): number =>
    smallClusters.find(cluster => cluster.workloads.includes(name))?.plan.nodes ?? nodes
  const isSpread = hasFixedPlacement(settings) && workloads.some(workload => replicasOf(workload) > 1)
  const surging = workloads.filter(
    each =>
      each.kind === 'Deployment' &&
      needsOwnNodes(each) &&
      replicasOf(each) > 1 &&
      replicasOf(each) < fewestNodes(objectName(each))
  )
  const disks = {
    simulator:
      'A claim is a disk of one node and zone, unless it is ReadWriteMany or its provisioner is named like a file share.',
    threads: 'A volume stays on its node. For cloud disks that attach to one node at a time, add --sim.'
  }
  const balanced = objectsOf(manifests, 'Service').filter(({ spec }) => spec?.type === 'LoadBalancer')
  const labels = [...pools.flatMap(pairsOf), ...plan.topologyKeys]
  return [
    `There are ${formatCount(nodes, 'node')} (--nodes${larger}) in ${formatCount(zones.length, 'zone')} (--zones), each with ${size} (--node-capacity).`,
    ...(isSpread ? ['Replicas are spread as on idle nodes. Only a rule in your manifests ensures it.'] : []),
    ...smallClusters.flatMap(cluster =>
      about(
        cluster.workloads,
        list => `These also rolled out and were drained alone, on ${cluster.plan.nodes} nodes (--nodes): ${list}.`
      )
    ),
    ...about(labels, list => `Nodes have the labels that pods select (--no-placeholders): ${list}.`),
    ...about(surging.map(objectName), list => `There is a spare node (--nodes) for the rollout of ${list}.`),
    ...about(
      balanced.map(objectName),
      list => `The load balancer of ${list} follows pods at once. Yours may need a longer preStop sleep.`
    ),
    ...(workloads.some(hasClaims) ? [disks[settings.host]] : [])
  ]
}

function hasOpaqueHook(workload: Workload): boolean {
  const hooks = containersOf(workload).flatMap(({ lifecycle }) =>
    [lifecycle?.preStop ?? [], lifecycle?.postStart ?? []].flat()
  )
  return hooks.some(hook => !isHookTimeKnown(hook))
}

const hasProbeCommand = (workload: Workload): boolean =>
  containersOf(workload).some(each =>
    [each.startupProbe, each.readinessProbe, each.livenessProbe].some(probe => probe?.exec)
  )

export function describePrograms(
  manifests: readonly PreparedManifest[],
  plan: ClusterPlan,
  { host, runtime }: ScenarioSettings
): string[] {
  const hasWebhook = runtime !== 'runc' && manifests.some(isWebhookConfiguration)
  const webhook = hasWebhook ? ['A webhook admits everything while it has a ready pod (--runtime runc).'] : []
  if (host !== 'simulator') return webhook
  const workloads = workloadsOf(manifests)
  const hooked = workloads.filter(hasOpaqueHook).map(objectName)
  const probed = workloads.filter(hasProbeCommand).map(objectName)
  const initialized = workloads.filter(workload => templateOf(workload).spec?.initContainers?.length).map(objectName)
  return [
    `A container listens ${formatDuration(plan.listenAfterMs)} after its start (--listen-after), until SIGTERM.`,
    ...about(hooked, list => `The hooks of ${list} take ${unknownHookSeconds}s, because they contain no \`sleep N\`.`),
    ...about(probed, list => `The probe commands of ${list} did not run. They succeed while their container listens.`),
    ...about(initialized, list => `The init containers of ${list} succeed, whatever they wait for.`),
    ...webhook
  ]
}

/** Describes what `prepareManifests` has changed. */
export function describeChanges(manifests: readonly PreparedManifest[]): string[] {
  const guessed = (kind: PreparedManifest['guess']): string[] =>
    manifests.filter(({ guess }) => guess === kind).map(({ object }) => objectName(object))
  const converted = objectsOf(manifests).flatMap(object => {
    const origin = originOf(object)
    return origin === undefined ? [] : `${origin} ran as ${objectName(object)}`
  })
  const scaled = manifests
    .filter(({ object, written }) => written !== undefined && (written.replicas ?? 1) !== (object.spec.replicas ?? 1))
    .map(({ object }) => `${object.spec.replicas} of ${objectName(object)}`)
  // Only the labels of a namespace can decide a result.
  const namespaces = JSON.stringify(objectsOf(manifests, 'NetworkPolicy')).includes('namespaceSelector')
    ? guessed('namespace')
    : []
  return [
    ...about(
      converted,
      list =>
        `${list}, with a plain rolling update and no patches. To run the real controller, pass it with --runtime runc.`
    ),
    ...about(scaled, list => `Autoscalers start at their nearest limit (minReplicas), so the pods are ${list}.`),
    ...about(
      guessed('ports'),
      list => `These declare no containerPort, so they listen on their Services' target ports: ${list}.`
    ),
    ...about(namespaces, list => `These were created without labels, unless you pass them: ${list}.`)
  ]
}
