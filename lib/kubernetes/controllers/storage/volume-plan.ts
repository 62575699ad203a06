// Decides the next step for one PersistentVolume. This is a pure version of upstream's `syncVolume` and `reclaimVolume`
// (pkg/controller/volume/persistentvolume).

import type { PersistentVolume, PersistentVolumeClaim } from '../../kinds/index.js'
import { volumeAnnotations } from '../../volumes/index.js'

export type VolumePlan =
  | { readonly step: 'phase'; readonly phase: 'Available' | 'Bound' | 'Released' }
  | { readonly step: 'fail'; readonly reason: string; readonly message: string }
  | { readonly step: 'delete' }
  | { readonly step: 'unbind' }
  | { readonly step: 'claim' } // Requeues the claim that the volume is bound to.
  | { readonly step: 'none' }

const noAction: VolumePlan = { step: 'none' }
// Only host directories that match this pattern may be deleted (pkg/volume/hostpath).
const deletableHostPath = /^\/tmp\/.+/

/** `claim` is the claim that the volume's `claimRef` names, if it exists. */
export function planVolume(volume: PersistentVolume, claim: PersistentVolumeClaim | undefined): VolumePlan {
  const { metadata, spec } = volume
  const { claimRef } = spec
  if ((claimRef?.uid ?? '') === '') return ensurePhase(volume, 'Available')
  if (claim === undefined || claim.metadata.uid !== claimRef?.uid) return planReleased(volume)
  if ((claim.spec.volumeName ?? '') === '') return { step: 'claim' }
  if (claim.spec.volumeName === metadata.name) return ensurePhase(volume, 'Bound')
  const isProvisioned = metadata.annotations?.[volumeAnnotations.provisionedBy] !== undefined
  return isProvisioned && spec.persistentVolumeReclaimPolicy === 'Delete' ? planReleased(volume) : { step: 'unbind' }
}

function ensurePhase({ status }: PersistentVolume, desired: 'Available' | 'Bound'): VolumePlan {
  return status?.phase === desired ? noAction : { step: 'phase', phase: desired }
}

/**
 * Plans for a volume whose claim has been deleted or is bound to another volume. A dynamically provisioned volume is
 * left for its provisioner to delete.
 */
function planReleased({ metadata, spec, status }: PersistentVolume): VolumePlan {
  if (status?.phase !== 'Released' && status?.phase !== 'Failed') return { step: 'phase', phase: 'Released' }
  const policy = spec.persistentVolumeReclaimPolicy
  if (
    status.phase === 'Failed' ||
    policy === 'Retain' ||
    metadata.annotations?.[volumeAnnotations.provisionedBy] !== undefined
  )
    return noAction
  if (policy === 'Recycle') {
    return { step: 'fail', reason: 'VolumeFailedRecycle', message: 'No recycler plugin found for the volume!' }
  }
  const failed = (message: string): VolumePlan => ({ step: 'fail', reason: 'VolumeFailedDelete', message })
  const path = spec.hostPath?.path
  if (path === undefined)
    return failed(
      `error getting deleter volume plugin for volume "${metadata.name}": no deletable volume plugin matched`
    )
  return deletableHostPath.test(path)
    ? { step: 'delete' }
    : failed(`host_path deleter only supports /tmp/.+ but received provided ${path}`)
}
