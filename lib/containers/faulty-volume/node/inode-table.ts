// Tracks the inodes that the kernel knows, their names, and the space that they use.
//
// A file is always reached by one name in an open directory, without following a symlink, so no name or link leads out
// of the volume. Only recently used inodes have a descriptor, and those that are still in use but have lost their
// names.

import * as fs from 'node:fs'
import type { VolumeSpace } from '../index.js'
import { failWith, rootId } from './fuse-messages.js'

const O_PATH = 0o10000000
const descriptorsMax = 256
const blockBytes = 512
/** This directory in the volume's root holds deleted files until their deletion is durable. Containers never see it. */
export const trashName = '.kabuki-trash'

export interface Entry {
  readonly parent: Inode
  readonly name: string
}

export interface Inode {
  readonly id: number
  readonly hostNumber: bigint
  readonly type: number
  /** The names that the kernel has looked up. A file with hard links may have more. */
  entries: readonly Entry[]
  /**
   * The kernel's references, plus one for each entry of which this is the parent, and for each record in the journal.
   */
  references: number
  openCount: number
  size: number
  allocatedBytes: number
  descriptor?: number | undefined
}

const isTrash = ({ parent, name }: Entry): boolean => parent.id === rootId && name === trashName
const isSameEntry = (a: Entry, b: Entry): boolean => a.parent === b.parent && a.name === b.name

export class InodeTable {
  readonly trash: Inode
  readonly #space: VolumeSpace
  readonly #onEvicted: (inode: Inode, isDeleted: boolean) => void
  readonly #byId = new Map<number, Inode>()
  readonly #byHostNumber = new Map<bigint, Inode>()
  /** The inodes whose descriptors can be closed and opened again, least recently used first. */
  readonly #closable = new Set<Inode>()
  #nextId = rootId

  constructor(directory: string, space: VolumeSpace, onEvicted: (inode: Inode, isDeleted: boolean) => void) {
    this.#space = space
    this.#onEvicted = onEvicted
    const root = this.#add(fs.statSync(directory, { bigint: true }))
    root.descriptor = fs.openSync(directory, 'r')
    root.references = Number.POSITIVE_INFINITY
    fs.mkdirSync(`${directory}/${trashName}`, 0o700)
    this.trash = this.#add(fs.lstatSync(`${directory}/${trashName}`, { bigint: true }))
    this.trash.descriptor = fs.openSync(`${directory}/${trashName}`, 'r')
    this.trash.references = Number.POSITIVE_INFINITY
  }

  get(id: number): Inode {
    return this.#byId.get(id) ?? failWith('ESTALE')
  }

  /** Returns the inode at an entry, if it exists and the kernel knows it. */
  find(entry: Entry): Inode | undefined {
    const stats = this.statEntry(entry)
    return stats && this.#byHostNumber.get(stats.ino)
  }

  findByHostNumber(number: bigint): Inode | undefined {
    return this.#byHostNumber.get(number)
  }

  /** Accounts for a change that did not come from the kernel. Returns the file's inode, if the table has it. */
  noteOutsideChange(before: fs.BigIntStats, after: fs.BigIntStats): Inode | undefined {
    const inode = this.#byHostNumber.get(after.ino)
    if (inode === undefined) this.#space.usedBytes += Number(after.blocks - before.blocks) * blockBytes
    else this.stat(inode)
    return inode
  }

  /** Adds a reference of the kernel to the inode at an entry. */
  reference(entry: Entry, stats: fs.BigIntStats): Inode {
    const inode = this.#byHostNumber.get(stats.ino) ?? this.#add(stats)
    inode.references++
    this.#addEntry(inode, entry)
    return inode
  }

  dereference(first: Inode, count: number): void {
    first.references -= count
    const unused = first.references > 0 ? [] : [first]
    for (const inode of unused) {
      const isDeleted = this.isDeleted(inode)
      if (isDeleted) {
        this.#space.usedBytes -= inode.allocatedBytes
        this.#space.usedFiles--
      }
      this.#close(inode)
      this.#byId.delete(inode.id)
      this.#byHostNumber.delete(inode.hostNumber)
      this.#onEvicted(inode, isDeleted)
      for (const { parent } of inode.entries) if (--parent.references === 0) unused.push(parent)
    }
  }

  isDeleted(inode: Inode): boolean {
    return inode.entries.every(({ parent }) => parent === this.trash) && this.stat(inode).nlink === 0n
  }

  moveEntry(inode: Inode, from: Entry, to: Entry): void {
    this.#addEntry(inode, to)
    this.removeEntry(inode, from)
  }

