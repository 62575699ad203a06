// Handles `kabuki node add` and `remove`, and starts and stops the machines of an experiment's nodes. A rejected
// request changes nothing. The pods of a removed node are deleted only after everything on it has stopped, and its
// volumes are kept.

import {
  type NodeRequest,
  type NodeSpec,
  nodeResourcesError,
  planNode,
  withNode,
  withoutNode,
  withResources,
  zoneLabel
} from '../../../kubernetes/topology/index.js'
import { volumesFolderOf } from '../kept-volumes.js'
import type { ClusterActors } from '../read-only-cluster-views.js'
import { callApi, formatApiTime, requireSuccess } from '../root-api-client.js'
import type { ChangeableCluster } from './start-stop-machines.js'
import { changeMachines } from './start-stop-machines.js'

export { changeMachines }

/** The labels, taints and capacity are added to those of the pool. */
export interface NodeOptions extends NodeRequest {
  readonly labels?: NodeSpec['labels']
  readonly taints?: NodeSpec['taints']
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
const optionNames = ['name', 'pool', 'labels', 'taints', 'zone', 'capacity']
const nodesPath = '/api/v1/nodes'

export async function addNode(cluster: ChangeableCluster, options: NodeOptions): Promise<NodeChanged> {
  const unknown = Object.keys(options).find(name => !optionNames.includes(name))
  if (unknown !== undefined) throw new Error(`a node has no option ${unknown}: there are ${optionNames.join(', ')}`)
  const request = { name: options.name, pool: options.pool, zone: requestedZoneOf(options) }
  const planned = planAddedNode(cluster, request, options.name === undefined ? await nodeObjectNames(cluster) : [])
  const node = await validateNode(cluster, planned, options)
  const { name, zone } = node
  const keptVolumes = volumesFolderOf(cluster.runtime.dataDir, name)
  await changeMachines(cluster, withNode(cluster.config, cluster, node))
  const lines = [`added ${name}${zone === undefined ? '' : ` in zone ${zone}`}; it is ready`]
  if (keptVolumes !== undefined) lines.push(`it has the volumes of the earlier ${name}, in`, `  ${keptVolumes}`)
  return { name, done: lines.join('\n'), keptVolumes }
}

/** Needs no API, and does not wait for the kubelet. A generated name is one that the cluster has never used. */
export async function startNodeMachine(cluster: ChangeableCluster, request: NodeRequest): Promise<string> {
  const node = planAddedNode(cluster, request, cluster.nodeChanges.rangeOwners)
  await changeMachines(cluster, withNode(cluster.config, cluster, node), { waits: false })
  return node.name
}

/** Leaves the node's objects in the API. */
export async function stopNodeMachine(cluster: ChangeableCluster, name: string): Promise<void> {
  if (!runsNode(cluster, name)) throw noSuchNode(name)
  await changeMachines(cluster, withoutNode(cluster.config, cluster, name))
}

export async function removeNode(
  cluster: ChangeableCluster,
  { name }: { readonly name: string }
): Promise<NodeChanged> {
  if (!runsNode(cluster, name)) throw noSuchNode(name)
  const path = `${nodesPath}/${name}`
  requireSuccess(await callApi(cluster, 'PATCH', path, { spec: { unschedulable: true } }), `${name} was not removed`)
  await stopNodeMachine(cluster, name)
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

const runsNode = ({ topology }: ChangeableCluster, name: string): boolean =>
  topology.machines.some(machine => machine.name === name && machine.pool !== undefined)

export const noSuchNode = (name: string): Error =>
  new Error(`this cluster runs no node ${JSON.stringify(name)}: \`kabuki status\` lists its machines`)

function planAddedNode(cluster: ChangeableCluster, request: NodeRequest, avoided: readonly string[]): NodeSpec {
  if (cluster.nodeChanges.added.length >= addedNodesMax)
    throw new Error(`at most ${addedNodesMax} nodes can be added: for more, start the cluster with --nodes or --pool`)
  const node = planNode(cluster.config, cluster, request, avoided)
  if (cluster.topology.machines.some(({ name }) => name === node.name))
    throw new Error(`${node.name} is the machine of a controller: give the node another name`)
  return node
}

/**
 * A generated name avoids Node objects left over from an earlier start, because the new kubelet would adopt such a Node
 * unchanged.
 */
async function nodeObjectNames(cluster: ChangeableCluster): Promise<string[]> {
  const { items = [] } = requireSuccess(await callApi<ListResponse>(cluster, 'GET', nodesPath), 'no node was added')
  return items.map(({ metadata }) => metadata.name)
}

function requestedZoneOf({ zone, labels }: NodeOptions): string | undefined {
  const labelled = labels?.[zoneLabel]
  if (zone !== undefined && labelled !== undefined && zone !== labelled)
    throw new Error(`the zone is ${zone}, but the label ${zoneLabel} says ${labelled}: give one of them`)
  return zone ?? labelled
}

/** Adds the options' labels, taints and capacity to the node, after the API has validated them in a dry run. */
async function validateNode(cluster: ChangeableCluster, planned: NodeSpec, options: NodeOptions): Promise<NodeSpec> {
  const { name } = planned
  const { capacity = {} } = options
  const labels = { ...planned.labels, ...options.labels }
  const taints = planned.taints.concat(options.taints ?? [])
  const object = { apiVersion: 'v1', kind: 'Node', metadata: { name, labels }, spec: { taints }, status: { capacity } }
  const dryRun = await callApi(cluster, 'POST', `${nodesPath}?dryRun=All&fieldValidation=Strict`, object)
  if (dryRun.body.message?.includes('quantities must match') === true)
    throw new Error(`quantities must look like 2, 500m or 4Gi, but got: ${Object.values(capacity).join(', ')}`)
  if (dryRun.status === 409)
    throw new Error(`there is a Node ${name} without a machine: \`kubectl delete node ${name}\` first`)
  requireSuccess(dryRun, 'no node was added')
  const node = withResources({ ...planned, labels, taints }, { capacity })
  const error = nodeResourcesError(cluster.config, node)
  if (error !== undefined) throw new Error(error)
  return node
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
