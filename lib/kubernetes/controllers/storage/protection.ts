// Removes the protection finalizer from claims, volumes and VolumeAttributesClasses that are being deleted and are no
// longer in use. Upstream has three controllers for this (persistentvolumeclaim-, persistentvolume- and
// volumeattributesclass-protection-controller).

import type { Flow } from '../../../runtime/actor/index.js'
import { type Resource, resources } from '../../client/index.js'
import type { PersistentVolume, PersistentVolumeClaim, VolumeAttributesClass } from '../../kinds/index.js'
import { isBeingDeleted } from '../../object/index.js'
import { claimNamesOf } from '../../volumes/index.js'
import {
  type ControllerDefinition,
  type ControllerScope,
  doneOrRetry,
  type ObjectReconciler,
  type ReconcileResult
} from '../controller-framework.js'

export const storageProtectionController: ControllerDefinition = {
  name: 'storage-protection-controller',
  startTriggers: [
    { resource: resources.persistentVolumeClaims, filter: isBeingDeleted },
    { resource: resources.persistentVolumes, filter: isBeingDeleted },
    { resource: resources.volumeAttributesClasses, filter: isBeingDeleted }
  ],
  alsoStarts: [],
  start: scope => new StorageProtectionController(scope)
}

type ProtectedObject = PersistentVolume | PersistentVolumeClaim | VolumeAttributesClass

class StorageProtectionController {
  readonly #scope: ControllerScope

  constructor(scope: ControllerScope) {
    this.#scope = scope
    const claims = scope.reconcileEach({
      resource: resources.persistentVolumeClaims,
      filter: isBeingDeleted,
      reconcile: claim => this.#releaseClaim(claim)
    })
    const volumes = scope.reconcileEach({
      resource: resources.persistentVolumes,
      filter: isDeletedAndUnbound,
      reconcile: volume => this.#removeFinalizer(resources.persistentVolumes, volume, 'kubernetes.io/pv-protection')
    })
    scope.informer({ resource: resources.pods }).addHandler({
      delete: pod => {
        for (const name of claimNamesOf(pod)) claims.requeue(`${pod.metadata.namespace}/${name}`)
      }
    })
    this.#reconcileAttributesClasses(claims, volumes)
  }

  #reconcileAttributesClasses(claims: ObjectReconciler<PersistentVolumeClaim>, volumes: ObjectReconciler<PersistentVolume>): void {
    const isUsed = (name: string | undefined): boolean =>
      [...claims.store.values()].some(claim => attributesClassNamesOf(claim).includes(name)) ||
      [...volumes.store.values()].some(({ spec }) => spec.volumeAttributesClassName === name)
    const classes = this.#scope.reconcileEach({
      resource: resources.volumeAttributesClasses,
      filter: attributesClass => isBeingDeleted(attributesClass) && !isUsed(attributesClass.metadata.name),
      reconcile: attributesClass =>
        this.#removeFinalizer(resources.volumeAttributesClasses, attributesClass, 'kubernetes.io/vac-protection')
    })
    const requeueClasses = (): void => {
      for (const { metadata } of classes.store.values()) classes.requeue(metadata.name ?? '')
    }
    claims.informer.addHandler({ update: requeueClasses, delete: requeueClasses })
    volumes.informer.addHandler({ update: requeueClasses, delete: requeueClasses })
  }

  *#releaseClaim(claim: PersistentVolumeClaim): Flow<ReconcileResult> {
    const { namespace, name = '' } = claim.metadata
    const pods = yield* this.#scope.client.list(resources.pods, { namespace })
    if (!pods.ok) return 'retry'
    // Unscheduled pods do not count, because no node starts a pod whose claim is being deleted.
    if (pods.value.items.some(pod => (pod.spec.nodeName ?? '') !== '' && claimNamesOf(pod).includes(name))) return 'done'
    return yield* this.#removeFinalizer(resources.persistentVolumeClaims, claim, 'kubernetes.io/pvc-protection')
  }

  *#removeFinalizer<T extends ProtectedObject>(resource: Resource<T>, object: T, finalizer: string): Flow<ReconcileResult> {
    const { metadata } = object
    if (!metadata.finalizers?.includes(finalizer)) return 'done'
    const finalizers = metadata.finalizers.filter(name => name !== finalizer)
    return doneOrRetry(yield* this.#scope.client.update(resource, { ...object, metadata: { ...metadata, finalizers } }))
  }
}

const attributesClassNamesOf = ({ spec, status }: PersistentVolumeClaim): (string | undefined)[] => [
  spec.volumeAttributesClassName,
  status?.currentVolumeAttributesClassName,
  status?.modifyVolumeStatus?.targetVolumeAttributesClassName
]

const isDeletedAndUnbound = (volume: PersistentVolume): boolean => isBeingDeleted(volume) && volume.status?.phase !== 'Bound'
