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

/** This is plain data, with which another thread can write to the file. */
export interface OpenTrace {
  readonly descriptor: number
  readonly isCompressed: boolean
}

export class TraceWriter {
  readonly observer: WorldObserver
  protected readonly file: OpenTrace
  #text: string

  constructor(file: OpenTrace, text = '') {
    this.file = file
    this.#text = text
    const write = (record: TraceRecord): void => this.write(record)
    this.observer = { record: write, message: new ObjectRecorder(write).handleMessage }
  }

  write(record: TraceRecord): void {
    this.#text += formatTraceLine(record)
    if (this.#text.length >= chunkLength) this.flush()
  }

  // Concatenated gzip members form a valid gzip file.
  flush(): void {
    const { descriptor, isCompressed } = this.file
    writeFileSync(descriptor, isCompressed ? gzipSync(this.#text) : this.#text)
    this.#text = ''
  }
}

export class TraceFile extends TraceWriter {
  constructor(name: string, title: string) {
    const head: TraceHeader = { what: 'trace', version: traceVersion, source: 'simulator', title, beganMs: 0 }
    super({ descriptor: openPrivateOutput(name), isCompressed: name.endsWith('.gz') }, formatTraceLine(head))
  }

  /** Nothing may be written here until the other writer has flushed. */
  share(): OpenTrace {
    this.flush()
    return this.file
  }

  close(): void {
    this.flush()
    closeSync(this.file.descriptor)
  }
}
