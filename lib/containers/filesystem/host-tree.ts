// Presents a host directory to containers. Each side sees the other's writes.
//
// Nothing outside the directory is read or written (see `host-nodes.ts`). Every change reaches the real files before
// its call returns, so the writer sees disk errors and a process exit loses nothing. After `sync`, changes also survive
// a power loss.
//
// The real files belong to the user who runs kabuki, and never get a setuid bit. Each subclass decides where to store
// the owners and modes that containers see.

import * as fs from 'node:fs'
import { isLinkRefused } from './confined-links.js'
import { type Access, contentOf, type DirectoryNode, FileFault, type FileNode, FileTree, type Inode, walk } from './file-tree.js'
import {
  type Attributes,
  attempt,
  depthMax,
  faultOf,
  HostDirectory,
  HostFile,
  type HostInode,
  type InodeFinder,
  newInode,
  opened,
  openPlain,
  type SharedInode
} from './host-nodes.js'

/** A change to directory entries or attributes. Its paths are relative to the tree's root. */
export type Change =
  | ({ readonly op: 'make' | 'set'; readonly path: string; readonly kind: Inode['kind'] } & Attributes)
  | { readonly op: 'link' | 'move'; readonly path: string; readonly from: string }
  | { readonly op: 'remove'; readonly path: string }

const { O_RDONLY, O_WRONLY } = fs.constants
const syncsAtOnceMax = 16

export abstract class HostTree extends FileTree {
  declare root: HostDirectory
  protected usedBytes = 0
  protected readonly unsynced = new Set<HostInode>()
  #syncing: Promise<unknown> = Promise.resolve()

  /** Throws if `folder` is not a directory. */
  constructor(folder: string, bytesMax: number, nowMs: () => number, find: InodeFinder) {
    super(bytesMax, nowMs)
    const base = fs.realpathSync(folder)
    const stats = fs.statSync(base)
    if (!stats.isDirectory()) throw new FileFault('ENOTDIR', base)
    this.root = new HostDirectory(find(stats, undefined), find, base)
  }

  /** Calls `act` to make the change on disk, and persists any metadata about it. */
  protected abstract record(change: Change, act: () => void): void
  /** Stores the attributes of a node that is new or whose attributes have changed. */
  protected abstract keep(node: HostInode): void

  override get bytes(): number {
    return this.usedBytes
  }

  // Directory entries

  /**
   * Creates an in-memory node on disk, without its children. If the node is already a file in this tree, this creates a
   * hard link. It never replaces an existing entry.
   */
  override enter<N extends Inode>(directory: DirectoryNode, name: string, node: N): N {
    const parent = directory as HostDirectory
    const at = parent.pathOf(name)
    const path = `${parent.inner}/${name}`
    if (depthOf(path) > depthMax) throw new FileFault('ENAMETOOLONG', `open '${name}'`)
    if (parent.entries.has(name)) throw new FileFault('EEXIST', `open '${name}'`)
    if (node.kind === 'link' && isLinkRefused(this.root.path, node.target)) throw new FileFault('EPERM', `symlink '${name}'`)
    const inode: SharedInode = node instanceof HostFile ? node.inode : newInode(attributesIn(node))
    attempt(`open '${name}'`, () => {
      if (node instanceof HostFile) this.record({ op: 'link', path, from: node.inner }, () => fs.linkSync(node.path, at))
      else this.record({ op: 'make', path, kind: node.kind, ...inode.attributes }, () => make(node, at))
    })
    const made = parent.entries.get(name) as HostInode
    made.inode = inode
    this.keep(made)
    if (!(node instanceof HostFile)) {
      if (node.kind === 'file') this.writeAt(made as HostFile, 0, contentOf(node), `open '${name}'`)
      this.setTime(made, node.mtimeMs)
    }
    this.setTime(parent)
    return made as Inode as N
  }

