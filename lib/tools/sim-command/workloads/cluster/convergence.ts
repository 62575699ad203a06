// Lists how the cluster state, as read from the API, differs from the desired state. The functions are pure.

import type {
  Deployment,
  EndpointSlice,
  Endpoints,
  Node,
  PersistentVolume,
  Pod,
  ReplicaSet,
  Service
} from '../../../../kubernetes/kinds/index.js'
import { type ApiObject, objectKey } from '../../../../kubernetes/object/index.js'
import { getOwn } from '../../../../runtime/std/index.js'
import { mayOwnerExist } from './invariants/index.js'
import { checkManagedObjects, type ManagedObjects, managedKinds } from './managed-kinds/index.js'

export interface ClusterState {
  readonly nodes: readonly Node[]
  readonly pods: readonly Pod[]
  readonly volumes?: readonly PersistentVolume[]
  readonly kept?: ManagedObjects
  readonly deployments: readonly Deployment[]
  readonly replicaSets: readonly ReplicaSet[]
  readonly services: readonly Service[]
  readonly slices: readonly EndpointSlice[]
  readonly endpoints: readonly Endpoints[]
  /**
   * The ConfigMaps that act as owners. `dependents` holds the objects, from all namespaces, whose owner references may
   * point at them.
   */
  readonly configMaps?: readonly ApiObject[]
  readonly dependents?: readonly ApiObject[]
}

/** Returns a message for each difference from the desired state. An empty list means that the cluster has converged. */
export function findConvergenceProblems(state: ClusterState, nodes: number): string[] {
  return [
    ...checkNodes(state, nodes),
    ...checkDeployments(state),
    ...checkManagedObjects(state.kept ?? [], { volumes: [], ...state }),
    ...checkPods(state),
    ...checkEndpoints(state),
    ...checkGarbageCollected(state)
  ]
}

const isConditionTrue = (
  object: { status?: { conditions?: readonly { type: string; status: string }[] } | undefined },
  type: string
): boolean =>
  object.status?.conditions?.some(condition => condition.type === type && condition.status === 'True') === true

const nameOf = ({ metadata }: ApiObject): string => metadata.name ?? ''

const isOwnedBy = (object: ApiObject, owner: ApiObject): boolean =>
  object.metadata.ownerReferences?.some(({ uid, controller }) => controller === true && uid === owner.metadata.uid) ===
  true

/**
 * Matches the taints that must disappear once the faults end. It excludes users' own taints, and pressure taints, which
 * remain for minutes after the pressure ends.
 */
const isFaultTaint = (taint: string): boolean => taint.startsWith('node.kubernetes.io/') && !taint.endsWith('-pressure')

function checkNodes({ nodes }: ClusterState, count: number): string[] {
  const problems = nodes.length === count ? [] : [`${nodes.length} of ${count} nodes`]
  for (const node of nodes) {
    if (!isConditionTrue(node, 'Ready')) problems.push(`node ${nameOf(node)} is not Ready`)
    const taints = (node.spec?.taints ?? []).map(({ key }) => key).filter(isFaultTaint)
    if (taints.length > 0) problems.push(`node ${nameOf(node)} is tainted: ${taints.join(' ')}`)
  }
  return problems
}

function checkDeployments({ deployments, replicaSets, pods }: ClusterState): string[] {
  const problems: string[] = []
  for (const deployment of deployments) {
    const { spec, status, metadata } = deployment
    const desired = spec.replicas
    const owned = replicaSets.filter(replicaSet => isOwnedBy(replicaSet, deployment))
    const readyPods = pods.filter(
      pod => owned.some(replicaSet => isOwnedBy(pod, replicaSet)) && isConditionTrue(pod, 'Ready')
    )
    const current = readyPods.filter(pod => pod.spec.containers[0]?.image === spec.template.spec.containers[0]?.image)
    const counts = [status?.replicas, status?.updatedReplicas, status?.readyReplicas, status?.availableReplicas].map(
      count => count ?? 0
    )
    if (status?.observedGeneration !== metadata.generation)
      problems.push(`deployment ${nameOf(deployment)} is not observed`)
    if (readyPods.length !== desired || current.length !== desired) {
      problems.push(
        `deployment ${nameOf(deployment)}: ${readyPods.length} Ready, ${current.length} of them current, of ${desired}`
      )
    }
    if (counts.some(count => count !== desired))
      problems.push(`deployment ${nameOf(deployment)} says ${counts} of ${desired}`)
  }
  for (const replicaSet of replicaSets) {
    if (!deployments.some(deployment => isOwnedBy(replicaSet, deployment)))
      problems.push(`replica set ${nameOf(replicaSet)} has no owner`)
  }
  return problems
}

