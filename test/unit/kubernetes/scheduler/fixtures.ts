// Builds minimal pods and nodes for scheduler tests.

import type { Node, NodeSpec, Pod, PodSpec, PodStatus, ResourceList } from '../../../../lib/kubernetes/kinds/index.js'
import type { ObjectMeta } from '../../../../lib/kubernetes/object/index.js'
import { findNodes, scoreNodes, selectBestNode } from '../../../../lib/kubernetes/scheduler/filter-and-score.js'
import { Cluster, defaultPlugins, type PodInfo, podInfo } from '../../../../lib/kubernetes/scheduler/index.js'

export interface PodOptions {
  readonly metadata?: ObjectMeta
  readonly spec?: Partial<PodSpec>
  readonly requests?: ResourceList
  readonly status?: PodStatus
}

export function pod(name: string, { metadata, spec, requests, status }: PodOptions = {}): Pod {
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, namespace: 'default', uid: `uid-${name}`, ...metadata },
    spec: {
      schedulerName: 'default-scheduler',
      containers: [{ name: 'c', image: 'nginx:1', ...(requests === undefined ? {} : { resources: { requests } }) }],
      ...spec
    },
    ...(status === undefined ? {} : { status })
  }
}

export interface NodeOptions {
  readonly labels?: Record<string, string>
  readonly spec?: NodeSpec
  readonly allocatable?: ResourceList
  readonly images?: readonly { readonly names: string[]; readonly sizeBytes: number }[]
}

export function node(name: string, { labels, spec, allocatable, images }: NodeOptions = {}): Node {
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name, uid: `uid-${name}`, labels: { 'kubernetes.io/hostname': name, ...labels } },
    spec: spec ?? {},
    status: { allocatable: { cpu: '4', memory: '8Gi', pods: '110', ...allocatable }, images: [...(images ?? [])] }
  }
}

/** Builds a scheduler cache from nodes, and from pods keyed by node name. */
export function clusterOf(nodes: readonly Node[], pods: Readonly<Record<string, readonly Pod[]>> = {}): Cluster {
  const cluster = new Cluster()
  for (const object of nodes) cluster.setNode(object)
  for (const [name, placed] of Object.entries(pods)) for (const object of placed) cluster.setPod(info(object), name)
  return cluster
}

export const info = (object: Pod): PodInfo => podInfo(object)

/** Returns the node that the default plugins choose, and the number of nodes examined. */
export function schedule(
  incoming: PodInfo,
  cluster: Cluster,
  { random, start }: { random: () => number; start: number }
) {
  const { visited, nodes } = findNodes(incoming, cluster, { start })
  return {
    visited,
    node:
      nodes.length <= 1 ? nodes[0] : selectBestNode(nodes, scoreNodes(incoming, cluster, nodes, defaultPlugins), random)
  }
}
