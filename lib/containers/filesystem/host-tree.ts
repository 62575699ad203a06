// HostTree: a directory of this machine as containers see it. What one side writes the other sees.
//
// Guarantees: nothing outside of that directory is read or written (see HostNodes). A change is made on the real files before its call
// returns, so a failure of the disk reaches the writer, and the end of this process loses nothing. After `sync` it outlasts the power too.
// Real files belong to the user who runs this program and never get a setuid bit. Where the owners and modes are kept that containers
// see is up to each kind of tree.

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

/** A change of names or attributes, by paths in the tree. */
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

  /** Throws if that is no directory. */
  constructor(folder: string, bytesMax: number, nowMs: () => number, find: InodeFinder) {
    super(bytesMax, nowMs)
    const base = fs.realpathSync(folder)
    const stats = fs.statSync(base)
    if (!stats.isDirectory()) throw new FileFault('ENOTDIR', base)
    this.root = new HostDirectory(find(stats, undefined), find, base)
  }

  /** Has `act` make that change on disk, and keeps what has to be kept of it. */
  protected abstract record(change: Change, act: () => void): void
  /** Keeps the node's inode, which is new or has other attributes. */
  protected abstract keep(node: HostInode): void

  override get bytes(): number {
    return this.usedBytes
  }

  // Names ----------------------------------------------------------------------------------------------

  /** A node from memory is made on disk, without what is below it. A file of this tree gets another name. Nothing is replaced. */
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
    // The host could neither read nor remove what is moved too deep.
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

  /** `act` takes that name from what has it. */
  #replace(parent: HostDirectory, name: string, act: () => void): void {
    const old = parent.entries.get(name)
    const stats = old?.stats
    if (old === undefined || stats === undefined) return act()
    // Its other names keep what was written through this one, and nobody would know that they are to be synced.
    if (stats.isFile() && stats.nlink > 1 && this.unsynced.has(old)) attempt(`rm '${name}'`, () => opened(old.path, O_RDONLY, fs.fsyncSync))
    act()
    if (stats.isFile() && stats.nlink === 1) this.#count(-stats.size)
    this.unsynced.delete(old)
    parent.entries.forget(name)
    this.removed(stats)
  }

  /** A name of that file is gone. */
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

  /** Files go by the cluster's clock, as the commands do that compare their times. */
  override setTime(node: Inode, mtimeMs = this.nowMs()): void {
    const own = node as HostInode
    if (own.kind !== 'link') this.unsynced.add(own)
    try {
      fs.lutimesSync(own.path, new Date(mtimeMs), new Date(mtimeMs))
    } catch (error) {
      // A driver may lend files of another user, which then go by the host's clock.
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

  /** `act` makes the file at most `size` long. What it wrote before it failed counts. */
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

  /** The host may have written what containers remove. */
  #count(bytes: number): void {
    this.usedBytes = Math.max(0, this.usedBytes + bytes)
  }

  /** A call waits for those before it, which may have taken its files. The thread goes on meanwhile. */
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

/** Syncs a file or a directory, which is opened before this returns. */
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
  // The system's limit is on the whole path, so one of slashes asks for it without looking at any file.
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

/** A device, a pipe or a socket is a plain file on disk. */
function make(node: Inode, at: string): void {
  if (node.kind === 'directory') fs.mkdirSync(at)
  else if (node.kind === 'link') fs.symlinkSync(node.target, at)
  else fs.closeSync(fs.openSync(at, 'wx'))
}