function checkPods({ pods, replicaSets, nodes, kept = [] }: ClusterState): string[] {
  const owners: readonly ApiObject[] = [...replicaSets, ...kept.flat()]
  const batchOwners = kept.filter((_, index) => managedKinds[index]?.runsToCompletion === true).flat()
  const problems: string[] = []
  const ips = new Map<string, string>()
  for (const pod of pods) {
    const name = nameOf(pod)
    if (!owners.some(owner => isOwnedBy(pod, owner))) problems.push(`pod ${name} has no owner`)
    // A Job's pods are kept for inspection after they terminate, so they need not be Ready.
    if (batchOwners.some(owner => isOwnedBy(pod, owner))) continue
    if (pod.metadata.deletionTimestamp !== undefined) problems.push(`pod ${name} is being deleted`)
    if (!isConditionTrue(pod, 'Ready'))
      problems.push(`pod ${name} is not Ready: ${pod.status?.phase} on ${pod.spec.nodeName}`)
    if (!nodes.some(node => nameOf(node) === pod.spec.nodeName))
      problems.push(`pod ${name} is not on an existing node: ${pod.spec.nodeName}`)
    const ip = pod.status?.podIP ?? ''
    if (ips.has(ip)) problems.push(`pods ${name} and ${ips.get(ip)} have the same address: ${ip}`)
    ips.set(ip, name)
  }
  return problems
}

const formatAddresses = (addresses: readonly string[]): string => addresses.toSorted().join(' ')

function checkEndpoints({ services, slices, endpoints, pods }: ClusterState): string[] {
  const problems: string[] = []
  for (const service of services) {
    const selector = Object.entries(service.spec.selector ?? {})
    if (selector.length === 0) continue
    const selected = pods.filter(
      pod =>
        selector.every(([key, value]) => getOwn(pod.metadata.labels, key) === value) && isConditionTrue(pod, 'Ready')
    )
    const desired = formatAddresses(selected.map(pod => pod.status?.podIP ?? ''))
    const serviceSlices = slices.filter(
      slice => slice.metadata.labels?.['kubernetes.io/service-name'] === nameOf(service)
    )
    const ready = serviceSlices
      .flatMap(slice => slice.endpoints ?? [])
      .filter(({ conditions }) => conditions?.ready !== false)
    const inSlices = formatAddresses(ready.flatMap(({ addresses }) => addresses))
    if (inSlices !== desired) problems.push(`slices of service ${nameOf(service)}: ${inSlices}, not ${desired}`)
    const legacyEndpoints = endpoints.find(candidate => nameOf(candidate) === nameOf(service))
    const inEndpoints = formatAddresses(
      (legacyEndpoints?.subsets ?? []).flatMap(({ addresses = [] }) => addresses.map(({ ip }) => ip))
    )
    if (inEndpoints !== desired)
      problems.push(`endpoints of service ${nameOf(service)}: ${inEndpoints}, not ${desired}`)
  }
  const orphans = [
    ...slices.map(slice => slice.metadata.labels?.['kubernetes.io/service-name'] ?? ''),
    ...endpoints.map(nameOf)
  ]
  for (const name of orphans) {
    if (name !== 'kubernetes' && !services.some(service => nameOf(service) === name))
      problems.push(`endpoints without a service: ${name}`)
  }
  return problems
}

function checkGarbageCollected({ configMaps = [], dependents = [] }: ClusterState): string[] {
  const owners = new Map(configMaps.map(owner => [`configmaps/${objectKey(owner.metadata)}`, owner]))
  return dependents
    .filter(
      ({ metadata }) =>
        metadata.ownerReferences?.some(owner => mayOwnerExist(owner, metadata.namespace, owners)) === false
    )
    .map(({ metadata }) => `${objectKey(metadata)} has no owner, but still exists`)
}
