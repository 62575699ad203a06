// Handles a pod's DRA devices after a node was found (upstream's Reserve) and after none was found (PostFilter).

import type { Cluster } from './cache/cluster.js'
import { hasBindingConditions } from './dra/binding-conditions.js'
import type { DeviceBinding } from './dra/device-binder.js'
import { claimUnavailableReason, isAllReserved } from './dra/device-cache.js'
import type { Diagnosis } from './framework/diagnosis.js'
import type { NodeFacts } from './framework/node-info.js'
import type { PodInfo } from './framework/pod-info.js'
import type { UnschedulableDecision } from './scheduling-attempt-result.js'

/**
 * Returns undefined if the pod needs no devices, if none can be chosen, or if all are already reserved for it and have
 * no binding conditions.
 */
export function reserveDevices(
  { devices, gates }: Cluster,
  pod: PodInfo,
  node: NodeFacts,
  timeoutMs: number
): DeviceBinding | undefined {
  if (pod.pod.spec.resourceClaims === undefined && devices.classesFor(pod).length === 0) return undefined
  const claims = devices.claimsOf(pod.pod)
  const choice = typeof claims === 'string' ? '' : devices.choose(pod, claims, node)
  if (typeof choice === 'string') return undefined
  const hasConditions =
    gates.has('DRADeviceBindingConditions') &&
    choice.claims.some(({ claim, allocation }) => hasBindingConditions(allocation ?? claim.status?.allocation))
  if (!hasConditions && isAllReserved(pod.pod, choice)) return undefined
  devices.promise(pod.uid, choice)
  return hasConditions ? { ...choice, timeoutMs } : choice
}

type ClaimRelease = Pick<UnschedulableDecision, 'idleClaim' | 'isLeftOver' | 'message'>

/**
 * Finds a claim that blocks the pod from nodes and that no other pod uses. Returns it, if any, with upstream's message.
 */
export function claimToFree(
  cluster: Cluster,
  pod: PodInfo,
  { rejections, plugins, preFilterRejection }: Diagnosis
): ClaimRelease {
  const { devices, gates } = cluster
  const none = (message: string): ClaimRelease => ({ message: gates.has('RevisedPostFilterMessages') ? '' : message })
  if (
    preFilterRejection !== undefined ||
    (!pod.pod.spec.resourceClaims?.length && devices.classesFor(pod).length === 0)
  )
    return none('no new claims to deallocate')
  const leftOver = devices.leftOver(pod)
  if (leftOver !== undefined)
    return { idleClaim: leftOver, isLeftOver: true, message: 'deletion of ResourceClaim completed' }
  const nodes = [...rejections].flatMap(
    ([name, { reasons }]) => (reasons.includes(claimUnavailableReason) && cluster.node(name)?.facts) || []
  )
  const idleClaim = plugins.has('DynamicResources') ? devices.idle(pod.pod, nodes) : undefined
  return idleClaim === undefined
    ? none('still not schedulable')
    : { idleClaim, message: 'deallocation of ResourceClaim completed' }
}
