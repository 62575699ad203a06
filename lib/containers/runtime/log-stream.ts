// Streams a container's log to one reader, applying the tail, since, timestamps, byte limit and follow options. It does
// no I/O.

import type { LogOptions } from '../../kubernetes/kubelet/index.js'
import { formatMicroTime, parseTime } from '../../kubernetes/object/index.js'
import type { Sink } from '../../runtime/actor/index.js'
import type { LogBuffer, LogLine } from './log-buffer.js'

const linesPerItem = 256
const encoder = new TextEncoder()

export class LogStream {
  readonly sink: Sink<Uint8Array>
  readonly #log: LogBuffer
  readonly #options: LogOptions
  #nextLine: number
  #bytesLeft: number
  #isMidLine = false

  constructor(sink: Sink<Uint8Array>, log: LogBuffer, options: LogOptions, nowMs: number) {
    this.sink = sink
    this.#log = log
    this.#options = options
    this.#bytesLeft = options.limitBytes ?? Number.POSITIVE_INFINITY
    const { sinceSeconds, sinceTime, tailLines } = options
    const sinceMs =
      sinceSeconds !== undefined
        ? nowMs - sinceSeconds * 1000
        : sinceTime === undefined
          ? undefined
          : parseTime(sinceTime)
    this.#nextLine = log.findStart({
      ...(tailLines === undefined ? {} : { tailLines }),
      ...(sinceMs === undefined ? {} : { sinceMs })
    })
  }

  /**
   * Sends as much as the reader has credit for. Returns false once the stream has ended. `isLogFinished` means that
   * nothing more will be logged.
   */
  pump(isLogFinished: boolean): boolean {
    while (this.sink.open && this.sink.credit > 0 && this.#bytesLeft > 0) {
      const { lines, next } = this.#log.read(this.#nextLine, linesPerItem)
      if (lines.length === 0) break
      this.#nextLine = next
      const bytes = this.#encode(lines)
      this.#bytesLeft -= bytes.length
      this.sink.push(bytes)
    }
    if (!this.sink.open) return false
    const isCaughtUp = this.#nextLine >= this.#log.end
    if (this.#bytesLeft > 0 && !(isCaughtUp && (isLogFinished || this.#options.follow !== true))) return true
    this.sink.end()
    return false
  }

  #encode(lines: readonly LogLine[]): Uint8Array {
    let text = ''
    const { timestamps, asFile } = this.#options
    for (const { atMs, stream, text: line, whole } of lines) {
      // Timestamps have nine fractional digits, as in CRI logs. With `timestamps`, a line that was split gets only one.
      if ((timestamps === true && !this.#isMidLine) || asFile === true)
        text += `${formatMicroTime(atMs).replace('Z', '000Z')} `
      if (asFile === true) text += `${stream} ${whole ? 'F' : 'P'} `
      text += whole || asFile === true ? `${line}\n` : line
      this.#isMidLine = !whole
    }
    const bytes = encoder.encode(text)
    return bytes.length > this.#bytesLeft ? bytes.slice(0, this.#bytesLeft) : bytes
  }
}
