// Sets a pod's DisruptionTarget condition and phase, which record why the control plane is about to delete the pod.

import type { Flow } from '../../../runtime/actor/index.js'
import { type ApiError, resources } from '../../client/index.js'
import type { Pod, PodStatus } from '../../kinds/index.js'
import { findCondition, formatTime } from '../../object/index.js'
import type { ControllerScope } from '../controller-framework.js'

type Writer = Pick<ControllerScope, 'ctx' | 'client'>

/**
 * Sets the DisruptionTarget condition. Returns the error if the write failed and should be retried. A pod that no
 * longer exists counts as a success.
 */
export function* markDisruptionTarget(
  scope: Writer,
  pod: Pod,
  reason: string,
  message: string,
  status: Partial<PodStatus> = {}
): Flow<ApiError | undefined> {
  const existing = findCondition(pod.status?.conditions, 'DisruptionTarget')
  if (existing?.status === 'True' && existing.reason === reason && Object.keys(status).length === 0) return undefined
  const { generation } = pod.metadata
  const observed = generation === undefined ? {} : { observedGeneration: generation }
  const lastTransitionTime = formatTime(scope.ctx.clusterMs)
  const condition = { type: 'DisruptionTarget', ...observed, status: 'True', reason, message, lastTransitionTime }
  return yield* patchStatus(scope, pod, { ...status, conditions: [condition] })
}

/** Sets the phase to Failed, for a pod that has no kubelet to report a terminal phase. */
export const markPodFailed = (scope: Writer, pod: Pod): Flow<ApiError | undefined> =>
  patchStatus(scope, pod, { phase: 'Failed' })

function* patchStatus(scope: Writer, pod: Pod, status: Partial<PodStatus>): Flow<ApiError | undefined> {
  const { uid, generation } = pod.metadata
  const patch = {
    metadata: { uid },
    status: status.phase === undefined ? status : { ...status, observedGeneration: generation }
  }
  const result = yield* scope.client.patch(resources.pods, pod.metadata, patch, {
    type: 'strategic',
    subresource: 'status'
  })
  return result.ok || result.error.reason === 'NotFound' ? undefined : result.error
}
