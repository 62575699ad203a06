// Represents one HTTP/2 stream, which carries a request and its response.

import { constants, type ServerHttp2Stream } from 'node:http2'
import { encodeHeaders, reuseCloseError } from '../../../network/index.js'
import type { OutgoingHeaders as Head } from '../../../sockets/index.js'
import { type BodyBudget, Exchange, type ExchangeEvents, onceDrained, type RequestMetadata } from '../exchange.js'
import { byteLengthOf, type ResponseBody, sendBody } from '../response-body.js'

/** HTTP/2 forbids these headers (RFC 9113, 8.2.2). */
const hopByHopHeaders = ['connection', 'keep-alive', 'proxy-connection', 'transfer-encoding', 'upgrade']
/** How much of a request body is still accepted after the response has been sent. */
const unreadBytesMax = 1 << 26
/** A body chunk below this size is copied, because it would otherwise keep the whole read buffer alive. */
const copiedBytesMax = 4096
/** The largest burst that does not count as buffered, if the client's window has room for it. */
const burstBytesMax = 1 << 22
/** A stream that is destroyed with an error is reset with INTERNAL_ERROR. `close` would first end it normally. */
const abortError = new Error('the response was aborted')

export class Http2Exchange extends Exchange {
  readonly #stream: ServerHttp2Stream
  #unreadBytes = 0

  constructor(
    id: number,
    stream: ServerHttp2Stream,
    metadata: RequestMetadata,
    bodyBytesMax: number,
    budget: BodyBudget,
    events: ExchangeEvents
  ) {
    super(id, metadata, bodyBytesMax, budget, events)
    this.#stream = stream
    stream.on('close', () => this.handleClose())
    reuseCloseError(stream)
    if (stream.endAfterHeaders) this.completeRequest()
    else this.#readBody()
  }

  get bufferedBytes(): number {
    const windowBytes = this.#stream.session?.remoteSettings.initialWindowSize ?? 0
    return Math.max(0, this.#stream.writableLength - Math.min(windowBytes, burstBytesMax))
  }

  respond(status: number, headers: Head, body: ResponseBody): void {
    const endsStream = byteLengthOf(body) === 0
    if (this.#sendHead(status, headers, endsStream) && this.#isWritable) sendBody(this.#stream, body)
  }

  begin(status: number, headers: Head): void {
    this.#sendHead(status, headers, false)
  }

  write(bytes: Uint8Array): boolean {
    return !this.#isWritable || this.#stream.write(bytes)
  }

  end(): void {
    if (this.#isWritable) this.#stream.end()
  }

  abort(): void {
    this.#stream.destroy(abortError)
  }

  onDrained(drained: () => void): void {
    onceDrained(this.#stream, drained)
  }

  protected resumeReading(): void {
    this.#stream.resume()
  }

  protected pauseReading(): void {
    this.#stream.pause()
  }

  /** Node ends the stream by itself if the client resets it, or if the response cannot have a body. */
  get #isWritable(): boolean {
    return !this.#stream.writableEnded && !this.#stream.destroyed
  }

  #readBody(): void {
    const stream = this.#stream
    const { headers } = this.metadata
    this.checkContentLength(headers['content-length'])
    stream.on('data', (chunk: Uint8Array) => this.#receive(chunk))
    // A reset also ends the readable side, with a part of the body.
    stream.on('end', () => (stream.aborted ? this.handleClose() : this.completeRequest()))
    // Send 100 Continue (RFC 9110, 10.1.1), unless the declared body size is already too large.
    if (!this.complete && headers.expect?.toLowerCase() === '100-continue') stream.additionalHeaders({ ':status': 100 })
  }

  #receive(chunk: Uint8Array): void {
    if (this.complete) this.#discard(chunk)
    else this.appendChunk(chunk.length < copiedBytesMax ? Buffer.from(chunk) : chunk)
  }

  /** Lets the client finish sending an oversized body, because curl loses the response if the stream is reset. */
  #discard(chunk: Uint8Array): void {
    this.#unreadBytes += chunk.length
    if (this.#unreadBytes > unreadBytesMax) this.#stream.close(constants.NGHTTP2_NO_ERROR)
  }

  #sendHead(status: number, headers: Head, endStream: boolean): boolean {
    const stream = this.#stream
    if (stream.destroyed || stream.closed || stream.headersSent) return false
    const fields = encodeHeaders(headers)
    for (const name of hopByHopHeaders) if (name in fields) delete fields[name]
    fields[':status'] = String(status)
    try {
      stream.respond(fields, { endStream })
      return true
    } catch {
      // A relayed response can have a status or a header that Node refuses to send.
      this.abort()
      return false
    }
  }
}
