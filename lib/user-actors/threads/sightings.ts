// Logs the events of a run on threads to one file, which every thread appends to and the main thread reads.
//
// Guarantee: a cause is logged before its effects across all threads, and a killed thread loses nothing that it logged. Messages to the
// main thread guarantee neither, so the checker could report violations for an order of events that never happened.

import { closeSync, openSync, readSync, writeSync } from 'node:fs'
import { StringDecoder } from 'node:string_decoder'
import { machineMs } from '../../runtime/threads/index.js'
import type { RunEvent } from '../index.js'

/** What the judge hears, and what only a person wants to know. */
export type Sighting =
  | RunEvent
  | ({ readonly atUs: number } & (
      | { readonly what: 'started'; readonly address: string }
      | { readonly what: 'logged'; readonly address: string; readonly text: string }
      /** A fault as the command would name it. */
      | { readonly what: 'fault'; readonly stage: 'begins' | 'over' | 'skipped'; readonly text: string }
    ))

type Untimed<One> = One extends unknown ? Omit<One, 'atUs'> : never

export interface SightingsPlace {
  readonly file: string
  /** When the run began, by the machine's monotonic clock. */
  readonly beganMs: number
}

const pieceBytes = 1 << 20

export class Sightings {
  /** How much has been read. */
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

  /** Never before what was read. */
  get nowUs(): number {
    return Math.max(this.#lastUs, Math.round((machineMs() - this.#beganMs) * 1000))
  }

  note(sighting: Untimed<Sighting>): void {
    writeSync(this.#descriptor, `${JSON.stringify({ ...sighting, atUs: this.nowUs })}\n`)
  }

  /** The next piece; undefined: there is none yet. Times ascend: of two threads the later to look at the clock may be the first to write. */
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
