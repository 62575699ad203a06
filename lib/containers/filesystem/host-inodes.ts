// Represents the host's files, directories and symlinks as the inodes of a tree. They read the disk on demand and cache
// no content.
//
// The host path of an inode never passes through a symlink. It is built from single names (see `DiskNames`), each
// directory in it is checked on use, and files are opened with O_NOFOLLOW. Symlinks are resolved only within the
// container's own view.
//
// A directory could be swapped between the check and its use. That is prevented only where real containers write
// (`symlink-safe-directory-paths.ts`).

import * as fs from 'node:fs'
import { type DiskEntry, DiskNames, type FileNameRules, isOwnFile, unixModeOf } from '../../runtime/platform/index.js'
import {
  type DirectoryNode,
  type FileAccess,
  FileError,
  type FileNode,
  type Inode,
  type LinkNode,
  type SpecialFileType
} from './in-memory-filesystem.js'
import { pinDirectory } from './symlink-safe-directory-paths.js'

/** A file's attributes as containers see them. They may differ from those on the host's disk. */
export interface InodeAttributes extends FileAccess {
  readonly special?: SpecialFileType | undefined
  readonly deviceBytes?: number | undefined
}

/** The state that all hard links to a file share. */
export interface SharedInode {
  readonly id: number
  attributes: InodeAttributes
}

/** Returns the inode for a file that was found on disk. `cached` is the inode that last had the same name. */
export type InodeFinder = (stats: fs.Stats, cached: SharedInode | undefined) => SharedInode

export type HostInode = HostFile | HostDirectory | HostLink

const readBytesMax = 256 << 20 // The largest file that can be read in one piece.
export const depthMax = 128
let lastInodeId = 2 ** 40 // These IDs start high so that they do not collide with those of in-memory trees.

export const newInode = (attributes: InodeAttributes): SharedInode => ({ id: ++lastInodeId, attributes })

export const isValidEntryName = (name: string): boolean =>
  name !== '' && name !== '.' && name !== '..' && !/[/\0]/.test(name)

/** Runs an action, and converts any error to a `FileError` that does not reveal a host path. */
export function withFileErrors<T>(operation: string, action: () => T): T {
  try {
    return action()
  } catch (error) {
    throw toFileError(error, operation)
  }
}

export function toFileError(error: unknown, operation: string): FileError {
  if (error instanceof FileError) return error
  const { code = 'EIO' } = error as NodeJS.ErrnoException
  return new FileError(code.startsWith('ERR_') ? 'EINVAL' : code, operation)
}

/** Opens a file without following a symlink, and without blocking if the host has replaced it with a pipe. */
const openNoFollow = (hostPath: string, flags: number): number =>
  fs.openSync(hostPath, flags | fs.constants.O_NOFOLLOW | fs.constants.O_NONBLOCK)

export function withOpenFile<T>(hostPath: string, flags: number, use: (descriptor: number) => T): T {
  const descriptor = openNoFollow(hostPath, flags)
  try {
    return use(descriptor)
  } finally {
    fs.closeSync(descriptor)
  }
}

const lstat = (hostPath: string): fs.Stats | undefined =>
  withFileErrors('stat', () => fs.lstatSync(hostPath, { throwIfNoEntry: false }))

abstract class HostNode {
  inode: SharedInode
  /** This is undefined for the root of a tree and for a removed node. */
  parent: HostDirectory | undefined
  name = ''
  diskName = ''

  constructor(inode: SharedInode) {
    this.inode = inode
  }

  /** The path on the host, or undefined if this node or one of its ancestors was removed. */
  get hostPath(): string | undefined {
    const verifiedPath = this.parent?.verifiedPath
    return verifiedPath === undefined ? undefined : `${verifiedPath}/${this.diskName}`
  }

  get path(): string {
    const { hostPath } = this
    if (hostPath === undefined) throw new FileError('ENOENT', `open '${this.name}'`)
    return hostPath
  }

  /** The path within the tree, which is '' for the root. */
  get treePath(): string {
    return this.parent === undefined ? '' : `${this.parent.treePath}/${this.name}`
  }

