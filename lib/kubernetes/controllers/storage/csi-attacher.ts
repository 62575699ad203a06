// Creates VolumeAttachments for the nodes where pods need a CSI volume, and deletes them when they are no longer needed
// (upstream's attachdetach-controller). The driver's external-attacher carries them out.

import type { Flow } from '../../../runtime/actor/index.js'
import { indexers, type Recorder, resources } from '../../client/index.js'
import type { PersistentVolume, Pod, VolumeAttachment } from '../../kinds/index.js'
import { deepEqual, objectKey } from '../../object/index.js'
import { claimNamesOf, isAttached, uniqueVolumeName } from '../../volumes/index.js'
import { type ControllerDefinition, type ControllerScope, doneIf, type Reconciled } from '../controller.js'
import { isPodTerminal } from '../pods/pod-state.js'
import { planAttachments } from './attach-plan.js'

export const volumeAttacher: ControllerDefinition = {
  name: 'attachdetach-controller',
  interests: [{ resource: resources.csiNodes }, { resource: resources.csiDrivers }, { resource: resources.volumeAttachments }],
  needs: [],
  start: scope => new VolumeAttacher(scope)
}

class VolumeAttacher {
  readonly #scope: ControllerScope
  readonly #recorder: Recorder
  readonly #pods
  readonly #claims
  readonly #volumes
  readonly #drivers
  readonly #attachments
  readonly #nodes
  readonly #queue
  readonly #nodeQueue
  readonly #told = new Map<string, string>() // The last warning that was recorded for each pod and volume.

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('attachdetach-controller')
    this.#queue = scope.loop({ reconcile: name => this.#volume(name) })
    this.#nodeQueue = scope.loop({ reconcile: name => this.#node(name) })
    const claims = (pod: Pod): readonly string[] => claimNamesOf(pod).map(name => `${pod.metadata.namespace}/${name}`)
    this.#pods = scope.informer({ resource: resources.pods, indexers: { claim: claims } })
    this.#claims = scope.informer({ resource: resources.persistentVolumeClaims })
    this.#volumes = scope.informer({ resource: resources.persistentVolumes })
    this.#drivers = scope.informer({ resource: resources.csiDrivers })
    const attachmentsOf = { volume: ({ spec }: VolumeAttachment) => [spec.source?.persistentVolumeName ?? ''], node: indexers.node }
    this.#attachments = scope.informer({ resource: resources.volumeAttachments, indexers: attachmentsOf })
    this.#nodes = scope.informer({ resource: resources.nodes })
    this.#follow(claims)
  }

  #follow(claims: (pod: Pod) => readonly string[]): void {
    const ofClaim = (key: string): void => this.#queue.add(this.#claims.store.get(key)?.spec.volumeName ?? '')
    const ofPod = (pod: Pod): void => {
      if ((pod.spec.nodeName ?? '') !== '') for (const key of claims(pod)) ofClaim(key)
    }
    this.#pods.addHandler({ add: ofPod, update: (_, pod) => ofPod(pod), delete: ofPod })
    this.#claims.addHandler({ add: one => ofClaim(objectKey(one.metadata)), update: (_, one) => ofClaim(objectKey(one.metadata)) })
    const ofVolume = (volume: PersistentVolume): void => {
      if (volume.spec.csi !== undefined) this.#queue.add(volume.metadata.name ?? '')
    }
    this.#volumes.addHandler({ add: ofVolume, update: (_, volume) => ofVolume(volume), delete: ofVolume })
    const ofAttachment = ({ spec }: VolumeAttachment): void => {
      this.#queue.add(spec.source?.persistentVolumeName ?? '')
      this.#nodeQueue.add(spec.nodeName ?? '')
    }
    const changed = (old: VolumeAttachment, one: VolumeAttachment): void => {
      this.#tell(old, one)
      ofAttachment(one)
    }
    this.#attachments.addHandler({ add: ofAttachment, update: changed, delete: ofAttachment })
    this.#nodes.addHandler({
      update: (old, { metadata, status }) => {
        if (deepEqual(old.status?.volumesInUse, status?.volumesInUse)) return
        for (const one of this.#attachments.store.byIndex('node', metadata.name ?? '')) ofAttachment(one)
      }
    })
  }

  #podsWith(volume: PersistentVolume): readonly Pod[] {
    const { namespace = '', name = '', uid } = volume.spec.claimRef ?? {}
    const claim = this.#claims.store.get(`${namespace}/${name}`)
    if (claim === undefined || claim.metadata.uid !== uid) return []
    const pods = this.#pods.store.byIndex('claim', `${namespace}/${name}`)
    return pods.filter(pod => (pod.spec.nodeName ?? '') !== '' && !isPodTerminal(pod))
  }

  *#volume(name: string): Flow<Reconciled> {
    const volume = this.#volumes.store.get(name)
    const attachments = this.#attachments.store.byIndex('volume', name).filter(({ metadata }) => isOurs(metadata.name ?? ''))
    if (volume === undefined) return attachments.length === 0 ? 'done' : yield* this.#detach(attachments)
    const driver = this.#drivers.store.get(volume.spec.csi?.driver ?? '')
    if (volume.spec.csi === undefined || (attachments.length === 0 && !isAttached(driver))) return 'done'
    const node = (at: string) => this.#nodes.store.get(at)
    const pods = isAttached(driver) ? this.#podsWith(volume) : []
    const nowMs = this.#scope.ctx.clusterMs
    const { attach, detach, refused, againAtMs } = planAttachments({ volume, pods, attachments, node, nowMs })
    for (const { pod, message } of refused) this.#warn(pod, name, message)
    if (againAtMs !== undefined) this.#queue.addAfter(name, againAtMs - nowMs, 'cluster')
    for (const { name: attachment, node: nodeName } of attach) {
      const spec = { attacher: volume.spec.csi.driver ?? '', nodeName, source: { persistentVolumeName: name } }
      const made = yield* this.#scope.client.create(resources.volumeAttachments, { metadata: { name: attachment }, spec })
      if (!made.ok && made.error.reason !== 'AlreadyExists') return 'retry'
    }
    return yield* this.#detach(detach)
  }

  *#detach(attachments: readonly VolumeAttachment[]): Flow<Reconciled> {
    for (const { metadata } of attachments) {
      if (metadata.deletionTimestamp !== undefined) continue
      if (doneIf(yield* this.#scope.client.delete(resources.volumeAttachments, metadata)) === 'retry') return 'retry'
    }
    return 'done'
  }

  /** Updates the list of attached volumes in the node's status. */
  *#node(name: string): Flow<Reconciled> {
    const node = this.#nodes.store.get(name)
    if (node === undefined) return 'done'
    const attached = this.#attachments.store.byIndex('node', name).filter(({ status }) => status?.attached === true)
    const names = attached.flatMap(({ spec }) => {
      const csi = this.#volumes.store.get(spec.source?.persistentVolumeName ?? '')?.spec.csi
      return csi === undefined ? [] : [uniqueVolumeName(csi.driver ?? '', csi.volumeHandle ?? '')]
    })
    const volumesAttached = names.sort().map(one => ({ devicePath: '', name: one }))
    if (deepEqual(volumesAttached, node.status?.volumesAttached ?? [])) return 'done'
    const patch = { status: { volumesAttached } }
    return doneIf(yield* this.#scope.client.patch(resources.nodes, { name }, patch, { type: 'merge', subresource: 'status' }))
  }

  // Events -------------------------------------------------------------------------------------------------

  #tell(old: VolumeAttachment, { spec, status }: VolumeAttachment): void {
    const name = spec.source?.persistentVolumeName ?? ''
    const volume = this.#volumes.store.get(name)
    const pods = (volume === undefined ? [] : this.#podsWith(volume)).filter(pod => pod.spec.nodeName === spec.nodeName)
    const isNew = status?.attached === true && old.status?.attached !== true
    const error = status?.attached === true ? undefined : status?.attachError?.message
    for (const pod of pods) {
      if (isNew) this.#recorder.event(pod, 'Normal', 'SuccessfulAttachVolume', `AttachVolume.Attach succeeded for volume "${name}" `)
      else if (error !== undefined) this.#warn(pod, name, `AttachVolume.Attach failed for volume "${name}" : ${error}`)
    }
  }

  /** Records a warning event, unless it repeats the previous one for this pod and volume. */
  #warn(pod: Pod, volume: string, message: string): void {
    const key = `${pod.metadata.uid} ${volume}`
    if (this.#told.get(key) === message) return
    if (this.#told.size >= toldMax) this.#told.clear()
    this.#told.set(key, message)
    this.#recorder.event(pod, 'Warning', 'FailedAttachVolume', message)
  }
}

const toldMax = 4096

/** Matches the names that this controller generates. Attachments that others created are left alone. */
const isOurs = (name: string): boolean => /^csi-[0-9a-f]{64}$/.test(name)
