// Reads and changes the contents of a volume's files. Each change is checked against the free space, and is recorded so
// that a power loss can undo it.

import * as fs from 'node:fs'
import { type LostData, pageBytes, UnsyncedData, type VolumeSpace } from '../index.js'
import { failWith } from './fuse-messages.js'
import type { Inode, InodeTable } from './inode-table.js'
import { fallocate, fallocateModes } from './missing-system-calls.js'

const fileBytesMax = 2 ** 44 // This is the limit of ext4.
const zeroPage = Buffer.alloc(pageBytes)

export class FileContents {
  readonly unsynced = new UnsyncedData<Inode>((inode, offset) => this.#readPage(inode, offset))
  readonly #inodes: InodeTable
  readonly #space: VolumeSpace
  /** The files that were truncated to nothing. ext4 flushes such a file when it is closed (`auto_da_alloc`). */
  readonly #rewritten = new WeakSet<Inode>()
  #readBuffer = Buffer.alloc(0)

  constructor(inodes: InodeTable, space: VolumeSpace) {
    this.#inodes = inodes
    this.#space = space
  }

  /** The result is valid until the next call. */
  read(inode: Inode, offset: number, length: number): Uint8Array {
    if (this.#readBuffer.length < length) this.#readBuffer = Buffer.alloc(length)
    return this.#readBuffer.subarray(0, fs.readSync(this.#inodes.descriptorOf(inode), this.#readBuffer, 0, length, offset))
  }

  /** Writes as many bytes as fit, and returns their number. */
  write(inode: Inode, offset: number, bytes: Uint8Array, source: 'buffered' | 'direct' | 'mapped'): number {
    const length = this.#fittingBytes(inode, offset, bytes.length, source === 'mapped' ? this.#space.writebackPages : undefined)
    // The kernel would not notice a short write of mapped pages.
    if (length === 0 || (source === 'mapped' && length < bytes.length)) failWith('ENOSPC')
    // Direct writes and the writeback of mapped pages are what Linux sends to a disk.
    if (source === 'buffered') this.unsynced.beforeWrite(inode, offset, length, performance.now())
    else this.unsynced.writeBack(inode)
    const written = fs.writeSync(this.#inodes.descriptorOf(inode), bytes, 0, length, offset)
    this.#inodes.stat(inode)
    return written
  }

  truncate(inode: Inode, size: number): void {
    if (size > fileBytesMax) failWith('EFBIG')
    if (size < inode.size) this.unsynced.beforeDiscard(inode, size, inode.size - size, performance.now())
    if (size === 0) this.#rewritten.add(inode)
    fs.ftruncateSync(this.#inodes.descriptorOf(inode), size)
    this.#updateSize(inode)
  }

  allocate(inode: Inode, offset: number, length: number, mode: number): void {
    const { punchHole, zeroRange } = fallocateModes
    if (!(mode & punchHole) && this.#fittingBytes(inode, offset, length) < length) failWith('ENOSPC')
    if (mode & (punchHole | zeroRange)) this.unsynced.beforeDiscard(inode, offset, length, performance.now())
    fallocate(this.#inodes.descriptorOf(inode), mode, offset, length)
    this.#updateSize(inode)
  }

  close(inode: Inode): void {
    if (--inode.openCount === 0 && inode.entries.length === 0) this.#inodes.stat(inode)
    if (this.#rewritten.delete(inode)) this.unsynced.addToJournal(inode, performance.now())
  }

  /** The kernel's cache is stale afterwards, so the volume must be mounted again. */
  loseUnsynced(): LostData {
    const rollbacks = [...this.unsynced.takeRollbacks(performance.now())].filter(([inode]) => !this.#inodes.isDeleted(inode))
    for (const [inode, { pages, dataSize, size }] of rollbacks) {
      const descriptor = this.#inodes.descriptorOf(inode)
      for (const [offset, page] of pages) fs.writeSync(descriptor, page, 0, page.length, offset)
      fs.ftruncateSync(descriptor, dataSize)
      fs.ftruncateSync(descriptor, size)
      this.#inodes.closeUnused()
    }
    const earlySave = this.unsynced.recentEarlySave(performance.now())
    return {
      ...(earlySave && { earlySave }),
      files: rollbacks.length,
      bytes: rollbacks.reduce((sum, [, { writtenBytes }]) => sum + writtenBytes, 0)
    }
  }

  #updateSize(inode: Inode): void {
    const before = inode.size
    if (this.#inodes.stat(inode).size > before) this.unsynced.afterExtend(inode)
  }

  #fittingBytes(inode: Inode, offset: number, length: number, freePages?: number): number {
    if (offset + length > fileBytesMax) failWith('EFBIG')
    const isZero = (at: number): boolean => zeroPage.equals(this.#readPage(inode, at))
    return this.#space.fittingBytes({ size: inode.size, allocatedBytes: inode.allocatedBytes, isZero }, offset, length, freePages)
  }

  #readPage(inode: Inode, offset: number): Uint8Array {
    const page = new Uint8Array(pageBytes)
    fs.readSync(this.#inodes.descriptorOf(inode), page, 0, pageBytes, offset)
    return page
  }
}
