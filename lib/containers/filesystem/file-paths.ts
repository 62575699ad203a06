// Resolves paths across mounted filesystems, and checks a user's permissions along the way.

import { type DirectoryNode, FileFault, type Inode, type Owner } from './file-tree.js'
import { Mount, type Spot } from './mounts.js'

export interface FileUser extends Owner {
  readonly groups: readonly number[]
}

/** The result of resolving a path. If `node` is undefined, the path does not exist but its parent directory does. */
export interface Place {
  readonly mount: Mount
  readonly node: Inode | undefined
  readonly parent: DirectoryNode | undefined // This is undefined if the path is a mount point.
  readonly name: string
  readonly path: string // The absolute path, with symlinks resolved.
  readonly inner: string // The path below the mount.
}

/** Paths that resolve to a fixed location for one process, regardless of what the filesystem has there. */
export type Lent = ReadonlyMap<string, Spot>

const linksMax = 40 // Linux follows at most this many symlinks.
export const [readBit, writeBit, searchBit] = [4, 2, 1] as const

export class FilePaths {
  readonly root: Spot
  protected readonly lent: Lent
  protected readonly user: FileUser
  protected readonly isAdministrator: boolean
  /** The error of the most recent failed call. It is stored because some shell commands do not report it. */
  fault: FileFault | undefined

  constructor(root: Spot, user: FileUser, lent: Lent = new Map()) {
    this.root = Mount.top(root)
    this.lent = lent
    this.user = user
    this.isAdministrator = user.uid === 0
  }

  // Path resolution

  protected fail(code: string, what: string): never {
    this.fault = new FileFault(code, what)
    throw this.fault
  }

  protected may(node: Inode, bits: number): boolean {
    if (this.isAdministrator) return true
    const { uid, gid, groups } = this.user
    const shift = node.uid === uid ? 6 : node.gid === gid || groups.includes(node.gid) ? 3 : 0
    return ((node.mode >> shift) & bits) === bits
  }

  protected find(path: string, what: string, follow = true): Place {
    const left = path.split('/').reverse()
    let place = this.#top()
    let links = 0
    while (left.length > 0) {
      const name = left.pop() as string
      if (name === '' || name === '.') continue
      if (name === '..') {
        const up = place.path.slice(0, place.path.lastIndexOf('/')) || '/'
        place = up === '/' ? this.#top() : this.find(up, what)
        continue
      }
      const isLast = left.every(rest => rest === '' || rest === '.')
      place = this.#step(place, name, what)
      if (place.node === undefined) {
        if (isLast) return place
        this.fail('ENOENT', what)
      }
      // A symlink that is followed by a slash is always resolved.
      if (place.node.kind !== 'link' || (left.length === 0 && !follow)) continue
      if (++links > linksMax) this.fail('ELOOP', what)
      const { target } = place.node
      left.push(...target.split('/').reverse())
      const directory = place.path.slice(0, place.path.lastIndexOf('/'))
      place = target.startsWith('/') || directory === '' ? this.#top() : this.find(directory, what)
    }
    return place
  }

  #top(): Place {
    return { ...this.root, parent: undefined, name: '', path: '/' }
  }

  #step({ mount, node, path, inner }: Place, name: string, what: string): Place {
    if (node?.kind !== 'directory') this.fail('ENOTDIR', what)
    if (!this.may(node, searchBit)) this.fail('EACCES', what)
    const at = path === '/' ? `/${name}` : `${path}/${name}`
    const lent = this.lent.get(at)
    if (lent !== undefined) return { ...lent, parent: undefined, name, path: at }
    const entry = node.entries.get(name)
    const spot = entry && Mount.top({ mount, node: entry, inner: `${inner}/${name}` })
    if (spot !== undefined && spot.mount !== mount) return { ...spot, parent: undefined, name, path: at }
    return { mount, node: entry, parent: node, name, path: at, inner: `${inner}/${name}` }
  }

  protected existing(path: string, what: string, follow = true): Place & { readonly node: Inode } {
    const place = this.find(path, what, follow)
    if (place.node === undefined) this.fail('ENOENT', what)
    return place as Place & { readonly node: Inode }
  }

  /** Returns the parent directory, after checking that the user may add or remove entries in it. */
  protected writable({ mount, parent }: Place, what: string): DirectoryNode {
    if (parent === undefined) this.fail('EBUSY', what)
    if (mount.isReadOnly) this.fail('EROFS', what)
    if (!this.may(parent, writeBit | searchBit)) this.fail('EACCES', what)
    return parent
  }

  /**
   * Returns the parent directory, after checking that the user may remove the entry. In another user's sticky
   * directory, such as /tmp, users may only remove their own files.
   */
  protected removable(place: Place & { readonly node: Inode }, what: string): DirectoryNode {
    const parent = this.writable(place, what)
    const { uid } = this.user
    if ((parent.mode & 0o1000) !== 0 && !this.isAdministrator && place.node.uid !== uid && parent.uid !== uid) this.fail('EPERM', what)
    return parent
  }

  /** A new file belongs to the user who creates it. It inherits the directory's group if the directory is setgid. */
  protected ownerIn({ mode, gid }: DirectoryNode): Owner {
    return { uid: this.user.uid, gid: (mode & 0o2000) === 0 ? this.user.gid : gid }
  }
}
