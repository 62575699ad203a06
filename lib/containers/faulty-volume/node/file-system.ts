// Decodes each FUSE request and performs it on a volume's directory. The offsets are those of the `fuse_*_in`
// structures.
//
// Other requests fail with ENOSYS. The kernel then does the work itself, as for copy_file_range(2) and lseek(2), or
// reports that it is not supported, as for extended attributes and O_TMPFILE.

import * as fs from 'node:fs'
import { Journal, type VolumeSpace } from '../index.js'
import { DirectoryEntries } from './directory-entries.js'
import { DirectoryListing } from './directory-listing.js'
import { FileContents } from './file-contents.js'
import {
  attributesReply,
  type FuseReply,
  type FuseRequest,
  failWith,
  opcodes,
  openReply,
  statfsReply,
  writeReply
} from './fuse-messages.js'
import { type Entry, type Inode, InodeTable } from './inode-table.js'
import { MetadataChanges, type VolumeJournal } from './metadata-changes.js'

const { S_IFDIR, S_IFLNK, O_DIRECT, O_RDWR } = fs.constants
const changes = { mode: 1, uid: 2, gid: 4, size: 8, atime: 16, mtime: 32 } as const
const listingsMax = 4096

export const isMappedWrite = (request: FuseRequest): boolean =>
  request.opcode === opcodes.write && (request.int32(20) & 1) !== 0
export const isDirectWrite = (request: FuseRequest): boolean =>
  request.opcode === opcodes.write && (request.int32(32) & O_DIRECT) !== 0

export class FileSystem {
  readonly inodes: InodeTable
  readonly contents: FileContents
  readonly metadata: MetadataChanges
  readonly journal: VolumeJournal
  readonly #space: VolumeSpace
  readonly #entries: DirectoryEntries
  readonly #listings = new Map<number, DirectoryListing>()
  #lastHandle = 0
  /**
   * The number of open files that a process could change through a mapping. Their handle is 1, and that of other files
   * is 0.
   */
  mappableCount = 0

  constructor(directory: string, space: VolumeSpace) {
    this.#space = space
    this.inodes = new InodeTable(directory, space, (inode, isDeleted) => this.journal.evict(inode, isDeleted))
    this.metadata = new MetadataChanges(this.inodes)
    this.journal = new Journal({
      readPage: (inode, offset) => this.contents.readPage(inode, offset),
      retain: inode => inode.references++,
      release: inode => this.inodes.dereference(inode, 1),
      onCommitted: change => this.metadata.commit(change)
    })
    this.contents = new FileContents(this.inodes, space, this.journal)
    this.#entries = new DirectoryEntries(this.inodes, space, this.journal, this.metadata)
  }

