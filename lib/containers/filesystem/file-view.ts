// The mounted filesystems as one process sees them. Reads and writes use the permissions of the process's user.
//
// This class also implements the filesystem interface of just-bash. Permissions work as in Linux, so root may do
// anything except write to a read-only mount.

import { setImmediate } from 'node:timers/promises'
import type { CpOptions, FileContent, FsStat, IFileSystem, MkdirOptions, RmOptions } from 'just-bash'
import { FilePaths, type Place, readBit, searchBit, writeBit } from './file-paths.js'
import {
  contentOf,
  type DirectoryNode,
  FileFault,
  type FileNode,
  type FileTree,
  type Inode,
  type Owner,
  pieceBytes,
  type Special
} from './file-tree.js'
import { Mount, type Spot } from './mounts.js'

export interface FileStat extends FsStat {
  readonly uid: number
  readonly gid: number
  readonly links: number
  readonly inode: number
  readonly special?: Special // This is absent for a regular file, a directory or a symlink.
  readonly deviceBytes?: number | undefined
}

type Encoding = string | { readonly encoding?: string | null } | undefined

export class FileView extends FilePaths implements IFileSystem {
  umask = 0o022

  // Reading --------------------------------------------------------------------------------------------

  /** Runs a tree operation, and stores any error as the last error, as `fail` does. */
  #tried<T>(act: () => T): T {
    try {
      return act()
    } catch (error) {
      if (error instanceof FileFault) this.fault = error
      throw error
    }
  }

  #readable(path: string): { readonly file: FileNode; readonly tree: FileTree } {
    const what = `open '${path}'`
    const { node, mount } = this.existing(path, what)
    if (node.kind !== 'file') this.fail('EISDIR', what)
    if (!this.may(node, readBit)) this.fail('EACCES', what)
    return { file: node, tree: mount.tree }
  }

  #read(path: string): Uint8Array {
    return this.#tried(() => contentOf(this.#readable(path).file))
  }

  /** Reads a range from a file of any size. The result is shorter than `length` only at the end of the file. */
  async readAt(path: string, offset: number, length: number): Promise<Uint8Array> {
    const { file, tree } = this.#readable(path)
    return new Uint8Array(this.#tried(() => tree.readAt(file, offset, length)))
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
    return this.spotOf(path)?.node
  }

  /** Returns the mount and inode at a path, following symlinks, or undefined if there is none. */
  spotOf(path: string): Spot | undefined {
    try {
      return this.existing(path, 'stat')
    } catch {
      return undefined
    }
  }

  /** Returns true if the user may read (4), write (2) or execute (1) the path, like access(2). */
  allows(path: string, bits: number): boolean {
    const spot = this.spotOf(path)
    if (spot === undefined || (bits & writeBit && spot.mount.isReadOnly)) return false
    return this.may(spot.node, bits) && (!(bits & searchBit) || spot.node.kind === 'directory' || (spot.node.mode & 0o111) !== 0)
  }

  async exists(path: string): Promise<boolean> {
    return this.nodeAt(path) !== undefined
  }

  async stat(path: string): Promise<FileStat> {
    return statOf(this.existing(path, `stat '${path}'`).node)
  }

  async lstat(path: string): Promise<FileStat> {
    return statOf(this.existing(path, `lstat '${path}'`, false).node)
  }

  async readdir(path: string): Promise<string[]> {
    return (await this.readdirWithFileTypes(path)).map(({ name }) => name)
  }

  async readdirWithFileTypes(path: string): Promise<{ name: string; isFile: boolean; isDirectory: boolean; isSymbolicLink: boolean }[]> {
    const what = `scandir '${path}'`
    const place = this.existing(path, what)
    const { node } = place
    if (node.kind !== 'directory') this.fail('ENOTDIR', what)
    if (!this.may(node, readBit)) this.fail('EACCES', what)
    const found = new Map<string, Inode>()
    for (const [name, entry] of node.entries)
      found.set(name, Mount.top({ mount: place.mount, node: entry, inner: `${place.inner}/${name}` }).node)
    const prefix = place.path === '/' ? '/' : `${place.path}/`
    for (const [at, { node: lent }] of this.lent)
      if (at.startsWith(prefix) && !at.slice(prefix.length).includes('/')) found.set(at.slice(prefix.length), lent)
    return [...found]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([name, node]) => ({
        name,
        isFile: isPlain(node),
        isDirectory: node.kind === 'directory',
        isSymbolicLink: node.kind === 'link'
      }))
  }

  async readlink(path: string): Promise<string> {
    const what = `readlink '${path}'`
    const { node } = this.existing(path, what, false)
    return node.kind === 'link' ? node.target : this.fail('EINVAL', what)
  }

  async realpath(path: string): Promise<string> {
    return this.existing(path, `realpath '${path}'`).path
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
    const visit = (path: string, spot: Spot): void => {
      const { mount, node, inner } = this.lent.get(path) ?? Mount.top(spot)
      paths.push(path || '/')
      if (node.kind !== 'directory') return
      for (const [name, entry] of node.entries) visit(`${path}/${name}`, { mount, node: entry, inner: `${inner}/${name}` })
    }
    visit('', this.root)
    return paths.sort()
  }

  /** Returns a view with a different root. It keeps this view's /bin, /dev and /proc, unless the new root has mounts at those paths. */
  rootedAt(root: Spot): FileView {
    const lent = new Map<string, Spot>()
    const there = new FileView(root, { uid: 0, gid: 0, groups: [] })
    for (const at of ['/bin', '/dev', '/proc']) {
      const own = there.spotOf(at)
      if (own === undefined || own.mount === there.root.mount) lent.set(at, this.existing(at, 'chroot'))
    }
    return new FileView(root, this.user, lent)
  }

  // Writing --------------------------------------------------------------------------------------------

  #make<N extends Inode>(place: Place, what: string, make: (owner: Owner, parent: DirectoryNode) => N): N {
    const parent = this.writable(place, what)
    return this.#tried(() => place.mount.tree.enter(parent, place.name, make(this.ownerIn(parent), parent)))
  }

  /** Returns the file at a path, and creates it if it does not exist. */
  #opened(path: string): { readonly file: FileNode; readonly tree: FileTree; readonly what: string } {
    const what = `open '${path}'`
    const place = this.find(path, what)
    const { node, mount } = place
    const { tree } = mount
    if (node === undefined) {
      const file = this.#make(place, what, owner => tree.newFile(owner, 0o666 & ~this.umask))
      return { file, tree, what }
    }
    if (node.kind !== 'file') this.fail('EISDIR', what)
    if (mount.isReadOnly) this.fail('EROFS', what)
    if (!this.may(node, writeBit)) this.fail('EACCES', what)
    return { file: node, tree, what }
  }

  #write(method: 'write' | 'append', path: string, content: FileContent, options: Encoding): void {
    const { file, tree, what } = this.#opened(path)
    this.#tried(() => tree[method](file, typeof content === 'string' ? Buffer.from(content, encodingOf(options)) : content, what))
  }

  /** Writes at an offset and leaves the rest of the file unchanged. The file is created if it does not exist. */
  async writeAt(path: string, offset: number, bytes: Uint8Array): Promise<void> {
    const { file, tree, what } = this.#opened(path)
    this.#tried(() => tree.writeAt(file, offset, bytes, what))
  }

  /** Shortens a file, or extends it with zeros. The file is created if it does not exist. */
  async truncate(path: string, size: number): Promise<void> {
    const { file, tree, what } = this.#opened(path)
    this.#tried(() => tree.truncate(file, size, what))
  }

  /** Flushes the filesystem that contains `path` to disk. Without a path, it flushes all mounted filesystems. */
  async sync(path?: string): Promise<void> {
    const mounts = path === undefined ? this.root.mount.all().map(([, one]) => one) : [this.existing(path, `sync '${path}'`).mount]
    await Promise.all(mounts.map(({ tree }) => tree.sync()))
  }

  async writeFile(path: string, content: FileContent, options?: Encoding): Promise<void> {
    this.#write('write', path, content, options)
  }

  async appendFile(path: string, content: FileContent, options?: Encoding): Promise<void> {
    this.#write('append', path, content, options)
  }

  async mkdir(path: string, { recursive = false }: MkdirOptions = {}): Promise<void> {
    const what = `mkdir '${path}'`
    if (recursive) {
      const above = this.resolvePath('/', `${path}/..`)
      if (above !== '/' && !(await this.exists(above))) await this.mkdir(above, { recursive })
    }
    const place = this.find(path, what)
    if (place.node !== undefined) {
      if (recursive && place.node.kind === 'directory') return
      this.fail('EEXIST', what)
    }
    this.#make(place, what, (owner, parent) => place.mount.tree.newDirectory(owner, (0o777 & ~this.umask) | (parent.mode & 0o2000)))
  }

  async rm(path: string, { recursive = false, force = false }: RmOptions = {}): Promise<void> {
    const what = `rm '${path}'`
    const place = this.find(path, what, false)
    const { node } = place
    if (node === undefined) return force ? undefined : this.fail('ENOENT', what)
    if (node.kind === 'directory' && node.entries.size > 0) {
      if (!recursive) this.fail('ENOTEMPTY', what)
      for (const name of [...node.entries.keys()]) await this.rm(`${place.path}/${name}`, { recursive, force })
    }
    this.#tried(() => place.mount.tree.remove(this.removable({ ...place, node }, what), place.name))
  }

  async cp(from: string, to: string, { recursive = false }: CpOptions = {}): Promise<void> {
    const source = this.existing(from, `cp '${from}'`, !recursive)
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
    const { file } = this.#readable(from)
    if (this.nodeAt(to)?.id === file.id) this.fail('EINVAL', `cp '${from}' onto itself`)
    const { size } = file
    if (size <= pieceBytes) return this.writeFile(to, this.#read(from))
    await this.truncate(to, 0)
    for (let offset = 0; offset < size; offset += pieceBytes) {
      await this.writeAt(to, offset, await this.readAt(from, offset, pieceBytes))
      await setImmediate()
    }
  }

  async mv(from: string, to: string): Promise<void> {
    const what = `rename '${from}' -> '${to}'`
    const source = this.existing(from, what, false)
    const target = this.find(to, what, false)
    if (source.node.id === target.node?.id) return
    if (`${target.path}/`.startsWith(`${source.path}/`)) this.fail('EINVAL', what)
    const [old, parent] = [this.removable(source, what), this.writable(target, what)]
    if (source.mount.tree !== target.mount.tree) {
      await this.cp(from, to, { recursive: true })
      return this.rm(from, { recursive: true })
    }
    if (target.node?.kind === 'directory' && target.node.entries.size > 0) this.fail('ENOTEMPTY', what)
    this.#tried(() => source.mount.tree.move(old, source.name, parent, target.name))
  }

  async symlink(target: string, path: string): Promise<void> {
    const what = `symlink '${path}'`
    const place = this.find(path, what, false)
    if (place.node !== undefined) this.fail('EEXIST', what)
    this.#make(place, what, owner => place.mount.tree.newLink(owner, target))
  }

  /** Creates a special file, such as a device or a socket. */
  async mknod(path: string, special: Special, deviceBytes?: number): Promise<void> {
    const what = `mknod '${path}'`
    const place = this.find(path, what, false)
    if (place.node !== undefined) this.fail('EEXIST', what)
    if (special.endsWith('device') && !this.isAdministrator) this.fail('EPERM', what)
    this.#make(place, what, owner => Object.assign(place.mount.tree.newFile(owner, 0o666 & ~this.umask), { special, deviceBytes }))
  }

  async link(from: string, to: string): Promise<void> {
    const what = `link '${from}' -> '${to}'`
    const source = this.existing(from, what)
    const target = this.find(to, what, false)
    if (source.node.kind === 'directory') this.fail('EPERM', what)
    if (target.node !== undefined) this.fail('EEXIST', what)
    if (source.mount.tree !== target.mount.tree) this.fail('EXDEV', what)
    this.#make(target, what, () => source.node)
  }

  // File metadata

  #owned(path: string, what: string, follow = true): { readonly node: Inode; readonly tree: FileTree } {
    const { node, mount } = this.existing(path, what, follow)
    if (mount.isReadOnly) this.fail('EROFS', what)
    if (!this.isAdministrator && node.uid !== this.user.uid) this.fail('EPERM', what)
    return { node, tree: mount.tree }
  }

  async chmod(path: string, mode: number): Promise<void> {
    const { node, tree } = this.#owned(path, `chmod '${path}'`)
    this.#tried(() => tree.setAccess(node, { mode: mode & 0o7777 }))
  }

  /** Only root can change a file's owner. The owner can change its group to a group that they belong to. */
  async chown(path: string, { uid, gid }: Partial<Owner>, follow = true): Promise<void> {
    const what = `chown '${path}'`
    const { node, tree } = this.#owned(path, what, follow)
    const isOwn = gid === undefined || gid === this.user.gid || this.user.groups.includes(gid)
    if (!this.isAdministrator && ((uid !== undefined && uid !== node.uid) || !isOwn)) this.fail('EPERM', what)
    this.#tried(() => tree.setAccess(node, { uid: uid ?? node.uid, gid: gid ?? node.gid }))
  }

  /** Sets a file's modification time to now. Any user with write permission may do this. */
  async touch(path: string): Promise<void> {
    const what = `utime '${path}'`
    const { node, mount } = this.existing(path, what)
    if (mount.isReadOnly) this.fail('EROFS', what)
    if (node.uid !== this.user.uid && !this.may(node, writeBit)) this.fail('EACCES', what)
    this.#tried(() => mount.tree.setTime(node))
  }

  async utimes(path: string, _atime: Date, mtime: Date): Promise<void> {
    const { node, tree } = this.#owned(path, `utime '${path}'`)
    this.#tried(() => tree.setTime(node, mtime.getTime()))
  }
}

const isPlain = (node: Inode): boolean => node.kind === 'file' && node.special === undefined

function encodingOf(options: Encoding): BufferEncoding {
  const encoding = typeof options === 'string' ? options : (options?.encoding ?? 'utf8')
  return (encoding === 'binary' ? 'latin1' : encoding) as BufferEncoding
}

function statOf(node: Inode): FileStat {
  const { special, deviceBytes } = node.kind === 'file' ? node : {}
  return {
    isFile: isPlain(node),
    isDirectory: node.kind === 'directory',
    isSymbolicLink: node.kind === 'link',
    mode: node.mode,
    size: special !== undefined ? 0 : node.kind === 'file' ? node.size : node.kind === 'link' ? node.target.length : 4096,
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
