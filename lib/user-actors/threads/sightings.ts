// Logs the events of a run on threads to one file, which every thread appends to and the main thread reads.
//
// Guarantee: a cause is logged before its effects across all threads, and a killed thread loses nothing that it logged. Messages to the
// main thread guarantee neither, so the checker could report violations for an order of events that never happened.

import { closeSync, openSync, readSync, writeSync } from 'node:fs'
import { StringDecoder } from 'node:string_decoder'
import { machineMs } from '../../runtime/threads/index.js'
import type { RunEvent } from '../index.js'

/** An event for the checker, or an event that is only displayed to the user. */
export type Sighting =
  | RunEvent
  | ({ readonly atUs: number } & (
      | { readonly what: 'started'; readonly address: string }
      | { readonly what: 'logged'; readonly address: string; readonly text: string }
      /** `text` is the fault in command-line syntax. */
      | { readonly what: 'fault'; readonly stage: 'begins' | 'over' | 'skipped'; readonly text: string }
    ))

type Untimed<One> = One extends unknown ? Omit<One, 'atUs'> : never

export interface SightingsPlace {
  readonly file: string
  /** The start time of the run, on the machine's monotonic clock. */
  readonly beganMs: number
}

const pieceBytes = 1 << 20

export class Sightings {
  /** The number of bytes read from the file so far. */
  bytes = 0
  readonly #descriptor: number
  readonly #beganMs: number
  readonly #decoder = new StringDecoder()
  #piece: Buffer | undefined
  #rest = ''
  #lastUs = 0

  constructor({ file, beganMs }: SightingsPlace) {
    this.#descriptor = openSync(file, 'a+', 0o600)
    this.#beganMs = beganMs
  }

  /** The time since the run started. It is never earlier than the last event that was read. */
  get nowUs(): number {
    return Math.max(this.#lastUs, Math.round((machineMs() - this.#beganMs) * 1000))
  }

  note(sighting: Untimed<Sighting>): void {
    writeSync(this.#descriptor, `${JSON.stringify({ ...sighting, atUs: this.nowUs })}\n`)
  }

  /**
   * Returns the next batch of events, or undefined if there are none yet. Timestamps are adjusted to be increasing,
   * because a thread that reads the clock later than another may still write first.
   */
  read(): Sighting[] | undefined {
    this.#piece ??= Buffer.allocUnsafe(pieceBytes)
    const length = readSync(this.#descriptor, this.#piece, 0, pieceBytes, this.bytes)
    if (length === 0) return undefined
    this.bytes += length
    const lines = (this.#rest + this.#decoder.write(this.#piece.subarray(0, length))).split('\n')
    this.#rest = lines.pop() ?? ''
    return lines.map(line => {
      const sighting = JSON.parse(line) as Sighting
      this.#lastUs = Math.max(this.#lastUs + 1, sighting.atUs)
      return { ...sighting, atUs: this.#lastUs }
    })
  }

  close(): void {
    closeSync(this.#descriptor)
  }
}
