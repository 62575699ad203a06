// Attaching: what the controller that attaches volumes, kubelets and drivers must call the same (pkg/volume/csi).

import { hexOf, sha256 } from '../../runtime/std/index.js'
import type { CSIDriver, PersistentVolume } from '../kinds/index.js'

/** `csi-…`: what a hash of these texts is called. */
export function hashName(...texts: readonly string[]): string {
  return `csi-${hexHash(...texts)}`
}

export const hexHash = (...texts: readonly string[]): string => hexOf(sha256(texts.join('')))

export const attachmentName = ({ spec: { csi } }: PersistentVolume, node: string): string =>
  hashName(csi?.volumeHandle ?? '', csi?.driver ?? '', node)

/** As a Node's status has it. */
export const uniqueVolumeName = (driver: string, handle: string): string => `kubernetes.io/csi/${driver}^${handle}`

/** Drivers without a CSIDriver attach. */
export const isAttached = (driver: CSIDriver | undefined): boolean => driver?.spec.attachRequired !== false
