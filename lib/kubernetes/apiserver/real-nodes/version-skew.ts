// Checks upstream's version skew policy. A kubelet must not be newer than the API server, or more than three minor
// versions older.

import { type Gates, minorOf, versionOf } from '../../feature-gates/index.js'

const minorSkewMax = 3

/** Returns an error message, or undefined if the version is supported or cannot be parsed. */
export function checkKubeletVersionSkew(kubeletVersion: string, gates: Gates): string | undefined {
  const [, major, minor] = /^v?(\d+)\.(\d+)\b/.exec(kubeletVersion) ?? []
  const newest = minorOf(versionOf(gates))
  if (major === undefined || (major === '1' && Number(minor) <= newest && Number(minor) >= newest - minorSkewMax))
    return undefined
  return `kubelet ${kubeletVersion} is not supported by this cluster: install a version from 1.${newest - minorSkewMax} to 1.${newest}`
}
