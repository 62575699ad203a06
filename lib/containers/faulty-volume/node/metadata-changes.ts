// Undoes changes of names, owners and modes.
//
// A deleted name moves to a hidden directory of the volume, the trash, until the journal commits. So a power loss
// brings back the same inode with all of its attributes, and copies nothing.

import * as fs from 'node:fs'
import type { Journal } from '../index.js'
import { failWith } from './fuse-messages.js'
import type { Entry, Inode, InodeTable } from './inode-table.js'
import { exchange } from './missing-system-calls.js'

/** A new name has no `from`, and a deleted name goes `to` the trash. */
export interface Move {
  readonly inode: Inode
  readonly from?: Entry
  readonly to: Entry
}

export type MetadataChange =
  | { readonly type: 'move'; readonly moves: readonly Move[] }
  | { readonly type: 'exchange'; readonly moves: readonly [Required<Move>, Required<Move>] }
  | { readonly type: 'access'; readonly inode: Inode; readonly before: Pick<fs.BigIntStats, 'uid' | 'gid' | 'mode'> }

export type VolumeJournal = Journal<Inode, MetadataChange>

const { S_IFDIR, S_IFLNK } = fs.constants

export class MetadataChanges {
  /** The space that deleted files still take on the host. */
  trashBytes = 0
  readonly #inodes: InodeTable
  #trashCount = 0

  constructor(inodes: InodeTable) {
    this.#inodes = inodes
  }

  /** `replace` gives the name to another inode. A file's name exists throughout, in case the host itself crashes. */
  moveToTrash(inode: Inode, from: Entry, replace?: () => void): Move {
    const inodes = this.#inodes
    const to = this.#newTrashEntry()
    const [source, target] = [inodes.entryPath(from), inodes.entryPath(to)]
    const isLinked = replace !== undefined && inode.type !== S_IFDIR
    if (inode.type === S_IFDIR && !isEmptyDirectory(inodes.pathOf(inode))) failWith('ENOTEMPTY')
    if (isLinked) fs.linkSync(source, target)
    else fs.renameSync(source, target)
    try {
      replace?.()
    } catch (error) {
      if (isLinked) fs.unlinkSync(target)
      else fs.renameSync(target, source)
      throw error
    }
    const bytes = inode.allocatedBytes
    inodes.moveEntry(inode, from, to)
    if (inodes.stat(inode).nlink === 0n) this.trashBytes += bytes
    return { inode, from, to }
  }

  /** A commit covers every change, so it empties the trash. */
  commit(change: MetadataChange): void {
    const inodes = this.#inodes
    this.trashBytes = 0
    for (const { inode, to } of change.type === 'move' ? change.moves : []) {
      if (to.parent !== inodes.trash) continue
      inodes.descriptorOf(inode) // A container may go on using an inode that has no name.
      if (inode.type === S_IFDIR) fs.rmdirSync(inodes.entryPath(to))
      else fs.unlinkSync(inodes.entryPath(to))
      inodes.removeEntry(inode, to)
    }
  }

  /** All later changes must have been undone. */
  undo(change: MetadataChange): void {
    const inodes = this.#inodes
    if (change.type === 'access') return this.#restoreAccess(change)
    if (change.type === 'exchange') {
      const [{ from, to }] = change.moves
      exchange(inodes.descriptorOf(from.parent), inodes.entryPath(from), inodes.entryPath(to))
    }
    for (const { inode, from = this.#newTrashEntry(), to } of change.moves) {
      if (change.type === 'move') fs.renameSync(inodes.entryPath(to), inodes.entryPath(from))
      inodes.moveEntry(inode, to, from)
    }
  }

  #restoreAccess({ inode, before: { uid, gid, mode } }: Extract<MetadataChange, { readonly type: 'access' }>): void {
    if (this.#inodes.isDeleted(inode) && inode.entries.length === 0) return
    if (inode.type === S_IFLNK) return fs.lchownSync(this.#inodes.namedPathOf(inode), Number(uid), Number(gid))
    fs.chownSync(this.#inodes.pathOf(inode), Number(uid), Number(gid))
    fs.chmodSync(this.#inodes.pathOf(inode), Number(mode) & 0o7777)
  }

  #newTrashEntry(): Entry {
    return { parent: this.#inodes.trash, name: String(++this.#trashCount) }
  }
}

function isEmptyDirectory(path: string): boolean {
  using directory = fs.opendirSync(path, { bufferSize: 1 })
  return directory.readSync() === null
}
