// Pure functions that resolve a pod's claim to a directory or device on this node. The error messages follow upstream
// (desired_state_of_world_populator.go).

import type { PersistentVolume, PersistentVolumeClaim, Pod, Volume } from '../../kinds/index.js'
import { faultyProvisioner } from '../../names/index.js'
import { quantity, unitValue } from '../../object/index.js'
import { isClaimOwnedBy, isFullyBound, localPath, volumeAnnotations } from '../../volumes/index.js'

export interface ClaimedVolume {
  readonly claim: PersistentVolumeClaim
  readonly volume: PersistentVolume | undefined
  /** The path at which the file system of the volume's block device is mounted. */
  readonly mountedAt?: string
}

/** The fields of a PersistentVolume's spec that are not volume sources. */
const nonSourceFields = new Set([
  ...['accessModes', 'capacity', 'claimRef', 'mountOptions', 'nodeAffinity', 'persistentVolumeReclaimPolicy'],
  ...['storageClassName', 'volumeAttributesClassName', 'volumeMode']
])

/** `isUnprocessable` marks an error that is detected while the claim is processed, before any mount is attempted. */
type ClaimError = { readonly error: string; readonly isUnprocessable?: true }

export interface ClaimLocation {
  readonly path: string
  readonly capacityBytes: number
  /** Whether the volume is a block device instead of a directory. */
  readonly isBlock: boolean
  /** True for a local volume, to which the pod's `fsGroup` applies as in upstream. It does not apply to a hostPath. */
  readonly isLocal: boolean
  readonly isFaulty?: boolean
}

/**
 * Returns the location of a hostPath or local volume on the node. Any other kind of volume, including CSI, yields an
 * error.
 */
export function resolveClaimLocation(
  pod: Pod,
  volume: Volume,
  name: string,
  found: ClaimedVolume | undefined
): ClaimLocation | ClaimError {
  const claimed = resolveBoundVolume(pod, volume, name, found)
  if ('error' in claimed) return claimed
  const { spec } = claimed
  const path = spec.hostPath?.path ?? found?.mountedAt ?? localPath(claimed)
  const isBlock = spec.volumeMode === 'Block'
  if (isBlock && spec.hostPath !== undefined)
    return { error: 'failed to find BlockVolumeMapper plugin: a hostPath is a directory' }
  if (path !== undefined)
    return {
      path,
      isLocal: spec.hostPath === undefined,
      capacityBytes: unitValue(quantity(spec.capacity?.storage ?? '0')),
      isFaulty: claimed.metadata.annotations?.[volumeAnnotations.provisionedBy] === faultyProvisioner,
      isBlock
    }
  const kind = Object.keys(spec).find(field => !nonSourceFields.has(field))
  return { error: `volumes of kind ${kind} are not supported by this node's runtime` }
}

/**
 * Returns an error message if a container lists a block volume in `volumeMounts`, or a file system volume in
 * `volumeDevices`.
 */
function validateVolumeMode(
  { spec }: Pod,
  { name }: Volume,
  { spec: { volumeMode = 'Filesystem' } }: PersistentVolume
): string | undefined {
  const field = volumeMode === 'Block' ? 'volumeMounts' : 'volumeDevices'
  const isMismatched = [...(spec.initContainers ?? []), ...spec.containers].some(container =>
    container[field]?.some(usage => usage.name === name)
  )
  return isMismatched ? `volume ${name} has volumeMode ${volumeMode}, but is specified in ${field}` : undefined
}

/** Returns the PersistentVolume that the claim is bound to, or an error if the pod cannot use it. */
export function resolveBoundVolume(
  pod: Pod,
  podVolume: Volume,
  name: string,
  found: ClaimedVolume | undefined
): PersistentVolume | ClaimError {
  const failed = (cause: string): ClaimError => ({
    error: `error processing PVC ${pod.metadata.namespace}/${name}: ${cause}`,
    isUnprocessable: true
  })
  if (found === undefined) return failed('failed to fetch PVC from API server')
  const { claim, volume } = found
  if (podVolume.ephemeral !== undefined && !isClaimOwnedBy(claim, pod)) return failed('the pod does not own it')
  if (claim.metadata.deletionTimestamp !== undefined) return failed('PVC is being deleted')
  if (!isFullyBound(claim)) return failed('PVC is not bound')
  if (volume === undefined) return failed(`failed to fetch PV ${JSON.stringify(claim.spec.volumeName)} from API server`)
  const error = validateVolumeMode(pod, podVolume, volume)
  return error === undefined ? volume : { error, isUnprocessable: true }
}
