// Models the mount table of a node's kernel, which all containers on the node share.
//
// A process sees everything that is reachable from its root mount. A container's mounts are copies of the node's. Later
// mounts and unmounts propagate to a copy according to its mode, which is private, slave or shared (see
// mount_namespaces(7)).
//
// A mount is attached to an inode and not to a path, so it moves when a parent directory is renamed.

import { assert } from '../../runtime/std/index.js'
import { FileFault, type FileNode, FileTree, type Inode } from './file-tree.js'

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
export interface Spot {
  readonly mount: Mount
  readonly node: Inode
  readonly inner: string // The path within the mount, or '' for the mount's root.
}

/** A peer group of shared mounts, and the slave mounts that receive its events. */
interface Peers {
  readonly id: number
  readonly equals: Set<Mount>
  readonly followers: Set<Mount>
}

export interface NewMount {
  readonly isReadOnly?: boolean
  readonly isShared?: boolean // If true, new submounts propagate to shared and slave copies of this mount.
  readonly path?: string
}

export interface CopyOptions {
  readonly isReadOnly?: boolean
  readonly isDeeplyReadOnly?: boolean // If true, all submounts are read-only too.
  readonly propagation?: Propagation
}

let idLast = 1
let peersLast = 0
const peersOf = (mount: Mount): Peers => ({ id: ++peersLast, equals: new Set([mount]), followers: new Set() })

export class Mount {
  readonly id = ++idLast // IDs increase in the order of creation.
  readonly filesystem: Filesystem
  readonly node: Inode // The inode at the root of this mount.
  readonly path: string // The node's path in its filesystem, or '' for the whole filesystem.
  isReadOnly: boolean
  #over: Spot | undefined // This is undefined for a root mount.
  readonly #above = new Map<Inode, Mount>()
  #peers: Peers | undefined
  #leaders: Peers | undefined

  private constructor(filesystem: Filesystem, node: Inode, path: string, isReadOnly: boolean) {
    this.filesystem = filesystem
    this.node = node
    this.path = path
    this.isReadOnly = isReadOnly
  }

  /** Creates a mount that is not attached anywhere yet. `path` selects the subtree of the filesystem that it exposes. */
  static of(filesystem: Filesystem, { isReadOnly = false, isShared = false, path = '' }: NewMount = {}): Mount {
    const node = nodeBelow(filesystem.tree.root, path)
    assert(node !== undefined, 'nothing to mount', { path })
    const made = new Mount(filesystem, node, path, isReadOnly)
    if (isShared) made.#peers = peersOf(made)
    return made
  }

  get tree(): FileTree {
    return this.filesystem.tree
  }

  /** The mount that this mount is attached to. */
  get below(): Mount | undefined {
    return this.#over?.mount
  }

