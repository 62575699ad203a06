// Pure functions that select the pods that no other component will clean up.

import type { Node, Pod } from '../../kinds/index.js'
import { isBeingDeleted } from '../../object/index.js'
import { readyStatus } from '../nodes/node-health.js'
import { byCreation, isPodTerminal } from '../pods/pod-status-predicates.js'

export interface PodToCollect {
  readonly pod: Pod
  readonly why: 'terminated' | 'orphaned' | 'unscheduled' | 'out of service'
}

const outOfServiceTaint = 'node.kubernetes.io/out-of-service'

/**
 * Returns whether the node is not ready and has the out-of-service taint, which declares that it will not recover by
 * itself.
 */
const isOutOfService = (node: Node | undefined): boolean =>
  node?.spec?.taints?.some(({ key }) => key === outOfServiceTaint) === true && readyStatus(node) !== 'True'

const isEvicted = ({ status }: Pod): boolean => status?.phase === 'Failed' && status.reason === 'Evicted'

/**
 * Returns the pods to delete:
 * - Terminated pods in excess of `terminatedMax`. Evicted pods come first, then the oldest.
 * - Pods whose node is gone. `isNodeGone` must return true only after the quarantine period and a live read.
 * - Terminating pods that were never scheduled or whose node is out of service, since no kubelet will finish deleting
 *   them.
 */
export function planPodGc(
  pods: readonly Pod[],
  terminatedMax: number,
  isNodeGone: (name: string) => boolean,
  nodeOf: (name: string) => Node | undefined
): PodToCollect[] {
  const toCollect: PodToCollect[] = []
  const terminated = pods.filter(pod => isPodTerminal(pod) && !isBeingDeleted(pod))
  const surplus = terminatedMax > 0 ? terminated.length - terminatedMax : 0
  const byEvictedThenOldest = (a: Pod, b: Pod): number =>
    Number(isEvicted(b)) - Number(isEvicted(a)) || byCreation(a, b)
  if (surplus > 0)
    for (const pod of terminated.sort(byEvictedThenOldest).slice(0, surplus)) toCollect.push({ pod, why: 'terminated' })
  for (const pod of pods) {
    const node = pod.spec.nodeName ?? ''
    if (node === '') {
      if (isBeingDeleted(pod)) toCollect.push({ pod, why: 'unscheduled' })
    } else if (isNodeGone(node)) toCollect.push({ pod, why: 'orphaned' })
    else if (isBeingDeleted(pod) && isOutOfService(nodeOf(node))) toCollect.push({ pod, why: 'out of service' })
  }
  return toCollect
}
