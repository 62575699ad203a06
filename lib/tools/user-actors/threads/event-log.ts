// Logs the events of a run on threads to one file, which every thread appends to and the main thread reads.
//
// Guarantee: a cause is logged before its effects across all threads, and a killed thread loses nothing that it logged.
// Messages to the main thread guarantee neither, so the checker could report violations for an order of events that
// never happened.

import { closeSync, openSync, readSync, writeSync } from 'node:fs'
import { StringDecoder } from 'node:string_decoder'
import { machineMs } from '../../../runtime/threads/index.js'
import type { RunEvent } from '../index.js'

/** An event for the checker, or an event that is only displayed to the user. */
export type LoggedRunEvent =
  | RunEvent
  | ({ readonly atUs: number } & (
      | { readonly what: 'started'; readonly address: string }
      | { readonly what: 'logged'; readonly address: string; readonly text: string }
      /** `text` is the fault in command-line syntax. */
      | { readonly what: 'fault'; readonly stage: 'begins' | 'over' | 'skipped'; readonly text: string }
    ))

type Untimed<Member> = Member extends unknown ? Omit<Member, 'atUs'> : never

export interface EventLogOptions {
  readonly file: string
  /** The start time of the run, on the machine's monotonic clock. */
  readonly beganMs: number
}

const chunkBytes = 1 << 20

export class RunEventLog {
  /** The number of bytes read from the file so far. */
  bytesRead = 0
  readonly #descriptor: number
  readonly #startedMs: number
  readonly #decoder = new StringDecoder()
  #buffer: Buffer | undefined
  #partialLine = ''
  #lastUs = 0

  constructor({ file, beganMs: startedMs }: EventLogOptions) {
    this.#descriptor = openSync(file, 'a+', 0o600)
    this.#startedMs = startedMs
  }

  /** The time since the run started. It is never earlier than the last event that was read. */
  get nowUs(): number {
    return Math.max(this.#lastUs, Math.round((machineMs() - this.#startedMs) * 1000))
  }

  append(event: Untimed<LoggedRunEvent>): void {
    writeSync(this.#descriptor, `${JSON.stringify({ ...event, atUs: this.nowUs })}\n`)
  }

  /**
   * Returns the next batch of events, or undefined if there are none yet. Timestamps are adjusted to be increasing,
   * because a thread that reads the clock later than another may still write first.
   */
  read(): LoggedRunEvent[] | undefined {
    this.#buffer ??= Buffer.allocUnsafe(chunkBytes)
    const length = readSync(this.#descriptor, this.#buffer, 0, chunkBytes, this.bytesRead)
    if (length === 0) return undefined
    this.bytesRead += length
    const lines = (this.#partialLine + this.#decoder.write(this.#buffer.subarray(0, length))).split('\n')
    this.#partialLine = lines.pop() ?? ''
    return lines.map(line => {
      const event = JSON.parse(line) as LoggedRunEvent
      this.#lastUs = Math.max(this.#lastUs + 1, event.atUs)
      return { ...event, atUs: this.#lastUs }
    })
  }

  close(): void {
    closeSync(this.#descriptor)
  }
}
