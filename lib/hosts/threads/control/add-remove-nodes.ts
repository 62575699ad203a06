// Handles `kabuki node add` and `remove`. A rejected request changes nothing. The pods of a removed node are deleted
// only after everything on it has stopped, and its volumes are kept.

import { memberOf } from '../../../kubernetes/names/index.js'
import {
  type AddedNode,
  nextNodeName,
  nodeIndexes,
  nodesMax,
  withNode,
  withoutNode,
  workerIndex,
  workerMachineName,
  zoneLabel
} from '../../../kubernetes/topology/index.js'
import { volumesFolderOf } from '../kept-volumes.js'
import type { ClusterActors } from '../read-only-cluster-views.js'
import { callApi, formatApiTime, requireSuccess } from '../root-api-client.js'
import type { ChangeableCluster } from './start-stop-machines.js'
import { changeMachines } from './start-stop-machines.js'

export { changeMachines }

export interface NodeOptions {
  /** A name of the form `worker-N`. Default: the highest existing number plus one. */
  readonly name?: string
  readonly labels?: AddedNode['labels']
  readonly taints?: AddedNode['taints']
  /** Default: the next zone if the cluster has zones, otherwise none. */
  readonly zone?: string
  /** For example `{ cpu: '2', memory: '4Gi', pods: '20' }`. Other resources keep their defaults. */
  readonly capacity?: Readonly<Record<string, string | number>>
}

export interface NodeChanged {
  readonly name: string
  readonly done: string
  /** The folder with the volumes that a removed node has left, or that an added one has found. */
  readonly keptVolumes?: string | undefined
}

export interface ListResponse {
  readonly items: readonly {
    readonly metadata: { readonly name: string; readonly namespace?: string; readonly uid: string }
    readonly status?: { readonly phase?: string }
  }[]
}

/** The number is limited because each added node has its own threads, which take about 40 MB. */
const addedNodesMax = 32
/** A node has a /24 for itself and its pods. */
const podsMax = 250
const optionNames = ['name', 'labels', 'taints', 'zone', 'capacity']
const nodesPath = '/api/v1/nodes'

export async function addNode(cluster: ChangeableCluster, options: NodeOptions): Promise<NodeChanged> {
  const unknown = Object.keys(options).find(name => !optionNames.includes(name))
  if (unknown !== undefined) throw new Error(`a node has no option ${unknown}: there are ${optionNames.join(', ')}`)
  const { nodeChanges } = cluster
  if (nodeChanges.added.length >= addedNodesMax)
    throw new Error(`at most ${addedNodesMax} nodes can be added: for more, start the cluster with --nodes`)
  const node = await validateNode(cluster, await chooseNodeName(cluster, options.name), options)
  const { name } = node
  const kubeletLabels = Object.entries(node.labels).filter(
    ([key]) => key === zoneLabel || !/(^|\.)(kubernetes|k8s)\.io\//.test(key)
  )
  const keptVolumes = volumesFolderOf(cluster.runtime.dataDir, name)
  await changeMachines(cluster, withNode(nodeChanges, { ...node, labels: Object.fromEntries(kubeletLabels) }))
  // NodeRestriction forbids a kubelet to set most Kubernetes labels, such as a role, on its own Node. So we add those
  // through the API.
  if (kubeletLabels.length < Object.keys(node.labels).length) {
    const labelled = await callApi(cluster, 'PATCH', `${nodesPath}/${name}`, { metadata: { labels: node.labels } })
    requireSuccess(labelled, `${name} was added, but lacks labels, which \`kubectl label\` can add`)
  }
  const zone = node.labels[zoneLabel]
  const lines = [`added ${name}${zone === undefined ? '' : ` in zone ${zone}`}; it is ready`]
  if (keptVolumes !== undefined) lines.push(`it has the volumes of the earlier ${name}, in`, `  ${keptVolumes}`)
  return { name, done: lines.join('\n'), keptVolumes }
}

export async function removeNode(
  cluster: ChangeableCluster,
  { name }: { readonly name: string }
): Promise<NodeChanged> {
  const { config, nodeChanges } = cluster
  if (!runningNodes(cluster).includes(name)) throw noSuchNode(name)
  const path = `${nodesPath}/${name}`
  requireSuccess(await callApi(cluster, 'PATCH', path, { spec: { unschedulable: true } }), `${name} was not removed`)
  await changeMachines(cluster, withoutNode(config, nodeChanges, name))
  requireSuccess(
    await callApi(cluster, 'DELETE', path),
    `${name} has stopped, but its Node remains: run \`kubectl delete node ${name}\``
  )
  const count = await deletePods(cluster, name)
  const pods = count === 1 ? 'pod' : `${count} pods`
  const lines = [count === 0 ? `removed ${name}` : `removed ${name}, and deleted its ${pods}`]
  const keptVolumes = volumesFolderOf(cluster.runtime.dataDir, name)
  if (keptVolumes !== undefined)
    lines.push('kept its volumes in', `  ${keptVolumes}`, `to use them again, run \`kabuki node add ${name}\``)
  return { name, done: lines.join('\n'), keptVolumes }
}