  get stats(): fs.Stats | undefined {
    const { hostPath, parent } = this
    if (hostPath === undefined) return undefined
    return parent === undefined
      ? lstat(hostPath)
      : withFileErrors('stat', () => parent.entries.diskNames.stat(hostPath))
  }

  get id(): number {
    return this.inode.id
  }

  get mode(): number {
    return this.inode.attributes.mode
  }

  get uid(): number {
    return this.inode.attributes.uid
  }

  get gid(): number {
    return this.inode.attributes.gid
  }

  get mtimeMs(): number {
    return Math.round(this.stats?.mtimeMs ?? 0) // Times are set in fractional seconds, which causes a rounding error.
  }

  get links(): number {
    const { stats } = this
    return stats?.isFile() === true ? stats.nlink : 1
  }
}

export class HostFile extends HostNode implements FileNode {
  readonly kind = 'file'

  get special(): SpecialFileType | undefined {
    return this.inode.attributes.special
  }

  get size(): number {
    return this.stats?.size ?? 0
  }

  get deviceBytes(): number | undefined {
    const { special, deviceBytes } = this.inode.attributes
    return special === 'block device' ? (deviceBytes ?? this.size) : undefined
  }

  get bytes(): Uint8Array {
    const { size } = this
    if (size > readBytesMax) throw new FileError('EFBIG', `read '${this.name}' at once`)
    return this.read(0, size)
  }

  read(offset: number, length: number): Uint8Array {
    const readFrom = (descriptor: number): Uint8Array => {
      const bytes = new Uint8Array(Math.max(0, Math.min(length, fs.fstatSync(descriptor).size - offset)))
      let done = 0
      for (let bytesRead = 1; bytesRead > 0 && done < bytes.length; done += bytesRead)
        bytesRead = fs.readSync(descriptor, bytes, done, bytes.length - done, offset + done)
      return bytes.subarray(0, done)
    }
    return withFileErrors(`read '${this.name}'`, () => withOpenFile(this.path, fs.constants.O_RDONLY, readFrom))
  }
}

class HostLink extends HostNode implements LinkNode {
  readonly kind = 'link'

  get target(): string {
    const { path, parent } = this // A link that has a path also has a parent.
    return withFileErrors(`readlink '${this.name}'`, () => (parent as HostDirectory).entries.diskNames.readLink(path))
  }
}

export class HostDirectory extends HostNode implements DirectoryNode {
  readonly kind = 'directory'
  readonly entries: HostEntries
  /** True if real containers also write to this directory. Subdirectories inherit the value. */
  isSharedWithRealContainers = false
  readonly #base: string | undefined

  /** `base` is the host path, and is given only for the root of a tree. */
  constructor(inode: SharedInode, find: InodeFinder, rules: FileNameRules, base?: string) {
    super(inode)
    this.entries = new HostEntries(this, find, rules)
    this.#base = base
  }

  override get hostPath(): string | undefined {
    return this.#base ?? super.hostPath
  }

