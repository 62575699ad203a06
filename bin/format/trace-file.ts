// Writes a simulated run to a trace file that the playground can open.
// Records are streamed, so memory does not grow with the run. A file whose name ends in `.gz` is compressed.

import { closeSync, openSync, writeSync } from 'node:fs'
import { gzipSync } from 'node:zlib'
import { ObjectTeller } from '../../lib/dashboard/cluster-history/index.js'
import type { Onlooker } from '../../lib/runtime/sim/index.js'
import { type TraceHead, type TraceRecord, traceLine, traceVersion } from '../../lib/runtime/trace/index.js'

const pieceLength = 1 << 20

export function writeTrace(name: string, title: string, records: readonly TraceRecord[]): void {
  const file = new TraceFile(name, title)
  for (const record of records) file.write(record)
  file.close()
}

export class TraceFile {
  readonly onlooker: Onlooker
  readonly #file: number
  readonly #isCompressed: boolean
  #text: string

  constructor(name: string, title: string) {
    this.#file = openSync(name, 'w')
    this.#isCompressed = name.endsWith('.gz')
    const head: TraceHead = { what: 'trace', version: traceVersion, source: 'simulator', title, beganMs: 0 }
    this.#text = traceLine(head)
    const write = (record: TraceRecord): void => this.write(record)
    this.onlooker = { record: write, message: new ObjectTeller(write).message }
  }

  write(record: TraceRecord): void {
    this.#text += traceLine(record)
    if (this.#text.length >= pieceLength) this.#flush()
  }

  close(): void {
    this.#flush()
    closeSync(this.#file)
  }

  // Concatenated gzip members form a valid gzip file.
  #flush(): void {
    writeSync(this.#file, this.#isCompressed ? gzipSync(this.#text) : Buffer.from(this.#text))
    this.#text = ''
  }
}
