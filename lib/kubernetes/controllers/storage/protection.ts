// Removes the protection finalizer from claims, volumes and VolumeAttributesClasses that are being deleted and are no
// longer in use. Upstream has three controllers for this (persistentvolumeclaim-, persistentvolume- and
// volumeattributesclass-protection-controller).
//
// A released volume of the local provisioner also stays until its node has been asked to delete the files. So they are
// deleted even if the PersistentVolume was deleted before its claim.

import type { Flow } from '../../../runtime/actor/index.js'
import { type Hold, isNotFound, nameInSentence, type Resource, resources } from '../../client/index.js'
import type { PersistentVolume, PersistentVolumeClaim, Pod, VolumeAttributesClass } from '../../kinds/index.js'
import { isKabukiNodeName } from '../../names/index.js'
import { isBeingDeleted } from '../../object/index.js'
import { controllerRoleRules, rule } from '../../roles/index.js'
import { claimNamesOf, deletionAnnotationOf, isReleasedForDeletion, localVolumeOf } from '../../volumes/index.js'
import {
  type ControllerDefinition,
  type ControllerScope,
  doneOrRetry,
  type ObjectReconciler,
  type ReconcileResult
} from '../controller-framework.js'
import { objectOf } from '../reasons.js'
import { claimOfVolume, explainReclaim } from './storage-reasons.js'

export const storageProtectionController: ControllerDefinition = {
  name: 'storage-protection-controller',
  serviceAccount: 'pvc-protection-controller',
  // This controller also protects volumes and their classes, and asks nodes to delete the files of released volumes.
  extraRules: [
    ...(controllerRoleRules['pv-protection-controller'] ?? []),
    ...(controllerRoleRules['volumeattributesclass-protection-controller'] ?? []),
    rule('patch', 'core', 'nodes')
  ],
  startTriggers: [
    { resource: resources.persistentVolumeClaims, filter: isBeingDeleted },
    { resource: resources.persistentVolumes, filter: isBeingDeleted },
    { resource: resources.volumeAttributesClasses, filter: isBeingDeleted }
  ],
  start: scope => new StorageProtectionController(scope)
}

const claimFinalizer = 'kubernetes.io/pvc-protection'
const volumeFinalizer = 'kubernetes.io/pv-protection'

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
      reconcile: volume => this.#releaseVolume(volume)
    })
    scope.informer({ resource: resources.pods }).addHandler({
      delete: pod => {
        for (const name of claimNamesOf(pod)) claims.requeue(`${pod.metadata.namespace}/${name}`)
      }
    })
    const publishHold = (volume: PersistentVolume): void => scope.holds.set(volume, holdOfVolume(volume))
    volumes.informer.addHandler({ add: publishHold, update: (_, volume) => publishHold(volume) })
    scope.endHoldsOnDeletion(volumes.informer)
    scope.endHoldsOnDeletion(claims.informer)
    this.#reconcileAttributesClasses(claims, volumes)
  }

  #reconcileAttributesClasses(
    claims: ObjectReconciler<PersistentVolumeClaim>,
    volumes: ObjectReconciler<PersistentVolume>
  ): void {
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
    const users = pods.value.items.filter(pod => claimNamesOf(pod).includes(name))
    const user = users.find(pod => (pod.spec.nodeName ?? '') !== '')
    this.#scope.holds.set(claim, user && holdOfUsedClaim(claim, user))
    if (user !== undefined) return 'done'
    return yield* this.#scope.because(
      { reason: users.length === 0 ? 'no pod used it' : 'only pods without a node used it' },
      this.#removeFinalizer(resources.persistentVolumeClaims, claim, claimFinalizer)
    )
  }

  *#releaseVolume(volume: PersistentVolume): Flow<ReconcileResult> {
    if (!(yield* this.#requestFileDeletion(volume))) return 'retry'
    return yield* this.#removeFinalizer(resources.persistentVolumes, volume, volumeFinalizer)
  }

  /** Returns false if it must be repeated. The files of a node that has left the cluster are kept. */
  *#requestFileDeletion(cached: PersistentVolume): Flow<boolean> {
    const local = localVolumeOf(cached)
    const isProtected = cached.metadata.finalizers?.includes(volumeFinalizer) === true
    if (local === undefined || !isProtected || !isReleasedForDeletion(cached)) return true
    if (this.#scope.options.isAdvertised === true && !isKabukiNodeName(local.node)) return true
    // The cache may have missed a change of the policy, or a restore.
    const { client } = this.#scope
    const current = yield* client.get(resources.persistentVolumes, { name: cached.metadata.name ?? '' })
    if (!current.ok) return isNotFound(current)
    if (!isReleasedForDeletion(current.value)) return true
    const patch = { metadata: { annotations: { [deletionAnnotationOf(cached)]: local.name } } }
    const request = client.patch(resources.nodes, { name: local.node }, patch)
    const patched = yield* this.#scope.because(explainReclaim(cached), request)
    return patched.ok || isNotFound(patched)
  }

  *#removeFinalizer<T extends ProtectedObject>(
    resource: Resource<T>,
    object: T,
    finalizer: string
  ): Flow<ReconcileResult> {
    const { metadata } = object
    if (!metadata.finalizers?.includes(finalizer)) return 'done'
    const finalizers = metadata.finalizers.filter(name => name !== finalizer)
    return doneOrRetry(yield* this.#scope.client.update(resource, { ...object, metadata: { ...metadata, finalizers } }))
  }
}

function holdOfUsedClaim({ metadata }: PersistentVolumeClaim, pod: Pod): Hold | undefined {
  if (metadata.finalizers?.includes(claimFinalizer) !== true) return undefined
  return { text: `keeps {} while pod ${pod.metadata.name} uses it`, waitsFor: [objectOf(resources.pods, pod.metadata)] }
}

function holdOfVolume(volume: PersistentVolume): Hold | undefined {
  if (
    !isBeingDeleted(volume) ||
    volume.status?.phase !== 'Bound' ||
    !volume.metadata.finalizers?.includes(volumeFinalizer)
  )
    return undefined
  const claim = claimOfVolume(volume)
  return { text: `keeps {} while it is bound to ${nameInSentence(claim)}`, waitsFor: [claim] }
}

const attributesClassNamesOf = ({ spec, status }: PersistentVolumeClaim): (string | undefined)[] => [
  spec.volumeAttributesClassName,
  status?.currentVolumeAttributesClassName,
  status?.modifyVolumeStatus?.targetVolumeAttributesClassName
]

const isDeletedAndUnbound = (volume: PersistentVolume): boolean =>
  isBeingDeleted(volume) && volume.status?.phase !== 'Bound'
