// The mounted filesystems as one process sees them. Reads and writes use the permissions of the process's user.
//
// This class also implements the filesystem interface of just-bash. Permissions work as in Linux, so root may do
// anything except write to a read-only mount.

import { setImmediate } from 'node:timers/promises'
import type { CpOptions, FileContent, FsStat, IFileSystem, MkdirOptions, RmOptions } from 'just-bash'
import {
  contentOf,
  copyChunkBytes,
  type DirectoryNode,
  FileError,
  type FileNode,
  type FileOwner,
  type FileTree,
  type Inode,
  type SpecialFileType
} from './in-memory-filesystem.js'
import { Mount, type MountLocation } from './mounts.js'
import { type PathLookup, PathResolver, readBit, searchBit, writeBit } from './path-resolver.js'

export interface FileStat extends FsStat {
  readonly uid: number
  readonly gid: number
  readonly links: number
  readonly inode: number
  readonly special?: SpecialFileType // This is absent for a regular file, a directory or a symlink.
  readonly deviceBytes?: number | undefined
}

type Encoding = string | { readonly encoding?: string | null } | undefined

export class FileView extends PathResolver implements IFileSystem {
  umask = 0o022

  // Reading --------------------------------------------------------------------------------------------

  /** Runs a tree operation, and stores any error as the last error, as `fail` does. */
  #recordingErrors<T>(action: () => T): T {
    try {
      return action()
    } catch (error) {
      if (error instanceof FileError) this.lastError = error
      throw error
    }
  }

  #openForRead(path: string): { readonly file: FileNode; readonly tree: FileTree } {
    const operation = `open '${path}'`
    const { node, mount } = this.findExisting(path, operation)
    if (node.kind !== 'file') this.fail('EISDIR', operation)
    if (!this.hasPermission(node, readBit)) this.fail('EACCES', operation)
    return { file: node, tree: mount.tree }
  }

  #read(path: string): Uint8Array {
    return this.#recordingErrors(() => contentOf(this.#openForRead(path).file))
  }

  /** Reads a range from a file of any size. The result is shorter than `length` only at the end of the file. */
  async readAt(path: string, offset: number, length: number): Promise<Uint8Array> {
    const { file, tree } = this.#openForRead(path)
    return new Uint8Array(this.#recordingErrors(() => tree.readAt(file, offset, length)))
  }

  async readFile(path: string, options?: Encoding): Promise<string> {
    return Buffer.from(this.#read(path)).toString(encodingOf(options))
  }

  async readFileBytes(path: string): Promise<never> {
    // just-bash expects its own string type here, with one character per byte.
    return Buffer.from(this.#read(path)).toString('latin1') as never
  }

  async readFileBuffer(path: string): Promise<Uint8Array> {
    return new Uint8Array(this.#read(path))
  }

  /** Returns the inode at a path, following symlinks, or undefined if there is none. */
  nodeAt(path: string): Inode | undefined {
    return this.locate(path)?.node
  }

  /** Returns the mount and inode at a path, following symlinks, or undefined if there is none. */
  locate(path: string): MountLocation | undefined {
    try {
      return this.findExisting(path, 'stat')
    } catch {
      return undefined
    }
  }

  /** Returns true if the user may read (4), write (2) or execute (1) the path, like access(2). */
  canAccess(path: string, bits: number): boolean {
    const location = this.locate(path)
    if (location === undefined || (bits & writeBit && location.mount.isReadOnly)) return false
    return (
      this.hasPermission(location.node, bits) &&
      (!(bits & searchBit) || location.node.kind === 'directory' || (location.node.mode & 0o111) !== 0)
    )
  }

  async exists(path: string): Promise<boolean> {
    return this.nodeAt(path) !== undefined
  }

  async stat(path: string): Promise<FileStat> {
    return statOf(this.findExisting(path, `stat '${path}'`).node)
  }

  async lstat(path: string): Promise<FileStat> {
    return statOf(this.findExisting(path, `lstat '${path}'`, false).node)
  }

  async readdir(path: string): Promise<string[]> {
    return (await this.readdirWithFileTypes(path)).map(({ name }) => name)
  }

  async readdirWithFileTypes(
    path: string
  ): Promise<{ name: string; isFile: boolean; isDirectory: boolean; isSymbolicLink: boolean }[]> {
    const operation = `scandir '${path}'`
    const lookup = this.findExisting(path, operation)
    const { node } = lookup
    if (node.kind !== 'directory') this.fail('ENOTDIR', operation)
    if (!this.hasPermission(node, readBit)) this.fail('EACCES', operation)
    const found = new Map<string, Inode>()
    for (const [name, entry] of node.entries)
      found.set(
        name,
        Mount.topmost({ mount: lookup.mount, node: entry, relativePath: `${lookup.relativePath}/${name}` }).node
      )
    const prefix = lookup.path === '/' ? '/' : `${lookup.path}/`
    for (const [at, { node: override }] of this.overrides)
      if (at.startsWith(prefix) && !at.slice(prefix.length).includes('/')) found.set(at.slice(prefix.length), override)
    return [...found]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([name, node]) => ({
        name,
        isFile: isRegularFile(node),
        isDirectory: node.kind === 'directory',
        isSymbolicLink: node.kind === 'link'
      }))
  }

  async readlink(path: string): Promise<string> {
    const operation = `readlink '${path}'`
    const { node } = this.findExisting(path, operation, false)
    return node.kind === 'link' ? node.target : this.fail('EINVAL', operation)
  }

  async realpath(path: string): Promise<string> {
    return this.findExisting(path, `realpath '${path}'`).path
  }

  resolvePath(base: string, path: string): string {
    const parts: string[] = []
    for (const part of (path.startsWith('/') ? path : `${base}/${path}`).split('/')) {
      if (part === '..') parts.pop()
      else if (part !== '' && part !== '.') parts.push(part)
    }
    return `/${parts.join('/')}`
  }

  getAllPaths(): string[] {
    const paths: string[] = []
    const visit = (path: string, location: MountLocation): void => {
      const { mount, node, relativePath } = this.overrides.get(path) ?? Mount.topmost(location)
      paths.push(path || '/')
      if (node.kind !== 'directory') return
      for (const [name, entry] of node.entries)
        visit(`${path}/${name}`, { mount, node: entry, relativePath: `${relativePath}/${name}` })
    }
    visit('', this.root)
    return paths.sort()
  }

  /**
   * Returns a view with a different root. It keeps this view's /bin, /dev and /proc, unless the new root has mounts at
   * those paths.
   */
  chroot(root: MountLocation): FileView {
    const overrides = new Map<string, MountLocation>()
    const newRootView = new FileView(root, { uid: 0, gid: 0, groups: [] })
    for (const at of ['/bin', '/dev', '/proc']) {
      const existing = newRootView.locate(at)
      if (existing === undefined || existing.mount === newRootView.root.mount)
        overrides.set(at, this.findExisting(at, 'chroot'))
    }
    return new FileView(root, this.user, overrides)
  }

  // Writing --------------------------------------------------------------------------------------------

  #create<N extends Inode>(
    lookup: PathLookup,
    operation: string,
    createNode: (owner: FileOwner, parent: DirectoryNode) => N
  ): N {
    const parent = this.requireWritableParent(lookup, operation)
    return this.#recordingErrors(() =>
      lookup.mount.tree.enter(parent, lookup.name, createNode(this.ownerForNewEntry(parent), parent))
    )
  }

  /** Returns the file at a path, and creates it if it does not exist. */
  #openForWrite(path: string): { readonly file: FileNode; readonly tree: FileTree; readonly what: string } {
    const operation = `open '${path}'`
    const lookup = this.find(path, operation)
    const { node, mount } = lookup
    const { tree } = mount
    if (node === undefined) {
      const file = this.#create(lookup, operation, owner => tree.newFile(owner, 0o666 & ~this.umask))
      return { file, tree, what: operation }
    }
    if (node.kind !== 'file') this.fail('EISDIR', operation)
    if (mount.isReadOnly) this.fail('EROFS', operation)
    if (!this.hasPermission(node, writeBit)) this.fail('EACCES', operation)
    return { file: node, tree, what: operation }
  }

  #write(method: 'write' | 'append', path: string, content: FileContent, options: Encoding): void {
    const { file, tree, what: operation } = this.#openForWrite(path)
    this.#recordingErrors(() =>
      tree[method](file, typeof content === 'string' ? Buffer.from(content, encodingOf(options)) : content, operation)
    )
  }

  /** Writes at an offset and leaves the rest of the file unchanged. The file is created if it does not exist. */
  async writeAt(path: string, offset: number, bytes: Uint8Array): Promise<void> {
    const { file, tree, what: operation } = this.#openForWrite(path)
    this.#recordingErrors(() => tree.writeAt(file, offset, bytes, operation))
  }

  /** Shortens a file, or extends it with zeros. The file is created if it does not exist. */
  async truncate(path: string, size: number): Promise<void> {
    const { file, tree, what: operation } = this.#openForWrite(path)
    this.#recordingErrors(() => tree.truncate(file, size, operation))
  }

  /** Flushes the filesystem that contains `path` to disk. Without a path, it flushes all mounted filesystems. */
  async sync(path?: string): Promise<void> {
    const mounts =
      path === undefined
        ? this.root.mount.all().map(([, mount]) => mount)
        : [this.findExisting(path, `sync '${path}'`).mount]
    await Promise.all(mounts.map(({ tree }) => tree.sync()))
  }

  async writeFile(path: string, content: FileContent, options?: Encoding): Promise<void> {
    this.#write('write', path, content, options)
  }

  async appendFile(path: string, content: FileContent, options?: Encoding): Promise<void> {
    this.#write('append', path, content, options)
  }

  async mkdir(path: string, { recursive = false }: MkdirOptions = {}): Promise<void> {
    const operation = `mkdir '${path}'`
    if (recursive) {
      const parentPath = this.resolvePath('/', `${path}/..`)
      if (parentPath !== '/' && !(await this.exists(parentPath))) await this.mkdir(parentPath, { recursive })
    }
    const lookup = this.find(path, operation)
    if (lookup.node !== undefined) {
      if (recursive && lookup.node.kind === 'directory') return
      this.fail('EEXIST', operation)
    }
    this.#create(lookup, operation, (owner, parent) =>
      lookup.mount.tree.newDirectory(owner, (0o777 & ~this.umask) | (parent.mode & 0o2000))
    )
  }

  async rm(path: string, { recursive = false, force = false }: RmOptions = {}): Promise<void> {
    const operation = `rm '${path}'`
    const lookup = this.find(path, operation, false)
    const { node } = lookup
    if (node === undefined) return force ? undefined : this.fail('ENOENT', operation)
    if (node.kind === 'directory' && node.entries.size > 0) {
      if (!recursive) this.fail('ENOTEMPTY', operation)
      for (const name of [...node.entries.keys()]) await this.rm(`${lookup.path}/${name}`, { recursive, force })
    }
    this.#recordingErrors(() =>
      lookup.mount.tree.remove(this.requireRemovable({ ...lookup, node }, operation), lookup.name)
    )
  }

  async cp(from: string, to: string, { recursive = false }: CpOptions = {}): Promise<void> {
    const source = this.findExisting(from, `cp '${from}'`, !recursive)
    const { node } = source
    if (node.kind === 'link') return this.symlink(node.target, to)
    if (node.kind === 'file') {
      const isNew = !(await this.exists(to))
      await this.#copy(from, to)
      if (isNew) await this.chmod(to, node.mode & 0o777 & ~this.umask)
      return
    }
    if (!recursive) this.fail('EISDIR', `cp '${from}'`)
    if (`${this.resolvePath('/', to)}/`.startsWith(`${source.path}/`)) this.fail('EINVAL', `cp '${from}' into itself`)
    await this.mkdir(to, { recursive: true })
    for (const name of await this.readdir(from)) await this.cp(`${from}/${name}`, `${to}/${name}`, { recursive })
  }

  /** Copies a file. A large file is copied in chunks, so that other processes can run in between. */
  async #copy(from: string, to: string): Promise<void> {
    const { file } = this.#openForRead(from)
    if (this.nodeAt(to)?.id === file.id) this.fail('EINVAL', `cp '${from}' onto itself`)
    const { size } = file
    if (size <= copyChunkBytes) return this.writeFile(to, this.#read(from))
    await this.truncate(to, 0)
    for (let offset = 0; offset < size; offset += copyChunkBytes) {
      await this.writeAt(to, offset, await this.readAt(from, offset, copyChunkBytes))
      await setImmediate()
    }
  }

  async mv(from: string, to: string): Promise<void> {
    const operation = `rename '${from}' -> '${to}'`
    const source = this.findExisting(from, operation, false)
    const target = this.find(to, operation, false)
    if (source.node.id === target.node?.id) return
    if (`${target.path}/`.startsWith(`${source.path}/`)) this.fail('EINVAL', operation)
    const [old, parent] = [this.requireRemovable(source, operation), this.requireWritableParent(target, operation)]
    if (source.mount.tree !== target.mount.tree) {
      await this.cp(from, to, { recursive: true })
      return this.rm(from, { recursive: true })
    }
    const isDirectory = source.node.kind === 'directory'
    if (target.node && isDirectory !== (target.node.kind === 'directory'))
      this.fail(isDirectory ? 'ENOTDIR' : 'EISDIR', operation)
    if (target.node?.kind === 'directory' && target.node.entries.size > 0) this.fail('ENOTEMPTY', operation)
    this.#recordingErrors(() => source.mount.tree.move(old, source.name, parent, target.name))
  }

  async symlink(target: string, path: string): Promise<void> {
    const operation = `symlink '${path}'`
    const lookup = this.find(path, operation, false)
    if (lookup.node !== undefined) this.fail('EEXIST', operation)
    this.#create(lookup, operation, owner => lookup.mount.tree.newLink(owner, target))
  }

  /** Creates a special file, such as a device or a socket. */
  async mknod(path: string, special: SpecialFileType, deviceBytes?: number): Promise<void> {
    const operation = `mknod '${path}'`
    const lookup = this.find(path, operation, false)
    if (lookup.node !== undefined) this.fail('EEXIST', operation)
    if (special.endsWith('device') && !this.isRootUser) this.fail('EPERM', operation)
    this.#create(lookup, operation, owner =>
      Object.assign(lookup.mount.tree.newFile(owner, 0o666 & ~this.umask), { special, deviceBytes })
    )
  }

  async link(from: string, to: string): Promise<void> {
    const operation = `link '${from}' -> '${to}'`
    const source = this.findExisting(from, operation)
    const target = this.find(to, operation, false)
    if (source.node.kind === 'directory') this.fail('EPERM', operation)
    if (target.node !== undefined) this.fail('EEXIST', operation)
    if (source.mount.tree !== target.mount.tree) this.fail('EXDEV', operation)
    this.#create(target, operation, () => source.node)
  }

  // File metadata

  #requireOwner(path: string, operation: string, follow = true): { readonly node: Inode; readonly tree: FileTree } {
    const { node, mount } = this.findExisting(path, operation, follow)
    if (mount.isReadOnly) this.fail('EROFS', operation)
    if (!this.isRootUser && node.uid !== this.user.uid) this.fail('EPERM', operation)
    return { node, tree: mount.tree }
  }

  async chmod(path: string, mode: number): Promise<void> {
    const { node, tree } = this.#requireOwner(path, `chmod '${path}'`)
    this.#recordingErrors(() => tree.setAccess(node, { mode: mode & 0o7777 }))
  }

  /** Only root can change a file's owner. The owner can change its group to a group that they belong to. */
  async chown(path: string, { uid, gid }: Partial<FileOwner>, follow = true): Promise<void> {
    const operation = `chown '${path}'`
    const { node, tree } = this.#requireOwner(path, operation, follow)
    const isOwnGroup = gid === undefined || gid === this.user.gid || this.user.groups.includes(gid)
    if (!this.isRootUser && ((uid !== undefined && uid !== node.uid) || !isOwnGroup)) this.fail('EPERM', operation)
    this.#recordingErrors(() => tree.setAccess(node, { uid: uid ?? node.uid, gid: gid ?? node.gid }))
  }

  /** Sets a file's modification time to now. Any user with write permission may do this. */
  async touch(path: string): Promise<void> {
    const operation = `utime '${path}'`
    const { node, mount } = this.findExisting(path, operation)
    if (mount.isReadOnly) this.fail('EROFS', operation)
    if (node.uid !== this.user.uid && !this.hasPermission(node, writeBit)) this.fail('EACCES', operation)
    this.#recordingErrors(() => mount.tree.setTime(node))
  }

  async utimes(path: string, _atime: Date, mtime: Date): Promise<void> {
    const { node, tree } = this.#requireOwner(path, `utime '${path}'`)
    this.#recordingErrors(() => tree.setTime(node, mtime.getTime()))
  }
}

const isRegularFile = (node: Inode): boolean => node.kind === 'file' && node.special === undefined

function encodingOf(options: Encoding): BufferEncoding {
  const encoding = typeof options === 'string' ? options : (options?.encoding ?? 'utf8')
  return (encoding === 'binary' ? 'latin1' : encoding) as BufferEncoding
}

function statOf(node: Inode): FileStat {
  const { special, deviceBytes } = node.kind === 'file' ? node : {}
  return {
    isFile: isRegularFile(node),
    isDirectory: node.kind === 'directory',
    isSymbolicLink: node.kind === 'link',
    mode: node.mode,
    size:
      special !== undefined ? 0 : node.kind === 'file' ? node.size : node.kind === 'link' ? node.target.length : 4096,
    mtime: new Date(node.mtimeMs),
    identity: `kabuki:${node.id}`,
    inode: node.id,
    uid: node.uid,
    gid: node.gid,
    links: node.links,
    ...(special !== undefined && { special }),
    ...(deviceBytes !== undefined && { deviceBytes })
  }
}
