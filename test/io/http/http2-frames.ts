// Encodes and parses HTTP/2 frames as a client would, and runs our server's connection without a real socket.

import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import type { Exchange } from '../../../lib/io/http/node/exchange.js'
import { Http2Connection } from '../../../lib/io/http/node/http2/connection.js'
import { flags, frameHead, frameHeadBytes, frames } from '../../../lib/io/http/node/http2/frames.js'

export const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n')
export const none = Buffer.alloc(0)
export const headBytesMax = 1 << 16
export const bodyBytesMax = 1 << 20

export const frame = (type: number, flag: number, id: number, ...body: readonly Uint8Array[]): Buffer =>
  Buffer.concat([frameHead(Buffer.concat(body).length, type, flag, id), ...body])

/** Encodes an HPACK integer (RFC 7541, 5.1). */
export function integer(lead: number, bits: number, value: number): Buffer {
  const most = (1 << bits) - 1
  if (value < most) return Buffer.of(lead | value)
  const bytes = [lead | most]
  let rest = value - most
  for (; rest > 127; rest >>= 7) bytes.push((rest & 127) | 128)
  return Buffer.from([...bytes, rest])
}

/** Encodes an HPACK string, with one byte per character. */
export const text = (of: string): Buffer => Buffer.concat([integer(0, 7, of.length), Buffer.from(of, 'latin1')])

/** Encodes a literal header field. A `lead` of 0x40 also adds it to the dynamic table. */
export const field = (name: string, value: string, lead = 0): Buffer => Buffer.concat([Buffer.of(lead), text(name), text(value)])

/** Splits a header block into a HEADERS frame and as many CONTINUATION frames as it needs. */
export function cut(id: number, block: Buffer, flag: number = flags.endStream, bytesMax = 16_000): Buffer {
  const parts: Buffer[] = []
  for (let at = 0; at === 0 || at < block.length; at += bytesMax) {
    const own = (at === 0 ? flag : 0) | (at + bytesMax >= block.length ? flags.endHeaders : 0)
    parts.push(frame(at === 0 ? frames.headers : frames.continuation, own, id, block.subarray(at, at + bytesMax)))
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
export function framesOf(bytes: Buffer): Frame[] {
  const found: Frame[] = []
  for (let at = 0; at + frameHeadBytes <= bytes.length; ) {
    const end = at + frameHeadBytes + bytes.readUIntBE(at, 3)
    if (end > bytes.length) break
    const body = bytes.subarray(at + frameHeadBytes, end)
    found.push({ type: bytes.readUInt8(at + 3), flag: bytes.readUInt8(at + 4), id: bytes.readUInt32BE(at + 5), body })
    at = end
  }
  return found
}

export type Serve = (exchange: Exchange, body: Uint8Array) => void

/** Like the real port, this delivers a request only after all frames in the same chunk have been read. */
export function serveOn(socket: Duplex, serve: Serve, bodies = { leftBytes: 16 * bodyBytesMax }): Http2Connection {
  let id = 0
  const host = { headBytesMax, bodyBytesMax, bodies, exchangeId: () => ++id, began: () => undefined }
  const complete: Serve = (exchange, body) => queueMicrotask(() => serve(exchange, body))
  return new Http2Connection(socket as Socket, host, { complete, closed: () => undefined })
}

/** An in-memory socket that collects the server's output in `came`. */
export class Wire extends Duplex {
  readonly came: Buffer[] = []
  /** Set this to false to simulate a client that does not read. */
  isRead = true

  override _read(): void {}

  override _write(bytes: Buffer, _encoding: string, done: () => void): void {
    this.came.push(bytes)
    if (this.isRead) done()
  }

  /** Sends bytes to the server, and resolves once it has processed them. */
  async send(bytes: Uint8Array, piece = Number.POSITIVE_INFINITY): Promise<void> {
    for (let at = 0; at < bytes.length; at += piece) this.push(bytes.subarray(at, at + piece))
    await new Promise(resolve => setImmediate(resolve))
  }
}
