// PodGC plan: which pods nobody will ever clean up. Pure.

import type { Node, Pod } from '../../kinds/index.js'
import { isBeingDeleted } from '../../object/index.js'
import { readyStatus } from '../nodes/node-health.js'
import { byCreation, isPodTerminal } from '../pods/pod-state.js'

export interface Doomed {
  readonly pod: Pod
  readonly why: 'terminated' | 'orphaned' | 'unscheduled' | 'out of service'
}

const outOfServiceTaint = 'node.kubernetes.io/out-of-service'

/** Somebody says that this node will not come back by itself, and it is not ready. */
const isOutOfService = (node: Node | undefined): boolean =>
  node?.spec?.taints?.some(({ key }) => key === outOfServiceTaint) === true && readyStatus(node) !== 'True'

const isEvicted = ({ status }: Pod): boolean => status?.phase === 'Failed' && status.reason === 'Evicted'

/**
 * - over `terminatedMax`, terminated pods, those that were evicted first, then the oldest;
 * - pods whose node is gone: `isNodeGone` says for how long that was so, and that it was verified;
 * - pods that are being deleted and were never scheduled, or whose node is out of service: no kubelet will end them.
 */
export function planPodGc(
  pods: readonly Pod[],
  terminatedMax: number,
  isNodeGone: (name: string) => boolean,
  nodeOf: (name: string) => Node | undefined
): Doomed[] {
  const doomed: Doomed[] = []
  const terminated = pods.filter(pod => isPodTerminal(pod) && !isBeingDeleted(pod))
  const surplus = terminatedMax > 0 ? terminated.length - terminatedMax : 0
  const first = (a: Pod, b: Pod): number => Number(isEvicted(b)) - Number(isEvicted(a)) || byCreation(a, b)
  if (surplus > 0) for (const pod of terminated.sort(first).slice(0, surplus)) doomed.push({ pod, why: 'terminated' })
  for (const pod of pods) {
    const node = pod.spec.nodeName ?? ''
    if (node === '') {
      if (isBeingDeleted(pod)) doomed.push({ pod, why: 'unscheduled' })
    } else if (isNodeGone(node)) doomed.push({ pod, why: 'orphaned' })
    else if (isBeingDeleted(pod) && isOutOfService(nodeOf(node))) doomed.push({ pod, why: 'out of service' })
  }
  return doomed
}
