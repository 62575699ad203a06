// Stores a user actor's saved state. Each save is one journal record (length, CRC-32C and JSON), and the last complete
// record wins.
//
// Guarantee: after any crash, the actor finds the last durable save or a later one.

import { disk } from '../../io/disk/index.js'
import { ask, type Context, type Flow } from '../../runtime/actor/index.js'
import { crc32c, decodeUtf8 } from '../../runtime/std/index.js'

const headerBytes = 8
const segmentBytesMax = 256 << 10
const diskTimeoutMs = 60_000 // This is longer than a slowed disk takes to respond.

export class SavedStateJournal {
  readonly #ctx: Context<unknown>
  #sequence = 1
  #segmentBytes = 0

  constructor(ctx: Context<unknown>) {
    this.#ctx = ctx
  }

  /** Returns the last saved state, or an error message if the disk cannot be read. Call this before `save`. */
  *recover(): Flow<{ readonly saved?: unknown } | string> {
    const port = this.#ctx.port(disk)
    const recovered = yield* ask(port, diskTimeoutMs, 'recover')
    if (!recovered.ok) return recovered.error.detail
    for (const [at, { sequence }] of recovered.value.segments.toReversed().entries()) {
      const read = yield* ask(port, diskTimeoutMs, 'readSegment', { sequence })
      if (!read.ok) return read.error.detail
      const { last, length } = findLastRecord(read.value ?? new Uint8Array())
      if (at === 0) {
        this.#sequence = sequence
        this.#segmentBytes = length
        const repaired = yield* ask(port, diskTimeoutMs, 'repair', { sequence, length })
        if (!repaired.ok) return repaired.error.detail
      }
      if (last !== undefined) return JSON.parse(decodeUtf8(last))
    }
    return {}
  }

  save(saved: unknown): void {
    const text = new TextEncoder().encode(JSON.stringify({ saved }))
    const record = new Uint8Array(headerBytes + text.length)
    const header = new DataView(record.buffer)
    header.setUint32(0, text.length)
    header.setUint32(4, crc32c(text))
    record.set(text, headerBytes)
    const startsNewSegment = this.#segmentBytes > segmentBytesMax
    if (startsNewSegment) this.#sequence++
    this.#segmentBytes = record.length + (startsNewSegment ? 0 : this.#segmentBytes)
    this.#ctx.save(record, this.#sequence)
    // The runtime sends this message only once the save is durable.
    if (startsNewSegment) this.#ctx.tell(this.#ctx.port(disk), 'release', { before: this.#sequence })
  }
}

/** Returns the value in a record that `save` wrote. */
export const decodeSavedState = (record: Uint8Array): unknown =>
  JSON.parse(decodeUtf8(record.subarray(headerBytes))).saved

/** Returns the last complete record and the offset of its end. Any bytes after it are a torn write or zeros. */
function findLastRecord(bytes: Uint8Array): { readonly last: Uint8Array | undefined; readonly length: number } {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  let last: Uint8Array | undefined
  let length = 0
  while (length + headerBytes < bytes.length) {
    const from = length + headerBytes
    const to = from + view.getUint32(length)
    if (to === from || to > bytes.length || crc32c(bytes, from, to) !== view.getUint32(length + 4)) break
    last = bytes.subarray(from, to)
    length = to
  }
  return { last, length }
}
