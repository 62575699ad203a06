// Computes the volume and attachment names that the attach/detach controller, kubelets and CSI drivers must agree on
// (pkg/volume/csi).

import { sha256 } from '../../runtime/std/index.js'
import type { CSIDriver, PersistentVolume } from '../kinds/index.js'

/** Returns `csi-` followed by the SHA-256 hash of the strings. */
export function hashedCsiName(...texts: readonly string[]): string {
  return `csi-${hexHash(...texts)}`
}

export const hexHash = (...texts: readonly string[]): string => sha256(texts.join('')).toHex()

export const attachmentName = ({ spec: { csi } }: PersistentVolume, node: string): string =>
  hashedCsiName(csi?.volumeHandle ?? '', csi?.driver ?? '', node)

/** Returns the name that identifies the volume in a Node's status. */
export const uniqueVolumeName = (driver: string, handle: string): string => `kubernetes.io/csi/${driver}^${handle}`

/** Guesses from its name whether a driver serves file shares, which many nodes can use without attaching them. */
export const isFileShareDriver = (name: string): boolean => /nfs|efs|file|cephfs|smb|gluster|fuse/.test(name)

/** A driver without a CSIDriver object requires attachment by default. */
export const requiresAttach = (driver: CSIDriver | undefined): boolean => driver?.spec.attachRequired !== false
