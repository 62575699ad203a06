// Mounts: filesystems in the place of files and directories of others, as the kernel of a node has them: one table for all of its containers.
//
// What a process sees is what can be reached from the mount that is its root. A container's mounts are copies of the node's: what comes and goes later
// comes and goes there too as the copy was asked for: not at all, as a follower, or as an equal (mount_namespaces(7): private, slave, shared).
//
// Guarantee: a mount stands over a file or directory itself, not over its name: whoever moves a directory above it takes it along.

import { assert } from '../../runtime/std/index.js'
import { FileFault, type FileNode, FileTree, type Inode } from './file-tree.js'

/** How a copy follows what it is copied from. */
export type Propagation = 'private' | 'slave' | 'shared'

/** What is mounted, as /proc/mounts tells of it. */
export interface Filesystem {
  readonly tree: FileTree
  readonly type: string // ext4, tmpfs, overlay, ...
  readonly source: string // A device, or whatever it was called.
  readonly options?: string // Its own, such as `size=10240k`.
}

/** A file or directory as it is seen through a mount. */
export interface Spot {
  readonly mount: Mount
  readonly node: Inode
  readonly inner: string // Its path below the mount; '' is the mount itself.
}

/** Mounts that are equals, and those that follow them. */
interface Peers {
  readonly id: number
  readonly equals: Set<Mount>
  readonly followers: Set<Mount>
}

export interface NewMount {
  readonly isReadOnly?: boolean
  readonly isShared?: boolean // What is mounted in it comes to its copies, if they ask for it.
  readonly path?: string
}

export interface CopyOptions {
  readonly isReadOnly?: boolean
  readonly isDeeplyReadOnly?: boolean // With all that is mounted below.
  readonly propagation?: Propagation
}

let idLast = 1
let peersLast = 0
const peersOf = (mount: Mount): Peers => ({ id: ++peersLast, equals: new Set([mount]), followers: new Set() })

export class Mount {
  readonly id = ++idLast // In their order.
  readonly filesystem: Filesystem
  readonly node: Inode // What is seen of it.
  readonly path: string // The node's path in its filesystem, or '' for the whole filesystem.
  isReadOnly: boolean
  #over: Spot | undefined // Undefined: a root.
  readonly #above = new Map<Inode, Mount>()
  #peers: Peers | undefined
  #leaders: Peers | undefined

  private constructor(filesystem: Filesystem, node: Inode, path: string, isReadOnly: boolean) {
    this.filesystem = filesystem
    this.node = node
    this.path = path
    this.isReadOnly = isReadOnly
  }

  /** A filesystem that is mounted nowhere yet; `path`: of what is seen of it. */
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

  /** The mount that it is in. */
  get below(): Mount | undefined {
    return this.#over?.mount
  }

  /** Numbers of those that are its equals, and of those that it follows. */
  get groups(): { readonly shared?: number | undefined; readonly master?: number | undefined } {
    return { shared: this.#peers?.id, master: this.#leaders?.id }
  }

  get spot(): Spot {
    return { mount: this, node: this.node, inner: '' }
  }

  /** What is seen at that place: the last that was mounted there. */
  static top(spot: Spot): Spot {
    const over = spot.mount.#above.get(spot.node)
    return over === undefined ? spot : Mount.top(over.spot)
  }

  /** What is seen there, as a mount of its own. `isDeep`: with what is mounted below it. */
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

  /** Puts it there, and where others see that place. */
  mountAt(spot: Spot): void {
    const { mount, node, inner } = spot
    if ((this.node.kind === 'directory') !== (node.kind === 'directory')) throw new FileFault('ENOTDIR', 'mount')
    if (mount.#peers !== undefined) this.#peers ??= peersOf(this)
    this.#enter(spot)
    const own = new Set(this.all().map(([, one]) => one)) // A place may be mounted on itself.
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

  /** Those that see what comes to this one. */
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

  /** What has that path in its filesystem, if it is seen here. */
  #spotOf(path: string, node: Inode): Spot | undefined {
    if (path !== this.path && !path.startsWith(`${this.path}/`)) return undefined
    const inner = path.slice(this.path.length)
    return nodeBelow(this.node, inner) === node ? { mount: this, node, inner } : undefined
  }

  /** Takes it away, and from where it came with it. `isLazy`: with all that is mounted below. */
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

  /** Nobody sees it any more: no other is told of that. */
  forget(): void {
    this.#peers?.equals.delete(this)
    this.#leaders?.followers.delete(this)
    for (const one of this.#above.values()) one.forget()
  }

  /** All that is seen from here, in the order in which it was mounted, each with its path. */
  all(at = ''): readonly (readonly [path: string, mount: Mount])[] {
    const above = [...this.#above].flatMap(([node, one]) => {
      const { inner } = one.#over as Spot
      return nodeBelow(this.node, inner) === node ? one.all(at + inner) : [] // Otherwise its place was moved or removed.
    })
    return [[at || '/', this] as const, ...above].sort(([, a], [, b]) => a.id - b.id)
  }
}

function nodeBelow(from: Inode, path: string): Inode | undefined {
  let node: Inode | undefined = from
  for (const name of path.split('/')) if (name !== '') node = node?.kind === 'directory' ? node.entries.get(name) : undefined
  return node
}

// The filesystem that mkfs makes is not written into the bytes of its device: it goes with the thread, as loop devices do when a machine starts anew.
const formats = new WeakMap<Inode, Pick<Filesystem, 'tree' | 'type'>>()
const keyOf = (node: Inode): Inode => (node.kind === 'file' ? (node.behind?.file ?? node) : node)

/** What mkfs has made of a device or a file. */
export const formatOf = (node: Inode): Pick<Filesystem, 'tree' | 'type'> | undefined => formats.get(keyOf(node))

export function format(node: FileNode, type: string, nowMs: () => number): Pick<Filesystem, 'tree' | 'type'> {
  const made = { type, tree: new FileTree(node.deviceBytes ?? node.size, nowMs) }
  formats.set(keyOf(node), made)
  return made
}
