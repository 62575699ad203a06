// Records how the disk's copy of one file differs from what programs read, and decides how a power loss tears it.

import { integerBelow, type Random } from '../../runtime/std/index.js'

export const pageBytes = 4096
const tornShare = 0.5

/** To restore this version of a file, write the `pages`, truncate the file to `dataSize`, and extend it to `size`. */
interface FileVersion {
  /** The earlier content of the pages that have changed since, by offset. */
  readonly pages: Map<number, Uint8Array>
  dataSize: number
  size: number
  /** How many bytes had been written when this version was current. */
  readonly writtenBytes: number
}

export interface Rollback extends Omit<FileVersion, 'writtenBytes'> {
  readonly unsyncedBytes: number
  /** True if some of the unsynced blocks stay. */
  readonly isTorn: boolean
}

const pageOf = (offset: number): number => offset - (offset % pageBytes)

/** A page of zeros may be a hole or an unwritten extent. Filling it then changes metadata too. */
const isZero = (page: Uint8Array): boolean => page.every(byte => byte === 0)

export class DirtyFile {
  /** The positions in the journal of the latest write, and just after the latest change of the size or the blocks. */
  writePosition = 0
  layoutPosition = 0
  /** The first version is on the disk. Each later one replaces it when its record in the journal commits. */
  readonly #versions: FileVersion[] = []
  readonly #memory: { savedPages: number }
  #writtenBytes = 0
  /** The last range of the file that was written without a gap. */
  #tail = { from: 0, to: 0 }

  constructor(size: number, memory: { savedPages: number }) {
    this.#memory = memory
    this.addVersion(size)
  }

  get #durable(): FileVersion {
    return this.#versions[0] as FileVersion
  }

  get #latest(): FileVersion {
    return this.#versions.at(-1) as FileVersion
  }

  get unsyncedBytes(): number {
    return this.#writtenBytes - this.#durable.writtenBytes
  }

  /** Whether some writes have no blocks yet, because ext4 allocates them only at writeback. */
  get needsBlocks(): boolean {
    const { writtenBytes, dataSize, pages } = this.#latest
    return this.#writtenBytes > writtenBytes && (this.#tail.to > dataSize || pages.values().some(isZero))
  }

  bytesToSave(from: number, to: number): number {
    return Math.max(0, Math.min(to, this.#latest.dataSize) - from)
  }

  /** Call this before a range changes. If a version does not need a page, then no older one does. */
  save(from: number, to: number, readPage: (offset: number) => Uint8Array): void {
    const length = this.bytesToSave(from, to)
    for (let at = pageOf(from); length > 0 && at < from + length; at += pageBytes) {
      let page: Uint8Array | undefined
      for (let index = this.#versions.length - 1; index >= 0; index--) {
        const { pages, dataSize } = this.#versions[index] as FileVersion
        if (at >= dataSize || pages.has(at)) break
        page ??= readPage(at)
        pages.set(at, page)
        this.#memory.savedPages++
      }
    }
  }

  addWrite(from: number, to: number): void {
    const tail = this.#tail
    this.#writtenBytes += to - from
    if (from > tail.to) this.#tail = { from, to }
    else if (to >= tail.from) this.#tail = { from: Math.min(from, tail.from), to: Math.max(to, tail.to) }
  }

  addVersion(size: number): void {
    this.#versions.push({ pages: new Map(), dataSize: size, size, writtenBytes: this.#writtenBytes })
    if (size === 0) this.#tail = { from: 0, to: 0 }
  }

  dropOldestVersion(): void {
    this.#memory.savedPages -= this.#versions.shift()?.pages.size ?? 0
  }

  commitSize(size: number): void {
    const durable = this.#durable
    if (size < durable.dataSize) for (const at of durable.pages.keys()) if (at >= size) this.#dropPage(at)
    durable.dataSize = Math.min(durable.dataSize, size)
    durable.size = size
  }

  commitHole(from: number, to: number): void {
    const { pages, dataSize } = this.#durable
    for (let at = pageOf(from); at < Math.min(to, dataSize); at += pageBytes) {
      const page = pages.get(at)
      // Other versions may share the page.
      if (page !== undefined) pages.set(at, Uint8Array.from(page).fill(0, Math.max(0, from - at), to - at))
    }
  }

  /**
   * Decides which unsynced blocks had reached the disk, if the journal survived up to `position`. At least one had not.
   * Blocks are overwritten in any order, but new ones count only if a later commit has attached them to the file.
   */
  rollBack(currentSize: number, position: number, random: Random): Rollback {
    let isTorn = false
    if (random() < tornShare && this.layoutPosition <= position) {
      const mayAllocate = this.writePosition <= position
      isTorn = mayAllocate && this.#keepStartOfTail(currentSize, random)
      isTorn = this.#keepSomeOverwrites(mayAllocate, random) || isTorn
    }
    return { ...this.#durable, unsyncedBytes: this.unsyncedBytes, isTorn }
  }

  #keepStartOfTail(currentSize: number, random: Random): boolean {
    const durable = this.#durable
    const first = pageOf(Math.max(durable.dataSize, this.#tail.from)) + pageBytes
    const choices = Math.ceil((Math.min(currentSize, this.#tail.to) - first) / pageBytes)
    if (choices <= 0) return false
    this.#dropPage(pageOf(durable.dataSize))
    durable.dataSize = first + integerBelow(random, choices) * pageBytes
    durable.size = Math.max(durable.size, durable.dataSize)
    return true
  }

  #keepSomeOverwrites(mayAllocate: boolean, random: Random): boolean {
    const { pages, dataSize, size } = this.#durable
    const candidates = [...pages].filter(
      ([at, page]) => (at + pageBytes <= dataSize || dataSize === size) && (mayAllocate || !isZero(page))
    )
    candidates.splice(integerBelow(random, candidates.length), 1)
    const certain = integerBelow(random, candidates.length)
    for (const [index, [at]] of candidates.entries()) if (index === certain || random() < 0.5) this.#dropPage(at)
    return candidates.length > 0
  }

  #dropPage(offset: number): void {
    if (this.#durable.pages.delete(offset)) this.#memory.savedPages--
  }
}
