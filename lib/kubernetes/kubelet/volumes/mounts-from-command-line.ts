// Adds the directories of `--mount` to a pod's hostPath and local volumes. Only real containers can use them.

import { isWithin } from '../../../runtime/std/index.js'
import type { HostMount, RuntimeCapabilities } from '../container-runtime-interface.js'
import type { VolumesResult } from './volume-files.js'

export function withHostMounts(
  result: VolumesResult,
  hostMounts: readonly HostMount[] | undefined,
  runtime: RuntimeCapabilities
): VolumesResult {
  if (!result.ok || hostMounts === undefined) return result
  if (runtime.namespaces)
    return {
      ok: true,
      volumes: result.volumes.map(volume => (volume.isNode === true ? { ...volume, hostMounts } : volume))
    }
  for (const { at: path = '/', of: volumeName = '' } of result.volumes.filter(({ isNode }) => isNode === true)) {
    const mount = hostMounts.find(({ node }) => isWithin(path, node) || isWithin(node, path))
    if (mount === undefined) continue
    const message = `${mount.node} comes from --mount, which stand-ins, modules and host programs cannot use: run this pod with real images`
    return { ok: false, volume: volumeName, message }
  }
  return result
}
