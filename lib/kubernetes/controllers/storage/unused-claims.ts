// Maintains the `Unused` condition of bound PersistentVolumeClaims. Upstream does this in its
// persistentvolumeclaim-protection-controller, but our protection controller starts only when an object is deleted.

import type { Flow } from '../../../runtime/actor/index.js'
import { resources } from '../../client/index.js'
import type { PersistentVolumeClaim, Pod } from '../../kinds/index.js'
import { findCondition, isBeingDeleted, objectKey, setCondition } from '../../object/index.js'
import { claimNameOf, claimNamesOf, isClaimedBy } from '../../volumes/index.js'
import { type ControllerDefinition, type ControllerScope, doneIf, type Reconciled } from '../controller.js'
import { isPodTerminal } from '../pods/pod-state.js'

export const unusedClaimController: ControllerDefinition = {
  name: 'unused-claim-controller',
  gate: 'PersistentVolumeClaimUnusedSinceTime',
  interests: [{ resource: resources.persistentVolumeClaims }],
  needs: [],
  start: keepUnused
}

const used = { type: 'Unused', status: 'False', reason: 'PodUsingPVC', message: 'A pod is currently referencing this PVC' }
const unused = { type: 'Unused', status: 'True', reason: 'NoPodsUsingPVC', message: 'No pods are currently referencing this PVC' }

function keepUnused(scope: ControllerScope): void {
  const pods = scope.informer({ resource: resources.pods, indexers: { claim: claimKeysOf } })
  const claims = scope.keep({
    resource: resources.persistentVolumeClaims,
    wants: claim => claim.status?.phase === 'Bound' && !isBeingDeleted(claim),
    *reconcile(claim): Flow<Reconciled> {
      const wanted = pods.store.byIndex('claim', objectKey(claim.metadata)).some(pod => uses(pod, claim)) ? used : unused
      const { conditions = [] } = claim.status ?? {}
      if (findCondition(conditions, 'Unused')?.status === wanted.status) return 'done'
      const status = { ...claim.status, conditions: [...setCondition(conditions, wanted, scope.ctx.clusterMs)] }
      return doneIf(yield* scope.client.updateStatus(resources.persistentVolumeClaims, { ...claim, status }), 'Conflict')
    }
  })
  const changed = (pod: Pod): void => {
    for (const key of claimKeysOf(pod)) claims.again(key)
  }
  pods.addHandler({ add: changed, update: (_, pod) => changed(pod), delete: changed })
}

const claimKeysOf = (pod: Pod): string[] => claimNamesOf(pod).map(name => `${pod.metadata.namespace}/${name}`)

/** A pod that is not scheduled yet counts too. */
function uses(pod: Pod, claim: PersistentVolumeClaim): boolean {
  const { initContainerStatuses = [], containerStatuses = [], ephemeralContainerStatuses = [] } = pod.status ?? {}
  const isRunning = [...initContainerStatuses, ...containerStatuses, ...ephemeralContainerStatuses].some(({ state }) => state?.running)
  if (isPodTerminal(pod) || (isBeingDeleted(pod) && !isRunning)) return false
  const volumes = (pod.spec.volumes ?? []).filter(volume => claimNameOf(pod, volume) === claim.metadata.name)
  return volumes.some(({ ephemeral }) => ephemeral === undefined || isClaimedBy(claim, pod))
}
