// Models the mount table of a node's kernel, which all containers on the node share.
//
// A process sees everything that is reachable from its root mount. A container's mounts are copies of the node's. Later
// mounts and unmounts propagate to a copy according to its mode, which is private, slave or shared (see
// mount_namespaces(7)).
//
// A mount is attached to an inode and not to a path, so it moves when a parent directory is renamed.

import { assert } from '../../runtime/std/index.js'
import { FileError, type FileNode, FileTree, type Inode } from './in-memory-filesystem.js'

/** How mounts and unmounts propagate between a mount and its copy. */
export type Propagation = 'private' | 'slave' | 'shared'

/** A mounted filesystem, as /proc/mounts describes it. */
export interface Filesystem {
  readonly tree: FileTree
  readonly type: string // For example ext4, tmpfs or overlay.
  readonly source: string // The device, or any other source name that was given when mounting.
  readonly options?: string // Filesystem-specific options, such as `size=10240k`.
}

/** A file or directory as it is seen through a mount. */
export interface MountLocation {
  readonly mount: Mount
  readonly node: Inode
  readonly relativePath: string // The path within the mount, or '' for the mount's root.
}

/** A peer group of shared mounts, and the slave mounts that receive its events. */
interface PeerGroup {
  readonly id: number
  readonly members: Set<Mount>
  readonly slaves: Set<Mount>
}

export interface MountOptions {
  readonly isReadOnly?: boolean
  readonly isShared?: boolean // If true, new submounts propagate to shared and slave copies of this mount.
  readonly path?: string
}

export interface MountCopyOptions {
  readonly isReadOnly?: boolean
  readonly isDeeplyReadOnly?: boolean // If true, all submounts are read-only too.
  readonly propagation?: Propagation
}

let lastMountId = 1
let lastPeerGroupId = 0
const newPeerGroup = (mount: Mount): PeerGroup => ({
  id: ++lastPeerGroupId,
  members: new Set([mount]),
  slaves: new Set()
})

export class Mount {
  readonly id = ++lastMountId // IDs increase in the order of creation.
  readonly filesystem: Filesystem
  readonly node: Inode // The inode at the root of this mount.
  readonly path: string // The path of this mount's root inode in its filesystem, or '' for the whole filesystem.
  isReadOnly: boolean
  #mountPoint: MountLocation | undefined // This is undefined for a root mount.
  readonly #children = new Map<Inode, Mount>()
  #peers: PeerGroup | undefined
  #masters: PeerGroup | undefined

  private constructor(filesystem: Filesystem, node: Inode, path: string, isReadOnly: boolean) {
    this.filesystem = filesystem
    this.node = node
    this.path = path
    this.isReadOnly = isReadOnly
  }

  /**
   * Creates a mount that is not attached anywhere yet. `path` selects the subtree of the filesystem that it exposes.
   */
  static of(filesystem: Filesystem, { isReadOnly = false, isShared = false, path = '' }: MountOptions = {}): Mount {
    const node = nodeBelow(filesystem.tree.root, path)
    assert(node !== undefined, 'nothing to mount', { path })
    const created = new Mount(filesystem, node, path, isReadOnly)
    if (isShared) created.#peers = newPeerGroup(created)
    return created
  }

  get tree(): FileTree {
    return this.filesystem.tree
  }

  /** The mount that this mount is attached to. */
  get parent(): Mount | undefined {
    return this.#mountPoint?.mount
  }

  /** The IDs of this mount's own peer group, and of the group that it is a slave of. */
  get peerGroupIds(): { readonly shared?: number | undefined; readonly master?: number | undefined } {
    return { shared: this.#peers?.id, master: this.#masters?.id }
  }

  get rootLocation(): MountLocation {
    return { mount: this, node: this.node, relativePath: '' }
  }

  /** Returns the root of the most recent mount at a location, or the location itself if nothing is mounted there. */
  static topmost(location: MountLocation): MountLocation {
    const child = location.mount.#children.get(location.node)
    return child === undefined ? location : Mount.topmost(child.rootLocation)
  }

  /** Creates an unattached bind mount of a location. If `isRecursive` is true, submounts are copied too. */
  static copy({ mount, node, relativePath }: MountLocation, options: MountCopyOptions = {}, isRecursive = true): Mount {
    const {
      isDeeplyReadOnly = false,
      isReadOnly = isDeeplyReadOnly || mount.isReadOnly,
      propagation = 'private'
    } = options
    const created = new Mount(mount.filesystem, node, mount.path + relativePath, isReadOnly)
    created.#setPropagation(mount, propagation)
    if (!isRecursive) return created
    for (const [at, child] of mount.#children) {
      const path = (child.#mountPoint as MountLocation).relativePath
      if (path.startsWith(`${relativePath}/`))
        Mount.copy(child.rootLocation, { propagation, isDeeplyReadOnly }).#attach({
          mount: created,
          node: at,
          relativePath: path.slice(relativePath.length)
        })
    }
    return created
  }

