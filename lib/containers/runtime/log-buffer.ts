// A bounded buffer of a container's log lines, each with its time and stream. It does no I/O.
//
// Lines keep their order, and the oldest are dropped when the buffer exceeds `logBytesMax`. An unterminated line is
// held back until its newline arrives or `finish` is called. Long lines are split at `lineBytesMax`, as in CRI
// runtimes.

import { decodeUtf8 } from '../../runtime/std/index.js'

export interface LogLine {
  readonly atMs: number // The time on the cluster's clock.
  readonly stream: 'stdout' | 'stderr'
  readonly text: string // The line without its newline.
  readonly whole: boolean // False for a partial line, which the next entry continues.
}

export interface LogQuery {
  readonly tailLines?: number
  readonly sinceMs?: number // Selects lines from this time on, by the cluster's clock.
}

export const logBytesMax = 1 << 20
const lineBytesMax = 16 << 10

const overheadBytes = 48 // Memory overhead per stored line.
/** The amount of log that upstream's kubelet retains on disk for a container: 5 files of 10 MiB. */
const logFilesBytesMax = 50 << 20
const criLineOverheadBytes = 41 // CRI runtimes add a timestamp, a stream name, a tag and a newline to each line.

export class LogBuffer {
  #lines: LogLine[] = []
  #firstIndex = 0 // Index in `#lines` of the oldest line kept.
  #bytes = 0
  #droppedCount = 0 // The total number of lines dropped so far.
  #writtenBytes = 0
  readonly #partial = { stdout: '', stderr: '' }

  /** The number that the next line will get. Readers use it as a cursor. */
  get end(): number {
    return this.#droppedCount + this.#lines.length - this.#firstIndex
  }

  /** The disk space that the log's files would use on a real node. It can exceed the size of this buffer. */
  get diskBytes(): number {
    return Math.min(this.#writtenBytes, logFilesBytesMax)
  }

  append(stream: 'stdout' | 'stderr', text: string | Uint8Array, atMs: number): void {
    const added = typeof text === 'string' ? text : decodeUtf8(text)
    const lines = (this.#partial[stream] + added).split('\n')
    let rest = lines.pop() as string
    for (const line of lines) this.#splitAndPush(stream, line, atMs, true)
    while (rest.length >= lineBytesMax) {
      this.push({ atMs, stream, text: rest.slice(0, lineBytesMax), whole: false })
      rest = rest.slice(lineBytesMax)
    }
    this.#partial[stream] = rest
  }

  /** Flushes any unterminated last line. Called when the container has exited. */
  finish(atMs: number): void {
    for (const stream of ['stdout', 'stderr'] as const) {
      if (this.#partial[stream] !== '') this.push({ atMs, stream, text: this.#partial[stream], whole: false })
      this.#partial[stream] = ''
    }
  }

  /** Returns the number of the first line that matches the query. */
  findStart({ tailLines, sinceMs }: LogQuery): number {
    let lineNumber = tailLines === undefined ? this.#droppedCount : Math.max(this.#droppedCount, this.end - tailLines)
    if (sinceMs === undefined) return lineNumber
    while (lineNumber < this.end && (this.#line(lineNumber) as LogLine).atMs < sinceMs) lineNumber++
    return lineNumber
  }

  /** Returns up to `max` lines, starting at line number `from`. Lines that have been dropped are skipped. */
  read(from: number, max: number): { readonly lines: readonly LogLine[]; readonly next: number } {
    const lineNumber = Math.max(from, this.#droppedCount)
    const index = this.#firstIndex + lineNumber - this.#droppedCount
    const lines = this.#lines.slice(index, index + max)
    return { lines, next: lineNumber + lines.length }
  }

  #line(number: number): LogLine | undefined {
    return this.#lines[this.#firstIndex + number - this.#droppedCount]
  }

  #splitAndPush(stream: 'stdout' | 'stderr', text: string, atMs: number, isComplete: boolean): void {
    let rest = text
    while (rest.length > lineBytesMax) {
      this.push({ atMs, stream, text: rest.slice(0, lineBytesMax), whole: false })
      rest = rest.slice(lineBytesMax)
    }
    this.push({ atMs, stream, text: rest, whole: isComplete })
  }

  push(line: LogLine): void {
    this.#lines.push(line)
    this.#bytes += line.text.length + overheadBytes
    this.#writtenBytes += line.text.length + criLineOverheadBytes
    while (this.#bytes > logBytesMax) {
      this.#bytes -= (this.#lines[this.#firstIndex] as LogLine).text.length + overheadBytes
      this.#firstIndex++
      this.#droppedCount++
    }
    if (this.#firstIndex > 1024 && this.#firstIndex * 2 > this.#lines.length) {
      this.#lines = this.#lines.slice(this.#firstIndex)
      this.#firstIndex = 0
    }
  }
}
