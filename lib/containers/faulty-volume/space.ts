// Counts the blocks and inodes of a volume, and decides what fits. As on a disk, holes take no space, and overwriting
// needs none.

import { pageBytes } from './dirty-file.js'

const filesMin = 1024
/** This also bounds the inodes that the server keeps in memory. */
const filesMax = 1 << 20

interface FileExtent {
  readonly size: number
  readonly allocatedBytes: number
  /** Whether the page at this offset has no block. It is asked only for a sparse file. */
  isHole(offset: number): boolean
}

export class VolumeSpace {
  readonly capacityBytes: number
  readonly capacityFiles: number
  usedBytes: number
  usedFiles: number
  /** True while a fault takes up all free space. */
  isFilled = false

  constructor(capacityBytes: number, used: { readonly bytes: number; readonly files: number }) {
    this.capacityBytes = capacityBytes
    this.capacityFiles = Math.min(filesMax, Math.max(filesMin, Math.floor(capacityBytes / pageBytes)))
    this.usedBytes = used.bytes
    this.usedFiles = used.files
  }

  get freePages(): number {
    return this.isFilled ? 0 : Math.max(0, Math.floor((this.capacityBytes - Math.max(0, this.usedBytes)) / pageBytes))
  }

  get freeFiles(): number {
    return Math.max(0, this.capacityFiles - this.usedFiles)
  }

  /**
   * The room for the writeback of mapped pages. ext4 reserves a block when a page becomes dirty, but FUSE does not
   * report that. So these pages fit even on a full volume, up to the most that could have been reserved.
   */
  get writebackPages(): number {
    return Math.max(0, Math.floor((2 * this.capacityBytes - this.usedBytes) / pageBytes))
  }

  /** Returns how many bytes at the start of a range can be written or allocated. */
  fittingBytes(
    { size, allocatedBytes, isHole }: FileExtent,
    offset: number,
    length: number,
    freePages = this.freePages
  ): number {
    const [start, end] = [offset - (offset % pageBytes), offset + length]
    let free = freePages
    if (end - start <= free * pageBytes) return length
    const isSparse = allocatedBytes < size
    for (let at = start; at < end; at += pageBytes) {
      const needsBlock = isSparse ? at >= size || isHole(at) : at >= allocatedBytes
      if (needsBlock && --free < 0) return Math.max(0, at - offset)
    }
    return length
  }
}
