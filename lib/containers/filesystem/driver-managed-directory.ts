// Presents a host directory that another program manages, such as a volume that a driver has published.
//
// Owners and modes that containers set are stored in memory for all containers of the thread, because writing them to
// disk requires root. A cluster with real containers is root in its user namespace, so its claims and hostPath volumes
// use `SharedTree`, which stores the real owners on disk.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { fileKeyOf } from '../../runtime/platform/index.js'
import { ignoreErrors, PathHandle, setAccess } from '../directories/index.js'
import { HostTree, type TreeChange } from './host-directory-tree.js'
import { attributesOf, type HostInode, type InodeFinder, newInode, type SharedInode } from './host-inodes.js'
import { FileError } from './in-memory-filesystem.js'

const addedBytesMax = 100 * 2 ** 30 // The volume's driver is responsible for enforcing its real size.
const inodesMax = 65_536

/** The attributes that containers have set, keyed by device and inode number. */
const attributeOverrides = new Map<string, SharedInode>()

const findInode: InodeFinder = (stats, cached) => {
  const override = attributeOverrides.get(fileKeyOf(stats))
  if (override !== undefined) return override
  return cached === undefined
    ? newInode(attributesOf(stats))
    : { id: cached.id, attributes: { ...cached.attributes, ...attributesOf(stats) } }
}

class ExternalTree extends HostTree {
  protected record(_change: TreeChange, apply: () => void): void {
    apply()
  }

  protected storeAttributes({ stats, inode }: HostInode): void {
    if (stats === undefined) return
    attributeOverrides.delete(fileKeyOf(stats))
    attributeOverrides.set(fileKeyOf(stats), inode)
    if (attributeOverrides.size > inodesMax) attributeOverrides.delete(attributeOverrides.keys().next().value as string)
  }

  protected onUnlinked(stats: fs.Stats): void {
    if (!stats.isFile() || stats.nlink === 1) attributeOverrides.delete(fileKeyOf(stats))
  }
}

const findSharedInode: InodeFinder = (stats, cached) => {
  const attributes = { mode: stats.mode & 0o7777, uid: stats.uid, gid: stats.gid }
  return (
    attributeOverrides.get(fileKeyOf(stats)) ??
    (cached === undefined ? newInode(attributes) : { id: cached.id, attributes })
  )
}

class SharedTree extends ExternalTree {
  /**
   * Writes the attributes to disk. They stay in memory if the file is a device or a pipe, or if its owner is not mapped
   * in the user namespace.
   */
  protected override storeAttributes(node: HostInode): void {
    const { uid, gid, mode, special } = node.inode.attributes
    using handle = PathHandle.openNoFollow(node.path)
    if (handle === undefined) return
    const isOwned = ignoreErrors(['EINVAL'], () => fs.lchownSync(node.path, uid, gid))
    setAccess(handle, { mode: isOwned ? mode : mode & 0o1777 })
    if (isOwned && special === undefined) attributeOverrides.delete(fileKeyOf(handle.stats))
    else super.storeAttributes(node)
  }
}

/** Opens the directory of a claim, or of a node's hostPath volumes, that real containers also mount. */
export function openSharedTree(directory: string, nowMs: () => number): HostTree {
  const tree = new SharedTree(directory, addedBytesMax, nowMs, findSharedInode)
  tree.root.isSharedWithRealContainers = true
  return tree
}

/**
 * Opens an externally managed path. It is either a directory, or a file (or a symlink to one) that a driver publishes
 * as a block device.
 */
export function openExternalTree(hostPath: string, nowMs: () => number): HostTree {
  const realPath = fs.realpathSync(hostPath)
  if (fs.statSync(realPath).isDirectory()) return new ExternalTree(realPath, addedBytesMax, nowMs, findInode)
  const tree = new ExternalTree(path.dirname(realPath), addedBytesMax, nowMs, findInode)
  tree.only = path.basename(realPath)
  const file = tree.root.entries.get(tree.only)
  if (file?.kind !== 'file') throw new FileError('EINVAL', hostPath)
  file.inode.attributes = { ...file.inode.attributes, special: 'block device' }
  return tree
}
