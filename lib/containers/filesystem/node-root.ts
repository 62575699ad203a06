// Sets up the mounts in a node's root filesystem. It mounts /proc and /dev at boot, and later the volumes of the node's pods.

import { basename, dirname } from 'node:path/posix'
import { addDevices } from './device-files.js'
import { FileTree, root } from './file-tree.js'
import { enterAt, mountedAt, newDirectory, tellMounts, viewOf } from './mount-points.js'
import { Mount } from './mounts.js'

/** Holds the pods' directories, which are discarded when the machine starts. */
const pods = '/var/lib/kubelet/pods'
const bytesMax = 1 << 20
const encoder = new TextEncoder()

/** The subdirectories of /proc/sys that daemons such as Cilium mount. */
const parameters = ['fs', 'kernel', 'net', 'vm']

/** The node's PID 1 has all capabilities. */
const firstStatus = 'Pid:\t1\nCapEff:\t000001ffffffffff\n'

export function bootNode(node: Mount): void {
  const { nowMs } = node.tree
  const [proc, dev] = [new FileTree(bytesMax, nowMs), new FileTree(bytesMax, nowMs)]
  mountedAt(Mount.of({ tree: proc, type: 'proc', source: 'proc' }, { isShared: true }), node, '/proc')
  mountedAt(Mount.of({ tree: dev, type: 'devtmpfs', source: 'devtmpfs' }, { isShared: true }), node, '/dev')
  mountedAt(Mount.of({ tree: new FileTree(bytesMax, nowMs), type: 'ext4', source: '/dev/kabuki' }, { isShared: true }), node, pods)
  addDevices(dev, '')
  enterAt(dev, dev.root, 'shm', newDirectory(dev))
  for (const at of parameters) enterAt(proc, proc.root, `sys/${at}`, newDirectory(proc))
  tellMounts(proc, '', node)
  for (const [path, text] of Object.entries({ '1/cmdline': 'kubelet\0', '1/comm': 'kubelet\n', '1/status': firstStatus })) {
    const file = proc.newFile(root, 0o444)
    proc.write(file, encoder.encode(text), path)
    enterAt(proc, proc.root, path, file)
  }
}

export const showOnNode = (node: Mount, volume: Mount, at: string): void =>
  mountedAt(Mount.copy(volume.spot, { propagation: 'shared' }), node, at)

/** Unmounts a volume from the node, and removes the directories that become empty. */
export function hideOnNode(node: Mount, at: string): void {
  const view = viewOf(node)
  const shown = view.spotOf(at)
  if (shown?.inner === '') shown.mount.unmount(true)
  for (let path = at; path !== '/' && path !== pods; path = dirname(path)) {
    const above = view.spotOf(dirname(path))
    const own = view.spotOf(path)
    if (above?.node.kind !== 'directory' || own?.node.kind !== 'directory' || own.inner === '' || own.node.entries.size > 0) return
    above.mount.tree.remove(above.node, basename(path))
  }
}
