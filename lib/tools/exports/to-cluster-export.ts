// Turns the objects of an export into a `ClusterExport`: it decodes them, hides their values, and completes them.

import type { KubernetesVersion } from '../../kubernetes/feature-gates/index.js'
import type { Kind, Service } from '../../kubernetes/kinds/index.js'
import { type ApiObject, controllerOf, formatTime, type Schemas } from '../../kubernetes/object/index.js'
import { firstNames } from '../../runtime/std/index.js'
import { errorAt, type Manifest, requireName } from '../manifests/index.js'
import { holdAutoscalers } from './autoscalers.js'
import type { ClusterExport, ObjectName } from './cluster-export.js'
import { ObjectDecoder } from './decoder.js'
import { exportTimeMs } from './export-time.js'
import { hideValues } from './hidden-values.js'
import { fillInputs } from './inputs.js'
import { nearestVersion, nodeSpecOf, wasReady } from './nodes.js'
import { nameOf, ObjectSet } from './object-set.js'
import { fillOwners } from './owners.js'
import type { ParsedExport } from './parser.js'
import { isActive } from './pod-specs.js'
import { keepPodStates } from './pod-states.js'
import { applyUsage } from './pod-usage.js'
import { findPodWebhooks } from './pod-webhooks.js'
import { keepStartTimes } from './start-times.js'
import { keepStuckObjects } from './stuck-objects.js'
import { matchDeploymentsToReplicaSets, matchTemplatesToPods } from './templates.js'
import { fillVolumes } from './volumes.js'

export type SchemaLoader = (version: KubernetesVersion) => Schemas

const objectsMaxByKind = { Node: 2_000, Pod: 20_000 }
/** A node has a /24 for itself and its pods. */
const podsPerNodeMax = 250

/**
 * Other kinds are rebuilt by controllers, or would give someone access, or name a program or an address that does not
 * belong to this cluster.
 */
const restoredKinds = new Set([
  ...['Namespace', 'Node', 'PriorityClass', 'RuntimeClass', 'LimitRange', 'ResourceQuota'],
  ...['Pod', 'ReplicaSet', 'ReplicationController', 'Deployment', 'StatefulSet', 'DaemonSet', 'Job', 'CronJob'],
  ...['HorizontalPodAutoscaler', 'PodDisruptionBudget', 'Service', 'NetworkPolicy'],
  ...['ConfigMap', 'Secret', 'ServiceAccount'],
  ...['PersistentVolume', 'PersistentVolumeClaim', 'StorageClass', 'CSIDriver', 'CSINode', 'CSIStorageCapacity'],
  ...['DeviceClass', 'ResourceClaim', 'ResourceClaimTemplate', 'ResourceSlice']
])

/** The cluster has its own. */
const builtInObjects = new Set([
  'Service default/kubernetes',
  'Service kube-system/kube-dns',
  'ConfigMap kube-public/cluster-info',
  'ConfigMap kube-system/extension-apiserver-authentication'
])

/** It takes the objects over, and changes them. It throws if they are no cluster, or if one is invalid. */
export function toClusterExport(parsed: ParsedExport, loadSchemas: SchemaLoader): ClusterExport {
  const { manifests, listedKinds, usageTables = [] } = parsed
  const given = manifests.map(manifest => requireName(manifest).object)
  requireSize(given)
  const nodes = given.filter(({ kind }) => kind === 'Node')
  const [firstTable] = usageTables
  if (firstTable !== undefined && nodes.length === 0)
    throw errorAt(
      firstTable,
      'the output of `kubectl top` needs an export beside it: add that of `kubectl get nodes,all -A -o yaml`'
    )
  const kubernetesVersion = nearestVersion(nodes.map(({ status }) => status?.nodeInfo?.kubeletVersion))
  const takenAtMs = exportTimeMs(given)
  const decoder = new ObjectDecoder({ kubernetesVersion }, loadSchemas(kubernetesVersion))
  const objects = new ObjectSet()
  const leftOut: ObjectName[] = []
  for (const manifest of manifests) {
    const kind = decoder.kindOf(manifest.object)
    if (kind !== undefined && isRestored(kind, manifest.object)) objects.add(decodeManifest(decoder, kind, manifest))
    else leftOut.push(nameOf(manifest.object))
  }
  leftOut.push(...dropPodsWithoutNode(objects).map(nameOf))
  complete(objects, decoder, takenAtMs)
  const usageSummary = applyUsage(objects, usageTables)
  for (const { metadata } of objects.all()) metadata.creationTimestamp ??= formatTime(takenAtMs)
  return {
    kubernetesVersion,
    takenAtMs,
    nodes: requireNodes(objects).map(nodeSpecOf),
    objects: objects.all(),
    kinds: [...new Set([...given.map(({ kind }) => kind), ...listedKinds])].sort(),
    filled: objects.filled.map(nameOf),
    leftOut,
    podWebhooks: findPodWebhooks(given),
    ...(usageTables.length > 0 && { usageSummary })
  }
}

