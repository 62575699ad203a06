// Splits a client's bytes into HTTP/2 frames, and does all the validation that needs no stream state (RFC 9113, 3.4, 4
// and 6).
//
// A header block is only delivered once it is complete. A protocol violation throws a `ConnectionFault`.

import { ConnectionFault, codes, flags, frameBytesMax, frameHeadBytes, frames, misplaced, windowMax } from './frames.js'

export interface FrameListener {
  /** Reading stops once this returns true. */
  isOver(): boolean
  /** `sentBytes` is the payload size including padding. */
  data(id: number, bytes: Buffer, sentBytes: number, isLast: boolean): void
  /** `isFaulty` means that the stream depends on itself. Its header block must still be decoded, to update the HPACK table. */
  headers(id: number, block: Buffer, isLast: boolean, isFaulty: boolean): void
  faultyPriority(id: number, code: number): void
  reset(id: number): void
  settings(values: Buffer): void
  ping(payload: Buffer): void
  windowGrew(id: number, bytes: number): void
}

interface Block {
  readonly id: number
  readonly isLast: boolean
  readonly isFaulty: boolean
  readonly parts: Buffer[]
  bytes: number
}

const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n')
const priorityBytes = 5
const settingBytes = 6
/** Limit per header block. Clients fill their frames, so the largest block needs only an eighth of this. */
const continuationsMax = 1024

export class FrameReader {
  readonly #listener: FrameListener
  readonly #blockBytesMax: number
  #rest: Buffer | undefined // The start of an incomplete frame.
  #block: Block | undefined // The header block that is waiting for CONTINUATION frames.
  #hasPreface = false
  #hasSettings = false

  constructor(listener: FrameListener, blockBytesMax: number) {
    this.#listener = listener
    this.#blockBytesMax = blockBytesMax
  }

  read(chunk: Buffer): void {
    const bytes = this.#rest === undefined ? chunk : Buffer.concat([this.#rest, chunk])
    const from = this.#hasPreface ? 0 : this.#preface(bytes)
    const read = this.#hasPreface ? this.#frames(bytes, from) : 0
    this.#rest = read < bytes.length ? bytes.subarray(read) : undefined
  }

  #preface(bytes: Buffer): number {
    const known = Math.min(bytes.length, preface.length)
    if (!bytes.subarray(0, known).equals(preface.subarray(0, known))) throw misplaced('no preface')
    this.#hasPreface = known === preface.length
    return known
  }

  /** Handles all complete frames, and returns the offset after the last one. */
  #frames(bytes: Buffer, from: number): number {
    let at = from
    while (bytes.length - at >= frameHeadBytes && !this.#listener.isOver()) {
      const length = ((bytes[at] as number) << 16) | ((bytes[at + 1] as number) << 8) | (bytes[at + 2] as number)
      if (length > frameBytesMax) throw wrongLength('a frame')
      const begin = at + frameHeadBytes
      if (bytes.length < begin + length) break
      const id = bytes.readUInt32BE(at + 5) & windowMax
      this.#frame(bytes[at + 3] as number, bytes[at + 4] as number, id, bytes.subarray(begin, begin + length))
      at = begin + length
    }
    return at
  }

  #frame(type: number, flag: number, id: number, body: Buffer): void {
    if (!this.#hasSettings && (type !== frames.settings || (flag & flags.ack) !== 0)) throw misplaced('settings come first')
    if (this.#block !== undefined && (type !== frames.continuation || id !== this.#block.id)) throw misplaced('header fields go on')
    const isOfConnection = type === frames.settings || type === frames.ping || type === frames.goaway
    if (id === 0 ? type <= frames.reset : isOfConnection) throw misplaced(`a frame of type ${type} on stream ${id}`)
    const listener = this.#listener
    switch (type) {
      case frames.data:
        return listener.data(id, unpadded(body, flag, 0), body.length, (flag & flags.endStream) !== 0)
      case frames.headers:
        return this.#headers(flag, id, body)
      case frames.continuation:
        return this.#continuation(flag, body)
      case frames.priority:
        if (body.length !== priorityBytes) return listener.faultyPriority(id, codes.frameSize)
        return parentIn(body) === id ? listener.faultyPriority(id, codes.protocol) : undefined
      case frames.reset:
        if (body.length !== 4) throw wrongLength('a reset')
        return listener.reset(id)
      case frames.settings:
        if ((flag & flags.ack) === 0 ? body.length % settingBytes !== 0 : body.length > 0) throw wrongLength('settings')
        this.#hasSettings = true
        return (flag & flags.ack) === 0 ? listener.settings(body) : undefined
      case frames.push:
        throw misplaced('a client that pushes')
      case frames.ping:
        if (body.length !== 8) throw wrongLength('a ping')
        return (flag & flags.ack) === 0 ? listener.ping(body) : undefined
      case frames.goaway:
        if (body.length < 8) throw wrongLength('a farewell')
        return
      case frames.window:
        if (body.length !== 4) throw wrongLength('a window')
        return listener.windowGrew(id, body.readUInt32BE(0) & windowMax)
      default: // Unknown frame types are ignored (RFC 9113, 5.5).
    }
  }

  #headers(flag: number, id: number, body: Buffer): void {
    if (id % 2 === 0) throw misplaced('a stream that only a server may open')
    const before = (flag & flags.priority) === 0 ? 0 : priorityBytes
    const bytes = unpadded(body, flag, before)
    const isFaulty = before > 0 && parentIn(bytes) === id
    const part = before === 0 ? bytes : bytes.subarray(before)
    const isLast = (flag & flags.endStream) !== 0
    if ((flag & flags.endHeaders) !== 0) this.#listener.headers(id, part, isLast, isFaulty)
    else this.#block = { id, isLast, isFaulty, parts: [Buffer.from(part)], bytes: part.length }
  }

  #continuation(flag: number, body: Buffer): void {
    const block = this.#block
    if (block === undefined) throw misplaced('nothing goes on')
    block.parts.push(Buffer.from(body))
    block.bytes += body.length
    if (block.bytes > this.#blockBytesMax || block.parts.length > continuationsMax)
      throw new ConnectionFault(codes.calm, 'endless header fields')
    if ((flag & flags.endHeaders) === 0) return
    this.#block = undefined
    this.#listener.headers(block.id, Buffer.concat(block.parts), block.isLast, block.isFaulty)
  }
}

const wrongLength = (what: string): ConnectionFault => new ConnectionFault(codes.frameSize, `${what} of a wrong length`)
const parentIn = (priority: Buffer): number => priority.readUInt32BE(0) & windowMax

/** Removes a frame's padding. At least `kept` bytes must remain. */
function unpadded(body: Buffer, flag: number, kept: number): Buffer {
  const isPadded = (flag & flags.padded) !== 0
  if (body.length < (isPadded ? kept + 1 : kept)) throw wrongLength('a frame')
  if (!isPadded) return body
  const padding = body[0] as number
  if (padding + kept >= body.length) throw misplaced('more padding than there is')
  return body.subarray(1, body.length - padding)
}