  #addEntry(inode: Inode, entry: Entry): void {
    if (inode.entries.some(other => isSameEntry(other, entry))) return
    inode.entries = [...inode.entries, entry]
    entry.parent.references++
  }

  /** If this is the inode's last entry, its descriptor must have been opened while the name existed. */
  removeEntry(inode: Inode, entry: Entry): void {
    const remaining = inode.entries.filter(other => !isSameEntry(other, entry))
    this.dereference(entry.parent, inode.entries.length - remaining.length)
    inode.entries = remaining
    if (remaining.length > 0) return
    this.#closable.delete(inode)
    this.stat(inode)
  }

  /** Reads an inode's attributes, and accounts for any change of its size. */
  stat(inode: Inode): fs.BigIntStats {
    const stats = this.#withoutTrash(fs.fstatSync(this.descriptorOf(inode), { bigint: true }), inode)
    // A deleted file's space is free once it is closed. The kernel may forget the inode only after later writes.
    const allocatedBytes = stats.nlink === 0n && inode.openCount === 0 ? 0 : Number(stats.blocks) * blockBytes
    this.#space.usedBytes += allocatedBytes - inode.allocatedBytes
    inode.allocatedBytes = allocatedBytes
    inode.size = Number(stats.size)
    return stats
  }

  statEntry(entry: Entry): fs.BigIntStats | undefined {
    const stats = isTrash(entry)
      ? undefined
      : fs.lstatSync(this.entryPath(entry), { bigint: true, throwIfNoEntry: false })
    return stats && this.#withoutTrash(stats, this.#byHostNumber.get(stats.ino))
  }

  /** Corrects the number of links. */
  #withoutTrash(stats: fs.BigIntStats, inode: Inode | undefined): fs.BigIntStats {
    if (inode?.id === rootId && stats.nlink > 2n) stats.nlink--
    for (const { parent } of inode?.entries ?? [])
      if (parent === this.trash) stats.nlink = stats.isDirectory() ? 0n : stats.nlink - 1n
    return stats
  }

  /** Returns the known paths of an inode from the root of the volume, for use in messages. */
  volumePathsOf(inode: Inode): string[] {
    if (inode.id === rootId) return ['.']
    return inode.entries.flatMap(entry => {
      const names: string[] = []
      for (let at: Entry | undefined = entry; at !== undefined; at = at.parent.entries[0]) {
        if (at.parent === this.trash) return []
        names.push(at.name)
      }
      return [Buffer.from(names.reverse().join('/'), 'latin1').toString()]
    })
  }

  /** Use the result only with calls that do not follow a final symlink. */
  entryPath({ parent, name }: Entry): Buffer {
    if (name === '..' || name.includes('/')) failWith('EINVAL')
    if (isTrash({ parent, name })) failWith('EPERM')
    return Buffer.from(`${this.pathOf(parent)}/${name}`, 'latin1')
  }

  pathOf(inode: Inode): string {
    return inode.type === fs.constants.S_IFLNK ? failWith('EOPNOTSUPP') : `/proc/self/fd/${this.descriptorOf(inode)}`
  }

  /** Returns the path of one of the inode's names. */
  namedPathOf({ entries: [entry] }: Inode): Buffer {
    return this.entryPath(entry ?? failWith('ENOENT'))
  }

  /** Descriptors, and the paths that contain them, stay valid until `closeUnused` is called. */
  descriptorOf(inode: Inode): number {
    if (inode.descriptor === undefined) this.#open(inode)
    this.#closable.delete(inode)
    if (inode.entries.length > 0) this.#closable.add(inode)
    return inode.descriptor as number
  }

  closeUnused(): void {
    while (this.#closable.size > descriptorsMax) this.#close(this.#closable.values().next().value as Inode)
  }

  /** Walks down from the nearest open ancestor. */
  #open(inode: Inode): void {
    const closed: Inode[] = []
    for (let at: Inode | undefined = inode; at !== undefined && at.descriptor === undefined; at = at.entries[0]?.parent)
      closed.push(at)
    const { O_RDWR, O_NOFOLLOW, S_IFREG } = fs.constants
    let previous: Inode | undefined
    for (const next of closed.reverse()) {
      next.descriptor = fs.openSync(this.namedPathOf(next), (next.type === S_IFREG ? O_RDWR : O_PATH) | O_NOFOLLOW)
      if (previous !== undefined) this.#close(previous)
      previous = next
    }
  }

  #close(inode: Inode): void {
    if (inode.descriptor !== undefined) fs.closeSync(inode.descriptor)
    inode.descriptor = undefined
    this.#closable.delete(inode)
  }

  #add({ ino, mode, size, blocks }: fs.BigIntStats): Inode {
    const inode: Inode = {
      id: this.#nextId++,
      hostNumber: ino,
      type: Number(mode) & fs.constants.S_IFMT,
      entries: [],
      references: 0,
      openCount: 0,
      size: Number(size),
      allocatedBytes: Number(blocks) * blockBytes
    }
    this.#byId.set(inode.id, inode)
    this.#byHostNumber.set(ino, inode)
    return inode
  }
}
