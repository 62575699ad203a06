// Binds claims to volumes, and releases volumes whose claims have been deleted (upstream's
// persistentvolume-binder-controller).
//
// A volume is never bound to two claims. Binding first updates the volume at its last observed version, so if two
// claims compete for it, one of the updates fails with a conflict.

import type { Flow } from '../../../runtime/actor/index.js'
import { type EventRecorder, indexers, resources } from '../../client/index.js'
import type { PersistentVolume, PersistentVolumeClaim } from '../../kinds/index.js'
import { deepEqual, formatTime, objectKey } from '../../object/index.js'
import {
  claimKeyOf,
  claimNamesOf,
  isVolumeBoundToClaim,
  localProvisioners,
  volumeAnnotations
} from '../../volumes/index.js'
import {
  type ControllerDefinition,
  type ControllerScope,
  doneOrRetry,
  type ReconcileResult
} from '../controller-framework.js'
import { type ClaimEvent, planClaim } from './claim-plan.js'
import { explainReclaim, explainRelease, holdOfClaim } from './storage-reasons.js'
import { planVolume } from './volume-plan.js'

export const volumeBinder: ControllerDefinition = {
  name: 'persistent-volume-binder',
  queueName: 'claims',
  startTriggers: [{ resource: resources.persistentVolumeClaims }, { resource: resources.persistentVolumes }],
  start: scope => new VolumeBinder(scope)
}