  /**
   * The host path, if it is still a directory. This throws if the tree's root is gone, so that a lost volume is not
   * mistaken for an empty one.
   */
  get verifiedPath(): string | undefined {
    const { hostPath } = this
    if (hostPath !== undefined && this.isSharedWithRealContainers && this.#base === undefined)
      return withFileErrors('stat', () => pinDirectory(this, hostPath))
    if (hostPath !== undefined && lstat(hostPath)?.isDirectory() === true) return hostPath
    if (this.#base !== undefined) throw new FileError('EIO', 'the directory of the volume is gone')
    return undefined
  }

  /** Returns where to create or replace an entry. */
  placeFor(name: string, isLinkFile: boolean): { readonly hostPath: string; readonly diskName: string } {
    const { verifiedPath } = this
    if (verifiedPath === undefined || !isValidEntryName(name))
      throw new FileError(verifiedPath === undefined ? 'ENOENT' : 'EINVAL', `open '${name}'`)
    const diskName = withFileErrors(`open '${name}'`, () =>
      this.entries.diskNames.choose(verifiedPath, name, isLinkFile)
    )
    return { hostPath: `${verifiedPath}/${diskName}`, diskName }
  }
}

/**
 * A live view of a host directory. A name keeps the same node as long as its file type stays the same, because mounts
 * are attached to nodes.
 */
class HostEntries extends Map<string, Inode> {
  /** The entries that existed when they were last looked up. */
  readonly cache = new Map<string, HostInode>()
  readonly diskNames: DiskNames
  readonly #directory: HostDirectory
  readonly #find: InodeFinder

  constructor(directory: HostDirectory, find: InodeFinder, rules: FileNameRules) {
    super()
    this.diskNames = new DiskNames(rules)
    this.#directory = directory
    this.#find = find
  }

  override get(name: string): HostInode | undefined {
    const { verifiedPath } = this.#directory
    if (verifiedPath === undefined || !isValidEntryName(name)) return undefined
    const entry = withFileErrors('stat', () => this.diskNames.find(verifiedPath, name))
    return this.updateEntry(name, entry)
  }

  /**
   * Updates and returns the node for a name, given its entry on disk. Sockets, pipes and devices are hidden, because
   * reading them could block forever.
   */
  updateEntry(name: string, entry: DiskEntry | undefined): HostInode | undefined {
    const kind = entry && kindOf(entry.stats)
    const cached = this.cache.get(name)
    if (entry !== undefined && cached !== undefined && cached.kind === kind) {
      cached.inode = this.#find(entry.stats, cached.inode)
      cached.diskName = entry.diskName
      return cached
    }
    this.forget(name)
    if (entry === undefined || kind === undefined) return undefined
    const inode = this.#find(entry.stats, undefined)
    const { rules } = this.diskNames
    const node =
      kind === 'file'
        ? new HostFile(inode)
        : kind === 'link'
          ? new HostLink(inode)
          : new HostDirectory(inode, this.#find, rules)
    this.adopt(name, entry.diskName, node)
    return node
  }

  adopt(name: string, diskName: string, node: HostInode): void {
    node.parent?.entries.forget(node.name)
    this.forget(name)
    node.parent = this.#directory
    node.name = name
    node.diskName = diskName
    if (node.kind === 'directory') node.isSharedWithRealContainers = this.#directory.isSharedWithRealContainers
    this.cache.set(name, node)
  }

  forget(name: string): void {
    const node = this.cache.get(name)
    if (node !== undefined) node.parent = undefined
    this.cache.delete(name)
  }

  names(): readonly string[] {
    const { verifiedPath } = this.#directory
    if (verifiedPath === undefined) return []
    return withFileErrors(`scandir '${this.#directory.name}'`, () => this.diskNames.list(verifiedPath)).filter(
      isValidEntryName
    )
  }

  override has(name: string): boolean {
    return this.get(name) !== undefined
  }

  override get size(): number {
    return this.names().length
  }

  override *entries(): MapIterator<[string, Inode]> {
    for (const name of this.names()) {
      const node = this.get(name)
      if (node !== undefined) yield [name, node]
    }
  }

  override *keys(): MapIterator<string> {
    for (const [name] of this.entries()) yield name
  }

  override *values(): MapIterator<Inode> {
    for (const [, node] of this.entries()) yield node
  }

  override [Symbol.iterator](): MapIterator<[string, Inode]> {
    return this.entries()
  }
}

export const kindOf = (stats: fs.Stats): Inode['kind'] | undefined =>
  stats.isFile() ? 'file' : stats.isDirectory() ? 'directory' : stats.isSymbolicLink() ? 'link' : undefined

/** Files of the user who runs kabuki appear in containers as owned by root. */
export function attributesOf(stats: fs.Stats): InodeAttributes {
  const isOwn = isOwnFile(stats)
  return { mode: unixModeOf(stats), uid: isOwn ? 0 : stats.uid, gid: isOwn ? 0 : stats.gid }
}
