// Http2Exchange: one stream of an HTTP/2 connection: a request and its answer. What its client does not take yet waits here.

import type { SentHeaders as Head } from '../../../sockets/index.js'
import { type Asked, type BodyBudget, Exchange, type ExchangeEvents } from '../exchange.js'
import type { Bytes } from '../parts.js'
import { codes } from './frames.js'

/** What a stream asks of its connection. */
export interface Carrier {
  sendHead(exchange: Http2Exchange, status: number, headers: Head, isAll: boolean): void
  /** Sends what the client and the connection take now, and says how much that was. `isLast`: nothing comes after these bytes. */
  send(exchange: Http2Exchange, bytes: Bytes, isLast: boolean): number
  /** There is more than was taken. */
  waits(exchange: Http2Exchange): void
  /** Lets the client send as much as it has sent. */
  takeMore(exchange: Http2Exchange): void
  /** `code`: it ends before its time. */
  over(exchange: Http2Exchange, code: number | undefined): void
}

const bodiless: ReadonlySet<number> = new Set([204, 205, 304])
/** A smaller piece of a body is copied: it would keep all that was read with it. */
const copiedBytesMax = 4096
const none = new Uint8Array(0)

export class Http2Exchange extends Exchange {
  readonly streamId: number
  /** What the client still takes. */
  windowBytes: number
  /** What we still take, and what of it the client was not yet told of. */
  bodyWindowBytes: number
  untoldBytes = 0
  /** Received so far, whether or not anybody wants it. */
  bodyBytes = 0
  /** The client has said all. */
  isAsked = false
  /** The size of the header fields, if they are large. */
  largeHeadBytes = 0
  readonly #carrier: Carrier
  readonly #announcedBytes: number // By the client, of the body.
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

  // What comes. -------------------------------------------------------------------------------------

  /** False: it is not as long as it was said to be. */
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

  /** The stream is over, whoever ended it. */
  leave(): void {
    this.#waiting = []
    this.#waitingBytes = 0
    this.gone()
    this.#tellDrained()
  }

  protected readOn(): void {
    this.#carrier.takeMore(this)
  }

  /** Its window does not grow. */
  protected hold(): void {}

  // What goes. --------------------------------------------------------------------------------------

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

  /** Sends of what waits as much as is taken now. */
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

  /** False: some of it waits. */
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
