// Chooses a volume for a claim, like upstream's `FindMatchingVolume`. A volume that is pre-bound to the claim wins.
// Otherwise the suitable volume with the fewest access modes wins, and then the smallest.

import type { PersistentVolume, PersistentVolumeClaim } from '../kinds/index.js'
import { compareQuantities, matchesLabels, type Quantity, quantity, selectorOf } from '../object/index.js'
import { classNameOf, isVolumeBoundToClaim } from './binding.js'

export interface VolumeSearch {
  readonly claim: PersistentVolumeClaim
  readonly volumes: Iterable<PersistentVolume>
  /** Whether a volume can be used on the candidate node. By default, every volume can. */
  readonly fits?: (volume: PersistentVolume) => boolean
  /** The names of volumes that are already reserved for other claims. */
  readonly taken?: ReadonlySet<string>
  /** If set, only a volume that is pre-bound to the claim can match. */
  readonly onlyPrebound?: boolean
}

const sizeOf = (list: Readonly<Record<string, string>> | undefined): Quantity => quantity(list?.storage ?? '0')
const modeOf = ({ spec }: PersistentVolume | PersistentVolumeClaim): string => spec.volumeMode ?? 'Filesystem'
const attributesOf = ({ spec }: PersistentVolume | PersistentVolumeClaim): string =>
  spec.volumeAttributesClassName ?? ''

const hasAccessModes = ({ spec }: PersistentVolume, claim: PersistentVolumeClaim): boolean =>
  (claim.spec.accessModes ?? []).every(mode => spec.accessModes?.includes(mode))

/** Returns undefined if no volume is suitable. */
export function findMatchingVolume({
  claim,
  volumes,
  fits = () => true,
  taken,
  onlyPrebound = false
}: VolumeSearch): PersistentVolume | undefined {
  const requestedSize = sizeOf(claim.spec.resources?.requests)
  const selector = claim.spec.selector === undefined ? undefined : selectorOf(claim.spec.selector)
  let best: PersistentVolume | undefined
  for (const volume of volumes) {
    const { metadata, spec, status } = volume
    const isPrebound = isVolumeBoundToClaim(volume, claim)
    if (taken?.has(metadata.name ?? '') === true || (spec.claimRef !== undefined && !isPrebound)) continue
    if (compareQuantities(sizeOf(spec.capacity), requestedSize) < 0) continue
    if (modeOf(volume) !== modeOf(claim) || attributesOf(volume) !== attributesOf(claim)) continue
    if (metadata.deletionTimestamp !== undefined) continue
    if (isPrebound) return fits(volume) ? volume : undefined
    if (
      onlyPrebound ||
      status?.phase !== 'Available' ||
      classNameOf(volume) !== classNameOf(claim) ||
      !hasAccessModes(volume, claim)
    )
      continue
    if (selector !== undefined && !matchesLabels(selector, metadata.labels)) continue
    if (best !== undefined && !isBetter(volume, best)) continue
    if (fits(volume)) best = volume
  }
  return best
}

/** Prefers the volume with fewer access modes, and then the smaller one. */
function isBetter({ spec }: PersistentVolume, { spec: best }: PersistentVolume): boolean {
  const modes = (spec.accessModes?.length ?? 0) - (best.accessModes?.length ?? 0)
  return modes === 0 ? compareQuantities(sizeOf(spec.capacity), sizeOf(best.capacity)) < 0 : modes < 0
}

/**
 * Returns the reason why the claim cannot bind to the volume that it names, or undefined if it can (upstream's
 * `checkVolumeSatisfyClaim`).
 */
export function checkVolumeSatisfiesClaim(volume: PersistentVolume, claim: PersistentVolumeClaim): string | undefined {
  if (volume.metadata.deletionTimestamp !== undefined)
    return `the volume is marked for deletion ${JSON.stringify(volume.metadata.name)}`
  if (compareQuantities(sizeOf(volume.spec.capacity), sizeOf(claim.spec.resources?.requests)) < 0)
    return 'requested PV is too small'
  if (classNameOf(volume) !== classNameOf(claim)) return 'storageClassName does not match'
  if (attributesOf(volume) !== attributesOf(claim)) return 'volumeAttributesClassName does not match'
  if (modeOf(volume) !== modeOf(claim)) return 'incompatible volumeMode'
  return hasAccessModes(volume, claim) ? undefined : 'incompatible accessMode'
}
