// Builds warning events for hostPath and local volumes that probably do not behave as the pod's author expects.

import * as fs from 'node:fs'
import * as path from 'node:path'
import type { RuntimeEvent, VolumeFiles } from '../../../kubernetes/kubelet/index.js'
import { isWithin } from '../../../runtime/std/index.js'

/** `--mount` rejects these paths, so it is not suggested for them. */
const unmountable = /^\/(proc|sys|dev(?!\/shm\/)|)(\/|$)/

export async function hostPathEvents({
  of,
  at: requestedPath = '/',
  group,
  hostMounts = []
}: VolumeFiles): Promise<readonly RuntimeEvent[]> {
  const nodePath = path.resolve('/', requestedPath)
  const mount = hostMounts.find(({ node }) => isWithin(nodePath, node) || isWithin(node, nodePath))
  if (mount !== undefined) {
    const message = `Volume "${of}": fsGroup does not change the files in ${mount.node}, which come from --mount. Set their modes on the host`
    return group === undefined ? [] : [{ type: 'Warning', reason: 'FsGroupNotApplied', message }]
  }
  const stats = unmountable.test(nodePath) ? undefined : await fs.promises.stat(nodePath).catch(() => undefined)
  if (stats === undefined) return []
  const directory = stats.isDirectory() ? nodePath : path.dirname(nodePath)
  const message = `Volume "${of}" uses the node's own ${nodePath}, not the host's. To share the host's, start kabuki with --mount ${directory}:${directory}`
  return [{ type: 'Warning', reason: 'HostPathNotMounted', message }]
}
