// Binds claims to volumes, and releases volumes whose claims have been deleted (upstream's
// persistentvolume-binder-controller).
//
// A volume is never bound to two claims. Binding first updates the volume at its last observed version, so if two
// claims compete for it, one of the updates fails with a conflict.

import type { Flow } from '../../../runtime/actor/index.js'
import { indexers, type Recorder, resources } from '../../client/index.js'
import type { PersistentVolume, PersistentVolumeClaim } from '../../kinds/index.js'
import { deepEqual, formatTime, objectKey } from '../../object/index.js'
import { annotations, claimNamesOf, isFor, keyOf } from '../../volumes/index.js'
import { type ControllerDefinition, type ControllerScope, doneIf, type Reconciled } from '../controller.js'
import { type Note, planClaim } from './claim-plan.js'
import { localProvisioners } from './provisioner.js'
import { planVolume } from './volume-plan.js'

export const volumeBinder: ControllerDefinition = {
  name: 'persistent-volume-binder',
  interests: [{ resource: resources.persistentVolumeClaims }, { resource: resources.persistentVolumes }],
  needs: [],
  start: scope => new VolumeBinder(scope)
}

class VolumeBinder {
  readonly #scope: ControllerScope
  readonly #recorder: Recorder
  readonly #claimQueue
  readonly #volumeQueue
  readonly #claims
  readonly #volumes
  readonly #classes
  readonly #pods

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('persistentvolume-controller')
    const claimQueue = scope.loop({ reconcile: key => this.#claim(key) })
    const volumeQueue = scope.loop({ reconcile: key => this.#volume(key) })
    this.#claimQueue = claimQueue
    this.#volumeQueue = volumeQueue
    this.#claims = scope.informer({ resource: resources.persistentVolumeClaims })
    this.#volumes = scope.informer({ resource: resources.persistentVolumes })
    this.#classes = scope.informer({ resource: resources.storageClasses })
    this.#pods = scope.informer({ resource: resources.pods, fieldSelector: 'spec.nodeName=', indexers: { namespace: indexers.namespace } })
    const claimed = (claim: PersistentVolumeClaim): void => {
      claimQueue.add(keyOf(claim))
      if (claim.spec.volumeName !== undefined) volumeQueue.add(claim.spec.volumeName)
    }
    this.#claims.addHandler({ add: claimed, update: (_, claim) => claimed(claim), delete: claim => this.#released(claim) })
    const offered = (volume: PersistentVolume): void => {
      volumeQueue.add(volume.metadata.name ?? '')
      const { claimRef } = volume.spec
      if (claimRef !== undefined) claimQueue.add(`${claimRef.namespace}/${claimRef.name}`)
      else if (volume.status?.phase === 'Available') this.#wakeClaims()
    }
    this.#volumes.addHandler({ add: offered, update: (_, volume) => offered(volume), delete: offered })
    this.#classes.addHandler({ add: () => this.#wakeClaims(), update: () => this.#wakeClaims() })
  }

  #wakeClaims(): void {
    for (const claim of this.#claims.store.values()) if (claim.status?.phase !== 'Bound') this.#claimQueue.add(keyOf(claim))
  }

  #released(claim: PersistentVolumeClaim): void {
    for (const volume of this.#volumes.store.values()) if (isFor(volume, claim)) this.#volumeQueue.add(volume.metadata.name ?? '')
  }

  // Claims -------------------------------------------------------------------------------------------------

  *#claim(key: string): Flow<Reconciled> {
    const claim = this.#claims.store.get(key)
    if (claim === undefined) return 'done'
    const storage = { volumes: byName(this.#volumes.store.values()), classes: byName(this.#classes.store.values()) }
    const plan = planClaim(claim, { ...storage, waitingPods: this.#waitingPods(claim) }, localProvisioners)
    switch (plan.step) {
      case 'bind':
        return yield* this.#bind(plan.volume, claim)
      case 'class':
        return doneIf(
          yield* this.#scope.client.update(resources.persistentVolumeClaims, {
            ...claim,
            spec: { ...claim.spec, storageClassName: plan.name }
          })
        )
      case 'provision': {
        this.#tell(claim, plan.note)
        const wanted = { [annotations.provisioner]: plan.by, [annotations.oldProvisioner]: plan.by }
        if (claim.metadata.annotations?.[annotations.provisioner] === plan.by) return 'done'
        return doneIf(yield* this.#scope.client.update(resources.persistentVolumeClaims, annotated(claim, wanted)))
      }
      default:
        this.#tell(claim, plan.note)
        return yield* this.#claimStatus(claim, plan.step === 'lose' ? 'Lost' : 'Pending', undefined)
    }
  }

  #tell(claim: PersistentVolumeClaim, note: Note | undefined): void {
    if (note !== undefined) this.#recorder.event(claim, note.type, note.reason, note.message)
  }

  #waitingPods({ metadata }: PersistentVolumeClaim): readonly string[] {
    return this.#pods.store
      .byIndex('namespace', metadata.namespace ?? '')
      .filter(pod => claimNamesOf(pod).includes(metadata.name ?? ''))
      .map(pod => pod.metadata.name ?? '')
  }

  /**
   * Updates the volume, the volume's phase, the claim and the claim's status, in that order. Steps that are already
   * complete are skipped.
   */
  *#bind(found: PersistentVolume, claim: PersistentVolumeClaim): Flow<Reconciled> {
    const { client } = this.#scope
    const { apiVersion, kind, metadata } = claim
    let volume = found
    if (volume.spec.claimRef?.uid !== metadata.uid) {
      const { namespace = '', name = '', uid = '', resourceVersion = '' } = metadata
      const claimRef = { apiVersion, kind, namespace, name, uid, resourceVersion }
      const ours = isFor(volume, claim) ? {} : { [annotations.boundByController]: 'yes' }
      const written = yield* client.update(resources.persistentVolumes, annotated({ ...volume, spec: { ...volume.spec, claimRef } }, ours))
      if (!written.ok) return 'retry'
      volume = written.value
    }
    if ((yield* this.#volumePhase(volume, 'Bound')) === 'retry') return 'retry'
    let bound = claim
    const isNamed = claim.spec.volumeName === volume.metadata.name
    if (!isNamed || metadata.annotations?.[annotations.bindCompleted] === undefined) {
      const marks = { [annotations.bindCompleted]: 'yes', ...(!isNamed && { [annotations.boundByController]: 'yes' }) }
      const named = { ...claim, spec: { ...claim.spec, volumeName: volume.metadata.name ?? '' } }
      const written = yield* client.update(resources.persistentVolumeClaims, annotated(named, marks))
      if (!written.ok) return doneIf(written)
      bound = written.value
    }
    return yield* this.#claimStatus(bound, 'Bound', volume)
  }

  *#claimStatus(claim: PersistentVolumeClaim, phase: string, volume: PersistentVolume | undefined): Flow<Reconciled> {
    const { status = {} } = claim
    const { accessModes: _modes, capacity, ...rest } = status
    // The capacity is copied from the volume only on the first binding, because a resize later sets the claim's own capacity.
    const isFirst = status.phase !== 'Bound' || capacity === undefined
    const of =
      volume === undefined
        ? {}
        : { accessModes: volume.spec.accessModes ?? [], capacity: isFirst ? { storage: volume.spec.capacity?.storage ?? '0' } : capacity }
    const attributes = volume?.spec.volumeAttributesClassName
    const wanted = { ...rest, phase, ...of, ...(attributes !== undefined && isFirst && { currentVolumeAttributesClassName: attributes }) }
    if (deepEqual(wanted, status)) return 'done'
    return doneIf(yield* this.#scope.client.updateStatus(resources.persistentVolumeClaims, { ...claim, status: wanted }))
  }

  // Volumes ------------------------------------------------------------------------------------------------

  *#volume(name: string): Flow<Reconciled> {
    const volume = this.#volumes.store.get(name)
    if (volume === undefined) return 'done'
    const { claimRef } = volume.spec
    const key = `${claimRef?.namespace}/${claimRef?.name}`
    let claim = this.#claims.store.get(key)
    // The creator of the volume may have seen a claim that is not in our cache yet, so check with the API server before
    // releasing the volume.
    if ((claimRef?.uid ?? '') !== '' && claim?.metadata.uid !== claimRef?.uid) {
      const { namespace, name: of = '' } = claimRef ?? {}
      const read = yield* this.#scope.client.get(resources.persistentVolumeClaims, { namespace, name: of })
      if (!read.ok && read.error.reason !== 'NotFound') return 'retry'
      claim = read.ok ? read.value : undefined
    }
    const plan = planVolume(volume, claim)
    switch (plan.step) {
      case 'phase':
        return yield* this.#volumePhase(volume, plan.phase)
      case 'fail':
        this.#recorder.event(volume, 'Warning', plan.reason, plan.message)
        return yield* this.#volumePhase(volume, 'Failed', plan.message)
      case 'delete':
        return doneIf(yield* this.#scope.client.delete(resources.persistentVolumes, volume.metadata))
      case 'unbind':
        return doneIf(yield* this.#scope.client.update(resources.persistentVolumes, unbound(volume)))
      case 'claim':
        this.#claimQueue.add(key)
        return 'done'
      default:
        return 'done'
    }
  }

  *#volumePhase(volume: PersistentVolume, phase: string, message?: string): Flow<Reconciled> {
    if (volume.status?.phase === phase) return 'done'
    const lastPhaseTransitionTime = formatTime(this.#scope.ctx.clusterMs)
    const status = { phase, lastPhaseTransitionTime, ...(message !== undefined && { message }) }
    return doneIf(yield* this.#scope.client.updateStatus(resources.persistentVolumes, { ...volume, status }))
  }
}

const byName = <T extends PersistentVolume | { metadata: PersistentVolume['metadata'] }>(objects: Iterable<T>): ReadonlyMap<string, T> =>
  new Map([...objects].map(object => [objectKey(object.metadata), object]))

const annotated = <T extends PersistentVolume | PersistentVolumeClaim>(object: T, more: Readonly<Record<string, string>>): T => ({
  ...object,
  metadata: { ...object.metadata, annotations: { ...object.metadata.annotations, ...more } }
})

/** Removes the `claimRef` if the controller set it. A volume that a user pre-bound stays reserved for a claim of that name. */
function unbound(volume: PersistentVolume): PersistentVolume {
  const { metadata, spec } = volume
  const { claimRef, ...free } = spec
  const { [annotations.boundByController]: ours, ...rest } = metadata.annotations ?? {}
  if (ours !== undefined) return { ...volume, metadata: { ...metadata, annotations: rest }, spec: free }
  const { uid: _uid, resourceVersion: _version, ...kept } = claimRef ?? {}
  return { ...volume, spec: { ...free, claimRef: kept } }
}
