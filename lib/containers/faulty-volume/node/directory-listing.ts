// Lists an open directory piece by piece, so that memory does not depend on its size. An offset is a count of names.

import * as fs from 'node:fs'
import { directoryRecord, type FuseReply } from './fuse-messages.js'
import type { Inode, InodeTable } from './inode-table.js'

export class DirectoryListing {
  readonly #inodes: InodeTable
  readonly #directory: Inode
  #stream: fs.Dir | undefined
  /**
   * The names from `#offset` on that have been read. The kernel asks again for those that its caller had no room for.
   */
  #names: string[] = []
  #offset = 0

  constructor(inodes: InodeTable, directory: Inode) {
    this.#inodes = inodes
    this.#directory = directory
  }

  read(offset: number, bytesMax: number): FuseReply {
    if (this.#stream === undefined || offset === 0 || offset < this.#offset) this.#rewind()
    for (; this.#offset < offset && this.#nameAt(0) !== undefined; this.#offset++) this.#names.shift()
    const records: Buffer[] = []
    for (let index = 0, room = bytesMax, name = this.#nameAt(0); name !== undefined; name = this.#nameAt(++index)) {
      const stats = this.#stat(name)
      if (stats === undefined) continue
      const record = directoryRecord(name, stats, offset + index + 1)
      room -= record.length
      if (room < 0) break
      records.push(record)
    }
    return [Buffer.concat(records)]
  }

  close(): void {
    this.#stream?.closeSync()
    this.#stream = undefined
  }

  #rewind(): void {
    this.close()
    this.#stream = fs.opendirSync(this.#inodes.pathOf(this.#directory), { encoding: 'latin1' })
    this.#names = ['.', '..']
    this.#offset = 0
  }

  #nameAt(index: number): string | undefined {
    const next = index === this.#names.length ? this.#stream?.readSync()?.name : undefined
    if (next !== undefined) this.#names.push(next)
    return this.#names[index]
  }

  #stat(name: string): fs.BigIntStats | undefined {
    const parent = this.#directory
    return name === '..'
      ? this.#inodes.stat(parent.entries[0]?.parent ?? parent)
      : this.#inodes.statEntry({ parent, name })
  }
}