  override move(from: DirectoryNode, name: string, to: DirectoryNode, newName: string): void {
    const [source, target] = [from as HostDirectory, to as HostDirectory]
    const node = source.entries.get(name) as HostInode
    const at = target.pathOf(newName)
    const path = `${target.inner}/${newName}`
    const what = `rename '${name}'`
    // Reject a move that makes any path too deep or too long, because the host could then neither read nor remove it.
    if (node.kind === 'directory' && (at.length > node.path.length || depthOf(path) > depthOf(node.inner))) {
      for (const [below] of walk(node)) {
        if (depthOf(path + below) > depthMax || isTooLong(at + below)) throw new FileFault('ENAMETOOLONG', what)
      }
    }
    this.#replace(target, newName, () => {
      attempt(what, () => this.record({ op: 'move', path, from: node.inner }, () => fs.renameSync(node.path, at)))
    })
    target.entries.adopt(newName, node)
    this.setTime(source)
    this.setTime(target)
  }

  override remove(directory: DirectoryNode, name: string): void {
    const parent = directory as HostDirectory
    const node = parent.entries.get(name)
    if (node === undefined) return
    const act = (): void => (node.kind === 'directory' ? fs.rmdirSync(node.path) : fs.unlinkSync(node.path))
    this.#replace(parent, name, () => attempt(`rm '${name}'`, () => this.record({ op: 'remove', path: node.inner }, act)))
    this.setTime(parent)
  }

  /** Calls `act`, which removes or overwrites the named entry, and updates the bookkeeping for the old file. */
  #replace(parent: HostDirectory, name: string, act: () => void): void {
    const old = parent.entries.get(name)
    const stats = old?.stats
    if (old === undefined || stats === undefined) return act()
    // Sync the file first. Its data survives under its other hard links, which are not marked as unsynced.
    if (stats.isFile() && stats.nlink > 1 && this.unsynced.has(old)) attempt(`rm '${name}'`, () => opened(old.path, O_RDONLY, fs.fsyncSync))
    act()
    if (stats.isFile() && stats.nlink === 1) this.#count(-stats.size)
    this.unsynced.delete(old)
    parent.entries.forget(name)
    this.removed(stats)
  }

  /** Called after one directory entry of a file has been removed. */
  protected abstract removed(stats: fs.Stats): void

  // Attributes -----------------------------------------------------------------------------------------

  override setAccess(node: Inode, access: Partial<Access>): void {
    const own = node as HostInode
    const attributes = { ...own.inode.attributes, ...access }
    if (attributes.mode === own.mode && attributes.uid === own.uid && attributes.gid === own.gid) return
    attempt(`chmod '${own.name}'`, () => {
      if (own.stats === undefined) throw new FileFault('ENOENT', `chmod '${own.name}'`)
      this.record({ op: 'set', path: own.inner, kind: own.kind, ...attributes }, () => undefined)
      own.inode.attributes = attributes
      this.keep(own)
    })
  }

  /** File times follow the cluster's clock, like the commands that compare them. */
  override setTime(node: Inode, mtimeMs = this.nowMs()): void {
    const own = node as HostInode
    if (own.kind !== 'link') this.unsynced.add(own)
    try {
      fs.lutimesSync(own.path, new Date(mtimeMs), new Date(mtimeMs))
    } catch (error) {
      // A volume driver may provide files that belong to another user. Their times follow the host's clock.
      if ((error as NodeJS.ErrnoException).code !== 'EPERM') throw faultOf(error, `utime '${own.name}'`)
    }
  }

  // Content --------------------------------------------------------------------------------------------

  protected override take(file: FileNode, offset: number, length: number): Uint8Array {
    return (file as HostFile).read(offset, length)
  }

  protected override put(file: FileNode, offset: number, content: Uint8Array, what: string): void {
    this.#write(file as HostFile, offset + content.length, what, descriptor => {
      for (let done = 0; done < content.length; ) done += fs.writeSync(descriptor, content, done, content.length - done, offset + done)
    })
  }

  protected override resize(file: FileNode, size: number, what: string): void {
    this.#write(file as HostFile, size, what, descriptor => fs.ftruncateSync(descriptor, size))
  }

  /** Calls `act`, which may grow the file to at most `size` bytes. A partial write still counts towards the used space. */
  #write(file: HostFile, size: number, what: string, act: (descriptor: number) => void): void {
    const write = (descriptor: number): void => {
      const before = fs.fstatSync(descriptor).size
      if (size > before && this.usedBytes + size - before > this.bytesMax) throw new FileFault('ENOSPC', what)
      this.unsynced.add(file)
      try {
        act(descriptor)
      } finally {
        this.#count(fs.fstatSync(descriptor).size - before)
      }
    }
    attempt(what, () => opened(file.path, O_WRONLY, write))
    this.setTime(file)
  }

  /** The count is clamped at zero, because containers may remove files that the host wrote and that were never counted. */
  #count(bytes: number): void {
    this.usedBytes = Math.max(0, this.usedBytes + bytes)
  }

  /** Flushes without blocking the thread. Each call waits for earlier calls, because they may be flushing the same files. */
  override sync(): Promise<void> {
    const synced = this.#syncing.then(() => this.flush()).catch(error => Promise.reject(faultOf(error, 'sync')))
    this.#syncing = synced.catch(() => undefined)
    return synced
  }

  protected async flush(): Promise<void> {
    if (this.root.home === undefined) return
    const nodes = [...this.unsynced]
    while (nodes.length > 0) await Promise.all(nodes.splice(-syncsAtOnceMax).map(node => this.#flushOne(node)))
  }

  async #flushOne(node: HostInode): Promise<void> {
    this.unsynced.delete(node)
    try {
      if (node.stats !== undefined) await syncPath(node.path)
    } catch (error) {
      this.unsynced.add(node)
      throw error
    }
  }
}

/** Calls fsync on a file or directory. The path is opened synchronously, before the promise is returned. */
export async function syncPath(at: string): Promise<void> {
  const descriptor = openPlain(at, O_RDONLY)
  try {
    await new Promise<void>((resolve, reject) => fs.fsync(descriptor, error => (error === null ? resolve() : reject(error))))
  } finally {
    fs.closeSync(descriptor)
  }
}

const depthOf = (path: string): number => path.split('/').length - 1

function isTooLong(at: string): boolean {
  // The system limits the length of the whole path, so a path of only slashes tests that limit without touching any file.
  try {
    fs.lstatSync('/'.repeat(Buffer.byteLength(at)))
    return false
  } catch {
    return true
  }
}

function attributesIn(node: Inode): Attributes {
  const { mode, uid, gid } = node
  return node.kind === 'file' && node.special !== undefined
    ? { mode, uid, gid, special: node.special, deviceBytes: node.deviceBytes }
    : { mode, uid, gid }
}

/** Devices, pipes and sockets are stored as regular files. */
function make(node: Inode, at: string): void {
  if (node.kind === 'directory') fs.mkdirSync(at)
  else if (node.kind === 'link') fs.symlinkSync(node.target, at)
  else fs.closeSync(fs.openSync(at, 'wx'))
}
