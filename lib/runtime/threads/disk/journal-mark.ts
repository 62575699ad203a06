// JournalMark: a small file that says how far a journal was synced. It lies outside the journal's folder, so that it outlives it.
//
// Guarantee: it is written after each sync, so it is never ahead of what was durable, and it is exact however the process ends.
// It is not synced itself, which would double the cost of a save: after a loss of power it may be behind.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { type Mark, someMark } from '../../actor/index.js'
import { crc32c } from '../../std/index.js'

/** The sequence, the length and a checksum of both, as 32-bit numbers. They lie within one sector, which a disk writes whole. */
const markBytes = 12

export const marksFolder = (dataDir: string): string => path.join(dataDir, 'marks')
export const markFileOf = (dataDir: string, owner: string): string => path.join(marksFolder(dataDir), owner)

/** Returns undefined if nothing was ever saved. Even a damaged mark shows that something was. */
export function readMark(file: string): Mark | undefined {
  if (!fs.existsSync(file)) return undefined
  const bytes = fs.readFileSync(file)
  if (bytes.length !== markBytes || bytes.readUInt32LE(8) !== crc32c(bytes, 0, 8)) return someMark
  return { sequence: bytes.readUInt32LE(0), length: bytes.readUInt32LE(4) }
}

export class JournalMark {
  readonly #file: string
  readonly #bytes = Buffer.alloc(markBytes)
  #descriptor = -1

  constructor(file: string) {
    this.#file = file
  }

  read(): Mark | undefined {
    return readMark(this.#file)
  }

  write(sequence: number, length: number): void {
    const bytes = this.#bytes
    bytes.writeUInt32LE(sequence, 0)
    bytes.writeUInt32LE(length, 4)
    bytes.writeUInt32LE(crc32c(bytes, 0, 8), 8)
    if (this.#descriptor < 0) {
      fs.mkdirSync(path.dirname(this.#file), { recursive: true, mode: 0o700 })
      this.#descriptor = fs.openSync(this.#file, fs.constants.O_WRONLY | fs.constants.O_CREAT, 0o600)
      fs.ftruncateSync(this.#descriptor, markBytes)
    }
    fs.writeSync(this.#descriptor, bytes, 0, markBytes, 0)
  }

  close(): void {
    if (this.#descriptor >= 0) fs.closeSync(this.#descriptor)
    this.#descriptor = -1
  }
}
