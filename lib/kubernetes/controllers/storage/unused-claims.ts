// Maintains the `Unused` condition of bound PersistentVolumeClaims. Upstream does this in its
// persistentvolumeclaim-protection-controller, but our protection controller starts only when an object is deleted.

import type { Flow } from '../../../runtime/actor/index.js'
import { resources } from '../../client/index.js'
import type { PersistentVolumeClaim, Pod } from '../../kinds/index.js'
import { findCondition, isBeingDeleted, objectKey, setCondition } from '../../object/index.js'
import { claimNameOf, claimNamesOf, isClaimOwnedBy } from '../../volumes/index.js'
import {
  type ControllerDefinition,
  type ControllerScope,
  doneOrRetry,
  type ReconcileResult
} from '../controller-framework.js'
import { isPodTerminal } from '../pods/pod-status-predicates.js'

export const unusedClaimController: ControllerDefinition = {
  name: 'unused-claim-controller',
  serviceAccount: 'pvc-protection-controller',
  gate: 'PersistentVolumeClaimUnusedSinceTime',
  startTriggers: [{ resource: resources.persistentVolumeClaims }],
  start: startUnusedClaimController
}

const usedCondition = {
  type: 'Unused',
  status: 'False',
  reason: 'PodUsingPVC',
  message: 'A pod is currently referencing this PVC'
}
const unusedCondition = {
  type: 'Unused',
  status: 'True',
  reason: 'NoPodsUsingPVC',
  message: 'No pods are currently referencing this PVC'
}

function startUnusedClaimController(scope: ControllerScope): void {
  const pods = scope.informer({ resource: resources.pods, indexers: { claim: claimKeysOf } })
  const claims = scope.reconcileEach({
    resource: resources.persistentVolumeClaims,
    filter: claim => claim.status?.phase === 'Bound' && !isBeingDeleted(claim),
    *reconcile(claim): Flow<ReconcileResult> {
      const desired = pods.store.byIndex('claim', objectKey(claim.metadata)).some(pod => usesClaim(pod, claim))
        ? usedCondition
        : unusedCondition
      const { conditions = [] } = claim.status ?? {}
      if (findCondition(conditions, 'Unused')?.status === desired.status) return 'done'
      const status = { ...claim.status, conditions: [...setCondition(conditions, desired, scope.ctx.clusterMs)] }
      return doneOrRetry(
        yield* scope.client.updateStatus(resources.persistentVolumeClaims, { ...claim, status }),
        'Conflict'
      )
    }
  })
  const requeueClaims = (pod: Pod): void => {
    for (const key of claimKeysOf(pod)) claims.requeue(key)
  }
  pods.addHandler({ add: requeueClaims, update: (_, pod) => requeueClaims(pod), delete: requeueClaims })
}

const claimKeysOf = (pod: Pod): string[] => claimNamesOf(pod).map(name => `${pod.metadata.namespace}/${name}`)

/** A pod that is not scheduled yet counts too. */
function usesClaim(pod: Pod, claim: PersistentVolumeClaim): boolean {
  const { initContainerStatuses = [], containerStatuses = [], ephemeralContainerStatuses = [] } = pod.status ?? {}
  const isRunning = [...initContainerStatuses, ...containerStatuses, ...ephemeralContainerStatuses].some(
    ({ state }) => state?.running
  )
  if (isPodTerminal(pod) || (isBeingDeleted(pod) && !isRunning)) return false
  const volumes = (pod.spec.volumes ?? []).filter(volume => claimNameOf(pod, volume) === claim.metadata.name)
  return volumes.some(({ ephemeral }) => ephemeral === undefined || isClaimOwnedBy(claim, pod))
}
