// Lists the gaps of an export that can change an answer. Others, such as a missing Secret or ReplicaSet, are filled in
// when the export is read, and cost nothing.

import type { Pod, Service } from '../../../kubernetes/kinds/index.js'
import { isCustomResource } from '../../../kubernetes/object/index.js'
import type { ClusterExport } from '../../exports/index.js'
import type { ManifestObject } from '../../manifests/index.js'
import { isSelectedBy, objectName, workloadName } from '../diagnosis/index.js'
import { hasNodeAutoscaler } from './node-autoscaler.js'

/** What must happen in a run for a gap to matter, and whose answers it then withholds. */
export type Occasion =
  /** A node is drained. That concerns all workloads. */
  | { readonly on: 'drain' }
  /** Half of these nodes are down. That concerns all workloads. */
  | { readonly on: 'lost quorum'; readonly nodes: readonly string[] }
  /** One of these workloads needs a new pod. A container that restarts in its pod does not count. */
  | { readonly on: 'replacement'; readonly workloads: readonly string[] }
  /** All these workloads are down. That concerns every workload that needs a new pod. */
  | { readonly on: 'outage'; readonly workloads: readonly string[] }
  /** A workload's pod is preempted, or finds no room. */
  | { readonly on: 'preemption' | 'lack of room' }

export interface Gap {
  readonly id: string
  /** This sentence says what is not known. */
  readonly text: string
  /** It prints what the export lacks. This is absent if no object would help. */
  readonly command?: string
  readonly occasions: readonly Occasion[]
}

const controlPlaneLabel = /^node-role\.kubernetes\.io\/(control-?plane|master)$/
const scalableKinds = ['Deployment', 'StatefulSet', 'ReplicaSet', 'ReplicationController']

export function findGaps(cluster: ClusterExport): Gap[] {
  const pods = cluster.objects.filter(({ kind }) => kind === 'Pod') as Pod[]
  return [
    ...missingBudgets(cluster),
    ...missingPods(cluster),
    ...rebuiltStatefulSets(cluster),
    ...rebuiltVolumes(cluster, pods),
    ...missingDevices(cluster, pods),
    ...operators(cluster, pods),
    ...otherSchedulers(pods),
    ...nodeAutoscaler(cluster),
    ...ownControlPlane(cluster),
    ...webhooks(cluster, pods)
  ]
}

function onReplacement(names: readonly string[], gap: Omit<Gap, 'occasions'>): Gap[] {
  if (names.length === 0) return []
  return [{ ...gap, occasions: [{ on: 'replacement', workloads: [...new Set(names)] }] }]
}

/** `kubectl get` prints no kind for an empty list, but the raw request does. */
function missingBudgets({ kinds }: ClusterExport): Gap[] {
  if (kinds.includes('PodDisruptionBudget')) return []
  const text = 'The export has no budgets, which decide drains and who is preempted.'
  const command = 'kubectl get --raw /apis/policy/v1/poddisruptionbudgets'
  return [{ id: 'budgets', text, command, occasions: [{ on: 'drain' }, { on: 'preemption' }] }]
}

function missingPods({ kinds, objects }: ClusterExport): Gap[] {
  const workloads = kinds.includes('Pod') ? [] : objects.filter(({ kind }) => scalableKinds.includes(kind))
  return onReplacement(workloads.map(objectName), {
    id: 'pods',
    text: 'The export has no pods, so it does not show where they run.',
    command: 'kubectl get pods,replicasets -A -o yaml'
  })
}

function rebuiltStatefulSets({ filled }: ClusterExport): Gap[] {
  const sets = filled.filter(({ kind }) => kind === 'StatefulSet')
  const names = sets.map(({ kind, name, namespace = 'default' }) => objectName({ kind, metadata: { name, namespace } }))
  return onReplacement(names, {
    id: 'statefulsets',
    text: 'The export lacks StatefulSets, which decide the order of their pods.',
    command: 'kubectl get statefulsets -A -o yaml'
  })
}