  /** The IDs of this mount's own peer group, and of the group that it is a slave of. */
  get groups(): { readonly shared?: number | undefined; readonly master?: number | undefined } {
    return { shared: this.#peers?.id, master: this.#leaders?.id }
  }

  get spot(): Spot {
    return { mount: this, node: this.node, inner: '' }
  }

  /** Returns the root of the most recent mount at a location, or the location itself if nothing is mounted there. */
  static top(spot: Spot): Spot {
    const over = spot.mount.#above.get(spot.node)
    return over === undefined ? spot : Mount.top(over.spot)
  }

  /** Creates an unattached bind mount of a location. If `isDeep` is true, submounts are copied too. */
  static copy({ mount, node, inner }: Spot, options: CopyOptions = {}, isDeep = true): Mount {
    const { isDeeplyReadOnly = false, isReadOnly = isDeeplyReadOnly || mount.isReadOnly, propagation = 'private' } = options
    const made = new Mount(mount.filesystem, node, mount.path + inner, isReadOnly)
    made.#follow(mount, propagation)
    if (!isDeep) return made
    for (const [at, child] of mount.#above) {
      const path = (child.#over as Spot).inner
      if (path.startsWith(`${inner}/`))
        Mount.copy(child.spot, { propagation, isDeeplyReadOnly }).#enter({ mount: made, node: at, inner: path.slice(inner.length) })
    }
    return made
  }

  #follow(other: Mount, propagation: Propagation): void {
    if (propagation === 'private') return
    if (propagation === 'shared' && other.#peers !== undefined) {
      this.#peers = other.#peers
      this.#peers.equals.add(this)
    }
    this.#leaders = propagation === 'slave' ? (other.#peers ?? other.#leaders) : other.#leaders
    this.#leaders?.followers.add(this)
  }

  /** Attaches this mount at a location, and propagates it to the parent mount's peers and slaves. */
  mountAt(spot: Spot): void {
    const { mount, node, inner } = spot
    if ((this.node.kind === 'directory') !== (node.kind === 'directory')) throw new FileFault('ENOTDIR', 'mount')
    if (mount.#peers !== undefined) this.#peers ??= peersOf(this)
    this.#enter(spot)
    // A directory may be mounted on itself, and must not propagate into its own mounts.
    const own = new Set(this.all().map(([, one]) => one))
    for (const [other, propagation] of mount.#others()) {
      if (own.has(other)) continue
      const there = other.#spotOf(mount.path + inner, node)
      if (there !== undefined) Mount.copy(this.spot, { propagation }).#enter(Mount.top(there))
    }
  }

  #enter(spot: Spot): void {
    this.#over = spot
    spot.mount.#above.set(spot.node, this)
  }

  /** Returns the mounts to which this mount's events propagate. */
  #others(): Map<Mount, Propagation> {
    const found = new Map<Mount, Propagation>()
    const add = (peers: Peers | undefined, propagation: Propagation): void => {
      for (const equal of peers?.equals ?? []) if (equal !== this && !found.has(equal)) found.set(equal, propagation)
      for (const follower of peers?.followers ?? []) {
        if (found.has(follower) || follower === this) continue
        found.set(follower, 'slave')
        if (follower.#peers !== peers) add(follower.#peers, 'slave')
      }
    }
    add(this.#peers, 'shared')
    return found
  }

  /** Converts a path in the filesystem to a location in this mount, if this mount exposes it. */
  #spotOf(path: string, node: Inode): Spot | undefined {
    if (path !== this.path && !path.startsWith(`${this.path}/`)) return undefined
    const inner = path.slice(this.path.length)
    return nodeBelow(this.node, inner) === node ? { mount: this, node, inner } : undefined
  }

  /** Detaches this mount and its propagated copies. If `isLazy` is true, submounts are detached too. */
  unmount(isLazy = false): void {
    const over = this.#over
    if (over === undefined || (this.#above.size > 0 && !isLazy)) throw new FileFault('EBUSY', 'umount')
    for (const [other] of over.mount.#others()) {
      const there = other.#above.get(over.node)
      if (there?.tree === this.tree && (there.#above.size === 0 || isLazy)) there.#leave()
    }
    this.#leave()
  }

  #leave(): void {
    const over = this.#over
    if (over !== undefined && over.mount.#above.get(over.node) === this) over.mount.#above.delete(over.node)
    this.#over = undefined
    this.forget()
  }

  /** Removes this mount and its submounts from their peer groups, without propagating an unmount. */
  forget(): void {
    this.#peers?.equals.delete(this)
    this.#leaders?.followers.delete(this)
    for (const one of this.#above.values()) one.forget()
  }

  /** Returns this mount and all its submounts with their paths, in the order in which they were mounted. */
  all(at = ''): readonly (readonly [path: string, mount: Mount])[] {
    const above = [...this.#above].flatMap(([node, one]) => {
      const { inner } = one.#over as Spot
      return nodeBelow(this.node, inner) === node ? one.all(at + inner) : [] // Skip a submount whose mount point was moved or removed.
    })
    return [[at || '/', this] as const, ...above].sort(([, a], [, b]) => a.id - b.id)
  }
}

function nodeBelow(from: Inode, path: string): Inode | undefined {
  let node: Inode | undefined = from
  for (const name of path.split('/')) if (name !== '') node = node?.kind === 'directory' ? node.entries.get(name) : undefined
  return node
}

// A filesystem that mkfs creates is stored in memory, and not in the bytes of its device. It is lost when the thread
// exits, just as loop devices are lost when a machine reboots.
const formats = new WeakMap<Inode, Pick<Filesystem, 'tree' | 'type'>>()
const keyOf = (node: Inode): Inode => (node.kind === 'file' ? (node.behind?.file ?? node) : node)

/** Returns the filesystem that mkfs created on a device or file, if any. */
export const formatOf = (node: Inode): Pick<Filesystem, 'tree' | 'type'> | undefined => formats.get(keyOf(node))

export function format(node: FileNode, type: string, nowMs: () => number): Pick<Filesystem, 'tree' | 'type'> {
  const made = { type, tree: new FileTree(node.deviceBytes ?? node.size, nowMs) }
  formats.set(keyOf(node), made)
  return made
}
