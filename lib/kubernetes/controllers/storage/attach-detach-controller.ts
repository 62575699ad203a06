// Creates VolumeAttachments for the nodes where pods need a CSI volume, and deletes them when they are no longer needed
// (upstream's attachdetach-controller). The driver's external-attacher does the actual attaching and detaching.

import type { Flow } from '../../../runtime/actor/index.js'
import { type EventRecorder, indexers, resources } from '../../client/index.js'
import type { Node, PersistentVolume, Pod, VolumeAttachment } from '../../kinds/index.js'
import { deepEqual, objectKey } from '../../object/index.js'
import { claimNamesOf, requiresAttach, uniqueVolumeName } from '../../volumes/index.js'
import {
  type ControllerDefinition,
  type ControllerScope,
  doneOrRetry,
  type ReconcileResult
} from '../controller-framework.js'
import { isPodTerminal } from '../pods/pod-status-predicates.js'
import type { Why } from '../reasons.js'
import { detachFactsOf, planAttachments } from './attach-plan.js'
import { BlockedPods, explainDetach } from './attach-reasons.js'

export const volumeAttacher: ControllerDefinition = {
  name: 'attachdetach-controller',
  startTriggers: [
    { resource: resources.csiNodes },
    { resource: resources.csiDrivers },
    { resource: resources.volumeAttachments }
  ],
  start: scope => new VolumeAttacher(scope)
}

const retryLimits = { backOffBaseMs: 500, backOffMaxMs: 122_000 }

