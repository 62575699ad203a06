// Represents the host's files, directories and symlinks as the inodes of a tree. They read the disk on demand and cache
// no content.
//
// The host path of an inode never passes through a symlink. It is built from plain names, each directory in it is
// checked on use, and files are opened with O_NOFOLLOW. Symlinks are resolved only within the container's own view.
//
// A directory could be swapped between the check and its use. That is prevented only where real containers write
// (`held-directories.ts`).

import * as fs from 'node:fs'
import { type Access, type DirectoryNode, FileFault, type FileNode, type Inode, type LinkNode, type Special } from './file-tree.js'
import { heldPath } from './held-directories.js'

/** A file's attributes as containers see them. They may differ from those on the host's disk. */
export interface Attributes extends Access {
  readonly special?: Special | undefined
  readonly deviceBytes?: number | undefined
}

/** The state that all hard links to a file share. */
export interface SharedInode {
  readonly id: number
  attributes: Attributes
}

/** Returns the inode for a file that was found on disk. `known` is the inode that last had the same name. */
export type InodeFinder = (stats: fs.Stats, known: SharedInode | undefined) => SharedInode

export type HostInode = HostFile | HostDirectory | HostLink

const wholeBytesMax = 256 << 20 // The largest file that can be read in one piece.
export const depthMax = 128
let idLast = 2 ** 40 // These IDs start high so that they do not collide with those of in-memory trees.

export const newInode = (attributes: Attributes): SharedInode => ({ id: ++idLast, attributes })

export const isName = (name: string): boolean => name !== '' && name !== '.' && name !== '..' && !/[/\0]/.test(name)

/** Runs an action, and converts any error to a `FileFault` that does not reveal a host path. */
export function attempt<T>(what: string, act: () => T): T {
  try {
    return act()
  } catch (error) {
    throw faultOf(error, what)
  }
}

export function faultOf(error: unknown, what: string): FileFault {
  if (error instanceof FileFault) return error
  const { code = 'EIO' } = error as NodeJS.ErrnoException
  return new FileFault(code.startsWith('ERR_') ? 'EINVAL' : code, what)
}

/** Opens a file without following a symlink, and without blocking if the host has replaced it with a pipe. */
export const openPlain = (at: string, flags: number): number => fs.openSync(at, flags | fs.constants.O_NOFOLLOW | fs.constants.O_NONBLOCK)

export function opened<T>(at: string, flags: number, use: (descriptor: number) => T): T {
  const descriptor = openPlain(at, flags)
  try {
    return use(descriptor)
  } finally {
    fs.closeSync(descriptor)
  }
}

const lstat = (at: string): fs.Stats | undefined => attempt('stat', () => fs.lstatSync(at, { throwIfNoEntry: false }))

abstract class HostNode {
  inode: SharedInode
  /** This is undefined for the root of a tree and for a removed node. */
  parent: HostDirectory | undefined
  name = ''

  constructor(inode: SharedInode) {
    this.inode = inode
  }

  /** The path on the host, or undefined if this node or one of its ancestors was removed. */
  get place(): string | undefined {
    const home = this.parent?.home
    return home === undefined ? undefined : `${home}/${this.name}`
  }

  get path(): string {
    const { place } = this
    if (place === undefined) throw new FileFault('ENOENT', `open '${this.name}'`)
    return place
  }

  /** The path within the tree, which is '' for the root. */
  get inner(): string {
    return this.parent === undefined ? '' : `${this.parent.inner}/${this.name}`
  }

  get stats(): fs.Stats | undefined {
    const { place } = this
    return place === undefined ? undefined : lstat(place)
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

  get special(): Special | undefined {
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
    if (size > wholeBytesMax) throw new FileFault('EFBIG', `read '${this.name}' at once`)
    return this.read(0, size)
  }

  read(offset: number, length: number): Uint8Array {
    const readFrom = (descriptor: number): Uint8Array => {
      const bytes = new Uint8Array(Math.max(0, Math.min(length, fs.fstatSync(descriptor).size - offset)))
      let done = 0
      for (let got = 1; got > 0 && done < bytes.length; done += got)
        got = fs.readSync(descriptor, bytes, done, bytes.length - done, offset + done)
      return bytes.subarray(0, done)
    }
    return attempt(`read '${this.name}'`, () => opened(this.path, fs.constants.O_RDONLY, readFrom))
  }
}

class HostLink extends HostNode implements LinkNode {
  readonly kind = 'link'

