// Pod disruption: says on a pod why the control plane ends it, before it does: the DisruptionTarget condition, and its phase.

import type { Flow } from '../../../runtime/actor/index.js'
import { resources } from '../../client/index.js'
import type { Pod, PodStatus } from '../../kinds/index.js'
import { findCondition, formatTime } from '../../object/index.js'
import type { ControllerScope } from '../controller.js'

/** False: it could not be said; try again. A pod that is gone needs nothing said. */
export function* disrupt(
  scope: ControllerScope,
  pod: Pod,
  reason: string,
  message: string,
  status: Partial<PodStatus> = {}
): Flow<boolean> {
  const known = findCondition(pod.status?.conditions, 'DisruptionTarget')
  if (known?.status === 'True' && known.reason === reason && Object.keys(status).length === 0) return true
  const { generation } = pod.metadata
  const observed = generation === undefined ? {} : { observedGeneration: generation }
  const lastTransitionTime = formatTime(scope.ctx.clusterMs)
  const condition = { type: 'DisruptionTarget', ...observed, status: 'True', reason, message, lastTransitionTime }
  return yield* patchStatus(scope, pod, { ...status, conditions: [condition] })
}

/** Nobody else would say that a pod is over which no kubelet looks after. */
export const fail = (scope: ControllerScope, pod: Pod): Flow<boolean> => patchStatus(scope, pod, { phase: 'Failed' })

function* patchStatus(scope: ControllerScope, pod: Pod, status: Partial<PodStatus>): Flow<boolean> {
  const { uid, generation } = pod.metadata
  const patch = { metadata: { uid }, status: status.phase === undefined ? status : { ...status, observedGeneration: generation } }
  const result = yield* scope.client.patch(resources.pods, pod.metadata, patch, { type: 'strategic', subresource: 'status' })
  return result.ok || result.error.reason === 'NotFound'
}