class VolumeAttacher {
  readonly #scope: ControllerScope
  readonly #recorder: EventRecorder
  readonly #pods
  readonly #claims
  readonly #volumes
  readonly #drivers
  readonly #attachments
  readonly #nodes
  readonly #queue
  readonly #nodeQueue
  readonly #blockedPods
  readonly #lastWarnings = new Map<string, string>() // The last warning that was recorded for each pod and volume.
  /**
   * For each volume, since when its attachments are not needed. As upstream, the wait starts again when the controller
   * does.
   */
  readonly #unneededSinceMs = new Map<string, ReadonlyMap<string, number>>()
  /**
   * What deleted nodes last reported, for as long as they have attachments. Deleting a Node does not unmount its
   * volumes.
   */
  readonly #inUseOnDeletedNodes = new Map<string, readonly string[]>()

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('attachdetach-controller')
    this.#blockedPods = new BlockedPods(scope.holds)
    this.#queue = scope.loop({ ...retryLimits, reconcile: name => this.#syncVolume(name) })
    this.#nodeQueue = scope.loop({ reconcile: name => this.#syncNodeStatus(name) })
    const claimKeysOf = (pod: Pod): readonly string[] =>
      claimNamesOf(pod).map(name => `${pod.metadata.namespace}/${name}`)
    this.#pods = scope.informer({ resource: resources.pods, indexers: { claim: claimKeysOf } })
    this.#claims = scope.informer({ resource: resources.persistentVolumeClaims })
    this.#volumes = scope.informer({ resource: resources.persistentVolumes })
    this.#drivers = scope.informer({ resource: resources.csiDrivers })
    const attachmentIndexers = {
      volume: ({ spec }: VolumeAttachment) => [spec.source?.persistentVolumeName ?? ''],
      node: indexers.node
    }
    this.#attachments = scope.informer({ resource: resources.volumeAttachments, indexers: attachmentIndexers })
    this.#nodes = scope.informer({ resource: resources.nodes })
    this.#addHandlers(claimKeysOf)
  }

  #addHandlers(claimKeysOf: (pod: Pod) => readonly string[]): void {
    const enqueueForClaim = (key: string): void => this.#queue.add(this.#claims.store.get(key)?.spec.volumeName ?? '')
    const enqueueForPod = (pod: Pod): void => {
      if ((pod.spec.nodeName ?? '') !== '') for (const key of claimKeysOf(pod)) enqueueForClaim(key)
    }
    this.#pods.addHandler({ add: enqueueForPod, update: (_, pod) => enqueueForPod(pod), delete: enqueueForPod })
    this.#claims.addHandler({
      add: object => enqueueForClaim(objectKey(object.metadata)),
      update: (_, object) => enqueueForClaim(objectKey(object.metadata))
    })
    const enqueueVolume = (volume: PersistentVolume): void => {
      if (volume.spec.csi !== undefined) this.#queue.add(volume.metadata.name ?? '')
    }
    this.#volumes.addHandler({
      add: enqueueVolume,
      update: (_, volume) => enqueueVolume(volume),
      delete: enqueueVolume
    })
    const enqueueForAttachment = ({ spec }: VolumeAttachment): void => {
      this.#queue.add(spec.source?.persistentVolumeName ?? '')
      this.#nodeQueue.add(spec.nodeName ?? '')
    }
    const onAttachmentUpdated = (old: VolumeAttachment, object: VolumeAttachment): void => {
      this.#recordAttachEvents(old, object)
      enqueueForAttachment(object)
    }
    this.#attachments.addHandler({
      add: enqueueForAttachment,
      update: onAttachmentUpdated,
      delete: enqueueForAttachment
    })
    const enqueueForNode = ({ metadata }: Node): void => {
      for (const object of this.#attachments.store.byIndex('node', metadata.name ?? '')) enqueueForAttachment(object)
    }
    const onNodeUpdated = (old: Node, node: Node): void => {
      if (!deepEqual(detachFactsOf(old), detachFactsOf(node))) enqueueForNode(node)
    }
    const onNodeDeleted = (node: Node): void => {
      this.#inUseOnDeletedNodes.set(node.metadata.name ?? '', detachFactsOf(node).volumesInUse)
      this.#nodeQueue.add(node.metadata.name ?? '')
      enqueueForNode(node)
    }
    this.#nodes.addHandler({ add: enqueueForNode, update: onNodeUpdated, delete: onNodeDeleted })
  }

  #podsUsing(volume: PersistentVolume): readonly Pod[] {
    const { namespace = '', name = '', uid } = volume.spec.claimRef ?? {}
    const claim = this.#claims.store.get(`${namespace}/${name}`)
    if (claim === undefined || claim.metadata.uid !== uid) return []
    const pods = this.#pods.store.byIndex('claim', `${namespace}/${name}`)
    return pods.filter(pod => (pod.spec.nodeName ?? '') !== '' && !isPodTerminal(pod))
  }

  *#syncVolume(name: string): Flow<ReconcileResult> {
    const unneededSinceMs = this.#unneededSinceMs.get(name) ?? new Map<string, number>()
    this.#unneededSinceMs.delete(name)
    const volume = this.#volumes.store.get(name)
    const attachments = this.#attachments.store
      .byIndex('volume', name)
      .filter(({ metadata }) => isManagedAttachment(metadata.name ?? ''))
    if (volume === undefined || attachments.length === 0) this.#blockedPods.clear(name)
    if (volume === undefined)
      return yield* this.#detach(attachments, () => ({ reason: `the volume ${name} no longer existed` }))
    const driver = this.#drivers.store.get(volume.spec.csi?.driver ?? '')
    if (volume.spec.csi === undefined || (attachments.length === 0 && !requiresAttach(driver))) return 'done'
    const node = (nodeName: string) => this.#nodes.store.get(nodeName)
    const pods = requiresAttach(driver) ? this.#podsUsing(volume) : []
    const nowMs = this.#scope.ctx.clusterMs
    const inUseOnDeletedNode = (nodeName: string) => this.#inUseOnDeletedNodes.get(nodeName)
    const input = { volume, pods, attachments, node, inUseOnDeletedNode, unneededSinceMs, nowMs }
    const plan = planAttachments(input)
    const { attach, detach, blockedPods, recheckAtMs } = plan
    if (plan.unneededSinceMs.size > 0) this.#unneededSinceMs.set(name, plan.unneededSinceMs)
    for (const { pod, message } of blockedPods) this.#warn(pod, name, message)
    this.#blockedPods.set(
      input,
      blockedPods.map(({ pod }) => pod)
    )
    if (recheckAtMs !== undefined) this.#queue.addAfter(name, recheckAtMs - nowMs, 'cluster')
    for (const { name: attachment, node: nodeName } of attach) {
      const spec = { attacher: volume.spec.csi.driver ?? '', nodeName, source: { persistentVolumeName: name } }
      const created = yield* this.#scope.cachingClient.create(resources.volumeAttachments, {
        metadata: { name: attachment },
        spec
      })
      if (!created.ok && created.error.reason !== 'AlreadyExists') return 'retry'
    }
    return yield* this.#detach(detach, attachment => explainDetach(input, attachment))
  }

  *#detach(
    attachments: readonly VolumeAttachment[],
    explain: (attachment: VolumeAttachment) => Why
  ): Flow<ReconcileResult> {
    for (const attachment of attachments) {
      if (attachment.metadata.deletionTimestamp !== undefined) continue
      const deletion = this.#scope.cachingClient.delete(resources.volumeAttachments, attachment.metadata)
      if (doneOrRetry(yield* this.#scope.because(explain(attachment), deletion)) === 'retry') return 'retry'
    }
    return 'done'
  }

  /** Updates the list of attached volumes in the node's status. */
  *#syncNodeStatus(name: string): Flow<ReconcileResult> {
    const node = this.#nodes.store.get(name)
    const attachments = this.#attachments.store.byIndex('node', name)
    if (node !== undefined || attachments.length === 0) this.#inUseOnDeletedNodes.delete(name)
    if (node === undefined) return 'done'
    const names = attachments.filter(isMountable).flatMap(({ spec }) => {
      const csi = this.#volumes.store.get(spec.source?.persistentVolumeName ?? '')?.spec.csi
      return csi === undefined ? [] : [uniqueVolumeName(csi.driver ?? '', csi.volumeHandle ?? '')]
    })
    const volumesAttached = names.sort().map(volumeName => ({ devicePath: '', name: volumeName }))
    if (deepEqual(volumesAttached, node.status?.volumesAttached ?? [])) return 'done'
    const patch = { status: { volumesAttached } }
    return doneOrRetry(
      yield* this.#scope.cachingClient.patch(resources.nodes, { name }, patch, { type: 'merge', subresource: 'status' })
    )
  }

  // Events -------------------------------------------------------------------------------------------------

  #recordAttachEvents(old: VolumeAttachment, { spec, status }: VolumeAttachment): void {
    const name = spec.source?.persistentVolumeName ?? ''
    const volume = this.#volumes.store.get(name)
    const pods = (volume === undefined ? [] : this.#podsUsing(volume)).filter(
      pod => pod.spec.nodeName === spec.nodeName
    )
    const isNewlyAttached = status?.attached === true && old.status?.attached !== true
    const error = status?.attached === true ? undefined : status?.attachError?.message
    for (const pod of pods) {
      if (isNewlyAttached)
        this.#recorder.event(
          pod,
          'Normal',
          'SuccessfulAttachVolume',
          `AttachVolume.Attach succeeded for volume "${name}" `
        )
      else if (error !== undefined) this.#warn(pod, name, `AttachVolume.Attach failed for volume "${name}" : ${error}`)
    }
  }

  /** Records a warning event, unless it repeats the previous one for this pod and volume. */
  #warn(pod: Pod, volume: string, message: string): void {
    const key = `${pod.metadata.uid} ${volume}`
    if (this.#lastWarnings.get(key) === message) return
    if (this.#lastWarnings.size >= lastWarningsMax) this.#lastWarnings.clear()
    this.#lastWarnings.set(key, message)
    this.#recorder.event(pod, 'Warning', 'FailedAttachVolume', message)
  }
}

/** A kubelet mounts what its node lists, so a volume is not listed while it is being detached. */
const isMountable = ({ metadata, status }: VolumeAttachment): boolean =>
  status?.attached === true && (metadata.deletionTimestamp === undefined || status.detachError !== undefined)

const lastWarningsMax = 4096

/** Matches the names that this controller generates. Attachments that others created are left alone. */
const isManagedAttachment = (name: string): boolean => /^csi-[0-9a-f]{64}$/.test(name)