  get target(): string {
    return attempt(`readlink '${this.name}'`, () => fs.readlinkSync(this.path))
  }
}

export class HostDirectory extends HostNode implements DirectoryNode {
  readonly kind = 'directory'
  readonly entries: HostEntries
  /** True if real containers also write to this directory. Subdirectories inherit the value. */
  isContested = false
  readonly #base: string | undefined

  /** `base` is the host path, and is given only for the root of a tree. */
  constructor(inode: SharedInode, find: InodeFinder, base?: string) {
    super(inode)
    this.entries = new HostEntries(this, find)
    this.#base = base
  }

  override get place(): string | undefined {
    return this.#base ?? super.place
  }

  /**
   * The host path, if it is still a directory. This throws if the tree's root is gone, so that a lost volume is not
   * mistaken for an empty one.
   */
  get home(): string | undefined {
    const { place } = this
    if (place !== undefined && this.isContested && this.#base === undefined) return attempt('stat', () => heldPath(this, place))
    if (place !== undefined && lstat(place)?.isDirectory() === true) return place
    if (this.#base !== undefined) throw new FileFault('EIO', 'the directory of the volume is gone')
    return undefined
  }

  /** Returns the host path for an entry, whether or not it exists. */
  pathOf(name: string): string {
    const { home } = this
    if (home === undefined || !isName(name)) throw new FileFault(home === undefined ? 'ENOENT' : 'EINVAL', `open '${name}'`)
    return `${home}/${name}`
  }
}

/**
 * A live view of a host directory. A name keeps the same node as long as its file type stays the same, because mounts
 * are attached to nodes.
 */
class HostEntries extends Map<string, Inode> {
  /** The entries that existed when they were last looked up. */
  readonly seen = new Map<string, HostInode>()
  readonly #of: HostDirectory
  readonly #find: InodeFinder

  constructor(of: HostDirectory, find: InodeFinder) {
    super()
    this.#of = of
    this.#find = find
  }

  override get(name: string): HostInode | undefined {
    const { home } = this.#of
    return home === undefined || !isName(name) ? undefined : this.found(name, lstat(`${home}/${name}`))
  }

  /**
   * Updates and returns the node for a name, given its stats on disk. Sockets, pipes and devices are hidden, because
   * reading them could block forever.
   */
  found(name: string, stats: fs.Stats | undefined): HostInode | undefined {
    const kind = stats && kindOf(stats)
    const known = this.seen.get(name)
    if (stats !== undefined && known !== undefined && known.kind === kind) {
      known.inode = this.#find(stats, known.inode)
      return known
    }
    this.forget(name)
    if (stats === undefined || kind === undefined) return undefined
    const inode = this.#find(stats, undefined)
    const node = kind === 'file' ? new HostFile(inode) : kind === 'link' ? new HostLink(inode) : new HostDirectory(inode, this.#find)
    this.adopt(name, node)
    return node
  }

  adopt(name: string, node: HostInode): void {
    node.parent?.entries.forget(node.name)
    this.forget(name)
    node.parent = this.#of
    node.name = name
    if (node.kind === 'directory') node.isContested = this.#of.isContested
    this.seen.set(name, node)
  }

  forget(name: string): void {
    const node = this.seen.get(name)
    if (node !== undefined) node.parent = undefined
    this.seen.delete(name)
  }

  names(): readonly string[] {
    const { home } = this.#of
    return home === undefined ? [] : attempt(`scandir '${this.#of.name}'`, () => fs.readdirSync(home))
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
export function attributesOf({ mode, uid, gid }: fs.Stats): Attributes {
  const isOwn = uid === process.getuid?.()
  return { mode: mode & 0o7777, uid: isOwn ? 0 : uid, gid: isOwn ? 0 : gid }
}
