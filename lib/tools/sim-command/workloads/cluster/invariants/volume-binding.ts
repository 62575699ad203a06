// Checks that a volume is bound to one claim, and a claim to one volume, for as long as both exist.

import type { PersistentVolume, PersistentVolumeClaim } from '../../../../../kubernetes/kinds/index.js'
import type { RunViolation } from '../../run-options-and-result.js'
import type { InvariantCheck } from './invariant-check.js'

export const volumeBindingGuarantee = 'a claim is bound to one volume, and a volume to one claim'

export const checkVolumeBindings: InvariantCheck = history => {
  const violations: RunViolation[] = []
  const report = (excerpt: string): unknown => violations.push({ guarantee: volumeBindingGuarantee, excerpt })
  const volumeByClaim = new Map<string, string>() // Maps a claim's uid to the name of its volume.
  const claimByVolume = new Map<string, string>() // Maps a volume's name to the key of the claim that uses it.
  for (const { key, revision, state: claim } of history.objects<PersistentVolumeClaim>('persistentvolumeclaims')) {
    const { volumeName = '' } = claim?.spec ?? {}
    for (const [volume, other] of claimByVolume)
      if (other === key && volume !== volumeName) claimByVolume.delete(volume)
    if (claim === undefined || volumeName === '') continue
    const { uid = '' } = claim.metadata
    const before = volumeByClaim.get(uid) ?? volumeName
    if (before !== volumeName) report(`${key} at ${revision}: ${before}, then ${volumeName}`)
    volumeByClaim.set(uid, volumeName)
    const other = claimByVolume.get(volumeName) ?? key
    if (other !== key) report(`${volumeName} at ${revision}: used by ${other} and by ${key}`)
    claimByVolume.set(volumeName, key)
  }
  const boundClaimUids = new Map<string, string>() // Maps a volume's uid to the uid of the claim that it was bound to.
  for (const { key, revision, state: volume } of history.objects<PersistentVolume>('persistentvolumes')) {
    if (volume?.status?.phase !== 'Bound') continue
    const claim = volume.spec.claimRef?.uid ?? ''
    const { uid = '' } = volume.metadata
    const before = boundClaimUids.get(uid) ?? claim
    if (before !== claim) report(`${key} at ${revision}: bound to ${before}, then to ${claim}`)
    boundClaimUids.set(uid, claim)
  }
  return violations
}