const runningNodes = ({ config, nodeChanges, member }: ChangeableCluster): string[] =>
  nodeIndexes(config, nodeChanges).map(index => workerMachineName(index, member))

export const noSuchNode = (name: string): Error =>
  new Error(`this cluster runs no node ${JSON.stringify(name)}: \`kabuki status\` lists its machines`)

/**
 * A generated name avoids Node objects left over from an earlier start, because the new kubelet would adopt such a Node
 * unchanged.
 */
async function chooseNodeName(cluster: ChangeableCluster, requested: string | undefined): Promise<string> {
  const { config, member } = cluster
  const max = nodesMax[config.runtime]
  if (requested !== undefined && !(workerIndex(String(requested)) < max && memberOf(requested) === member))
    throw new Error(
      `${JSON.stringify(requested)} is not a valid node name: use ${workerMachineName(0, member)} to ${workerMachineName(max - 1, member)}`
    )
  const running = runningNodes(cluster)
  if (requested !== undefined && running.includes(requested)) throw new Error(`${requested} already exists`)
  if (requested !== undefined) return requested
  const { items = [] } = requireSuccess(await callApi<ListResponse>(cluster, 'GET', nodesPath), 'no node was added')
  const name = nextNodeName(config, [...running, ...items.map(({ metadata }) => metadata.name)], member)
  if (name === undefined) throw new Error(`there are addresses for ${max} nodes, and all are taken`)
  return name
}

/**
 * Lets the API validate the labels, taints and capacity in a dry run, which also returns the quantities in canonical
 * form.
 */
async function validateNode(
  cluster: ChangeableCluster,
  name: string,
  { labels = {}, taints = [], zone, capacity = {} }: NodeOptions
): Promise<AddedNode> {
  const { zones, runtime } = cluster.config
  const labelled = labels[zoneLabel]
  if (zone !== undefined && labelled !== undefined && zone !== labelled)
    throw new Error(`the zone is ${zone}, but the label ${zoneLabel} says ${labelled}: give one of them`)
  const nodeZone = zone ?? labelled ?? zones[workerIndex(name) % zones.length]
  const metadata = { name, labels: nodeZone === undefined ? labels : { ...labels, [zoneLabel]: nodeZone } }
  const node = { apiVersion: 'v1', kind: 'Node', metadata, spec: { taints }, status: { capacity } }
  const dryRun = await callApi<{ status: Pick<AddedNode, 'capacity'> }>(
    cluster,
    'POST',
    `${nodesPath}?dryRun=All&fieldValidation=Strict`,
    node
  )
  if (dryRun.body.message?.includes('quantities must match') === true)
    throw new Error(`quantities must look like 2, 500m or 4Gi, but got: ${Object.values(capacity).join(', ')}`)
  if (dryRun.status === 409)
    throw new Error(`there is a Node ${name} without a machine: \`kubectl delete node ${name}\` first`)
  const quantities = requireSuccess(dryRun, 'no node was added').status?.capacity ?? {}
  if (runtime !== 'simulated' && quantities.pods !== undefined && !(Number(quantities.pods) <= podsMax))
    throw new Error(`a node has addresses for ${podsMax} pods, not for ${quantities.pods}`)
  return { name, labels: metadata.labels, taints, capacity: quantities }
}

/**
 * Deletes a removed node's pods, and returns how many were deleted. The pod garbage collector would do the same a
 * minute later, and handles any pod that we fail to delete.
 */
export async function deletePods(cluster: ClusterActors, node: string): Promise<number> {
  const listed = await callApi<ListResponse>(cluster, 'GET', `/api/v1/pods?fieldSelector=spec.nodeName%3D${node}`)
  const lastTransitionTime = formatApiTime(cluster.runtime.clock.nowMs())
  const cause = { reason: 'DeletionByPodGC', message: 'PodGC: node no longer exists' }
  const failed = {
    phase: 'Failed',
    conditions: [{ type: 'DisruptionTarget', status: 'True', lastTransitionTime, ...cause }]
  }
  const deleted = (listed.body.items ?? []).map(async ({ metadata: { namespace, name, uid }, status }) => {
    const path = `/api/v1/namespaces/${namespace}/pods/${name}`
    if (status?.phase !== 'Succeeded' && status?.phase !== 'Failed')
      await callApi(cluster, 'PATCH', `${path}/status`, { metadata: { uid }, status: failed })
    const response = await callApi(cluster, 'DELETE', path, { gracePeriodSeconds: 0, preconditions: { uid } })
    return [200, 404, 409].includes(response.status) // The pod's controller may already have deleted or replaced it.
  })
  return (await Promise.all(deleted)).filter(Boolean).length
}
