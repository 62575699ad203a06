// Plays the provisioner and the attacher of every StorageClass, as a cloud's CSI driver would. It takes the place of
// the local provisioner, in clusters whose containers are simulated.
//
// A disk belongs to one zone, and Kubernetes attaches it to one node at a time. A claim for many nodes gets a file
// share.

import { delay, type Flow } from '../../../runtime/actor/index.js'
import { type EventRecorder, type Informer, resources } from '../../client/index.js'
import type {
  CSIDriver,
  Node,
  PersistentVolume,
  PersistentVolumeClaim,
  StorageClass,
  VolumeAttachment
} from '../../kinds/index.js'
import { stuckClaimAnnotation } from '../../names/index.js'
import { events, rule } from '../../roles/index.js'
import { classNameOf, isFileShareDriver, volumeAnnotations } from '../../volumes/index.js'
import {
  type ControllerDefinition,
  type ControllerScope,
  doneOrRetry,
  type ReconcileResult
} from '../controller-framework.js'

export const cloudDiskController: ControllerDefinition = {
  name: 'cloud-disk-controller',
  isDisabledByDefault: true,
  extraRules: [
    rule('create', 'core', 'persistentvolumes'),
    rule('create', 'storage.k8s.io', 'csidrivers'),
    rule('patch', 'storage.k8s.io', 'volumeattachments/status'),
    events
  ],
  startTriggers: [{ resource: resources.persistentVolumeClaims }, { resource: resources.persistentVolumes }],
  start: scope => new CloudDiskController(scope)
}

const driver = 'disk.kabuki.dev'
const attachMs = 5_000
const parallelAttachmentsMax = 100
const nodeDiskPattern = /local|hostpath|lvm/
const zoneLabel = 'topology.kubernetes.io/zone'

class CloudDiskController {
  readonly #scope: ControllerScope
  readonly #recorder: EventRecorder
  readonly #nodes: Informer<Node>
  readonly #classes: Informer<StorageClass>
  readonly #drivers: Informer<CSIDriver>

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('cloud-disk-controller')
    this.#nodes = scope.informer({ resource: resources.nodes })
    this.#classes = scope.informer({ resource: resources.storageClasses })
    this.#drivers = scope.informer({ resource: resources.csiDrivers })
    scope.reconcileEach<PersistentVolumeClaim>({
      resource: resources.persistentVolumeClaims,
      filter: ({ metadata: { annotations = {} }, spec }) =>
        !spec.volumeName && volumeAnnotations.provisioner in annotations,
      reconcile: claim => this.#provision(claim)
    })
    scope.reconcileEach<PersistentVolume>({
      resource: resources.persistentVolumes,
      reconcile: volume => this.#registerDriver(volume)
    })
    scope.reconcileEach<VolumeAttachment>({
      resource: resources.volumeAttachments,
      workers: parallelAttachmentsMax,
      filter: ({ status }) => status?.attached !== true,
      reconcile: attachment => this.#attach(attachment)
    })
  }

  *#provision(claim: PersistentVolumeClaim): Flow<ReconcileResult> {
    const stuck = claim.metadata.annotations?.[stuckClaimAnnotation] ?? 'false'
    if (stuck !== 'true' && stuck !== 'false') {
      const message = `annotation ${stuckClaimAnnotation} is ${JSON.stringify(stuck)}: write true or false`
      this.#recorder.event(claim, 'Warning', 'InvalidAnnotation', message)
    }
    if (stuck !== 'false') return 'done'
    const storageClass = this.#classes.store.get(classNameOf(claim))
    if (storageClass === undefined) return 'retry'
    const volume = buildVolume(claim, storageClass, this.#nodeOf(claim)?.metadata.labels ?? {})
    return doneOrRetry(yield* this.#scope.cachingClient.create(resources.persistentVolumes, volume), 'AlreadyExists')
  }

  /** Without a chosen node, the claim's ordinal decides, so that a StatefulSet's disks are spread over the zones. */
  #nodeOf({ metadata: { name = '', annotations } }: PersistentVolumeClaim): Node | undefined {
    const selected = this.#nodes.store.get(annotations?.[volumeAnnotations.selectedNode] ?? '')
    if (selected !== undefined) return selected
    const nodes = [...this.#nodes.store.values()].sort((a, b) =>
      (a.metadata.name ?? '') < (b.metadata.name ?? '') ? -1 : 1
    )
    return nodes[Number(/-(\d{1,9})$/.exec(name)?.[1] ?? 0) % nodes.length]
  }

  *#registerDriver({ spec }: PersistentVolume): Flow<ReconcileResult> {
    const name = spec.csi?.driver
    if (name === undefined || this.#drivers.store.get(name) !== undefined) return 'done'
    const csiDriver = { metadata: { name }, spec: { attachRequired: !isFileShareDriver(name) } }
    return doneOrRetry(yield* this.#scope.cachingClient.create(resources.csiDrivers, csiDriver), 'AlreadyExists')
  }

  *#attach({ metadata }: VolumeAttachment): Flow<ReconcileResult> {
    yield* delay(attachMs)
    const patch = { status: { attached: true } }
    const options = { type: 'merge', subresource: 'status' } as const
    return doneOrRetry(yield* this.#scope.cachingClient.patch(resources.volumeAttachments, metadata, patch, options))
  }
}

function buildVolume(
  { metadata: { namespace = '', name = '', uid = '' }, spec }: PersistentVolumeClaim,
  { provisioner = '', metadata: { name: storageClassName = '' } }: StorageClass,
  nodeLabels: Readonly<Record<string, string>>
): Omit<PersistentVolume, 'apiVersion' | 'kind'> {
  const { accessModes = [], volumeMode = 'Filesystem' } = spec
  const isShare = isFileShareDriver(provisioner) || accessModes.some(mode => mode.endsWith('Many'))
  // The built-in class has a local provisioner, but here it stands for the cloud's default.
  const key =
    nodeDiskPattern.test(provisioner) && storageClassName !== 'standard' ? 'kubernetes.io/hostname' : zoneLabel
  const value = isShare ? undefined : nodeLabels[key]
  return {
    metadata: { name: `pvc-${uid}` },
    spec: {
      ...{ accessModes, volumeMode, storageClassName, capacity: { storage: spec.resources?.requests?.storage ?? '0' } },
      claimRef: { apiVersion: 'v1', kind: 'PersistentVolumeClaim', namespace, name, uid },
      csi: { driver: isShare ? `file.${driver}` : driver, volumeHandle: uid },
      ...(value && {
        nodeAffinity: {
          required: { nodeSelectorTerms: [{ matchExpressions: [{ key, operator: 'In', values: [value] }] }] }
        }
      })
    }
  }
}