  /** Saves what is due. ext4 also commits when it needs the blocks of deleted files, which bounds the trash. */
  advance(): void {
    const { trashBytes } = this.metadata
    if (trashBytes > 0 && this.#space.usedBytes + trashBytes > this.#space.capacityBytes) this.journal.commit()
    this.journal.advanceTo(performance.now())
    this.inodes.closeUnused()
  }

  /** Throws an error with a `code` if the request fails. */
  handle(request: FuseRequest): FuseReply {
    this.advance()
    const inode = this.inodes.get(request.nodeId)
    return (
      this.#handleFile(request, inode) ??
      this.#handleName(request, inode) ??
      this.#handleListing(request, inode) ??
      failWith('ENOSYS')
    )
  }

  #handleFile(request: FuseRequest, inode: Inode): FuseReply | undefined {
    switch (request.opcode) {
      case opcodes.getattr:
        return attributesReply(this.inodes.stat(inode))
      case opcodes.setattr:
        this.#setAttributes(request, inode)
        return attributesReply(this.inodes.stat(inode))
      case opcodes.readlink:
        return [fs.readlinkSync(this.inodes.namedPathOf(inode), 'buffer')]
      case opcodes.open:
        return this.#open(request, inode)
      case opcodes.read:
        return [this.contents.read(inode, request.int64(8), request.int32(16))]
      case opcodes.write: {
        const source = isMappedWrite(request) ? 'mapped' : isDirectWrite(request) ? 'direct' : 'buffered'
        return writeReply(this.contents.write(inode, request.int64(8), request.body.subarray(40), source))
      }
      case opcodes.fallocate:
        this.contents.allocate(inode, request.int64(8), request.int64(16), request.int32(24))
        return []
      case opcodes.release:
        this.mappableCount -= request.int64(0)
        this.contents.close(inode)
        return []
      case opcodes.statfs:
        return statfsReply(this.#space)
      default:
        return undefined
    }
  }

  #handleName(request: FuseRequest, parent: Inode): FuseReply | undefined {
    const entries = this.#entries
    const entryAt = (offset: number): Entry => ({ parent, name: request.text(offset) })
    switch (request.opcode) {
      case opcodes.lookup:
        return entries.lookUp(entryAt(0))
      case opcodes.create:
        return [
          ...entries.create(entryAt(16), request, request.int32(4)),
          ...this.#open(request, this.inodes.find(entryAt(16)) as Inode)
        ]
      case opcodes.mknod:
        return entries.create(entryAt(16), request, request.int32(0))
      case opcodes.mkdir:
        return entries.create(entryAt(8), request, request.int32(0) | S_IFDIR)
      case opcodes.symlink:
        return entries.create(entryAt(0), request, S_IFLNK, request.text(0, 1))
      case opcodes.link:
        return entries.link(this.inodes.get(request.int64(0)), entryAt(8))
      case opcodes.unlink:
      case opcodes.rmdir:
        entries.remove(entryAt(0))
        return []
      case opcodes.rename:
      case opcodes.rename2: {
        const [offset, flags] = request.opcode === opcodes.rename ? [8, 0] : [16, request.int32(8)]
        entries.rename(
          entryAt(offset),
          { parent: this.inodes.get(request.int64(0)), name: request.text(offset, 1) },
          flags
        )
        return []
      }
      default:
        return undefined
    }
  }

  #handleListing(request: FuseRequest, directory: Inode): FuseReply | undefined {
    switch (request.opcode) {
      case opcodes.opendir:
        if (this.#listings.size >= listingsMax) failWith('ENFILE')
        this.#listings.set(++this.#lastHandle, new DirectoryListing(this.inodes, directory))
        return openReply(this.#lastHandle)
      case opcodes.readdir:
        return (this.#listings.get(request.int64(0)) ?? failWith('EBADF')).read(request.int64(8), request.int32(16))
      case opcodes.releasedir:
        this.#listings.get(request.int64(0))?.close()
        this.#listings.delete(request.int64(0))
        return []
      default:
        return undefined
    }
  }

  #open(request: FuseRequest, inode: Inode): FuseReply {
    inode.openCount++
    const handle = request.int32(0) & O_RDWR ? 1 : 0
    this.mappableCount += handle
    return openReply(handle)
  }

  #setAttributes(request: FuseRequest, inode: Inode): void {
    const has = (change: keyof typeof changes): boolean => (request.int32(0) & changes[change]) !== 0
    const [path, chown, utimes] =
      inode.type === S_IFLNK
        ? [this.inodes.namedPathOf(inode), fs.lchownSync, fs.lutimesSync]
        : [this.inodes.pathOf(inode), fs.chownSync, fs.utimesSync]
    if (has('size')) this.contents.truncate(inode, request.int64(16))
    this.journal.touch(inode)
    if (has('uid') || has('gid') || has('mode'))
      this.journal.add({ type: 'access', inode, before: this.inodes.stat(inode) }, [inode])
    if (has('uid') || has('gid')) chown(path, has('uid') ? request.int32(76) : -1, has('gid') ? request.int32(80) : -1)
    if (has('mode')) fs.chmodSync(this.inodes.pathOf(inode), request.int32(68) & 0o7777)
    if (!has('atime') && !has('mtime')) return
    const { atimeNs, mtimeNs } = this.inodes.stat(inode)
    const timeAt = (seconds: number, nanos: number): bigint =>
      BigInt(request.int64(seconds)) * 1_000_000_000n + BigInt(request.int32(nanos))
    utimes(path, toSeconds(has('atime') ? timeAt(32, 56) : atimeNs), toSeconds(has('mtime') ? timeAt(40, 60) : mtimeNs))
  }
}

/**
 * Times are exact to a microsecond, and half of one is added against rounding down. Node.js takes a negative time only
 * as a string.
 */
function toSeconds(timeNs: bigint): string {
  const micros = Number(timeNs / 1000n)
  return String((micros % 1e6 === 0 ? micros : micros + 0.5) / 1e6)
}
