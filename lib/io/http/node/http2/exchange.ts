// Represents one HTTP/2 stream, which carries a request and its response. It buffers response data that the client cannot accept yet.

import type { SentHeaders as Head } from '../../../sockets/index.js'
import { type Asked, type BodyBudget, Exchange, type ExchangeEvents } from '../exchange.js'
import type { Bytes } from '../parts.js'
import { codes } from './frames.js'

/** The operations that a stream needs from its connection. */
export interface Carrier {
  sendHead(exchange: Http2Exchange, status: number, headers: Head, isAll: boolean): void
  /** Sends as many bytes as flow control allows, and returns their number. `isLast` means that these bytes end the response. */
  send(exchange: Http2Exchange, bytes: Bytes, isLast: boolean): number
  /** Registers a stream that still has data to send. */
  waits(exchange: Http2Exchange): void
  /** Increases the stream's receive window by the bytes received since the last update. */
  takeMore(exchange: Http2Exchange): void
  /** Ends the stream. If `code` is set, the stream is reset with that error code. */
  over(exchange: Http2Exchange, code: number | undefined): void
}

const bodiless: ReadonlySet<number> = new Set([204, 205, 304])
/** A body chunk below this size is copied, because it would otherwise keep the whole read buffer alive. */
const copiedBytesMax = 4096
const none = new Uint8Array(0)

export class Http2Exchange extends Exchange {
  readonly streamId: number
  /** The number of bytes that the client can still accept. */
  windowBytes: number
  /**
   * The number of bytes that we can still accept. `untoldBytes` counts the received bytes that no WINDOW_UPDATE has
   * credited back yet.
   */
  bodyWindowBytes: number
  untoldBytes = 0
  /** The body bytes received so far, including discarded ones. */
  bodyBytes = 0
  /** True once the client has sent END_STREAM. */
  isAsked = false
  /** The size of the header fields, if they are large. */
  largeHeadBytes = 0
  readonly #carrier: Carrier
  readonly #announcedBytes: number // The request's Content-Length, or NaN if it has none.
  #waiting: Bytes[] = []
  #waitingBytes = 0
  #hasHead = false
  #takesBody = false
  #isEnding = false
  #drained: (() => void)[] | undefined

  constructor(
    id: number,
    streamId: number,
    asked: Asked,
    carrier: Carrier,
    windows: { readonly theirs: number; readonly ours: number },
    bodyMax: number,
    budget: BodyBudget,
    events: ExchangeEvents
  ) {
    super(id, asked, bodyMax, budget, events)
    this.streamId = streamId
    this.#carrier = carrier
    this.windowBytes = windows.theirs
    this.bodyWindowBytes = windows.ours
    const announced = asked.headers['content-length']
    this.#announcedBytes = announced === undefined ? Number.NaN : Number(announced)
    this.announce(announced)
  }

  get bufferedBytes(): number {
    return this.#waitingBytes
  }

  // The methods below receive the request.

  /** Returns false if the length of the body does not match Content-Length. */
  take(bytes: Uint8Array, isLast: boolean): boolean {
    this.bodyBytes += bytes.length
    if (this.bodyBytes > this.#announcedBytes || (isLast && this.bodyBytes < this.#announcedBytes)) return false
    if (bytes.length > 0 && !this.closed) this.chunk(isLast || bytes.length >= copiedBytesMax ? bytes : Buffer.from(bytes))
    if (isLast) {
      this.isAsked = true
      this.received()
    }
    return true
  }

  /** Releases the buffers after either side has ended the stream. */
  leave(): void {
    this.#waiting = []
    this.#waitingBytes = 0
    this.gone()
    this.#tellDrained()
  }

  protected readOn(): void {
    this.#carrier.takeMore(this)
  }

  /** There is nothing to do, because the connection sends no window updates for a paused body. */
  protected hold(): void {}

  // The methods below send the response.

  respond(status: number, headers: Head, body: Bytes): void {
    if (this.closed || this.#hasHead) return
    const isAll = body.length === 0 || this.asked.method === 'HEAD' || bodiless.has(status)
    this.#head(status, headers, isAll)
    if (isAll) return
    this.#isEnding = true
    this.#send(body)
  }

  begin(status: number, headers: Head): void {
    if (!this.closed && !this.#hasHead) this.#head(status, headers, this.asked.method === 'HEAD')
  }

  write(bytes: Uint8Array): boolean {
    return this.closed || this.#isEnding || !this.#takesBody || bytes.length === 0 || this.#send(bytes)
  }

  end(): void {
    if (this.closed || this.#isEnding) return
    this.#isEnding = true
    if (this.#waiting.length === 0) this.#send(none)
  }

  abort(): void {
    if (!this.closed) this.#carrier.over(this, codes.internal)
  }

  onDrained(drained: () => void): void {
    if (this.#waiting.length === 0) return queueMicrotask(drained)
    this.#drained ??= []
    this.#drained.push(drained)
  }

  /** Sends as much buffered data as flow control allows. */
  resume(): void {
    while (this.#waiting.length > 0) {
      const next = this.#waiting[0] as Bytes
      const isLast = this.#isEnding && this.#waiting.length === 1
      const taken = this.#carrier.send(this, next, isLast)
      this.#waitingBytes -= taken
      if (taken < next.length) {
        this.#waiting[0] = next.subarray(taken)
        return this.#carrier.waits(this)
      }
      this.#waiting.shift()
      if (isLast) return this.#carrier.over(this, undefined)
    }
    this.#tellDrained()
  }

  #head(status: number, headers: Head, isAll: boolean): void {
    this.#hasHead = true
    this.#takesBody = !bodiless.has(status)
    this.#carrier.sendHead(this, status, headers, isAll)
    if (isAll) this.#carrier.over(this, undefined)
  }

  /** Returns false if some of the bytes had to be buffered. */
  #send(bytes: Bytes): boolean {
    const taken = this.#waiting.length > 0 ? 0 : this.#carrier.send(this, bytes, this.#isEnding)
    if (taken === bytes.length) {
      if (this.#isEnding) this.#carrier.over(this, undefined)
      return true
    }
    this.#waiting.push(taken === 0 ? bytes : bytes.subarray(taken))
    this.#waitingBytes += bytes.length - taken
    this.#carrier.waits(this)
    return false
  }

  #tellDrained(): void {
    const drained = this.#drained
    this.#drained = undefined
    for (const tell of drained ?? []) tell()
  }
}
