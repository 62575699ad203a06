// Presents a host directory to containers. Each side sees the other's writes.
//
// Nothing outside the directory is read or written (see `host-inodes.ts`). Every change reaches the real files before
// its call returns, so the writer sees disk errors and a process exit loses nothing. After `sync`, changes also survive
// a power loss.
//
// Each subclass decides where to store the owners and modes that containers see. Except in `SharedTree`, the real files
// belong to the user who runs kabuki, and never get a setuid bit.

import * as fs from 'node:fs'
import { type DiskNames, fileNameRulesOf, syncPath, syncPathBlocking } from '../../runtime/platform/index.js'
import { isLinkForbidden } from './forbid-escaping-symlinks.js'
import {
  depthMax,
  HostDirectory,
  HostFile,
  type HostInode,
  type InodeAttributes,
  type InodeFinder,
  newInode,
  type SharedInode,
  toFileError,
  withFileErrors,
  withOpenFile
} from './host-inodes.js'
import {
  contentOf,
  type DirectoryNode,
  type FileAccess,
  FileError,
  type FileNode,
  FileTree,
  type Inode,
  walkTree
} from './in-memory-filesystem.js'

/** A change to directory entries or attributes. Its paths are relative to the tree's root. */
export type TreeChange =
  | ({ readonly op: 'make' | 'set'; readonly path: string; readonly kind: Inode['kind'] } & InodeAttributes)
  | { readonly op: 'link' | 'move'; readonly path: string; readonly from: string }
  | { readonly op: 'remove'; readonly path: string }

