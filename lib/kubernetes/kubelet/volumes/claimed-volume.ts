// ClaimedVolume: the directory or device of this node that a claim of a pod leads to. Pure; the reasons are upstream's (desired_state_of_world_populator.go).

import type { PersistentVolume, PersistentVolumeClaim, Pod, Volume } from '../../kinds/index.js'
import { quantity, unitValue } from '../../object/index.js'
import { isClaimedBy, isFullyBound } from '../../volumes/index.js'

export interface ClaimedVolume {
  readonly claim: PersistentVolumeClaim
  readonly volume: PersistentVolume | undefined
  /** Where the filesystem of its device is mounted. */
  readonly mountedAt?: string
}

/** What a volume's spec says beside its source. */
const common = new Set([
  ...['accessModes', 'capacity', 'claimRef', 'mountOptions', 'nodeAffinity', 'persistentVolumeReclaimPolicy'],
  ...['storageClassName', 'volumeAttributesClassName', 'volumeMode']
])

/** `isUnfit`: the pod cannot have what it claims, before anything is mounted. */
type Fault = { readonly fault: string; readonly isUnfit?: true }

export interface ClaimedPlace {
  readonly path: string
  readonly capacityBytes: number
  /** Otherwise it is a directory. */
  readonly isBlock: boolean
  /** Its files are given to the pod's group, as upstream's plugin does it; those of a hostPath are not. */
  readonly isLocal: boolean
}

/** Where on the node it is; volumes that drivers have are nowhere. */
export function claimedPlace(pod: Pod, volume: Volume, name: string, found: ClaimedVolume | undefined): ClaimedPlace | Fault {
  const claimed = claimedVolume(pod, volume, name, found)
  if ('fault' in claimed) return claimed
  const { spec } = claimed
  const path = spec.hostPath?.path ?? found?.mountedAt ?? localPath(claimed)
  const isBlock = spec.volumeMode === 'Block'
  if (isBlock && spec.hostPath !== undefined) return { fault: 'failed to find BlockVolumeMapper plugin: a hostPath is a directory' }
  if (path !== undefined)
    return {
      path,
      isLocal: spec.hostPath === undefined,
      capacityBytes: unitValue(quantity(spec.capacity?.storage ?? '0')),
      isBlock
    }
  const kind = Object.keys(spec).find(field => !common.has(field))
  return { fault: `volumes of kind ${kind} are not supported by this node's runtime` }
}

export const localPath = ({ spec }: PersistentVolume): string | undefined => (spec.local as { readonly path?: string } | undefined)?.path

/** Containers mount directories and are given devices: why the volume is not what they take it for. */
function modeFault({ spec }: Pod, { name }: Volume, { spec: { volumeMode = 'Filesystem' } }: PersistentVolume): string | undefined {
  const field = volumeMode === 'Block' ? 'volumeMounts' : 'volumeDevices'
  const isWrong = [...(spec.initContainers ?? []), ...spec.containers].some(container => container[field]?.some(one => one.name === name))
  return isWrong ? `volume ${name} has volumeMode ${volumeMode}, but is specified in ${field}` : undefined
}

/** What the claim is bound to, if the pod may have it. */
export function claimedVolume(pod: Pod, its: Volume, name: string, found: ClaimedVolume | undefined): PersistentVolume | Fault {
  const failed = (why: string): Fault => ({ fault: `error processing PVC ${pod.metadata.namespace}/${name}: ${why}`, isUnfit: true })
  if (found === undefined) return failed('failed to fetch PVC from API server')
  const { claim, volume } = found
  if (its.ephemeral !== undefined && !isClaimedBy(claim, pod)) return failed('the pod does not own it')
  if (claim.metadata.deletionTimestamp !== undefined) return failed('PVC is being deleted')
  if (!isFullyBound(claim)) return failed('PVC is not bound')
  if (volume === undefined) return failed(`failed to fetch PV ${JSON.stringify(claim.spec.volumeName)} from API server`)
  const fault = modeFault(pod, its, volume)
  return fault === undefined ? volume : { fault, isUnfit: true }
}