class VolumeBinder {
  readonly #scope: ControllerScope
  readonly #recorder: EventRecorder
  readonly #claimQueue
  readonly #volumeQueue
  readonly #claims
  readonly #volumes
  readonly #classes
  readonly #pods

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('persistentvolume-controller')
    const { binderRetryMs } = scope.options
    const options = { workers: 1, backOffBaseMs: binderRetryMs, backOffMaxMs: binderRetryMs }
    const claimQueue = scope.loop({
      ...options,
      objectOf: key => this.#claims.store.get(key),
      reconcile: key => this.#syncClaim(key)
    })
    const volumeQueue = scope.loop({ ...options, reconcile: key => this.#syncVolume(key) })
    this.#claimQueue = claimQueue
    this.#volumeQueue = volumeQueue
    this.#claims = scope.informer({ resource: resources.persistentVolumeClaims })
    this.#volumes = scope.informer({ resource: resources.persistentVolumes })
    this.#classes = scope.informer({ resource: resources.storageClasses })
    this.#pods = scope.informer({
      resource: resources.pods,
      indexers: { unscheduled: pod => (pod.spec.nodeName ? [] : indexers.namespace(pod)) }
    })
    const onClaimChanged = (claim: PersistentVolumeClaim): void => {
      claimQueue.add(claimKeyOf(claim))
      if (claim.spec.volumeName !== undefined) volumeQueue.add(claim.spec.volumeName)
    }
    this.#claims.addHandler({
      add: onClaimChanged,
      update: (_, claim) => onClaimChanged(claim),
      delete: claim => this.#onClaimDeleted(claim)
    })
    scope.endHoldsOnDeletion(this.#claims)
    const onVolumeChanged = (volume: PersistentVolume): void => {
      volumeQueue.add(volume.metadata.name ?? '')
      const { claimRef } = volume.spec
      if (claimRef !== undefined) claimQueue.add(`${claimRef.namespace}/${claimRef.name}`)
      else if (volume.status?.phase === 'Available') this.#requeueUnboundClaims()
    }
    this.#volumes.addHandler({
      add: onVolumeChanged,
      update: (_, volume) => onVolumeChanged(volume),
      delete: onVolumeChanged
    })
    this.#classes.addHandler({ add: () => this.#requeueUnboundClaims(), update: () => this.#requeueUnboundClaims() })
  }

  #requeueUnboundClaims(): void {
    for (const claim of this.#claims.store.values())
      if (claim.status?.phase !== 'Bound') this.#claimQueue.add(claimKeyOf(claim))
  }

  #onClaimDeleted(claim: PersistentVolumeClaim): void {
    for (const volume of this.#volumes.store.values())
      if (isVolumeBoundToClaim(volume, claim)) this.#volumeQueue.add(volume.metadata.name ?? '')
  }

  // Claims -------------------------------------------------------------------------------------------------

  *#syncClaim(key: string): Flow<ReconcileResult> {
    const claim = this.#claims.store.get(key)
    if (claim === undefined) return 'done'
    const storage = { volumes: byName(this.#volumes.store.values()), classes: byName(this.#classes.store.values()) }
    const plan = planClaim(claim, { ...storage, waitingPods: this.#waitingPods(claim) }, localProvisioners)
    this.#scope.holds.set(claim, holdOfClaim(claim, plan))
    switch (plan.step) {
      case 'bind':
        return yield* this.#bind(plan.volume, claim)
      case 'class':
        return doneOrRetry(
          yield* this.#scope.cachingClient.update(resources.persistentVolumeClaims, {
            ...claim,
            spec: { ...claim.spec, storageClassName: plan.name }
          })
        )
      case 'provision': {
        this.#recordEvent(claim, plan.event)
        const desired = {
          [volumeAnnotations.provisioner]: plan.provisioner,
          [volumeAnnotations.oldProvisioner]: plan.provisioner
        }
        if (claim.metadata.annotations?.[volumeAnnotations.provisioner] === plan.provisioner) return 'done'
        return doneOrRetry(
          yield* this.#scope.cachingClient.update(resources.persistentVolumeClaims, withAnnotations(claim, desired))
        )
      }
      default:
        this.#recordEvent(claim, plan.event)
        return yield* this.#updateClaimStatus(claim, plan.step === 'lose' ? 'Lost' : 'Pending', undefined)
    }
  }

  #recordEvent(claim: PersistentVolumeClaim, event: ClaimEvent | undefined): void {
    if (event !== undefined) this.#recorder.event(claim, event.type, event.reason, event.message)
  }

  #waitingPods({ metadata }: PersistentVolumeClaim): readonly string[] {
    return this.#pods.store
      .byIndex('unscheduled', metadata.namespace ?? '')
      .filter(pod => claimNamesOf(pod).includes(metadata.name ?? ''))
      .map(pod => pod.metadata.name ?? '')
  }

  /**
   * Updates the volume, the volume's phase, the claim and the claim's status, in that order. Steps that are already
   * complete are skipped.
   */
  *#bind(cachedVolume: PersistentVolume, claim: PersistentVolumeClaim): Flow<ReconcileResult> {
    const client = this.#scope.cachingClient
    const { apiVersion, kind, metadata } = claim
    let volume = cachedVolume
    if (volume.spec.claimRef?.uid !== metadata.uid) {
      const { namespace = '', name = '', uid = '', resourceVersion = '' } = metadata
      const claimRef = { apiVersion, kind, namespace, name, uid, resourceVersion }
      const boundByController = isVolumeBoundToClaim(volume, claim)
        ? {}
        : { [volumeAnnotations.boundByController]: 'yes' }
      const written = yield* client.update(
        resources.persistentVolumes,
        withAnnotations({ ...volume, spec: { ...volume.spec, claimRef } }, boundByController)
      )
      if (!written.ok) return 'retry'
      volume = written.value
    }
    if ((yield* this.#updateVolumePhase(volume, 'Bound')) === 'retry') return 'retry'
    let bound = claim
    const isNamed = claim.spec.volumeName === volume.metadata.name
    if (!isNamed || metadata.annotations?.[volumeAnnotations.bindCompleted] === undefined) {
      const bindAnnotations = {
        [volumeAnnotations.bindCompleted]: 'yes',
        ...(!isNamed && { [volumeAnnotations.boundByController]: 'yes' })
      }
      const withVolumeName = { ...claim, spec: { ...claim.spec, volumeName: volume.metadata.name ?? '' } }
      const written = yield* client.update(
        resources.persistentVolumeClaims,
        withAnnotations(withVolumeName, bindAnnotations)
      )
      if (!written.ok) return doneOrRetry(written)
      bound = written.value
    }
    return yield* this.#updateClaimStatus(bound, 'Bound', volume)
  }

  *#updateClaimStatus(
    claim: PersistentVolumeClaim,
    phase: string,
    volume: PersistentVolume | undefined
  ): Flow<ReconcileResult> {
    const { status = {} } = claim
    const { accessModes: _modes, capacity, ...rest } = status
    // The capacity is copied from the volume only on the first binding, because a resize later sets the claim's own
    // capacity.
    const isFirstBinding = status.phase !== 'Bound' || capacity === undefined
    const fromVolume =
      volume === undefined
        ? {}
        : {
            accessModes: volume.spec.accessModes ?? [],
            capacity: isFirstBinding ? { storage: volume.spec.capacity?.storage ?? '0' } : capacity
          }
    const attributes = volume?.spec.volumeAttributesClassName
    const desired = {
      ...rest,
      phase,
      ...fromVolume,
      ...(attributes !== undefined && isFirstBinding && { currentVolumeAttributesClassName: attributes })
    }
    if (deepEqual(desired, status)) return 'done'
    return doneOrRetry(
      yield* this.#scope.cachingClient.updateStatus(resources.persistentVolumeClaims, { ...claim, status: desired })
    )
  }

  // Volumes ------------------------------------------------------------------------------------------------

  *#syncVolume(name: string): Flow<ReconcileResult> {
    const volume = this.#volumes.store.get(name)
    if (volume === undefined) return 'done'
    const { claimRef } = volume.spec
    const key = `${claimRef?.namespace}/${claimRef?.name}`
    let claim = this.#claims.store.get(key)
    // The creator of the volume may have seen a claim that is not in our cache yet, so check with the API server before
    // releasing the volume.
    if ((claimRef?.uid ?? '') !== '' && claim?.metadata.uid !== claimRef?.uid) {
      const { namespace, name: claimName = '' } = claimRef ?? {}
      const read = yield* this.#scope.cachingClient.get(resources.persistentVolumeClaims, {
        namespace,
        name: claimName
      })
      if (!read.ok && read.error.reason !== 'NotFound') return 'retry'
      claim = read.ok ? read.value : undefined
    }
    const plan = planVolume(volume, claim)
    switch (plan.step) {
      case 'phase':
        return yield* this.#scope.because(
          plan.phase === 'Released' ? explainRelease(volume, claim) : {},
          this.#updateVolumePhase(volume, plan.phase)
        )
      case 'fail':
        this.#recorder.event(volume, 'Warning', plan.reason, plan.message)
        return yield* this.#updateVolumePhase(volume, 'Failed', plan.message)
      case 'delete': {
        const deletion = this.#scope.cachingClient.delete(resources.persistentVolumes, volume.metadata)
        return doneOrRetry(yield* this.#scope.because(explainReclaim(volume), deletion))
      }
      case 'unbind':
        return doneOrRetry(yield* this.#scope.cachingClient.update(resources.persistentVolumes, unbindVolume(volume)))
      case 'claim':
        this.#claimQueue.add(key)
        return 'done'
      default:
        return 'done'
    }
  }

  *#updateVolumePhase(volume: PersistentVolume, phase: string, message?: string): Flow<ReconcileResult> {
    if (volume.status?.phase === phase) return 'done'
    const lastPhaseTransitionTime = formatTime(this.#scope.ctx.clusterMs)
    const status = { phase, lastPhaseTransitionTime, ...(message !== undefined && { message }) }
    return doneOrRetry(
      yield* this.#scope.cachingClient.updateStatus(resources.persistentVolumes, { ...volume, status })
    )
  }
}

const byName = <T extends PersistentVolume | { metadata: PersistentVolume['metadata'] }>(
  objects: Iterable<T>
): ReadonlyMap<string, T> => new Map([...objects].map(object => [objectKey(object.metadata), object]))

const withAnnotations = <T extends PersistentVolume | PersistentVolumeClaim>(
  object: T,
  additions: Readonly<Record<string, string>>
): T => ({
  ...object,
  metadata: { ...object.metadata, annotations: { ...object.metadata.annotations, ...additions } }
})

/**
 * Removes the `claimRef` if the controller set it. A volume that a user pre-bound stays reserved for a claim of that
 * name.
 */
function unbindVolume(volume: PersistentVolume): PersistentVolume {
  const { metadata, spec } = volume
  const { claimRef, ...specWithoutClaim } = spec
  const { [volumeAnnotations.boundByController]: boundByController, ...rest } = metadata.annotations ?? {}
  if (boundByController !== undefined)
    return { ...volume, metadata: { ...metadata, annotations: rest }, spec: specWithoutClaim }
  const { uid: _uid, resourceVersion: _version, ...preBoundRef } = claimRef ?? {}
  return { ...volume, spec: { ...specWithoutClaim, claimRef: preBoundRef } }
}
