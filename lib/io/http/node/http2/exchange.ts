// Represents one HTTP/2 stream, which carries a request and its response. It buffers response data that the client
// cannot accept yet.

import type { OutgoingHeaders as Head } from '../../../sockets/index.js'
import { type BodyBudget, Exchange, type ExchangeEvents, type RequestMetadata } from '../exchange.js'
import type { BodyBytes } from '../multi-buffer-byte-sequence.js'
import { errorCodes } from './frames.js'

/** The operations that a stream needs from its connection. */
export interface StreamTransport {
  sendHead(exchange: Http2Exchange, status: number, headers: Head, endsStream: boolean): void
  /**
   * Sends as many bytes as flow control allows, and returns their number. `isLast` means that these bytes end the
   * response.
   */
  send(exchange: Http2Exchange, bytes: BodyBytes, isLast: boolean): number
  /** Registers a stream that still has data to send. */
  markBlocked(exchange: Http2Exchange): void
  /** Increases the stream's receive window by the bytes received since the last update. */
  sendWindowUpdate(exchange: Http2Exchange): void
  /** Ends the stream. If `code` is set, the stream is reset with that error code. */
  closeStream(exchange: Http2Exchange, code: number | undefined): void
}

const bodilessStatuses: ReadonlySet<number> = new Set([204, 205, 304])
/** A body chunk below this size is copied, because it would otherwise keep the whole read buffer alive. */
const copiedBytesMax = 4096
const emptyBytes = new Uint8Array(0)

export class Http2Exchange extends Exchange {
  readonly streamId: number
  /** The number of bytes that the client can still accept. */
  sendWindowBytes: number
  /**
   * The number of bytes that we can still accept. `pendingWindowUpdateBytes` counts the received bytes that no
   * WINDOW_UPDATE has credited back yet.
   */
  receiveWindowBytes: number
  pendingWindowUpdateBytes = 0
  /** The body bytes received so far, including discarded ones. */
  bodyBytes = 0
  /** True once the client has sent END_STREAM. */
  hasRequestEnded = false
  /** The size of the header fields, if they are large. */
  largeHeadBytes = 0
  readonly #transport: StreamTransport
  readonly #contentLength: number // The request's Content-Length, or NaN if it has none.
  #sendQueue: BodyBytes[] = []
  #queuedBytes = 0
  #headersSent = false
  #allowsBody = false
  #isEnding = false
  #drainCallbacks: (() => void)[] | undefined

  constructor(
    id: number,
    streamId: number,
    metadata: RequestMetadata,
    transport: StreamTransport,
    windows: { readonly sendBytes: number; readonly receiveBytes: number },
    bodyMax: number,
    budget: BodyBudget,
    events: ExchangeEvents
  ) {
    super(id, metadata, bodyMax, budget, events)
    this.streamId = streamId
    this.#transport = transport
    this.sendWindowBytes = windows.sendBytes
    this.receiveWindowBytes = windows.receiveBytes
    const contentLength = metadata.headers['content-length']
    this.#contentLength = contentLength === undefined ? Number.NaN : Number(contentLength)
    this.checkContentLength(contentLength)
  }

  get bufferedBytes(): number {
    return this.#queuedBytes
  }

  // The methods below receive the request.

  /** Returns false if the length of the body does not match Content-Length. */
  receiveData(bytes: Uint8Array, isLast: boolean): boolean {
    this.bodyBytes += bytes.length
    if (this.bodyBytes > this.#contentLength || (isLast && this.bodyBytes < this.#contentLength)) return false
    if (bytes.length > 0 && !this.closed)
      this.appendChunk(isLast || bytes.length >= copiedBytesMax ? bytes : Buffer.from(bytes))
    if (isLast) {
      this.hasRequestEnded = true
      this.completeRequest()
    }
    return true
  }

  /** Releases the buffers after either side has ended the stream. */
  dispose(): void {
    this.#sendQueue = []
    this.#queuedBytes = 0
    this.handleClose()
    this.#notifyDrained()
  }

  protected resumeReading(): void {
    this.#transport.sendWindowUpdate(this)
  }

  /** There is nothing to do, because the connection sends no window updates for a paused body. */
  protected pauseReading(): void {}

  // The methods below send the response.

  respond(status: number, headers: Head, body: BodyBytes): void {
    if (this.closed || this.#headersSent) return
    const endsStream = body.length === 0 || this.metadata.method === 'HEAD' || bodilessStatuses.has(status)
    this.#sendHead(status, headers, endsStream)
    if (endsStream) return
    this.#isEnding = true
    this.#send(body)
  }

  begin(status: number, headers: Head): void {
    if (!this.closed && !this.#headersSent) this.#sendHead(status, headers, this.metadata.method === 'HEAD')
  }

  write(bytes: Uint8Array): boolean {
    return this.closed || this.#isEnding || !this.#allowsBody || bytes.length === 0 || this.#send(bytes)
  }

  end(): void {
    if (this.closed || this.#isEnding) return
    this.#isEnding = true
    if (this.#sendQueue.length === 0) this.#send(emptyBytes)
  }

  abort(): void {
    if (!this.closed) this.#transport.closeStream(this, errorCodes.internal)
  }

  onDrained(drained: () => void): void {
    if (this.#sendQueue.length === 0) return queueMicrotask(drained)
    this.#drainCallbacks ??= []
    this.#drainCallbacks.push(drained)
  }

  /** Sends as much buffered data as flow control allows. */
  resume(): void {
    while (this.#sendQueue.length > 0) {
      const next = this.#sendQueue[0] as BodyBytes
      const isLast = this.#isEnding && this.#sendQueue.length === 1
      const sentBytes = this.#transport.send(this, next, isLast)
      this.#queuedBytes -= sentBytes
      if (sentBytes < next.length) {
        this.#sendQueue[0] = next.subarray(sentBytes)
        return this.#transport.markBlocked(this)
      }
      this.#sendQueue.shift()
      if (isLast) return this.#transport.closeStream(this, undefined)
    }
    this.#notifyDrained()
  }

  #sendHead(status: number, headers: Head, endsStream: boolean): void {
    this.#headersSent = true
    this.#allowsBody = !bodilessStatuses.has(status)
    this.#transport.sendHead(this, status, headers, endsStream)
    if (endsStream) this.#transport.closeStream(this, undefined)
  }

  /** Returns false if some of the bytes had to be buffered. */
  #send(bytes: BodyBytes): boolean {
    const sentBytes = this.#sendQueue.length > 0 ? 0 : this.#transport.send(this, bytes, this.#isEnding)
    if (sentBytes === bytes.length) {
      if (this.#isEnding) this.#transport.closeStream(this, undefined)
      return true
    }
    this.#sendQueue.push(sentBytes === 0 ? bytes : bytes.subarray(sentBytes))
    this.#queuedBytes += bytes.length - sentBytes
    this.#transport.markBlocked(this)
    return false
  }

  #notifyDrained(): void {
    const drained = this.#drainCallbacks
    this.#drainCallbacks = undefined
    for (const callback of drained ?? []) callback()
  }
}
