// Plays the provisioner and the attacher of every StorageClass in a simulated cluster, as a cloud's CSI driver would.
//
// A disk belongs to one zone, and Kubernetes attaches it to one node at a time. A claim for many nodes gets a file
// share.

import type { SimulatedCluster } from '../../../faults/sim/index.js'
import { type ApiClient, type ApiResult, resources } from '../../../kubernetes/client/index.js'
import type {
  PersistentVolume,
  PersistentVolumeClaim,
  StorageClass,
  VolumeAttachment
} from '../../../kubernetes/kinds/index.js'
import type { ApiObject } from '../../../kubernetes/object/index.js'
import { zoneLabel } from '../../../kubernetes/topology/index.js'
import { classNameOf, volumeAnnotations } from '../../../kubernetes/volumes/index.js'
import { type Flow, sleep } from '../../../runtime/actor/index.js'
import type { StoredObjects } from './stored-objects.js'

const driver = 'disk.kabuki.dev'
const attachMs = 5_000
const retryMs = 1_000
const fileSharePattern = /nfs|efs|file|cephfs|smb|gluster|fuse/
const nodeDiskPattern = /local|hostpath|lvm/

export function serveCloudDisks(cluster: SimulatedCluster, objects: StoredObjects): void {
  const write = (afterMs: number, request: (api: ApiClient) => Flow<ApiResult<unknown>>): void =>
    cluster.world.at(cluster.world.nowMs + afterMs, () =>
      cluster.ask(function* (api) {
        for (let result = yield* request(api); !result.ok && result.error.retryable; result = yield* request(api))
          yield* sleep('monotonic', retryMs)
      })
    )
  objects.listen<PersistentVolumeClaim>('persistentvolumeclaims', (claim, isDeleted) => {
    const { annotations = {} } = claim.metadata
    const storageClass = objects.get<StorageClass>('storageclasses', classNameOf(claim))
    if (
      isDeleted ||
      claim.spec.volumeName ||
      storageClass === undefined ||
      annotations[volumeAnnotations.provisioner] === undefined
    )
      return
    // A class that does not wait for a pod chooses the zone by the claim's ordinal, so a StatefulSet's disks are
    // spread.
    const ordinal = Number(/-(\d{1,9})$/.exec(claim.metadata.name ?? '')?.[1] ?? 0)
    const nodes = objects
      .list<ApiObject>('minions')
      .toSorted((a, b) => ((a.metadata.name ?? '') < (b.metadata.name ?? '') ? -1 : 1))
    const node =
      objects.get<ApiObject>('minions', annotations[volumeAnnotations.selectedNode] ?? '') ??
      nodes[ordinal % nodes.length]
    write(0, api =>
      api.create(resources.persistentVolumes, buildVolume(claim, storageClass, node?.metadata.labels ?? {}))
    )
  })
  objects.listen<PersistentVolume>('persistentvolumes', ({ spec }) => {
    const name = spec.csi?.driver
    if (name !== undefined && objects.get('csidrivers', name) === undefined)
      write(0, api =>
        api.create(resources.csiDrivers, { metadata: { name }, spec: { attachRequired: !fileSharePattern.test(name) } })
      )
  })
  objects.listen<VolumeAttachment>('volumeattachments', ({ metadata: { name }, status }, isDeleted) => {
    if (isDeleted || status?.attached === true) return
    write(attachMs, api =>
      api.patch(
        resources.volumeAttachments,
        { name },
        { status: { attached: true } },
        { type: 'merge', subresource: 'status' }
      )
    )
  })
}

function buildVolume(
  { metadata: { namespace = '', name = '', uid = '' }, spec }: PersistentVolumeClaim,
  { provisioner = '', metadata: { name: storageClassName = '' } }: StorageClass,
  nodeLabels: Readonly<Record<string, string>>
): Omit<PersistentVolume, 'apiVersion' | 'kind'> {
  const { accessModes = [], volumeMode = 'Filesystem' } = spec
  const isShare = fileSharePattern.test(provisioner) || accessModes.some(mode => mode.endsWith('Many'))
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
