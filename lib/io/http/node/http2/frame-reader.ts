// Splits a client's bytes into HTTP/2 frames, and does all the validation that needs no stream state (RFC 9113, 3.4, 4
// and 6).
//
// A header block is only delivered once it is complete. A protocol violation throws a `Http2ConnectionError`.

import {
  errorCodes,
  flags,
  frameBytesMax,
  frameHeadBytes,
  frameTypes,
  Http2ConnectionError,
  protocolError,
  windowMax
} from './frames.js'

export interface FrameListener {
  /** Reading stops once this returns true. */
  isClosed(): boolean
  /** `sentBytes` is the payload size including padding. */
  data(id: number, bytes: Buffer, sentBytes: number, isLast: boolean): void
  /**
   * `isMalformed` means that the stream depends on itself. Its header block must still be decoded, to update the HPACK
   * table.
   */
  headers(id: number, block: Buffer, isLast: boolean, isMalformed: boolean): void
  invalidPriority(id: number, code: number): void
  reset(id: number): void
  settings(values: Buffer): void
  ping(payload: Buffer): void
  windowUpdate(id: number, bytes: number): void
}

interface HeaderBlock {
  readonly id: number
  readonly isLast: boolean
  readonly isMalformed: boolean
  readonly fragments: Buffer[]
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
  #partialFrame: Buffer | undefined // The start of an incomplete frame.
  #block: HeaderBlock | undefined // The header block that is waiting for CONTINUATION frames.
  #hasPreface = false
  #hasSettings = false

  constructor(listener: FrameListener, blockBytesMax: number) {
    this.#listener = listener
    this.#blockBytesMax = blockBytesMax
  }

  read(chunk: Buffer): void {
    const bytes = this.#partialFrame === undefined ? chunk : Buffer.concat([this.#partialFrame, chunk])
    const from = this.#hasPreface ? 0 : this.#readPreface(bytes)
    const read = this.#hasPreface ? this.#readFrames(bytes, from) : 0
    this.#partialFrame = read < bytes.length ? bytes.subarray(read) : undefined
  }

  #readPreface(bytes: Buffer): number {
    const comparedBytes = Math.min(bytes.length, preface.length)
    if (!bytes.subarray(0, comparedBytes).equals(preface.subarray(0, comparedBytes))) throw protocolError('no preface')
    this.#hasPreface = comparedBytes === preface.length
    return comparedBytes
  }

  /** Handles all complete frames, and returns the offset after the last one. */
  #readFrames(bytes: Buffer, from: number): number {
    let offset = from
    while (bytes.length - offset >= frameHeadBytes && !this.#listener.isClosed()) {
      const length =
        ((bytes[offset] as number) << 16) | ((bytes[offset + 1] as number) << 8) | (bytes[offset + 2] as number)
      if (length > frameBytesMax) throw frameSizeError('a frame')
      const payloadStart = offset + frameHeadBytes
      if (bytes.length < payloadStart + length) break
      const id = bytes.readUInt32BE(offset + 5) & windowMax
      this.#handleFrame(
        bytes[offset + 3] as number,
        bytes[offset + 4] as number,
        id,
        bytes.subarray(payloadStart, payloadStart + length)
      )
      offset = payloadStart + length
    }
    return offset
  }

  #handleFrame(type: number, flag: number, id: number, body: Buffer): void {
    if (!this.#hasSettings && (type !== frameTypes.settings || (flag & flags.ack) !== 0))
      throw protocolError('settings come first')
    if (this.#block !== undefined && (type !== frameTypes.continuation || id !== this.#block.id))
      throw protocolError('header fields go on')
    const isConnectionFrame = type === frameTypes.settings || type === frameTypes.ping || type === frameTypes.goaway
    if (id === 0 ? type <= frameTypes.reset : isConnectionFrame)
      throw protocolError(`a frame of type ${type} on stream ${id}`)
    const listener = this.#listener
    switch (type) {
      case frameTypes.data:
        return listener.data(id, stripPadding(body, flag, 0), body.length, (flag & flags.endStream) !== 0)
      case frameTypes.headers:
        return this.#handleHeaders(flag, id, body)
      case frameTypes.continuation:
        return this.#handleContinuation(flag, body)
      case frameTypes.priority:
        if (body.length !== priorityBytes) return listener.invalidPriority(id, errorCodes.frameSize)
        return streamDependencyOf(body) === id ? listener.invalidPriority(id, errorCodes.protocol) : undefined
      case frameTypes.reset:
        if (body.length !== 4) throw frameSizeError('a reset')
        return listener.reset(id)
      case frameTypes.settings:
        if ((flag & flags.ack) === 0 ? body.length % settingBytes !== 0 : body.length > 0)
          throw frameSizeError('settings')
        this.#hasSettings = true
        return (flag & flags.ack) === 0 ? listener.settings(body) : undefined
      case frameTypes.push:
        throw protocolError('a client that pushes')
      case frameTypes.ping:
        if (body.length !== 8) throw frameSizeError('a ping')
        return (flag & flags.ack) === 0 ? listener.ping(body) : undefined
      case frameTypes.goaway:
        if (body.length < 8) throw frameSizeError('a farewell')
        return
      case frameTypes.window:
        if (body.length !== 4) throw frameSizeError('a window')
        return listener.windowUpdate(id, body.readUInt32BE(0) & windowMax)
      default: // Unknown frame types are ignored (RFC 9113, 5.5).
    }
  }

  #handleHeaders(flag: number, id: number, body: Buffer): void {
    if (id % 2 === 0) throw protocolError('a stream that only a server may open')
    const prefixBytes = (flag & flags.priority) === 0 ? 0 : priorityBytes
    const bytes = stripPadding(body, flag, prefixBytes)
    const isMalformed = prefixBytes > 0 && streamDependencyOf(bytes) === id
    const fragment = prefixBytes === 0 ? bytes : bytes.subarray(prefixBytes)
    const isLast = (flag & flags.endStream) !== 0
    if ((flag & flags.endHeaders) !== 0) this.#listener.headers(id, fragment, isLast, isMalformed)
    else this.#block = { id, isLast, isMalformed, fragments: [Buffer.from(fragment)], bytes: fragment.length }
  }

  #handleContinuation(flag: number, body: Buffer): void {
    const block = this.#block
    if (block === undefined) throw protocolError('nothing goes on')
    block.fragments.push(Buffer.from(body))
    block.bytes += body.length
    if (block.bytes > this.#blockBytesMax || block.fragments.length > continuationsMax)
      throw new Http2ConnectionError(errorCodes.enhanceYourCalm, 'endless header fields')
    if ((flag & flags.endHeaders) === 0) return
    this.#block = undefined
    this.#listener.headers(block.id, Buffer.concat(block.fragments), block.isLast, block.isMalformed)
  }
}

const frameSizeError = (frameName: string): Http2ConnectionError =>
  new Http2ConnectionError(errorCodes.frameSize, `${frameName} of a wrong length`)
const streamDependencyOf = (priority: Buffer): number => priority.readUInt32BE(0) & windowMax

/** Removes a frame's padding. At least `payloadBytesMin` bytes must remain. */
function stripPadding(body: Buffer, flag: number, payloadBytesMin: number): Buffer {
  const isPadded = (flag & flags.padded) !== 0
  if (body.length < (isPadded ? payloadBytesMin + 1 : payloadBytesMin)) throw frameSizeError('a frame')
  if (!isPadded) return body
  const padding = body[0] as number
  if (padding + payloadBytesMin >= body.length) throw protocolError('more padding than there is')
  return body.subarray(1, body.length - padding)
}
