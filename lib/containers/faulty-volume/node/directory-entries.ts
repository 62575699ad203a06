// Looks up, creates, renames and removes the names in a volume. The kernel has already checked permissions, and whether
// the names exist.

import * as fs from 'node:fs'
import type { UnsyncedData, VolumeSpace } from '../index.js'
import { entryReply, type FuseReply, failWith, noEntryReply } from './fuse-messages.js'
import type { Entry, Inode, InodeTable } from './inode-table.js'
import { exchange, mknod } from './missing-system-calls.js'

const { S_IFMT, S_IFDIR, S_IFLNK } = fs.constants
const setgid = 0o2000
const [renameNoReplace, renameExchange] = [1, 2]

export class DirectoryEntries {
  readonly #inodes: InodeTable
  readonly #space: VolumeSpace
  readonly #unsynced: UnsyncedData<Inode>

  constructor(inodes: InodeTable, space: VolumeSpace, unsynced: UnsyncedData<Inode>) {
    this.#inodes = inodes
    this.#space = space
    this.#unsynced = unsynced
  }

  lookUp(entry: Entry): FuseReply {
    const stats = this.#inodes.statEntry(entry)
    return stats === undefined ? noEntryReply : entryReply(this.#inodes.reference(entry, stats).id, stats)
  }

  /** `mode` includes the type of the file. As on ext4, an empty file can be created without free blocks. */
  create(entry: Entry, { uid, gid }: { readonly uid: number; readonly gid: number }, mode: number, linkTarget = ''): FuseReply {
    const [path, type] = [this.#inodes.entryPath(entry), mode & S_IFMT]
    if (this.#space.freeFiles === 0 || (type === S_IFDIR && this.#space.freePages === 0)) failWith('ENOSPC')
    this.#checkRoomForName()
    if (type === S_IFDIR) fs.mkdirSync(path, 0o700)
    else if (type === S_IFLNK) fs.symlinkSync(Buffer.from(linkTarget, 'latin1'), path)
    else mknod(this.#inodes.descriptorOf(entry.parent), path, type)
    const inherited = Number(this.#commit(entry).mode) & setgid
    fs.lchownSync(path, uid, inherited ? -1 : gid)
    const inode = this.#inodes.reference(entry, fs.lstatSync(path, { bigint: true }))
    this.#space.usedFiles++
    this.#space.usedBytes += inode.allocatedBytes
    if (type !== S_IFLNK) fs.chmodSync(this.#inodes.pathOf(inode), (mode & 0o7777) | (type === S_IFDIR ? inherited : 0))
    return entryReply(inode.id, this.#inodes.stat(inode))
  }

  link(inode: Inode, entry: Entry): FuseReply {
    this.#checkRoomForName()
    fs.linkSync(this.#inodes.namedPathOf(inode), this.#inodes.entryPath(entry))
    this.#commit(entry)
    return this.lookUp(entry)
  }

  remove(entry: Entry): void {
    const inode = this.#open(entry) ?? failWith('ENOENT')
    if (inode.type === S_IFDIR) fs.rmdirSync(this.#inodes.entryPath(entry))
    else fs.unlinkSync(this.#inodes.entryPath(entry))
    this.#inodes.removeEntry(inode, entry)
    this.#commit(entry)
  }

  rename(from: Entry, to: Entry, flags: number): void {
    if (flags & ~(renameNoReplace | renameExchange)) failWith('EINVAL')
    const inodes = this.#inodes
    const [moved, replaced] = [inodes.find(from) ?? failWith('ENOENT'), this.#open(to)]
    if (flags & renameExchange) exchange(inodes.descriptorOf(from.parent), inodes.entryPath(from), inodes.entryPath(to))
    else fs.renameSync(inodes.entryPath(from), inodes.entryPath(to))
    inodes.addEntry(moved, to)
    inodes.removeEntry(moved, from)
    if (replaced !== undefined) {
      if (flags & renameExchange) inodes.addEntry(replaced, from)
      inodes.removeEntry(replaced, to)
      this.#unsynced.writeBack(moved) // ext4 flushes a file that replaces another (`auto_da_alloc`).
    }
    this.#commit(from)
    this.#commit(to)
  }

  /** Opens an inode that is about to lose a name, because a container may go on using it. */
  #open(entry: Entry): Inode | undefined {
    const inode = this.#inodes.find(entry)
    if (inode !== undefined) this.#inodes.descriptorOf(inode)
    return inode
  }

  /** Whether a name needs a new block is known only afterwards, so the volume can exceed its size by that block. */
  #checkRoomForName(): void {
    if (this.#space.usedBytes > this.#space.capacityBytes) failWith('ENOSPC')
  }

  /** A name is durable at once, and so is everything before it in the journal. Returns the directory's attributes. */
  #commit({ parent }: Entry): fs.BigIntStats {
    this.#unsynced.commitJournal()
    return this.#inodes.stat(parent)
  }
}
