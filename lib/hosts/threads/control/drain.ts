// Performs one drain attempt of `kabuki node remove` for an external node. The command repeats the attempt, so it can
// show progress and be interrupted.
//
// Unless the removal is forced, pods are only evicted, and the Node is deleted only after its kubelet reports that they
// have stopped.

import type { Pod } from '../../../kubernetes/kinds/index.js'
import { controllerOf, evictionOf, isDrained } from '../../../kubernetes/object/index.js'
import { firstNames } from '../../../runtime/std/index.js'
import type { ClusterActors } from '../read-only-cluster-views.js'
import { callApi, requireSuccess } from '../root-api-client.js'
import { deletePods, noSuchNode } from './add-remove-nodes.js'

export interface DrainParams {
  readonly name: string
  /** If set, pods without a controller may be lost, and we do not wait for a node that is not Ready. */
  readonly force: boolean
  /** Marks the final attempt. Together with `force`, it deletes the remaining pods regardless of disruption budgets. */
  readonly isLast: boolean
}

export interface DrainResult {
  /** The pods that remain, each with the reason. An empty list means that the Node has been deleted. */
  readonly left: readonly { readonly pod: string; readonly why: string }[]
  /** The number of pods that this attempt evicted. */
  readonly evicted: number
  readonly podCidr?: string
}

interface Node {
  readonly metadata: { readonly uid: string }
  readonly spec: { readonly unschedulable?: boolean; readonly podCIDR?: string }
  readonly status: { readonly conditions?: readonly { readonly type: string; readonly status: string }[] }
}

interface EvictionRejection {
  readonly details: { readonly causes?: readonly { readonly message: string }[] }
}

const namedMax = 5
const namePattern = /^[a-z0-9][a-z0-9.-]*$/

export async function drainNode(cluster: ClusterActors, { name, force, isLast }: DrainParams): Promise<DrainResult> {
  const path = `/api/v1/nodes/${name}`
  const errorPrefix = `${name} was not removed`
  const node = namePattern.test(name) ? requireSuccess(await callApi<Node>(cluster, 'GET', path), errorPrefix) : {}
  if (node.spec === undefined) throw noSuchNode(name)
  const listPods = async (): Promise<Pod[]> => {
    const listed = await callApi<{ items: Pod[] }>(cluster, 'GET', `/api/v1/pods?fieldSelector=spec.nodeName%3D${name}`)
    return (requireSuccess(listed, errorPrefix).items ?? []).filter(isDrained)
  }
  let pods = await listPods()
  const unmanaged = force
    ? []
    : pods.filter(pod => controllerOf(pod) === undefined && !isTerminatingOrDone(pod)).map(keyOf)
  if (unmanaged.length > 0)
    throw new Error(
      `${errorPrefix}: no controller would replace ${firstNames(unmanaged, namedMax)}. Delete or move such pods, or add --force`
    )
  if (node.spec.unschedulable !== true) {
    requireSuccess(await callApi(cluster, 'PATCH', path, { spec: { unschedulable: true } }), errorPrefix)
    pods = await listPods() // List again, because a pod may have been scheduled before the node was cordoned.
  }
  const isReady = node.status?.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True') === true
  const waitReason = isReady ? 'it is terminating' : 'the node is not Ready, and cannot confirm that it has stopped'
  const toEvict = pods.filter(({ metadata }) => metadata.deletionTimestamp === undefined)
  const rejections = new Map(await Promise.all(toEvict.map(async pod => [pod, await evict(cluster, pod)] as const)))
  const evicted = [...rejections.values()].filter(reason => reason === undefined).length
  const awaited = force && !isReady ? pods.filter(pod => rejections.get(pod) !== undefined) : pods
  if (awaited.length > 0 && !(force && isLast))
    return { left: awaited.map(pod => ({ pod: keyOf(pod), why: rejections.get(pod) ?? waitReason })), evicted }
  requireSuccess(await callApi(cluster, 'DELETE', path, { preconditions: { uid: node.metadata?.uid } }), errorPrefix)
  await deletePods(cluster, name)
  return { left: [], evicted, ...(node.spec.podCIDR !== undefined && { podCidr: node.spec.podCIDR }) }
}

/** Returns the reason if the eviction is rejected. */
async function evict(cluster: ClusterActors, pod: Pod): Promise<string | undefined> {
  const eviction = evictionOf(pod)
  const { status, body } = await callApi<EvictionRejection>(cluster, 'POST', eviction.path, eviction.body)
  if (status === 404 || (status >= 200 && status < 300)) return undefined
  return body.details?.causes?.[0]?.message ?? body.message ?? `the API answers ${status}`
}

const isTerminatingOrDone = ({ metadata, status }: Pod): boolean =>
  metadata.deletionTimestamp !== undefined || status?.phase === 'Succeeded' || status?.phase === 'Failed'

const keyOf = ({ metadata }: Pod): string => `${metadata.namespace}/${metadata.name}`
