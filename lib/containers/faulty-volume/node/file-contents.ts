// Reads and changes the contents of a volume's files. Each change is checked against the free space, and is recorded so
// that a power loss can undo it.

import * as fs from 'node:fs'
import { pageBytes, type VolumeSpace } from '../index.js'
import { failWith } from './fuse-messages.js'
import type { Inode, InodeTable } from './inode-table.js'
import type { VolumeJournal } from './metadata-changes.js'
import { fallocate, fallocateModes } from './missing-system-calls.js'

const fileBytesMax = 2 ** 44 // This is the limit of ext4.
const zeroPage = Buffer.alloc(pageBytes)

export class FileContents {
  readonly #inodes: InodeTable
  readonly #space: VolumeSpace
  readonly #journal: VolumeJournal
  #readBuffer = Buffer.alloc(0)

  constructor(inodes: InodeTable, space: VolumeSpace, journal: VolumeJournal) {
    this.#journal = journal
    this.#inodes = inodes
    this.#space = space
  }

  /** The result is valid until the next call. */
  read(inode: Inode, offset: number, length: number): Uint8Array {
    if (this.#readBuffer.length < length) this.#readBuffer = Buffer.alloc(length)
    return this.#readBuffer.subarray(
      0,
      fs.readSync(this.#inodes.descriptorOf(inode), this.#readBuffer, 0, length, offset)
    )
  }

  /** Writes as many bytes as fit, and returns their number. */
  write(inode: Inode, offset: number, bytes: Uint8Array, source: 'buffered' | 'direct' | 'mapped'): number {
    const length = this.#fittingBytes(
      inode,
      offset,
      bytes.length,
      source === 'mapped' ? this.#space.writebackPages : undefined
    )
    // The kernel would not notice a short write of mapped pages.
    if (length === 0 || (source === 'mapped' && length < bytes.length)) failWith('ENOSPC')
    let written = 0
    this.#journal.write(inode, offset, length, () => {
      written = fs.writeSync(this.#inodes.descriptorOf(inode), bytes, 0, length, offset)
      this.#inodes.stat(inode)
    })
    if (source === 'direct') this.#journal.writeBack(inode)
    // These pages may belong to a sync(2) that has already been noticed, so they cannot wait for a commit.
    if (source === 'mapped') this.#journal.sync(inode, true)
    return written
  }

  truncate(inode: Inode, size: number): void {
    if (size > fileBytesMax) failWith('EFBIG')
    this.#journal.truncate(inode, size, () => {
      fs.ftruncateSync(this.#inodes.descriptorOf(inode), size)
      this.#inodes.stat(inode)
    })
  }

  allocate(inode: Inode, offset: number, length: number, mode: number): void {
    const { punchHole, zeroRange } = fallocateModes
    // The first check spares a range that cannot fit from being probed page by page.
    const fits = (): boolean =>
      length <= inode.allocatedBytes + this.#space.freePages * pageBytes &&
      this.#fittingBytes(inode, offset, length) === length
    if (!(mode & punchHole) && !fits()) failWith('ENOSPC')
    this.#journal.allocate(inode, offset, mode & (punchHole | zeroRange) ? length : 0, () => {
      fallocate(this.#inodes.descriptorOf(inode), mode, offset, length)
      this.#inodes.stat(inode)
    })
  }

  close(inode: Inode): void {
    inode.openCount--
    // The check also frees the space of a deleted file.
    if (!this.#inodes.isDeleted(inode)) this.#journal.close(inode)
  }

  #fittingBytes(inode: Inode, offset: number, length: number, freePages?: number): number {
    if (offset + length > fileBytesMax) failWith('EFBIG')
    const isHole = (at: number): boolean => this.#isHole(inode, at)
    return this.#space.fittingBytes(
      { size: inode.size, allocatedBytes: inode.allocatedBytes, isHole },
      offset,
      length,
      freePages
    )
  }

  /** A reserved block also reads as zeros. Unlike a hole, it takes no more space if it is reserved again. */
  #isHole(inode: Inode, offset: number): boolean {
    if (!zeroPage.equals(this.readPage(inode, offset))) return false
    const { keepSize, punchHole } = fallocateModes
    const descriptor = this.#inodes.descriptorOf(inode)
    const { blocks } = fs.fstatSync(descriptor)
    try {
      fallocate(descriptor, keepSize, offset, pageBytes)
      if (fs.fstatSync(descriptor).blocks === blocks) return false
      fallocate(descriptor, keepSize | punchHole, offset, pageBytes)
    } catch {
      // A host that cannot reserve blocks has only holes.
    }
    return true
  }

  readPage(inode: Inode, offset: number): Uint8Array {
    const page = new Uint8Array(pageBytes)
    fs.readSync(this.#inodes.descriptorOf(inode), page, 0, pageBytes, offset)
    return page
  }
}
