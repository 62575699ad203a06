// Writes a run or a recorded history to a trace file that the playground can open.
// Records are streamed, so memory does not grow with the run. A file whose name ends in `.gz` is compressed.

import { closeSync, writeFileSync } from 'node:fs'
import { gzipSync } from 'node:zlib'
import { ObjectRecorder } from '../../lib/observability/history/cluster/index.js'
import { openPrivateOutput } from '../../lib/runtime/platform/index.js'
import type { WorldObserver } from '../../lib/runtime/sim/index.js'
import { formatTraceLine, type TraceHeader, type TraceRecord, traceVersion } from '../../lib/runtime/trace/index.js'

const chunkLength = 1 << 20

export function writeTrace(name: string, title: string, records: readonly TraceRecord[]): void {
  const file = new TraceFile(name, title)
  for (const record of records) file.write(record)
  file.close()
}

export class TraceFile {
  readonly observer: WorldObserver
  readonly #file: number
  readonly #isCompressed: boolean
  #text: string

  constructor(name: string, title: string) {
    this.#file = openPrivateOutput(name)
    this.#isCompressed = name.endsWith('.gz')
    const head: TraceHeader = { what: 'trace', version: traceVersion, source: 'simulator', title, beganMs: 0 }
    this.#text = formatTraceLine(head)
    const write = (record: TraceRecord): void => this.write(record)
    this.observer = { record: write, message: new ObjectRecorder(write).handleMessage }
  }

  write(record: TraceRecord): void {
    this.#text += formatTraceLine(record)
    if (this.#text.length >= chunkLength) this.#flush()
  }

  close(): void {
    this.#flush()
    closeSync(this.#file)
  }

  // Concatenated gzip members form a valid gzip file.
  #flush(): void {
    writeFileSync(this.#file, this.#isCompressed ? gzipSync(this.#text) : this.#text)
    this.#text = ''
  }
}
