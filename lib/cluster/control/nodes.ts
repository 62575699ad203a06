// Handles `kabuki node add` and `remove`. A rejected request changes nothing. The pods of a removed node are deleted only after everything
// on it has stopped.

import { memberOf } from '../../kubernetes/names/index.js'
import {
  type AddedNode,
  nextNodeName,
  nodeIndexes,
  nodesMax,
  withNode,
  withoutNode,
  worker,
  workerIndex,
  zoneLabel
} from '../../topology/index.js'
import { answered, askApi, secondsText } from '../api.js'
import type { ClusterActors } from '../cluster-info.js'
import type { ChangeableCluster } from './machines.js'
import { changeMachines } from './machines.js'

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
}

export interface Listed {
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
  const node = await checked(cluster, await nameFor(cluster, options.name), options)
  const { name } = node
  const own = Object.entries(node.labels).filter(([key]) => key === zoneLabel || !/(^|\.)(kubernetes|k8s)\.io\//.test(key))
  await changeMachines(cluster, withNode(nodeChanges, { ...node, labels: Object.fromEntries(own) }))
  // NodeRestriction forbids a kubelet to set most Kubernetes labels, such as a role, on its own Node. So we add those through the API.
  if (own.length < Object.keys(node.labels).length) {
    const labelled = await askApi(cluster, 'PATCH', `${nodesPath}/${name}`, { metadata: { labels: node.labels } })
    answered(labelled, `${name} was added, but lacks labels, which \`kubectl label\` can add`)
  }
  const zone = node.labels[zoneLabel]
  return { name, done: `added ${name}${zone === undefined ? '' : ` in zone ${zone}`}; it is ready` }
}

export async function removeNode(cluster: ChangeableCluster, { name }: { readonly name: string }): Promise<NodeChanged> {
  const { shape, nodeChanges } = cluster
  if (!runningNodes(cluster).includes(name)) throw noSuchNode(name)
  const path = `${nodesPath}/${name}`
  answered(await askApi(cluster, 'PATCH', path, { spec: { unschedulable: true } }), `${name} was not removed`)
  await changeMachines(cluster, withoutNode(shape, nodeChanges, name))
  answered(await askApi(cluster, 'DELETE', path), `${name} has stopped, but its Node remains: run \`kubectl delete node ${name}\``)
  const count = await deletePods(cluster, name)
  return { name, done: `removed ${name}${count === 0 ? '' : `, and deleted its ${count === 1 ? 'pod' : `${count} pods`}`}` }
}

const runningNodes = ({ shape, nodeChanges, member }: ChangeableCluster): string[] =>
  nodeIndexes(shape, nodeChanges).map(index => worker(index, member))

export const noSuchNode = (name: string): Error =>
  new Error(`this cluster runs no node ${JSON.stringify(name)}: \`kabuki status\` lists its machines`)

/** A generated name avoids Node objects left over from an earlier start, because the new kubelet would adopt such a Node unchanged. */
async function nameFor(cluster: ChangeableCluster, asked: string | undefined): Promise<string> {
  const { shape, member } = cluster
  const max = nodesMax[shape.runtime]
  if (asked !== undefined && !(workerIndex(String(asked)) < max && memberOf(asked) === member))
    throw new Error(`${JSON.stringify(asked)} is not a valid node name: use ${worker(0, member)} to ${worker(max - 1, member)}`)
  const running = runningNodes(cluster)
  if (asked !== undefined && running.includes(asked)) throw new Error(`${asked} already exists`)
  if (asked !== undefined) return asked
  const { items = [] } = answered(await askApi<Listed>(cluster, 'GET', nodesPath), 'no node was added')
  const name = nextNodeName(shape, [...running, ...items.map(({ metadata }) => metadata.name)], member)
  if (name === undefined) throw new Error(`there are addresses for ${max} nodes, and all are taken`)
  return name
}

/** Lets the API validate the labels, taints and capacity in a dry run, which also returns the quantities in canonical form. */
async function checked(
  cluster: ChangeableCluster,
  name: string,
  { labels = {}, taints = [], zone, capacity = {} }: NodeOptions
): Promise<AddedNode> {
  const { zones, runtime } = cluster.shape
  const labelled = labels[zoneLabel]
  if (zone !== undefined && labelled !== undefined && zone !== labelled)
    throw new Error(`the zone is ${zone}, but the label ${zoneLabel} says ${labelled}: give one of them`)
  const place = zone ?? labelled ?? zones[workerIndex(name) % zones.length]
  const metadata = { name, labels: place === undefined ? labels : { ...labels, [zoneLabel]: place } }
  const node = { apiVersion: 'v1', kind: 'Node', metadata, spec: { taints }, status: { capacity } }
  const tried = await askApi<{ status: Pick<AddedNode, 'capacity'> }>(
    cluster,
    'POST',
    `${nodesPath}?dryRun=All&fieldValidation=Strict`,
    node
  )
  if (tried.body.message?.includes('quantities must match') === true)
    throw new Error(`quantities must look like 2, 500m or 4Gi, but got: ${Object.values(capacity).join(', ')}`)
  if (tried.status === 409) throw new Error(`there is a Node ${name} without a machine: \`kubectl delete node ${name}\` first`)
  const amounts = answered(tried, 'no node was added').status?.capacity ?? {}
  if (runtime !== 'simulated' && amounts.pods !== undefined && !(Number(amounts.pods) <= podsMax))
    throw new Error(`a node has addresses for ${podsMax} pods, not for ${amounts.pods}`)
  return { name, labels: metadata.labels, taints, capacity: amounts }
}

/**
 * Deletes a removed node's pods, and returns how many were deleted. The pod garbage collector would do the same a
 * minute later, and handles any pod that we fail to delete.
 */
export async function deletePods(cluster: ClusterActors, node: string): Promise<number> {
  const listed = await askApi<Listed>(cluster, 'GET', `/api/v1/pods?fieldSelector=spec.nodeName%3D${node}`)
  const lastTransitionTime = secondsText(cluster.runtime.clock.nowMs())
  const why = { reason: 'DeletionByPodGC', message: 'PodGC: node no longer exists' }
  const failed = { phase: 'Failed', conditions: [{ type: 'DisruptionTarget', status: 'True', lastTransitionTime, ...why }] }
  const deleted = (listed.body.items ?? []).map(async ({ metadata: { namespace, name, uid }, status }) => {
    const path = `/api/v1/namespaces/${namespace}/pods/${name}`
    if (status?.phase !== 'Succeeded' && status?.phase !== 'Failed')
      await askApi(cluster, 'PATCH', `${path}/status`, { metadata: { uid }, status: failed })
    const answer = await askApi(cluster, 'DELETE', path, { gracePeriodSeconds: 0, preconditions: { uid } })
    return [200, 404, 409].includes(answer.status) // The pod's controller may already have deleted or replaced it.
  })
  return (await Promise.all(deleted)).filter(Boolean).length
}
