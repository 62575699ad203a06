// Sets up the mounts in a node's root filesystem. It mounts /proc and /dev at boot, and later the volumes of the node's
// pods.

import { basename, dirname } from 'node:path/posix'
import { addDevices } from './device-files.js'
import { FileTree, rootOwner } from './in-memory-filesystem.js'
import { addEntryAtPath, addProcMountFiles, mountAtPath, newDirectory, rootViewOf } from './mount-points.js'
import { Mount } from './mounts.js'

/** Holds the pods' directories, which are discarded when the machine starts. */
const podsDirectory = '/var/lib/kubelet/pods'
const bytesMax = 1 << 20
const encoder = new TextEncoder()

/** The subdirectories of /proc/sys that daemons such as Cilium mount. */
const sysctlDirectories = ['fs', 'kernel', 'net', 'vm']

/** The node's PID 1 has all capabilities. */
const initProcessStatus = 'Pid:\t1\nCapEff:\t000001ffffffffff\n'

export function bootNode(node: Mount): void {
  const { nowMs } = node.tree
  const [proc, dev] = [new FileTree(bytesMax, nowMs), new FileTree(bytesMax, nowMs)]
  mountAtPath(Mount.of({ tree: proc, type: 'proc', source: 'proc' }, { isShared: true }), node, '/proc')
  mountAtPath(Mount.of({ tree: dev, type: 'devtmpfs', source: 'devtmpfs' }, { isShared: true }), node, '/dev')
  mountAtPath(
    Mount.of({ tree: new FileTree(bytesMax, nowMs), type: 'ext4', source: '/dev/kabuki' }, { isShared: true }),
    node,
    podsDirectory
  )
  addDevices(dev, '')
  addEntryAtPath(dev, dev.root, 'shm', newDirectory(dev))
  for (const at of sysctlDirectories) addEntryAtPath(proc, proc.root, `sys/${at}`, newDirectory(proc))
  addProcMountFiles(proc, '', node)
  for (const [path, text] of Object.entries({
    '1/cmdline': 'kubelet\0',
    '1/comm': 'kubelet\n',
    '1/status': initProcessStatus
  })) {
    const file = proc.newFile(rootOwner, 0o444)
    proc.write(file, encoder.encode(text), path)
    addEntryAtPath(proc, proc.root, path, file)
  }
}

export const mountOnNode = (node: Mount, volume: Mount, at: string): void =>
  mountAtPath(Mount.copy(volume.rootLocation, { propagation: 'shared' }), node, at)

/** Unmounts a volume from the node, and removes the directories that become empty. */
export function unmountFromNode(node: Mount, at: string): void {
  const view = rootViewOf(node)
  const mounted = view.locate(at)
  if (mounted?.relativePath === '') mounted.mount.unmount(true)
  for (let path = at; path !== '/' && path !== podsDirectory; path = dirname(path)) {
    const parent = view.locate(dirname(path))
    const current = view.locate(path)
    if (
      parent?.node.kind !== 'directory' ||
      current?.node.kind !== 'directory' ||
      current.relativePath === '' ||
      current.node.entries.size > 0
    )
      return
    parent.mount.tree.remove(parent.node, basename(path))
  }
}
