// The index file next to a volume's directory lists its files, with the owners and modes that containers see.
//
// It is a text file with a header that states its length, one line per change, and zero padding. Each line holds a
// CRC-32C and JSON. A line is written before its change is made, and its line break afterwards. After a crash only the
// last change is therefore indeterminate, and the files show whether it happened. A full index is atomically replaced
// by a snapshot.
//
// An index that was truncated, extended or modified is rejected. The index does not cover the content of files.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { replaceFile, syncPath, syncPathBlocking } from '../../../runtime/platform/index.js'
import { crc32c } from '../../../runtime/std/index.js'
import type { TreeChange } from '../host-directory-tree.js'
import { withOpenFile } from '../host-inodes.js'

/** Thrown when a volume's file is corrupt. The message describes the damage. */
export class DamagedFileError extends Error {}

export interface IndexContent {
  readonly changes: readonly TreeChange[]
  /** A change that was started but may not have been applied. */
  readonly indeterminate: TreeChange | undefined
}

const magic = 'kabuki volume '
const format = 2 // Format 1 stored a whole volume in one file.
const bytesMin = 64 << 10
const lineBreak = 10
const { O_RDONLY, O_WRONLY } = fs.constants

export class VolumeIndex {
  readonly #file: string
  #bytes = 0
  #end = 0
  /** True if the file is out of date and must be rewritten before anything is appended. */
  isStale = true
  #isSynced = true

  constructor(file: string) {
    this.#file = file
  }

  /** Returns true if the file starts with an index header of any format version. */
  static isIndexFile(file: string): boolean {
    const start = Buffer.alloc(magic.length)
    withOpenFile(file, O_RDONLY, descriptor => fs.readSync(descriptor, start))
    return start.toString() === magic
  }

  read(): IndexContent {
    const bytes = fs.readFileSync(this.#file)
    let position = bytes.indexOf(lineBreak) + 1
    const [, fileFormat, length] = /^kabuki volume (\d+) (\d+)\n$/.exec(bytes.toString('latin1', 0, position)) ?? []
    if (fileFormat === undefined) throw new DamagedFileError('its first line cannot be read')
    if (Number(fileFormat) !== format)
      throw new Error(`${this.#file} has format ${fileFormat}: use the later release of kabuki that wrote it`)
    if (Number(length) !== bytes.length) throw new DamagedFileError(`it has ${bytes.length} bytes instead of ${length}`)
    const changes: TreeChange[] = []
    for (let end = bytes.indexOf(lineBreak, position); end >= 0; end = bytes.indexOf(lineBreak, position)) {
      const change = decodeChange(bytes.subarray(position, end))
      if (change === undefined) throw new DamagedFileError(`the checksum of line ${changes.length + 2} is wrong`)
      changes.push(change)
      position = end + 1
    }
    const rest = bytes.subarray(position, Math.max(position, bytes.findLastIndex(byte => byte !== 0) + 1))
    if (changes.length === 0) throw new DamagedFileError('it lists nothing')
    if (rest.includes(0) || decodeChange(rest.subarray(0, -1)) !== undefined)
      throw new DamagedFileError('it has extra bytes after its last line')
    this.#bytes = bytes.length
    this.#end = position
    this.isStale = rest.length > 0
    this.#isSynced = false // The process that wrote it may not have synced it.
    return { changes, indeterminate: decodeChange(rest) }
  }

  /**
   * Ensures that there is space for a change, and rewrites the index if necessary. `snapshot` returns the changes that
   * recreate the current tree.
   */
  reserve(change: TreeChange, snapshot: () => Iterable<TreeChange>): void {
    const bytes = encodeChange(change).length
    if (this.isStale || this.#end + bytes > this.#bytes) this.replace(snapshot(), bytes)
  }

  /**
   * Appends a change for which space was reserved, and calls `apply` to apply it. If that throws, the line is erased.
   */
  add(change: TreeChange, apply: () => void): void {
    const line = encodeChange(change)
    withOpenFile(this.#file, O_WRONLY, descriptor => {
      const write = (bytes: Uint8Array, offset: number): void => {
        for (let done = 0; done < bytes.length;)
          done += fs.writeSync(descriptor, bytes, done, bytes.length - done, this.#end + offset + done)
      }
      this.#isSynced = false
      this.isStale = true // The index is stale until the line is either complete or erased.
      write(line.subarray(0, -1), 0)
      try {
        apply()
      } catch (error) {
        write(new Uint8Array(line.length), 0)
        this.isStale = false
        throw error
      }
      write(line.subarray(-1), line.length - 1)
      this.#end += line.length
      this.isStale = false
    })
  }

  /** Rewrites the index with twice the space that it needs, so that the amortized cost of a change is constant. */
  replace(changes: Iterable<TreeChange>, spareBytes = 0): void {
    const lines = Buffer.concat(Array.from(changes, encodeChange))
    const bytes = Buffer.alloc(Math.max(bytesMin, 2 * (lines.length + spareBytes)))
    const headerBytes = bytes.write(`${magic}${format} ${bytes.length}\n`)
    bytes.set(lines, headerBytes)
    const temporary = `${this.#file}.tmp`
    try {
      fs.writeFileSync(temporary, bytes, { mode: 0o600 })
      syncPathBlocking(temporary)
      replaceFile(temporary, this.#file)
    } catch (error) {
      fs.rmSync(temporary, { force: true })
      throw error
    }
    this.#bytes = bytes.length
    this.#end = headerBytes + lines.length
    this.isStale = false
    syncPathBlocking(fs.realpathSync(path.dirname(this.#file)))
  }

  async sync(): Promise<void> {
    if (this.#isSynced) return
    this.#isSynced = true
    await syncPath(this.#file).catch(error => {
      this.#isSynced = false
      throw error
    })
  }
}

const formatChecksum = (bytes: Uint8Array): string => `${(crc32c(bytes) >>> 0).toString(16).padStart(8, '0')} `

function encodeChange(change: TreeChange): Buffer {
  const json = JSON.stringify(change)
  return Buffer.from(`${formatChecksum(Buffer.from(json))}${json}\n`)
}

function decodeChange(line: Buffer): TreeChange | undefined {
  const json = line.subarray(9)
  return json.length > 0 && line.toString('latin1', 0, 9) === formatChecksum(json)
    ? (JSON.parse(json.toString()) as TreeChange)
    : undefined
}
