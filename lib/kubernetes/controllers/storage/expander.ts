// Expands claims that request more storage, if the local provisioner created their volumes. Only the recorded capacity
// changes, because a directory has no fixed size. Whether the storage class allows expansion was already checked when
// the claim was updated.

import type { Flow } from '../../../runtime/actor/index.js'
import { type EventRecorder, resources } from '../../client/index.js'
import type { PersistentVolumeClaim } from '../../kinds/index.js'
import { faultyProvisioner } from '../../names/index.js'
import { compareQuantities, quantity } from '../../object/index.js'
import { localProvisioners, volumeAnnotations } from '../../volumes/index.js'
import {
  type ControllerDefinition,
  type ControllerScope,
  doneOrRetry,
  type ReconcileResult
} from '../controller-framework.js'

export const volumeExpander: ControllerDefinition = {
  name: 'expand-controller',
  queueName: 'volume_expand',
  startTriggers: [{ resource: resources.persistentVolumeClaims }],
  start: scope => new VolumeExpander(scope)
}

class VolumeExpander {
  readonly #scope: ControllerScope
  readonly #recorder: EventRecorder

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('volume_expand')
    scope.reconcileEach({
      resource: resources.persistentVolumeClaims,
      filter: needsExpansion,
      reconcile: claim => this.#expand(claim)
    })
  }

  *#expand(claim: PersistentVolumeClaim): Flow<ReconcileResult> {
    const { client } = this.#scope
    const storage = claim.spec.resources?.requests?.storage ?? '0'
    const name = claim.spec.volumeName ?? ''
    const read = yield* client.get(resources.persistentVolumes, { name })
    if (!read.ok) return doneOrRetry(read)
    const volume = read.value
    const provisioner = volume.metadata.annotations?.[volumeAnnotations.provisionedBy] ?? ''
    if (provisioner === faultyProvisioner) {
      this.#recorder.event(
        claim,
        'Warning',
        'VolumeResizeFailed',
        'a faulty volume cannot be expanded: create a larger claim'
      )
      return 'done'
    }
    if (!localProvisioners.has(provisioner)) {
      this.#recorder.event(
        claim,
        'Normal',
        'ExternalExpanding',
        'waiting for an external controller to expand this PVC'
      )
      return 'done'
    }
    if (compareQuantities(quantity(volume.spec.capacity?.storage ?? '0'), quantity(storage)) < 0) {
      const expanded = { ...volume, spec: { ...volume.spec, capacity: { ...volume.spec.capacity, storage } } }
      if (!(yield* client.update(resources.persistentVolumes, expanded)).ok) return 'retry'
    }
    const status = { ...claim.status, capacity: { ...claim.status?.capacity, storage } }
    if (!(yield* client.updateStatus(resources.persistentVolumeClaims, { ...claim, status })).ok) return 'retry'
    this.#recorder.event(claim, 'Normal', 'VolumeResizeSuccessful', 'Resize volume succeeded')
    return 'done'
  }
}

function needsExpansion({ spec, status }: PersistentVolumeClaim): boolean {
  if (status?.phase !== 'Bound') return false
  return (
    compareQuantities(quantity(spec.resources?.requests?.storage ?? '0'), quantity(status.capacity?.storage ?? '0')) > 0
  )
}
