// Binding: what a claim and a volume say of each other (component-helpers/storage/volume).
//
// They are bound once the volume's `claimRef` names the claim with its uid, the claim's `volumeName` names the volume, and the claim is
// annotated as completed. Whoever writes first, the binder completes.

import { getOwn } from '../../runtime/std/index.js'
import type { PersistentVolume, PersistentVolumeClaim, StorageClass } from '../kinds/index.js'

export const annotations = {
  bindCompleted: 'pv.kubernetes.io/bind-completed',
  boundByController: 'pv.kubernetes.io/bound-by-controller',
  provisionedBy: 'pv.kubernetes.io/provisioned-by',
  /** On a claim: the provisioner that should create its volume. */
  provisioner: 'volume.kubernetes.io/storage-provisioner',
  oldProvisioner: 'volume.beta.kubernetes.io/storage-provisioner',
  /** On a claim: the node that the scheduler chose for its first pod. */
  selectedNode: 'volume.kubernetes.io/selected-node'
} as const

/** Where directories of the local provisioner are on a node, as kind has it. */
export const localVolumesPath = '/var/local-path-provisioner'

const classAnnotation = 'volume.beta.kubernetes.io/storage-class'
const defaultAnnotations = ['storageclass.kubernetes.io/is-default-class', 'storageclass.beta.kubernetes.io/is-default-class']

export const keyOf = ({ metadata }: PersistentVolumeClaim): string => `${metadata.namespace}/${metadata.name}`

/** '': none. The old annotation wins. */
export const classNameOf = ({ metadata, spec }: PersistentVolumeClaim | PersistentVolume): string =>
  metadata.annotations?.[classAnnotation] ?? spec.storageClassName ?? ''

/** Its volume is not to be chosen before a pod needs it. */
export const isDelayed = (storage: StorageClass | undefined): boolean => storage?.volumeBindingMode === 'WaitForFirstConsumer'

/** The class of claims that name none: of several the newest, then the first by name. */
export function markedDefault(classes: Iterable<StorageClass>): StorageClass | undefined {
  const made = ({ metadata }: StorageClass): string => metadata.creationTimestamp ?? ''
  const marked = [...classes].filter(({ metadata }) => defaultAnnotations.some(name => getOwn(metadata.annotations, name) === 'true'))
  return marked.sort((a, b) =>
    made(a) === made(b) ? ((a.metadata.name ?? '') < (b.metadata.name ?? '') ? -1 : 1) : made(a) < made(b) ? 1 : -1
  )[0]
}

/** The volume is bound to that claim, or kept for it. */
export function isFor({ spec: { claimRef } }: PersistentVolume, { metadata }: PersistentVolumeClaim): boolean {
  if (claimRef === undefined || claimRef.name !== metadata.name || claimRef.namespace !== metadata.namespace) return false
  return (claimRef.uid ?? '') === '' || claimRef.uid === metadata.uid
}

export const isFullyBound = ({ metadata, spec }: PersistentVolumeClaim): boolean =>
  (spec.volumeName ?? '') !== '' && metadata.annotations?.[annotations.bindCompleted] !== undefined