  #setPropagation(other: Mount, propagation: Propagation): void {
    if (propagation === 'private') return
    if (propagation === 'shared' && other.#peers !== undefined) {
      this.#peers = other.#peers
      this.#peers.members.add(this)
    }
    this.#masters = propagation === 'slave' ? (other.#peers ?? other.#masters) : other.#masters
    this.#masters?.slaves.add(this)
  }

  /** Attaches this mount at a location, and propagates it to the parent mount's peers and slaves. */
  mountAt(location: MountLocation): void {
    const { mount, node, relativePath } = location
    if ((this.node.kind === 'directory') !== (node.kind === 'directory')) throw new FileError('ENOTDIR', 'mount')
    if (mount.#peers !== undefined) this.#peers ??= newPeerGroup(this)
    this.#attach(location)
    // A directory may be mounted on itself, and must not propagate into its own mounts.
    const ownMounts = new Set(this.all().map(([, submount]) => submount))
    for (const [other, propagation] of mount.#propagationTargets()) {
      if (ownMounts.has(other)) continue
      const counterpart = other.#locate(mount.path + relativePath, node)
      if (counterpart !== undefined) Mount.copy(this.rootLocation, { propagation }).#attach(Mount.topmost(counterpart))
    }
  }

  #attach(location: MountLocation): void {
    this.#mountPoint = location
    location.mount.#children.set(location.node, this)
  }

  /** Returns the mounts to which this mount's events propagate. */
  #propagationTargets(): Map<Mount, Propagation> {
    const found = new Map<Mount, Propagation>()
    const add = (peers: PeerGroup | undefined, propagation: Propagation): void => {
      for (const peer of peers?.members ?? []) if (peer !== this && !found.has(peer)) found.set(peer, propagation)
      for (const slave of peers?.slaves ?? []) {
        if (found.has(slave) || slave === this) continue
        found.set(slave, 'slave')
        if (slave.#peers !== peers) add(slave.#peers, 'slave')
      }
    }
    add(this.#peers, 'shared')
    return found
  }

  /** Converts a path in the filesystem to a location in this mount, if this mount exposes it. */
  #locate(path: string, node: Inode): MountLocation | undefined {
    if (path !== this.path && !path.startsWith(`${this.path}/`)) return undefined
    const relativePath = path.slice(this.path.length)
    return nodeBelow(this.node, relativePath) === node ? { mount: this, node, relativePath } : undefined
  }

  /** Detaches this mount and its propagated copies. If `isLazy` is true, submounts are detached too. */
  unmount(isLazy = false): void {
    const mountPoint = this.#mountPoint
    if (mountPoint === undefined || (this.#children.size > 0 && !isLazy)) throw new FileError('EBUSY', 'umount')
    for (const [other] of mountPoint.mount.#propagationTargets()) {
      const counterpart = other.#children.get(mountPoint.node)
      if (counterpart?.tree === this.tree && (counterpart.#children.size === 0 || isLazy)) counterpart.#detach()
    }
    this.#detach()
  }

  #detach(): void {
    const mountPoint = this.#mountPoint
    if (mountPoint !== undefined && mountPoint.mount.#children.get(mountPoint.node) === this)
      mountPoint.mount.#children.delete(mountPoint.node)
    this.#mountPoint = undefined
    this.stopPropagation()
  }

  /** Removes this mount and its submounts from their peer groups, without propagating an unmount. */
  stopPropagation(): void {
    this.#peers?.members.delete(this)
    this.#masters?.slaves.delete(this)
    for (const submount of this.#children.values()) submount.stopPropagation()
  }

  /** Returns this mount and all its submounts with their paths, in the order in which they were mounted. */
  all(at = ''): readonly (readonly [path: string, mount: Mount])[] {
    const submounts = [...this.#children].flatMap(([node, submount]) => {
      const { relativePath } = submount.#mountPoint as MountLocation
      // Skip a submount whose mount point was moved or removed.
      return nodeBelow(this.node, relativePath) === node ? submount.all(at + relativePath) : []
    })
    return [[at || '/', this] as const, ...submounts].sort(([, a], [, b]) => a.id - b.id)
  }
}

function nodeBelow(from: Inode, path: string): Inode | undefined {
  let node: Inode | undefined = from
  for (const name of path.split('/'))
    if (name !== '') node = node?.kind === 'directory' ? node.entries.get(name) : undefined
  return node
}

// A filesystem that mkfs creates is stored in memory, and not in the bytes of its device. It is lost when the thread
// exits, just as loop devices are lost when a machine reboots.
const deviceFilesystems = new WeakMap<Inode, Pick<Filesystem, 'tree' | 'type'>>()
const keyOf = (node: Inode): Inode => (node.kind === 'file' ? (node.behind?.file ?? node) : node)

/** Returns the filesystem that mkfs created on a device or file, if any. */
export const filesystemOnDevice = (node: Inode): Pick<Filesystem, 'tree' | 'type'> | undefined =>
  deviceFilesystems.get(keyOf(node))

export function makeFilesystem(node: FileNode, type: string, nowMs: () => number): Pick<Filesystem, 'tree' | 'type'> {
  const created = { type, tree: new FileTree(node.deviceBytes ?? node.size, nowMs) }
  deviceFilesystems.set(keyOf(node), created)
  return created
}