function complete(objects: ObjectSet, decoder: ObjectDecoder, takenAtMs: number): void {
  fillOwners(objects, decoder)
  matchTemplatesToPods(objects)
  keepPodStates(objects)
  keepStuckObjects(objects, takenAtMs)
  keepStartTimes(objects)
  fillInputs(objects)
  fillVolumes(objects)
  for (const object of objects.filled) decoder.kindOf(object)?.defaults(object)
  matchDeploymentsToReplicaSets(objects)
  holdAutoscalers(objects)
}

const isRestored = ({ kind }: Kind, { metadata: { namespace = 'default', name } }: ApiObject): boolean =>
  restoredKinds.has(kind) && !builtInObjects.has(`${kind} ${namespace}/${name}`)

function decodeManifest(decoder: ObjectDecoder, kind: Kind, { object, ...place }: Manifest): ApiObject {
  const { managedFields: _fields, resourceVersion: _version, selfLink: _link, ...metadata } = object.metadata
  try {
    const decoded = decoder.decode(kind, { ...object, metadata })
    // An error can quote a value, so the values are hidden first.
    hideValues(decoded)
    if (kind.kind === 'Service') addClusterIps(decoded as Service)
    decoder.validate(decoded)
    return decoded
  } catch (error) {
    const name = [metadata.namespace ?? [], metadata.name].flat().join('/')
    throw errorAt(
      place,
      `${kind.kind} ${name} is invalid, so export it again or remove it: ${(error as Error).message}`
    )
  }
}

/** Before 1.20, a Service had only one address. */
function addClusterIps({ spec }: Service): void {
  if (spec?.clusterIP) spec.clusterIPs ??= [spec.clusterIP]
}

function requireSize(objects: readonly ApiObject[]): void {
  for (const [kind, max] of Object.entries(objectsMaxByKind)) {
    const count = objects.filter(object => object.kind === kind).length
    if (count > max)
      throw new Error(
        `the export has ${count} ${kind}s, and the limit is ${max}: export some pools with their namespaces`
      )
  }
}

function requireNodes(objects: ObjectSet) {
  const nodes = objects.list('Node').filter(wasReady)
  if (nodes.length === 0) throw new Error('the export has no Node that is Ready, so nothing could run in it')
  const addressed = objects.list('Pod').filter(pod => isActive(pod) && pod.spec.nodeName && !pod.spec.hostNetwork)
  for (const [node, pods] of Map.groupBy(addressed, ({ spec }) => spec.nodeName))
    if (pods.length > podsPerNodeMax)
      throw new Error(
        `node ${node} has ${pods.length} pods, and the limit is ${podsPerNodeMax}: export fewer namespaces`
      )
  return nodes
}

/** kubectl lists one kind after another, so a node that came or went meanwhile may have left a few pods. */
function dropPodsWithoutNode(objects: ObjectSet): ApiObject[] {
  if (objects.list('Node').length === 0)
    throw new Error('the export has no Nodes: add the output of `kubectl get nodes -o yaml`')
  const pods = objects.list('Pod').filter(({ spec }) => spec.nodeName && !objects.get('Node', undefined, spec.nodeName))
  const running = pods.filter(
    pod => isActive(pod) && pod.status?.phase === 'Running' && controllerOf(pod)?.kind !== 'DaemonSet'
  )
  const missing = [...new Set(running.map(({ spec }) => spec.nodeName as string))]
  if (missing.length > 0)
    throw new Error(
      `pods run on nodes that the export lacks (${firstNames(missing, 3)}): add the output of \`kubectl get nodes -o yaml\``
    )
  for (const pod of pods) objects.delete(pod)
  return pods
}
