// Finds the PersistentVolumeClaims that a pod uses. An `ephemeral` volume has its own claim, which is named after the
// pod and the volume.

import type { PersistentVolumeClaim, Pod, Volume } from '../kinds/index.js'
import { controllerOf } from '../object/index.js'

export function claimNameOf({ metadata }: Pod, { name, persistentVolumeClaim, ephemeral }: Volume): string | undefined {
  return persistentVolumeClaim?.claimName ?? (ephemeral === undefined ? undefined : `${metadata.name}-${name}`)
}

export const claimNamesOf = (pod: Pod): readonly string[] =>
  (pod.spec.volumes ?? []).flatMap(volume => {
    const name = claimNameOf(pod, volume)
    return name === undefined ? [] : [name]
  })

/** Whether the claim was created for this pod, and not for another pod with the same name. */
export const isClaimOwnedBy = (claim: PersistentVolumeClaim, { metadata }: Pod): boolean =>
  controllerOf(claim)?.uid === metadata.uid
