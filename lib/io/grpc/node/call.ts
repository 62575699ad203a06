// Implements the server side of one gRPC call on an HTTP/2 stream, with its messages, its deadline and the status in
// the trailers. It does not depend on the port's owner.
//
// See https://github.com/grpc/grpc/blob/master/doc/PROTOCOL-HTTP2.md.

import { constants, type IncomingHttpHeaders, type ServerHttp2Stream } from 'node:http2'
import { reuseCloseError } from '../../network/index.js'
import { bufferedMessageBytesMax, FrameReader, grpcCodes } from '../index.js'

export interface CallEvents {
  /** Called for each complete message. */
  message(call: ServerCall, message: Uint8Array): void
  halfClosed(call: ServerCall): void
  /** Called if the call ends before the port's owner finishes it. */
  closed(call: ServerCall): void
  drained(call: ServerCall): void
}

const responseHeaders = { ':status': 200, 'content-type': 'application/grpc' }
const okTrailers = { 'grpc-status': '0' }
// The longest delay that `setTimeout` supports. A call with a longer timeout gets no timer.
const timeoutMsMax = 2 ** 31 - 1

export class ServerCall {
  readonly id: number
  readonly method: string
  readonly timeoutMs: number
  requestStream = false
  over = false
  stalled = false
  readonly stream: ServerHttp2Stream
  readonly #events: CallEvents
  readonly #reader: FrameReader
  #headersSent = false
  #trailers: Record<string, string> = okTrailers
  #deadline: NodeJS.Timeout | undefined

  constructor(
    id: number,
    stream: ServerHttp2Stream,
    headers: IncomingHttpHeaders,
    messageBytesMax: number,
    events: CallEvents
  ) {
    this.id = id
    this.method = headers[':path'] as string
    this.timeoutMs = parseTimeoutHeader(headers['grpc-timeout'] as string | undefined)
    this.stream = stream
    this.#events = events
    this.#reader = new FrameReader(messageBytesMax)
    stream.on('error', () => undefined) // The `close` event follows and handles the failure.
    stream.on('close', () => this.#handleClose())
    reuseCloseError(stream)
  }

  /** Starts reading the request and emitting events. */
  read(): void {
    this.stream.on('data', (chunk: Uint8Array) => this.#handleData(chunk))
    this.stream.on('end', () => this.#handleRequestEnd())
    if (this.timeoutMs < timeoutMsMax) this.#deadline = setTimeout(() => this.#expire(), this.timeoutMs)
  }

  get bufferedBytes(): number {
    return this.stream.writableLength
  }

  respond(frame: Uint8Array): void {
    if (!this.#markEnded()) return
    this.#sendHeaders()
    this.stream.end(frame)
    this.#closeRequestSide()
  }

  /**
   * Works like `respond`, and calls `done` once the stream has closed. The stream is reset if it is still open after
   * `withinMs`.
   */
  deliver(frame: Uint8Array, withinMs: number, done: () => void): void {
    this.respond(frame)
    const { stream } = this
    if (stream.closed || stream.destroyed) return done()
    const timer = setTimeout(() => stream.close(constants.NGHTTP2_ENHANCE_YOUR_CALM), withinMs)
    stream.once('close', () => {
      clearTimeout(timer)
      done()
    })
  }

  /**
   * Returns false if this write stalls the stream because the client is not reading. The `drained` event follows when
   * it catches up.
   */
  send(frame: Uint8Array): boolean {
    if (this.over || this.stream.destroyed) return true
    this.#sendHeaders()
    if (this.stream.write(frame) || this.stalled || this.bufferedBytes <= bufferedMessageBytesMax) return true
    this.stalled = true
    this.stream.once('drain', () => {
      this.stalled = false
      if (!this.over) this.#events.drained(this)
    })
    return false
  }

  finish(code: number, text: string): void {
    if (!this.#markEnded()) return
    const trailers: Record<string, string> = { 'grpc-status': String(code) }
    if (text !== '') trailers['grpc-message'] = percentEncode(text)
    if (this.#headersSent) {
      this.#trailers = trailers
      this.stream.end()
    } else this.stream.respond({ ...responseHeaders, ...trailers }, { endStream: true })
    this.#closeRequestSide()
  }

  abort(): void {
    if (!this.stream.destroyed) this.stream.close(constants.NGHTTP2_CANCEL)
  }

  /** Returns false if no response can be sent, because the call had already ended or its stream is closed. */
  #markEnded(): boolean {
    if (this.over) return false
    this.over = true
    if (this.#deadline !== undefined) clearTimeout(this.#deadline)
    return !this.stream.destroyed && !this.stream.closed
  }

  #sendHeaders(): void {
    if (this.#headersSent) return
    this.#headersSent = true
    this.stream.respond(responseHeaders, { waitForTrailers: true })
    this.stream.once('wantTrailers', () => this.stream.sendTrailers(this.#trailers))
  }

  /** If the client is still sending, closes the stream after the response. It would otherwise stay half-open. */
  #closeRequestSide(): void {
    const stream = this.stream
    if (stream.readableEnded || stream.endAfterHeaders) return
    stream.resume()
    stream.once('finish', () => setImmediate(() => void (stream.destroyed || stream.close(constants.NGHTTP2_NO_ERROR))))
  }

  #handleClose(): void {
    if (!this.over) this.#fail()
  }

  #expire(): void {
    this.#end(grpcCodes.deadlineExceeded, 'context deadline exceeded')
  }

  /** Ends the call on the port's initiative, and notifies the owner. */
  #end(code: number, text: string): void {
    if (this.over) return
    this.finish(code, text)
    this.#events.closed(this)
  }

  #fail(): void {
    this.#markEnded()
    this.#events.closed(this)
  }

  #handleRequestEnd(): void {
    if (this.over) return
    if (this.#reader.hasPartialMessage) return this.#end(grpcCodes.internal, 'the stream ended within a message')
    this.#events.halfClosed(this)
  }

  #handleData(chunk: Uint8Array): void {
    if (this.over) return
    const error = this.#reader.read(chunk, message => this.over || this.#events.message(this, message))
    if (error !== undefined) this.#end(error.code, error.text)
  }
}

const unitsMs: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1000, m: 1, u: 1e-3, n: 1e-6 }

/** Parses a grpc-timeout value such as `100m`, which has up to eight digits and a unit, into milliseconds. */
export function parseTimeoutHeader(header: string | undefined): number {
  const match = header === undefined ? null : /^(\d{1,8})([HMSmun])$/.exec(header)
  return match === null ? Number.POSITIVE_INFINITY : Number(match[1]) * (unitsMs[match[2] as string] as number)
}

/** Percent-encodes the UTF-8 bytes of `%` and of every character that is not printable ASCII. */
export const percentEncode = (text: string): string =>
  text.replace(/[^\x20-\x24\x26-\x7e]+/g, part =>
    [...Buffer.from(part)].map(byte => `%${byte.toString(16).toUpperCase().padStart(2, '0')}`).join('')
  )
