// Stores a user actor's saved state. Each save is one journal record (length, CRC-32C and JSON), and the last complete record wins.
//
// Guarantee: after any crash, the actor finds the last durable save or a later one.

import { disk } from '../io/disk/index.js'
import { ask, type Context, type Flow } from '../runtime/actor/index.js'
import { crc32c, utf8Text } from '../runtime/std/index.js'

const headBytes = 8
const segmentBytesMax = 256 << 10
const diskTimeoutMs = 60_000 // This is longer than a slowed disk takes to respond.

export class Saves {
  readonly #ctx: Context<unknown>
  #sequence = 1
  #segmentBytes = 0

  constructor(ctx: Context<unknown>) {
    this.#ctx = ctx
  }

  /** Returns the last saved state, or an error message if the disk cannot be read. Call this before `save`. */
  *recover(): Flow<{ readonly saved?: unknown } | string> {
    const port = this.#ctx.port(disk)
    const found = yield* ask(port, diskTimeoutMs, 'recover')
    if (!found.ok) return found.error.detail
    for (const [at, { sequence }] of found.value.segments.toReversed().entries()) {
      const read = yield* ask(port, diskTimeoutMs, 'readSegment', { sequence })
      if (!read.ok) return read.error.detail
      const { last, length } = recordsIn(read.value ?? new Uint8Array())
      if (at === 0) {
        this.#sequence = sequence
        this.#segmentBytes = length
        const repaired = yield* ask(port, diskTimeoutMs, 'repair', { sequence, length })
        if (!repaired.ok) return repaired.error.detail
      }
      if (last !== undefined) return JSON.parse(utf8Text(last))
    }
    return {}
  }

  save(saved: unknown): void {
    const text = new TextEncoder().encode(JSON.stringify({ saved }))
    const record = new Uint8Array(headBytes + text.length)
    const head = new DataView(record.buffer)
    head.setUint32(0, text.length)
    head.setUint32(4, crc32c(text))
    record.set(text, headBytes)
    const isNew = this.#segmentBytes > segmentBytesMax
    if (isNew) this.#sequence++
    this.#segmentBytes = record.length + (isNew ? 0 : this.#segmentBytes)
    this.#ctx.save(record, this.#sequence)
    // The runtime sends this message only once the save is durable.
    if (isNew) this.#ctx.tell(this.#ctx.port(disk), 'release', { before: this.#sequence })
  }
}

/** Returns the value in a record that `save` wrote. */
export const savedIn = (record: Uint8Array): unknown => JSON.parse(utf8Text(record.subarray(headBytes))).saved

/** Returns the last complete record and the offset of its end. Any bytes after it are a torn write or zeros. */
function recordsIn(bytes: Uint8Array): { readonly last: Uint8Array | undefined; readonly length: number } {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  let last: Uint8Array | undefined
  let length = 0
  while (length + headBytes < bytes.length) {
    const from = length + headBytes
    const to = from + view.getUint32(length)
    if (to === from || to > bytes.length || crc32c(bytes, from, to) !== view.getUint32(length + 4)) break
    last = bytes.subarray(from, to)
    length = to
  }
  return { last, length }
}
