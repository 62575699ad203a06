// Presents a host directory that another program manages, such as a volume that a driver has published.
//
// Owners and modes that containers set are stored in memory for all containers of the thread, because writing them to
// disk requires root. A cluster with real containers is root in its user namespace, so its claims and hostPath volumes
// use `SharedTree`, which stores the real owners on disk.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { Handle, setAccess, unless } from '../directories/index.js'
import { FileFault } from './file-tree.js'
import { attributesOf, type HostInode, type InodeFinder, newInode, type SharedInode } from './host-nodes.js'
import { type Change, HostTree } from './host-tree.js'

const addedBytesMax = 100 * 2 ** 30 // The volume's driver is responsible for enforcing its real size.
const inodesMax = 65_536

/** The attributes that containers have set, keyed by device and inode number. */
const given = new Map<string, SharedInode>()

const keyOf = ({ dev, ino }: fs.Stats): string => `${dev}:${ino}`

const find: InodeFinder = (stats, known) => {
  const said = given.get(keyOf(stats))
  if (said !== undefined) return said
  return known === undefined ? newInode(attributesOf(stats)) : { id: known.id, attributes: { ...known.attributes, ...attributesOf(stats) } }
}

class LentTree extends HostTree {
  protected record(_change: Change, act: () => void): void {
    act()
  }

  protected keep({ stats, inode }: HostInode): void {
    if (stats === undefined) return
    given.delete(keyOf(stats))
    given.set(keyOf(stats), inode)
    if (given.size > inodesMax) given.delete(given.keys().next().value as string)
  }

  protected removed(stats: fs.Stats): void {
    if (!stats.isFile() || stats.nlink === 1) given.delete(keyOf(stats))
  }
}

const findShared: InodeFinder = (stats, known) => {
  const attributes = { mode: stats.mode & 0o7777, uid: stats.uid, gid: stats.gid }
  return given.get(keyOf(stats)) ?? (known === undefined ? newInode(attributes) : { id: known.id, attributes })
}

class SharedTree extends LentTree {
  /**
   * Writes the attributes to disk. They stay in memory if the file is a device or a pipe, or if its owner is not mapped
   * in the user namespace.
   */
  protected override keep(node: HostInode): void {
    const { uid, gid, mode, special } = node.inode.attributes
    const handle = Handle.at(node.path)
    if (handle === undefined) return
    try {
      const isOwned = unless(['EINVAL'], () => fs.lchownSync(node.path, uid, gid))
      setAccess(handle, { mode: isOwned ? mode : mode & 0o1777 })
      if (isOwned && special === undefined) given.delete(keyOf(handle.stats))
      else super.keep(node)
    } finally {
      handle.close()
    }
  }
}

/** Opens the directory of a claim, or of a node's hostPath volumes, that real containers also mount. */
export function sharedTreeOf(directory: string, nowMs: () => number): HostTree {
  const tree = new SharedTree(directory, addedBytesMax, nowMs, findShared)
  tree.root.isContested = true
  return tree
}

/**
 * Opens an externally managed path. It is either a directory, or a file (or a symlink to one) that a driver publishes
 * as a block device.
 */
export function lentTreeOf(place: string, nowMs: () => number): HostTree {
  const at = fs.realpathSync(place)
  if (fs.statSync(at).isDirectory()) return new LentTree(at, addedBytesMax, nowMs, find)
  const tree = new LentTree(path.dirname(at), addedBytesMax, nowMs, find)
  tree.only = path.basename(at)
  const file = tree.root.entries.get(tree.only)
  if (file?.kind !== 'file') throw new FileFault('EINVAL', place)
  file.inode.attributes = { ...file.inode.attributes, special: 'block device' }
  return tree
}
