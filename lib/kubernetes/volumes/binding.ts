// Defines how a PersistentVolumeClaim and a PersistentVolume record their binding (component-helpers/storage/volume).
//
// They are bound once the volume's `claimRef` names the claim and its UID, the claim's `volumeName` names the volume,
// and the claim has the bind-completed annotation. Either side may be written first, and the PersistentVolume
// controller completes the binding.

import { getOwn } from '../../runtime/std/index.js'
import type { PersistentVolume, PersistentVolumeClaim, StorageClass } from '../kinds/index.js'

export const volumeAnnotations = {
  bindCompleted: 'pv.kubernetes.io/bind-completed',
  boundByController: 'pv.kubernetes.io/bound-by-controller',
  provisionedBy: 'pv.kubernetes.io/provisioned-by',
  /** On a claim: the provisioner that should create its volume. */
  provisioner: 'volume.kubernetes.io/storage-provisioner',
  oldProvisioner: 'volume.beta.kubernetes.io/storage-provisioner',
  /** On a claim: the node that the scheduler chose for its first pod. */
  selectedNode: 'volume.kubernetes.io/selected-node'
} as const

/** The directory on a node that holds the local provisioner's volumes. Clusters made by kind use the same path. */
export const localVolumesPath = '/var/local-path-provisioner'

const classAnnotation = 'volume.beta.kubernetes.io/storage-class'
const defaultAnnotations = [
  'storageclass.kubernetes.io/is-default-class',
  'storageclass.beta.kubernetes.io/is-default-class'
]

export const claimKeyOf = ({ metadata }: PersistentVolumeClaim): string => `${metadata.namespace}/${metadata.name}`

/** Returns the name of the StorageClass, or '' if there is none. The beta annotation takes precedence over the spec. */
export const classNameOf = ({ metadata, spec }: PersistentVolumeClaim | PersistentVolume): string =>
  metadata.annotations?.[classAnnotation] ?? spec.storageClassName ?? ''

/** Whether the class delays binding until a pod uses the claim. */
export const isDelayedBinding = (storageClass: StorageClass | undefined): boolean =>
  storageClass?.volumeBindingMode === 'WaitForFirstConsumer'

/**
 * Returns the class for claims that specify none. If several are marked as default, the newest wins, and then the first
 * by name.
 */
export function findDefaultStorageClass(classes: Iterable<StorageClass>): StorageClass | undefined {
  const createdAt = ({ metadata }: StorageClass): string => metadata.creationTimestamp ?? ''
  const defaults = [...classes].filter(({ metadata }) =>
    defaultAnnotations.some(name => getOwn(metadata.annotations, name) === 'true')
  )
  return defaults.sort((a, b) =>
    createdAt(a) === createdAt(b)
      ? (a.metadata.name ?? '') < (b.metadata.name ?? '')
        ? -1
        : 1
      : createdAt(a) < createdAt(b)
        ? 1
        : -1
  )[0]
}

/** Whether the volume is bound or pre-bound to the claim. */
export function isVolumeBoundToClaim(
  { spec: { claimRef } }: PersistentVolume,
  { metadata }: PersistentVolumeClaim
): boolean {
  if (claimRef === undefined || claimRef.name !== metadata.name || claimRef.namespace !== metadata.namespace)
    return false
  return (claimRef.uid ?? '') === '' || claimRef.uid === metadata.uid
}

export const isFullyBound = ({ metadata, spec }: PersistentVolumeClaim): boolean =>
  (spec.volumeName ?? '') !== '' && metadata.annotations?.[volumeAnnotations.bindCompleted] !== undefined
