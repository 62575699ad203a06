// Resolves paths across mounted filesystems, and checks a user's permissions along the way.

import { type DirectoryNode, FileError, type FileOwner, type Inode } from './in-memory-filesystem.js'
import { Mount, type MountLocation } from './mounts.js'

export interface FileUser extends FileOwner {
  readonly groups: readonly number[]
}

/** The result of resolving a path. If `node` is undefined, the path does not exist but its parent directory does. */
export interface PathLookup {
  readonly mount: Mount
  readonly node: Inode | undefined
  readonly parent: DirectoryNode | undefined // This is undefined if the path is a mount point.
  readonly name: string
  readonly path: string // The absolute path, with symlinks resolved.
  readonly relativePath: string // The path below the mount.
}

/** Paths that resolve to a fixed location for one process, regardless of what the filesystem has there. */
export type PathOverrides = ReadonlyMap<string, MountLocation>

const linksMax = 40 // Linux follows at most this many symlinks.
export const [readBit, writeBit, searchBit] = [4, 2, 1] as const

export class PathResolver {
  readonly root: MountLocation
  protected readonly overrides: PathOverrides
  protected readonly user: FileUser
  protected readonly isRootUser: boolean
  /** The error of the most recent failed call. It is stored because some shell commands do not report it. */
  lastError: FileError | undefined

  constructor(root: MountLocation, user: FileUser, overrides: PathOverrides = new Map()) {
    this.root = Mount.topmost(root)
    this.overrides = overrides
    this.user = user
    this.isRootUser = user.uid === 0
  }

  // Path resolution

  protected fail(code: string, operation: string): never {
    this.lastError = new FileError(code, operation)
    throw this.lastError
  }

  protected hasPermission(node: Inode, bits: number): boolean {
    if (this.isRootUser) return true
    const { uid, gid, groups } = this.user
    const shift = node.uid === uid ? 6 : node.gid === gid || groups.includes(node.gid) ? 3 : 0
    return ((node.mode >> shift) & bits) === bits
  }

  protected find(path: string, operation: string, follow = true): PathLookup {
    const remaining = path.split('/').reverse()
    let lookup = this.#top()
    let links = 0
    while (remaining.length > 0) {
      const name = remaining.pop() as string
      if (name === '' || name === '.') continue
      if (name === '..') {
        const parentPath = lookup.path.slice(0, lookup.path.lastIndexOf('/')) || '/'
        lookup = parentPath === '/' ? this.#top() : this.find(parentPath, operation)
        continue
      }
      const isLast = remaining.every(rest => rest === '' || rest === '.')
      lookup = this.#step(lookup, name, operation)
      if (lookup.node === undefined) {
        if (isLast) return lookup
        this.fail('ENOENT', operation)
      }
      // A symlink that is followed by a slash is always resolved.
      if (lookup.node.kind !== 'link' || (remaining.length === 0 && !follow)) continue
      if (++links > linksMax) this.fail('ELOOP', operation)
      const { target } = lookup.node
      remaining.push(...target.split('/').reverse())
      const directory = lookup.path.slice(0, lookup.path.lastIndexOf('/'))
      lookup = target.startsWith('/') || directory === '' ? this.#top() : this.find(directory, operation)
    }
    return lookup
  }

  #top(): PathLookup {
    return { ...this.root, parent: undefined, name: '', path: '/' }
  }

  #step({ mount, node, path, relativePath }: PathLookup, name: string, operation: string): PathLookup {
    if (node?.kind !== 'directory') this.fail('ENOTDIR', operation)
    if (!this.hasPermission(node, searchBit)) this.fail('EACCES', operation)
    const childPath = path === '/' ? `/${name}` : `${path}/${name}`
    const override = this.overrides.get(childPath)
    if (override !== undefined) return { ...override, parent: undefined, name, path: childPath }
    const entry = node.entries.get(name)
    const location = entry && Mount.topmost({ mount, node: entry, relativePath: `${relativePath}/${name}` })
    if (location !== undefined && location.mount !== mount)
      return { ...location, parent: undefined, name, path: childPath }
    return { mount, node: entry, parent: node, name, path: childPath, relativePath: `${relativePath}/${name}` }
  }

  protected findExisting(path: string, operation: string, follow = true): PathLookup & { readonly node: Inode } {
    const lookup = this.find(path, operation, follow)
    if (lookup.node === undefined) this.fail('ENOENT', operation)
    return lookup as PathLookup & { readonly node: Inode }
  }

  /** Returns the parent directory, after checking that the user may add or remove entries in it. */
  protected requireWritableParent({ mount, parent }: PathLookup, operation: string): DirectoryNode {
    if (parent === undefined) this.fail('EBUSY', operation)
    if (mount.isReadOnly) this.fail('EROFS', operation)
    if (!this.hasPermission(parent, writeBit | searchBit)) this.fail('EACCES', operation)
    return parent
  }

  /**
   * Returns the parent directory, after checking that the user may remove the entry. In another user's sticky
   * directory, such as /tmp, users may only remove their own files.
   */
  protected requireRemovable(lookup: PathLookup & { readonly node: Inode }, operation: string): DirectoryNode {
    const parent = this.requireWritableParent(lookup, operation)
    const { uid } = this.user
    if ((parent.mode & 0o1000) !== 0 && !this.isRootUser && lookup.node.uid !== uid && parent.uid !== uid)
      this.fail('EPERM', operation)
    return parent
  }

  /** A new file belongs to the user who creates it. It inherits the directory's group if the directory is setgid. */
  protected ownerForNewEntry({ mode, gid }: DirectoryNode): FileOwner {
    return { uid: this.user.uid, gid: (mode & 0o2000) === 0 ? this.user.gid : gid }
  }
}
