// Removes the protection finalizer from claims, volumes and VolumeAttributesClasses that are being deleted and are no
// longer in use. Upstream has three controllers for this (persistentvolumeclaim-, persistentvolume- and
// volumeattributesclass-protection-controller).

import type { Flow } from '../../../runtime/actor/index.js'
import { type Resource, resources } from '../../client/index.js'
import type { PersistentVolume, PersistentVolumeClaim, VolumeAttributesClass } from '../../kinds/index.js'
import { isBeingDeleted } from '../../object/index.js'
import { claimNamesOf } from '../../volumes/index.js'
import { type ControllerDefinition, type ControllerScope, doneIf, type Keep, type Reconciled } from '../controller.js'

export const storageProtectionController: ControllerDefinition = {
  name: 'storage-protection-controller',
  interests: [
    { resource: resources.persistentVolumeClaims, wants: isBeingDeleted },
    { resource: resources.persistentVolumes, wants: isBeingDeleted },
    { resource: resources.volumeAttributesClasses, wants: isBeingDeleted }
  ],
  needs: [],
  start: scope => new StorageProtectionController(scope)
}

type Held = PersistentVolume | PersistentVolumeClaim | VolumeAttributesClass

class StorageProtectionController {
  readonly #scope: ControllerScope

  constructor(scope: ControllerScope) {
    this.#scope = scope
    const claims = scope.keep({
      resource: resources.persistentVolumeClaims,
      wants: isBeingDeleted,
      reconcile: claim => this.#releaseClaim(claim)
    })
    const volumes = scope.keep({
      resource: resources.persistentVolumes,
      wants: isFree,
      reconcile: volume => this.#release(resources.persistentVolumes, volume, 'kubernetes.io/pv-protection')
    })
    scope.informer({ resource: resources.pods }).addHandler({
      delete: pod => {
        for (const name of claimNamesOf(pod)) claims.again(`${pod.metadata.namespace}/${name}`)
      }
    })
    this.#keepClasses(claims, volumes)
  }

  #keepClasses(claims: Keep<PersistentVolumeClaim>, volumes: Keep<PersistentVolume>): void {
    const isUsed = (name: string | undefined): boolean =>
      [...claims.store.values()].some(claim => classesOf(claim).includes(name)) ||
      [...volumes.store.values()].some(({ spec }) => spec.volumeAttributesClassName === name)
    const classes = this.#scope.keep({
      resource: resources.volumeAttributesClasses,
      wants: one => isBeingDeleted(one) && !isUsed(one.metadata.name),
      reconcile: one => this.#release(resources.volumeAttributesClasses, one, 'kubernetes.io/vac-protection')
    })
    const look = (): void => {
      for (const { metadata } of classes.store.values()) classes.again(metadata.name ?? '')
    }
    claims.informer.addHandler({ update: look, delete: look })
    volumes.informer.addHandler({ update: look, delete: look })
  }

  *#releaseClaim(claim: PersistentVolumeClaim): Flow<Reconciled> {
    const { namespace, name = '' } = claim.metadata
    const pods = yield* this.#scope.client.list(resources.pods, { namespace })
    if (!pods.ok) return 'retry'
    // Unscheduled pods do not count, because no node starts a pod whose claim is being deleted.
    if (pods.value.items.some(pod => (pod.spec.nodeName ?? '') !== '' && claimNamesOf(pod).includes(name))) return 'done'
    return yield* this.#release(resources.persistentVolumeClaims, claim, 'kubernetes.io/pvc-protection')
  }

  *#release<T extends Held>(resource: Resource<T>, object: T, finalizer: string): Flow<Reconciled> {
    const { metadata } = object
    if (!metadata.finalizers?.includes(finalizer)) return 'done'
    const finalizers = metadata.finalizers.filter(one => one !== finalizer)
    return doneIf(yield* this.#scope.client.update(resource, { ...object, metadata: { ...metadata, finalizers } }))
  }
}

const classesOf = ({ spec, status }: PersistentVolumeClaim): (string | undefined)[] => [
  spec.volumeAttributesClassName,
  status?.currentVolumeAttributesClassName,
  status?.modifyVolumeStatus?.targetVolumeAttributesClassName
]

const isFree = (volume: PersistentVolume): boolean => isBeingDeleted(volume) && volume.status?.phase !== 'Bound'
