// Checks that a volume is bound to one claim, and a claim to one volume, for as long as both exist.

import type { PersistentVolume, PersistentVolumeClaim } from '../../../kubernetes/kinds/index.js'
import type { RunViolation } from '../../run.js'
import type { Keeping } from './promise.js'

export const boundToOne = 'a claim is bound to one volume, and a volume to one claim'

export const keepClaims: Keeping = history => {
  const violations: RunViolation[] = []
  const say = (excerpt: string): unknown => violations.push({ guarantee: boundToOne, excerpt })
  const volumeOf = new Map<string, string>() // Maps a claim's uid to the name of its volume.
  const claimOf = new Map<string, string>() // Maps a volume's name to the key of the claim that uses it.
  for (const { key, revision, state: claim } of history.objects<PersistentVolumeClaim>('persistentvolumeclaims')) {
    const { volumeName = '' } = claim?.spec ?? {}
    for (const [volume, other] of claimOf) if (other === key && volume !== volumeName) claimOf.delete(volume)
    if (claim === undefined || volumeName === '') continue
    const { uid = '' } = claim.metadata
    const before = volumeOf.get(uid) ?? volumeName
    if (before !== volumeName) say(`${key} at ${revision}: ${before}, then ${volumeName}`)
    volumeOf.set(uid, volumeName)
    const other = claimOf.get(volumeName) ?? key
    if (other !== key) say(`${volumeName} at ${revision}: used by ${other} and by ${key}`)
    claimOf.set(volumeName, key)
  }
  const holder = new Map<string, string>() // Maps a volume's uid to the uid of the claim that it was bound to.
  for (const { key, revision, state: volume } of history.objects<PersistentVolume>('persistentvolumes')) {
    if (volume?.status?.phase !== 'Bound') continue
    const claim = volume.spec.claimRef?.uid ?? ''
    const { uid = '' } = volume.metadata
    const before = holder.get(uid) ?? claim
    if (before !== claim) say(`${key} at ${revision}: bound to ${before}, then to ${claim}`)
    holder.set(uid, claim)
  }
  return violations
}
