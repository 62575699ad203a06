// VolumeIndex: the file beside the directory of a volume that lists its files, with the owners and modes that containers see.
//
// It is text: a head that says how long the file is, a line for each change, then zeros. A line is a CRC-32C and JSON. It is written
// before its change is made and gets its line break afterwards, so after a crash only the last change is in doubt, and the files tell
// whether it was made. An index that is full is replaced, atomically, by one that lists what is there.
//
// Guarantee: an index that was cut, extended or changed is refused. It says nothing about the content of files.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { crc32c } from '../../../runtime/std/index.js'
import { opened } from '../host-nodes.js'
import { type Change, syncPath } from '../host-tree.js'

/** Its message says what is wrong with the file. */
export class DamagedFile extends Error {}

export interface IndexContent {
  readonly changes: readonly Change[]
  /** It was begun, and may not have been made. */
  readonly doubtful: Change | undefined
}

const magic = 'kabuki volume '
const format = 2 // In the first, all of a volume was one file.
const bytesMin = 64 << 10
const lineBreak = 10
const { O_RDONLY, O_WRONLY } = fs.constants

export class VolumeIndex {
  readonly #file: string
  #bytes = 0
  #end = 0
  /** The file does not say all that is known: it is replaced before anything is added. */
  isBehind = true
  #isSynced = true

  constructor(file: string) {
    this.#file = file
  }

  /** Whether the file begins as an index does, of whichever format. */
  static isAt(file: string): boolean {
    const start = Buffer.alloc(magic.length)
    opened(file, O_RDONLY, descriptor => fs.readSync(descriptor, start))
    return start.toString() === magic
  }

  read(): IndexContent {
    const bytes = fs.readFileSync(this.#file)
    let at = bytes.indexOf(lineBreak) + 1
    const [, itsFormat, length] = /^kabuki volume (\d+) (\d+)\n$/.exec(bytes.toString('latin1', 0, at)) ?? []
    if (itsFormat === undefined) throw new DamagedFile('its first line cannot be read')
    if (Number(itsFormat) !== format)
      throw new Error(`${this.#file} has format ${itsFormat}: use the later release of kabuki that wrote it`)
    if (Number(length) !== bytes.length) throw new DamagedFile(`it has ${bytes.length} bytes instead of ${length}`)
    const changes: Change[] = []
    for (let end = bytes.indexOf(lineBreak, at); end >= 0; end = bytes.indexOf(lineBreak, at)) {
      const change = changeOf(bytes.subarray(at, end))
      if (change === undefined) throw new DamagedFile(`the checksum of line ${changes.length + 2} is wrong`)
      changes.push(change)
      at = end + 1
    }
    const rest = bytes.subarray(at, Math.max(at, bytes.findLastIndex(byte => byte !== 0) + 1))
    if (changes.length === 0) throw new DamagedFile('it lists nothing')
    if (rest.includes(0) || changeOf(rest.subarray(0, -1)) !== undefined) throw new DamagedFile('it has extra bytes after its last line')
    this.#bytes = bytes.length
    this.#end = at
    this.isBehind = rest.length > 0
    this.#isSynced = false // The process that wrote it may not have synced it.
    return { changes, doubtful: changeOf(rest) }
  }

  /** Sees that there is room for a line of that change. `all`: what makes the tree as it is. */
  reserve(change: Change, all: () => Iterable<Change>): void {
    const bytes = lineOf(change).length
    if (this.isBehind || this.#end + bytes > this.#bytes) this.replace(all(), bytes)
  }

  /** Adds a change that there is room for, and has `act` make it. If that throws, the index is as before. */
  add(change: Change, act: () => void): void {
    const line = lineOf(change)
    opened(this.#file, O_WRONLY, descriptor => {
      const write = (bytes: Uint8Array, offset: number): void => {
        for (let done = 0; done < bytes.length; )
          done += fs.writeSync(descriptor, bytes, done, bytes.length - done, this.#end + offset + done)
      }
      this.#isSynced = false
      this.isBehind = true // Until the line is whole, or gone again.
      write(line.subarray(0, -1), 0)
      try {
        act()
      } catch (error) {
        write(new Uint8Array(line.length), 0)
        this.isBehind = false
        throw error
      }
      write(line.subarray(-1), line.length - 1)
      this.#end += line.length
      this.isBehind = false
    })
  }

  /** It gets twice the room it needs, so that a change costs the same on average however many files there are. */
  replace(changes: Iterable<Change>, spareBytes = 0): void {
    const lines = Buffer.concat(Array.from(changes, lineOf))
    const bytes = Buffer.alloc(Math.max(bytesMin, 2 * (lines.length + spareBytes)))
    const headBytes = bytes.write(`${magic}${format} ${bytes.length}\n`)
    bytes.set(lines, headBytes)
    const temporary = `${this.#file}.tmp`
    try {
      fs.writeFileSync(temporary, bytes, { mode: 0o600 })
      opened(temporary, O_RDONLY, fs.fsyncSync)
      fs.renameSync(temporary, this.#file)
    } catch (error) {
      fs.rmSync(temporary, { force: true })
      throw error
    }
    this.#bytes = bytes.length
    this.#end = headBytes + lines.length
    this.isBehind = false
    opened(fs.realpathSync(path.dirname(this.#file)), O_RDONLY, fs.fsyncSync)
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

const sumOf = (bytes: Uint8Array): string => `${(crc32c(bytes) >>> 0).toString(16).padStart(8, '0')} `

function lineOf(change: Change): Buffer {
  const json = JSON.stringify(change)
  return Buffer.from(`${sumOf(Buffer.from(json))}${json}\n`)
}

function changeOf(line: Buffer): Change | undefined {
  const json = line.subarray(9)
  return json.length > 0 && line.toString('latin1', 0, 9) === sumOf(json) ? (JSON.parse(json.toString()) as Change) : undefined
}