const { O_WRONLY } = fs.constants
const concurrentSyncsMax = 16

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
    if (!stats.isDirectory()) throw new FileError('ENOTDIR', base)
    this.root = new HostDirectory(find(stats, undefined), find, fileNameRulesOf(base), base)
  }

  /** Calls `apply` to make the change on disk, and persists any metadata about it. */
  protected abstract record(change: TreeChange, apply: () => void): void
  /** Stores the attributes of a node that is new or whose attributes have changed. */
  protected abstract storeAttributes(node: HostInode): void

  override get bytes(): number {
    return this.usedBytes
  }

  // Directory entries

  /**
   * Copies an inode from another tree to disk, without its children. If the inode is already a file on the host, this
   * creates a hard link. It never replaces an existing entry.
   */
  override enter<N extends Inode>(directory: DirectoryNode, name: string, node: N): N {
    const parent = directory as HostDirectory
    const path = `${parent.treePath}/${name}`
    if (depthOf(path) > depthMax) throw new FileError('ENAMETOOLONG', `open '${name}'`)
    if (parent.entries.has(name)) throw new FileError('EEXIST', `open '${name}'`)
    if (node.kind === 'link' && isLinkForbidden(this.root.path, node.target))
      throw new FileError('EPERM', `symlink '${name}'`)
    const { diskNames } = parent.entries
    const { hostPath } = parent.placeFor(name, node.kind === 'link' && diskNames.usesLinkFiles)
    const inode: SharedInode = node instanceof HostFile ? node.inode : newInode(attributesIn(node))
    withFileErrors(`open '${name}'`, () => {
      if (node instanceof HostFile)
        this.record({ op: 'link', path, from: node.treePath }, () => fs.linkSync(node.path, hostPath))
      else
        this.record({ op: 'make', path, kind: node.kind, ...inode.attributes }, () =>
          createOnDisk(node, hostPath, diskNames)
        )
    })
    const created = parent.entries.get(name) as HostInode
    created.inode = inode
    this.storeAttributes(created)
    if (!(node instanceof HostFile)) {
      if (node.kind === 'file') this.writeAt(created as HostFile, 0, contentOf(node), `open '${name}'`)
      this.setTime(created, node.mtimeMs)
    }
    this.setTime(parent)
    return created as Inode as N
  }

  override move(from: DirectoryNode, name: string, to: DirectoryNode, newName: string): void {
    const [source, target] = [from as HostDirectory, to as HostDirectory]
    const node = source.entries.get(name) as HostInode
    const { diskNames } = target.entries
    const replaced = target.entries.get(newName)
    const { hostPath, diskName } = target.placeFor(newName, diskNames.isLinkFile(node.diskName))
    const path = `${target.treePath}/${newName}`
    const operation = `rename '${name}'`
    // Reject a move that makes any path too deep or too long, because the host could then neither read nor remove it.
    if (node.kind === 'directory' && (hostPath.length > node.path.length || depthOf(path) > depthOf(node.treePath))) {
      for (const [relativePath] of walkTree(node)) {
        if (depthOf(path + relativePath) > depthMax || isTooLong(hostPath + relativePath))
          throw new FileError('ENAMETOOLONG', operation)
      }
    }
    const apply = (): void => diskNames.rename(node.path, hostPath, replaced?.path)
    this.#unlinkEntry(replaced, () =>
      withFileErrors(operation, () => this.record({ op: 'move', path, from: node.treePath }, apply))
    )
    source.entries.diskNames.forget(name)
    target.entries.adopt(newName, diskName, node)
    this.setTime(source)
    this.setTime(target)
  }

  override remove(directory: DirectoryNode, name: string): void {
    const parent = directory as HostDirectory
    const node = parent.entries.get(name)
    if (node === undefined) return
    const apply = (): void => (node.kind === 'directory' ? fs.rmdirSync(node.path) : fs.unlinkSync(node.path))
    this.#unlinkEntry(node, () =>
      withFileErrors(`rm '${name}'`, () => this.record({ op: 'remove', path: node.treePath }, apply))
    )
    parent.entries.diskNames.forget(name)
    this.setTime(parent)
  }

  /** Calls `apply`, which removes or overwrites `old`, and updates the bookkeeping for that file. */
  #unlinkEntry(old: HostInode | undefined, apply: () => void): void {
    const stats = old?.stats
    if (old === undefined || stats === undefined) return apply()
    // Sync the file first. Its data survives under its other hard links, which are not marked as unsynced.
    if (stats.isFile() && stats.nlink > 1 && this.unsynced.has(old))
      withFileErrors(`rm '${old.name}'`, () => syncPathBlocking(old.path))
    apply()
    if (stats.isFile() && stats.nlink === 1) this.#addUsedBytes(-stats.size)
    this.unsynced.delete(old)
    old.parent?.entries.forget(old.name)
    this.onUnlinked(stats)
  }

  /** Called after one directory entry of a file has been removed. */
  protected abstract onUnlinked(stats: fs.Stats): void

  // Attributes -----------------------------------------------------------------------------------------

  override setAccess(node: Inode, access: Partial<FileAccess>): void {
    const hostNode = node as HostInode
    const attributes = { ...hostNode.inode.attributes, ...access }
    if (attributes.mode === hostNode.mode && attributes.uid === hostNode.uid && attributes.gid === hostNode.gid) return
    withFileErrors(`chmod '${hostNode.name}'`, () => {
      if (hostNode.stats === undefined) throw new FileError('ENOENT', `chmod '${hostNode.name}'`)
      this.record({ op: 'set', path: hostNode.treePath, kind: hostNode.kind, ...attributes }, () => undefined)
      hostNode.inode.attributes = attributes
      this.storeAttributes(hostNode)
    })
  }

  /** File times follow the cluster's clock, like the commands that compare them. */
  override setTime(node: Inode, mtimeMs = this.nowMs()): void {
    const hostNode = node as HostInode
    if (hostNode.kind !== 'link' || this.root.entries.diskNames.isLinkFile(hostNode.diskName))
      this.unsynced.add(hostNode)
    try {
      fs.lutimesSync(hostNode.path, new Date(mtimeMs), new Date(mtimeMs))
    } catch (error) {
      // A volume driver may provide files that belong to another user. Their times follow the host's clock.
      if ((error as NodeJS.ErrnoException).code !== 'EPERM') throw toFileError(error, `utime '${hostNode.name}'`)
    }
  }

  // Content --------------------------------------------------------------------------------------------

  protected override take(file: FileNode, offset: number, length: number): Uint8Array {
    return (file as HostFile).read(offset, length)
  }

  protected override put(file: FileNode, offset: number, content: Uint8Array, operation: string): void {
    this.#write(file as HostFile, offset + content.length, operation, descriptor => {
      for (let done = 0; done < content.length;)
        done += fs.writeSync(descriptor, content, done, content.length - done, offset + done)
    })
  }

  protected override resize(file: FileNode, size: number, operation: string): void {
    this.#write(file as HostFile, size, operation, descriptor => fs.ftruncateSync(descriptor, size))
  }

  /**
   * Calls `apply`, which may grow the file to at most `size` bytes. A partial write still counts towards the used
   * space.
   */
  #write(file: HostFile, size: number, operation: string, apply: (descriptor: number) => void): void {
    const write = (descriptor: number): void => {
      const before = fs.fstatSync(descriptor).size
      if (size > before && this.usedBytes + size - before > this.bytesMax) throw new FileError('ENOSPC', operation)
      this.unsynced.add(file)
      try {
        apply(descriptor)
      } finally {
        this.#addUsedBytes(fs.fstatSync(descriptor).size - before)
      }
    }
    withFileErrors(operation, () => withOpenFile(file.path, O_WRONLY, write))
    this.setTime(file)
  }

  /**
   * The count is clamped at zero, because containers may remove files that the host wrote and that were never counted.
   */
  #addUsedBytes(bytes: number): void {
    this.usedBytes = Math.max(0, this.usedBytes + bytes)
  }

  /**
   * Flushes without blocking the thread. Each call waits for earlier calls, because they may be flushing the same
   * files.
   */
  override sync(): Promise<void> {
    const synced = this.#syncing.then(() => this.flush()).catch(error => Promise.reject(toFileError(error, 'sync')))
    this.#syncing = synced.catch(() => undefined)
    return synced
  }

  protected async flush(): Promise<void> {
    if (this.root.verifiedPath === undefined) return
    const nodes = [...this.unsynced]
    while (nodes.length > 0) await Promise.all(nodes.splice(-concurrentSyncsMax).map(node => this.#flushOne(node)))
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

const depthOf = (path: string): number => path.split('/').length - 1

function isTooLong(hostPath: string): boolean {
  // The system limits the length of the whole path, so a path of only slashes tests that limit without touching any
  // file.
  try {
    fs.lstatSync('/'.repeat(Buffer.byteLength(hostPath)))
    return false
  } catch {
    return true
  }
}

function attributesIn(node: Inode): InodeAttributes {
  const { mode, uid, gid } = node
  return node.kind === 'file' && node.special !== undefined
    ? { mode, uid, gid, special: node.special, deviceBytes: node.deviceBytes }
    : { mode, uid, gid }
}

/** Devices, pipes and sockets are stored as regular files. */
function createOnDisk(node: Inode, hostPath: string, diskNames: DiskNames): void {
  if (node.kind === 'directory') fs.mkdirSync(hostPath)
  else if (node.kind === 'link') diskNames.writeLink(hostPath, node.target)
  else fs.closeSync(fs.openSync(hostPath, 'wx'))
}
