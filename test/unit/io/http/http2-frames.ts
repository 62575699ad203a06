// Encodes and parses HTTP/2 frames as a client would, and runs our server's connection without a real socket.

import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import type { Exchange } from '../../../../lib/io/http/node/exchange.js'
import { Http2Connection } from '../../../../lib/io/http/node/http2/connection.js'
import { flags, frameHead, frameHeadBytes, frameTypes } from '../../../../lib/io/http/node/http2/frames.js'

export const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n')
export const emptyBuffer = Buffer.alloc(0)
export const headBytesMax = 1 << 16
export const bodyBytesMax = 1 << 20

export const frame = (type: number, flag: number, id: number, ...body: readonly Uint8Array[]): Buffer =>
  Buffer.concat([frameHead(Buffer.concat(body).length, type, flag, id), ...body])

/** Encodes an HPACK integer (RFC 7541, 5.1). */
export function integer(lead: number, bits: number, value: number): Buffer {
  const prefixMax = (1 << bits) - 1
  if (value < prefixMax) return Buffer.of(lead | value)
  const bytes = [lead | prefixMax]
  let rest = value - prefixMax
  for (; rest > 127; rest >>= 7) bytes.push((rest & 127) | 128)
  return Buffer.from([...bytes, rest])
}

/** Encodes an HPACK string, with one byte per character. */
export const text = (value: string): Buffer =>
  Buffer.concat([integer(0, 7, value.length), Buffer.from(value, 'latin1')])

/** Encodes a literal header field. A `lead` of 0x40 also adds it to the dynamic table. */
export const field = (name: string, value: string, lead = 0): Buffer =>
  Buffer.concat([Buffer.of(lead), text(name), text(value)])

/** Splits a header block into a HEADERS frame and as many CONTINUATION frames as it needs. */
export function headerFrames(id: number, block: Buffer, flag: number = flags.endStream, bytesMax = 16_000): Buffer {
  const parts: Buffer[] = []
  for (let offset = 0; offset === 0 || offset < block.length; offset += bytesMax) {
    const frameFlags = (offset === 0 ? flag : 0) | (offset + bytesMax >= block.length ? flags.endHeaders : 0)
    parts.push(
      frame(
        offset === 0 ? frameTypes.headers : frameTypes.continuation,
        frameFlags,
        id,
        block.subarray(offset, offset + bytesMax)
      )
    )
  }
  return Buffer.concat(parts)
}

export interface Frame {
  readonly type: number
  readonly flag: number
  readonly id: number
  readonly body: Buffer
}

/** Returns the complete frames, and ignores a partial one at the end. */
export function parseFrames(bytes: Buffer): Frame[] {
  const found: Frame[] = []
  for (let offset = 0; offset + frameHeadBytes <= bytes.length; ) {
    const end = offset + frameHeadBytes + bytes.readUIntBE(offset, 3)
    if (end > bytes.length) break
    const body = bytes.subarray(offset + frameHeadBytes, end)
    found.push({
      type: bytes.readUInt8(offset + 3),
      flag: bytes.readUInt8(offset + 4),
      id: bytes.readUInt32BE(offset + 5),
      body
    })
    offset = end
  }
  return found
}

export type Serve = (exchange: Exchange, body: Uint8Array) => void

/**
 * Serves HTTP/2 on `socket`. As in the real HTTP port, a request is delivered only after all frames in the same chunk
 * have been read.
 */
export function serveOn(socket: Duplex, serve: Serve, bodies = { remainingBytes: 16 * bodyBytesMax }): Http2Connection {
  let id = 0
  const host = { headBytesMax, bodyBytesMax, bodies, nextExchangeId: () => ++id, onExchangeStarted: () => undefined }
  const complete: Serve = (exchange, body) => queueMicrotask(() => serve(exchange, body))
  return new Http2Connection(socket as Socket, host, { complete, closed: () => undefined })
}

/** An in-memory socket that collects the server's output in `written`. */
export class FakeSocket extends Duplex {
  readonly written: Buffer[] = []
  /** Set this to false to simulate a client that does not read. */
  isClientReading = true

  override _read(): void {}

  override _write(bytes: Buffer, _encoding: string, done: () => void): void {
    this.written.push(bytes)
    if (this.isClientReading) done()
  }

  /** Sends bytes to the server, and resolves once it has processed them. */
  async send(bytes: Uint8Array, chunkBytes = Number.POSITIVE_INFINITY): Promise<void> {
    for (let offset = 0; offset < bytes.length; offset += chunkBytes)
      this.push(bytes.subarray(offset, offset + chunkBytes))
    await new Promise(resolve => setImmediate(resolve))
  }
}