function rebuiltVolumes({ filled, objects, kinds }: ClusterExport, pods: readonly Pod[]): Gap[] {
  const volumes = new Set(filled.filter(({ kind }) => kind === 'PersistentVolume').map(({ name }) => name))
  const claims = objects.filter(({ kind, spec }) => kind === 'PersistentVolumeClaim' && volumes.has(spec.volumeName))
  const keys = new Set([
    ...filled.filter(({ kind }) => kind === 'PersistentVolumeClaim').map(claim => `${claim.namespace}/${claim.name}`),
    ...claims.map(({ metadata }) => `${metadata.namespace}/${metadata.name}`)
  ])
  // Each new pod gets a new ephemeral volume from its class.
  const lacksClasses = !kinds.includes('StorageClass')
  const hasUnknownVolume = ({ metadata, spec }: Pod): boolean =>
    (spec.volumes ?? []).some(({ persistentVolumeClaim, ephemeral }) =>
      ephemeral === undefined ? keys.has(`${metadata.namespace}/${persistentVolumeClaim?.claimName}`) : lacksClasses
    )
  return onReplacement(pods.filter(hasUnknownVolume).map(workloadName), {
    id: 'volumes',
    text: 'The export lacks volumes, which decide where their pods can run.',
    command: 'kubectl get pvc,pv,storageclasses -A -o yaml'
  })
}

function missingDevices({ kinds }: ClusterExport, pods: readonly Pod[]): Gap[] {
  const isComplete = ['DeviceClass', 'ResourceClaim', 'ResourceSlice'].every(kind => kinds.includes(kind))
  const claimants = isComplete ? [] : pods.filter(({ spec }) => (spec.resourceClaims ?? []).length > 0)
  return onReplacement(claimants.map(workloadName), {
    id: 'devices',
    text: 'The export lacks the devices that pods claim.',
    command: 'kubectl get deviceclasses,resourceslices,resourceclaims,resourceclaimtemplates -A -o yaml'
  })
}

function operators({ objects }: ClusterExport, pods: readonly Pod[]): Gap[] {
  const byUid = new Map(objects.map(object => [object.metadata.uid, object]))
  const hasOperator = (pod: Pod): boolean => {
    // The loop also visits the owners that it adds, and each only once.
    const owned = new Set<Pick<ManifestObject, 'metadata'>>([pod])
    for (const { metadata } of owned)
      for (const reference of metadata.ownerReferences ?? []) {
        if (isCustomResource(reference)) return true
        owned.add(byUid.get(reference.uid) ?? pod)
      }
    return false
  }
  return onReplacement(pods.filter(hasOperator).map(workloadName), {
    id: 'operator',
    text: 'An operator owns pods, and it does not run here.'
  })
}

function otherSchedulers(pods: readonly Pod[]): Gap[] {
  const foreign = pods.filter(({ spec }) => (spec.schedulerName || 'default-scheduler') !== 'default-scheduler')
  return onReplacement(foreign.map(workloadName), {
    id: 'scheduler',
    text: 'Another scheduler places pods, and it does not run here.'
  })
}

function nodeAutoscaler(cluster: ClusterExport): Gap[] {
  if (!hasNodeAutoscaler(cluster)) return []
  const text = 'A node autoscaler may add nodes for Pending pods, and it does not run here.'
  return [{ id: 'autoscaler', text, occasions: [{ on: 'lack of room' }] }]
}

function ownControlPlane({ objects }: ClusterExport): Gap[] {
  const nodes = objects
    .filter(({ kind }) => kind === 'Node')
    .filter(({ metadata }) => Object.keys(metadata.labels ?? {}).some(key => controlPlaneLabel.test(key)))
    .map(({ metadata }) => metadata.name ?? '')
  if (nodes.length === 0) return []
  const text = "Your control plane would lose its quorum, whereas kabuki's runs on other machines."
  return [{ id: 'control-plane', text, occasions: [{ on: 'lost quorum', nodes }] }]
}

function webhooks({ podWebhooks, objects }: ClusterExport, pods: readonly Pod[]): Gap[] {
  const services = objects.filter(({ kind }) => kind === 'Service') as Service[]
  return podWebhooks.flatMap(({ name, service: reference }) => {
    const service = services.find(
      ({ metadata }) => metadata.namespace === reference.namespace && metadata.name === reference.name
    )
    const servers = pods.filter(({ metadata }) => service && isSelectedBy(service, metadata.namespace, metadata.labels))
    if (servers.length === 0) return []
    const text = `The webhook ${name} would reject new pods while it is down.`
    const workloads = [...new Set(servers.map(workloadName))]
    return { id: `webhook:${name}`, text, occasions: [{ on: 'outage', workloads }] }
  })
}
