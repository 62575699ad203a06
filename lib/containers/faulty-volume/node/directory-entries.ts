// Looks up, creates, renames and removes the names in a volume. The kernel has already checked permissions, and whether
// the names exist.

import * as fs from 'node:fs'
import type { VolumeSpace } from '../index.js'
import { entryReply, type FuseReply, failWith, noEntryReply } from './fuse-messages.js'
import type { Entry, Inode, InodeTable } from './inode-table.js'
import type { MetadataChange, MetadataChanges, Move, VolumeJournal } from './metadata-changes.js'
import { exchange, mknod } from './missing-system-calls.js'

const { S_IFMT, S_IFDIR, S_IFLNK } = fs.constants
const setgid = 0o2000
const [renameNoReplace, renameExchange] = [1, 2]

export class DirectoryEntries {
  readonly #inodes: InodeTable
  readonly #space: VolumeSpace
  readonly #journal: VolumeJournal
  readonly #metadata: MetadataChanges

  constructor(inodes: InodeTable, space: VolumeSpace, journal: VolumeJournal, metadata: MetadataChanges) {
    this.#inodes = inodes
    this.#space = space
    this.#journal = journal
    this.#metadata = metadata
  }

  lookUp(entry: Entry): FuseReply {
    const stats = this.#inodes.statEntry(entry)
    return stats === undefined ? noEntryReply : entryReply(this.#inodes.reference(entry, stats).id, stats)
  }

  /** `mode` includes the type of the file. As on ext4, an empty file can be created without free blocks. */
  create(
    entry: Entry,
    { uid, gid }: { readonly uid: number; readonly gid: number },
    mode: number,
    linkTarget = ''
  ): FuseReply {
    if (this.#space.freeFiles === 0) this.#journal.commit() // This frees the inodes of deleted files.
    const [path, type] = [this.#inodes.entryPath(entry), mode & S_IFMT]
    if (this.#space.freeFiles === 0 || (type === S_IFDIR && this.#space.freePages === 0)) failWith('ENOSPC')
    this.#checkRoomForName()
    if (type === S_IFDIR) fs.mkdirSync(path, 0o700)
    else if (type === S_IFLNK) fs.symlinkSync(Buffer.from(linkTarget, 'latin1'), path)
    else mknod(this.#inodes.descriptorOf(entry.parent), path, type)
    const inherited = Number(this.#inodes.stat(entry.parent).mode) & setgid
    const inode = this.#inodes.reference(entry, fs.lstatSync(path, { bigint: true }))
    this.#space.usedFiles++
    this.#space.usedBytes += inode.allocatedBytes
    this.#record({ type: 'move', moves: [{ inode, to: entry }] })
    this.#journal.touch(inode, true)
    fs.lchownSync(path, uid, inherited ? -1 : gid)
    if (type !== S_IFLNK) fs.chmodSync(this.#inodes.pathOf(inode), (mode & 0o7777) | (type === S_IFDIR ? inherited : 0))
    return entryReply(inode.id, this.#inodes.stat(inode))
  }

  link(inode: Inode, entry: Entry): FuseReply {
    this.#checkRoomForName()
    fs.linkSync(this.#inodes.namedPathOf(inode), this.#inodes.entryPath(entry))
    this.#record({ type: 'move', moves: [{ inode, to: entry }] })
    return this.lookUp(entry)
  }

  remove(entry: Entry): void {
    this.#record({
      type: 'move',
      moves: [this.#metadata.moveToTrash(this.#inodes.find(entry) ?? failWith('ENOENT'), entry)]
    })
  }

  rename(from: Entry, to: Entry, flags: number): void {
    if (flags & ~(renameNoReplace | renameExchange)) failWith('EINVAL')
    const inodes = this.#inodes
    const [inode, replaced] = [inodes.find(from) ?? failWith('ENOENT'), inodes.find(to)]
    if (flags & renameExchange)
      return this.#exchange({ inode, from, to }, { inode: replaced ?? failWith('ENOENT'), from: to, to: from })
    const rename = (): void => fs.renameSync(inodes.entryPath(from), inodes.entryPath(to))
    const moves: Move[] = [{ inode, from, to }]
    if (replaced === undefined) rename()
    else {
      moves.push(this.#metadata.moveToTrash(replaced, to, rename))
      this.#journal.allocateBlocks(inode)
    }
    inodes.moveEntry(inode, from, to)
    this.#record({ type: 'move', moves })
  }

  #exchange(first: Required<Move>, second: Required<Move>): void {
    const inodes = this.#inodes
    exchange(inodes.descriptorOf(first.from.parent), inodes.entryPath(first.from), inodes.entryPath(first.to))
    for (const { inode, from, to } of [first, second]) inodes.moveEntry(inode, from, to)
    this.#record({ type: 'exchange', moves: [first, second] })
  }

  /** Whether a name needs a new block is known only afterwards, so the volume can exceed its size by that block. */
  #checkRoomForName(): void {
    if (this.#space.usedBytes > this.#space.capacityBytes) failWith('ENOSPC')
  }

  #record(change: Exclude<MetadataChange, { readonly type: 'access' }>): void {
    const { inode, to, from = to } = change.moves[0] as Move
    this.#journal.add(change, [inode, from.parent, to.parent, ...change.moves.slice(1).map(other => other.inode)])
    if (to.parent !== this.#inodes.trash) this.#inodes.stat(to.parent) // The directory may have grown.
  }
}
