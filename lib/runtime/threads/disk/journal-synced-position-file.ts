// A journal mark is a small file that records how far a journal has been synced. It is stored outside the journal's
// folder, so that it survives the loss of that folder.
//
// The mark is written after each sync, so it is never ahead of the durable data, however the process ends. The mark
// itself is not synced, because that would double the cost of a save, so it may be behind after a power loss.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { type JournalMark, nonEmptyJournalMark } from '../../actor/index.js'
import { crc32c } from '../../std/index.js'

/**
 * A mark holds three 32-bit numbers: the segment's sequence number, its length and a checksum. They fit in one sector,
 * which a disk writes atomically.
 */
const markBytes = 12

export const marksFolder = (dataDir: string): string => path.join(dataDir, 'marks')
export const markFileOf = (dataDir: string, owner: string): string => path.join(marksFolder(dataDir), owner)

/** Returns undefined if nothing was ever saved. A corrupt mark still proves that something was saved. */
export function readMark(file: string): JournalMark | undefined {
  if (!fs.existsSync(file)) return undefined
  const bytes = fs.readFileSync(file)
  if (bytes.length !== markBytes || bytes.readUInt32LE(8) !== crc32c(bytes, 0, 8)) return nonEmptyJournalMark
  return { sequence: bytes.readUInt32LE(0), length: bytes.readUInt32LE(4) }
}

export class JournalMarkFile {
  readonly #file: string
  readonly #bytes = Buffer.alloc(markBytes)
  #descriptor = -1

  constructor(file: string) {
    this.#file = file
  }

  read(): JournalMark | undefined {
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
