// Fills in the claims, volumes, classes and drivers of an export's pods. A filled volume can be used on every node,
// which the real one may not allow.

import type { PersistentVolume, PersistentVolumeClaim } from '../../kubernetes/kinds/index.js'
import { classNameOf, isFileShareDriver, volumeAnnotations } from '../../kubernetes/volumes/index.js'
import type { ObjectSet } from './object-set.js'

const unknownDriver = 'unknown.kabuki.dev'

export function fillVolumes(objects: ObjectSet): void {
  const claimKeyOf = ({ spec: { claimRef } }: PersistentVolume): string => `${claimRef?.namespace}/${claimRef?.name}`
  const volumesByClaim = Map.groupBy(objects.list('PersistentVolume'), claimKeyOf)
  // A pod that was not scheduled may have waited for its claim, and so keeps waiting.
  for (const {
    metadata: { namespace = '' },
    spec
  } of objects.list('Pod').filter(pod => pod.spec.nodeName))
    for (const name of (spec.volumes ?? []).flatMap(volume => volume.persistentVolumeClaim?.claimName ?? []))
      objects.fill(boundClaim(namespace, name, volumesByClaim.get(`${namespace}/${name}`)?.at(-1)))
  for (const claim of objects.list('PersistentVolumeClaim'))
    if (claim.spec.volumeName && claim.status?.phase !== 'Lost')
      fillStorageClass(objects, claim, objects.fill(boundVolume(claim)))
  for (const name of objects.list('PersistentVolume').flatMap(({ spec }) => spec.csi?.driver ?? []))
    objects.fill({
      apiVersion: 'storage.k8s.io/v1',
      kind: 'CSIDriver',
      metadata: { name },
      spec: { attachRequired: name !== unknownDriver && !isFileShareDriver(name) }
    })
}

function boundClaim(namespace: string, name: string, volume: PersistentVolume | undefined): PersistentVolumeClaim {
  const {
    accessModes = ['ReadWriteMany'],
    capacity = { storage: '1Gi' },
    storageClassName = '',
    claimRef
  } = volume?.spec ?? {}
  const annotations = { [volumeAnnotations.bindCompleted]: 'yes' }
  const volumeName = volume?.metadata.name ?? `${namespace}.${name}`
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name, namespace, annotations, ...(claimRef?.uid && { uid: claimRef.uid }) },
    spec: { accessModes, resources: { requests: capacity }, storageClassName, volumeName },
    status: { phase: 'Bound', accessModes, capacity }
  }
}

function boundVolume(claim: PersistentVolumeClaim): PersistentVolume {
  const { namespace = '', name = '', uid = '' } = claim.metadata
  const { volumeName = '', accessModes = [], volumeMode = 'Filesystem', resources } = claim.spec
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name: volumeName },
    spec: {
      accessModes,
      volumeMode,
      storageClassName: classNameOf(claim),
      capacity: claim.status?.capacity ?? resources?.requests ?? {},
      claimRef: { apiVersion: 'v1', kind: 'PersistentVolumeClaim', namespace, name, uid },
      csi: { driver: unknownDriver, volumeHandle: uid }
    },
    status: { phase: 'Bound' }
  }
}

function fillStorageClass(objects: ObjectSet, claim: PersistentVolumeClaim, { metadata }: PersistentVolume): void {
  if (classNameOf(claim) === '') return
  objects.fill({
    apiVersion: 'storage.k8s.io/v1',
    kind: 'StorageClass',
    metadata: { name: classNameOf(claim) },
    provisioner: metadata.annotations?.[volumeAnnotations.provisionedBy] ?? 'kubernetes.io/no-provisioner',
    volumeBindingMode: 'WaitForFirstConsumer'
  })
}
