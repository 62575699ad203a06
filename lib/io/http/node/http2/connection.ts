// Implements the server side of one HTTP/2 connection (RFC 9113). Node's implementation creates a stream object with
// many events for each request, which costs more than most responses. Here a stream is only an `Exchange`.
//
// Responses written in one turn are flushed together. Data that exceeds the client's flow-control window is buffered in
// its stream. Streams, headers, windows, and work that serves no request are all limited. A protocol violation resets
// the stream or closes the connection.

import type { Socket } from 'node:net'
import type { SentHeaders } from '../../../sockets/index.js'
import { type BodyBudget, type ExchangeEvents, largeBodyBytes } from '../exchange.js'
import type { Bytes } from '../parts.js'
import { type Carrier, Http2Exchange } from './exchange.js'
import { FieldDecoder, tableBytesMax } from './field-decoder.js'
import { FrameReader } from './frame-reader.js'
import {
  ConnectionFault,
  codes,
  flags,
  frameBytesMax,
  frameHead,
  frameHeadBytes,
  frames,
  goawayFrame,
  misplaced,
  numberFrame,
  settings,
  settingsFrame,
  windowMax
} from './frames.js'
import { headBlock, withEmptyTable } from './head-writer.js'
import { Outbox } from './outbox.js'
import { RequestHead } from './request-head.js'
import { ResetStreams } from './reset-streams.js'
import { WorkBudget } from './work-budget.js'

/** The settings and callbacks that a connection needs from its listener. */
export interface Http2Host {
  readonly headBytesMax: number
  readonly bodyBytesMax: number
  readonly bodies: BodyBudget
  exchangeId(): number
  began(exchange: Http2Exchange): void
}

// client-go opens all its watches on one connection.
const streamsMax = 4096
const streamWindowBytes = 2 * largeBodyBytes // As in kube-apiserver, the window is large enough for nearly all bodies.
const connectionWindowBytes = 1 << 24
const windowDefault = 65_535
/** Size limit for outgoing frames, even if the client accepts more, because other streams wait behind a large frame. */
const sentFrameBytesMax = 1 << 20
/**
 * Headers above this size count against the work budget and `largeHeadsBytesMax`, because a few compressed bytes can
 * expand to a megabyte.
 */
const largeHeadBytes = 16 << 10
const largeHeadsBytesMax = 16 << 20
/** Updating the windows of this many streams costs one unit of the work budget. */
const windowsPerUnit = 64
/** How much of a request body is still accepted after the response has been sent. */
const unreadBytesMax = 1 << 26
const lingerMs = 1000
const tooLong = 431
const none = Buffer.alloc(0)

export class Http2Connection implements Carrier {
  readonly #socket: Socket
  readonly #host: Http2Host
  readonly #events: ExchangeEvents
  readonly #outbox: Outbox
  readonly #streams = new Map<number, Http2Exchange>()
  readonly #waiting = new Set<Http2Exchange>()
  readonly #fields = new FieldDecoder()
  readonly #resets = new ResetStreams()
  readonly #work = new WorkBudget()
  readonly #reader: FrameReader
  #isOver = false
  #lastId = 0
  #largeHeadsBytes = 0
  #hasMoreRoom = false // True if a frame in the current chunk increased a send window.
  #theirTable: 'default' | 'lowered' | 'empty' = 'default'
  #theirWindow = windowDefault // The connection-level window.
  #theirStreamWindow = windowDefault
  #theirFrameMax = frameBytesMax
  #ourWindow = connectionWindowBytes

  constructor(socket: Socket, host: Http2Host, events: ExchangeEvents) {
    this.#socket = socket
    this.#host = host
    this.#events = events
    this.#outbox = new Outbox(socket, () => this.#resume())
    this.#reader = new FrameReader(
      {
        isOver: () => this.#isOver || socket.destroyed,
        data: (id, bytes, sentBytes, isLast) => this.#data(id, bytes, sentBytes, isLast),
        headers: (id, block, isLast, isFaulty) => this.#headers(id, block, isLast, isFaulty),
        faultyPriority: (id, code) => this.#faultyPriority(id, code),
        reset: id => this.#reset(id),
        settings: values => this.#settings(values),
        ping: payload => this.#outbox.add(Buffer.concat([frameHead(8, frames.ping, flags.ack, 0), payload])),
        windowGrew: (id, bytes) => this.#windowGrew(id, bytes)
      },
      2 * host.headBytesMax
    )
    socket.on('data', (chunk: Buffer) => this.#read(chunk))
    socket.on('close', () => this.#end())
    this.#outbox.add(
      settingsFrame([
        [settings.streamsMax, streamsMax],
        [settings.initialWindow, streamWindowBytes],
        [settings.headBytesMax, host.headBytesMax]
      ])
    )
    this.#outbox.add(numberFrame(frames.window, 0, connectionWindowBytes - windowDefault))
  }

  get isIdle(): boolean {
    for (const { closed } of this.#streams.values()) if (!closed) return false
    return true
  }

  /** Sends GOAWAY and closes the connection. */
  close(code: number = codes.none): void {
    if (this.#isOver) return
    this.#outbox.add(goawayFrame(this.#lastId, code))
    this.#outbox.end()
    this.#socket.resume()
    setTimeout(() => this.#socket.destroy(), lingerMs).unref()
    this.#end()
  }

  #end(): void {
    this.#isOver = true
    for (const exchange of [...this.#streams.values()]) this.#forget(exchange)
  }

  // The methods below implement `Carrier`.

  sendHead({ streamId }: Http2Exchange, status: number, headers: SentHeaders, isAll: boolean): void {
    let block = headBlock(status, headers, performance.now())
    if (this.#theirTable === 'lowered') {
      // The next header block must signal the new table size, even though it does not use the table (RFC 9113, 4.3.1).
      block = withEmptyTable(block)
      this.#theirTable = 'empty'
    }
    const last = isAll ? flags.endStream : 0
    const length = block.length - frameHeadBytes
    if (length <= this.#theirFrameMax) {
      frameHead(length, frames.headers, last | flags.endHeaders, streamId).copy(block)
      this.#outbox.add(block)
      return
    }
    for (let at = frameHeadBytes; at < block.length; at += this.#theirFrameMax) {
      const part = block.subarray(at, at + this.#theirFrameMax)
      const type = at === frameHeadBytes ? frames.headers : frames.continuation
      const flag = (type === frames.headers ? last : 0) | (at + part.length === block.length ? flags.endHeaders : 0)
      this.#outbox.add(frameHead(part.length, type, flag, streamId))
      this.#outbox.add(part)
    }
  }

  send(exchange: Http2Exchange, bytes: Bytes, isLast: boolean): number {
    const { length } = bytes
    const { streamId } = exchange
    if (length === 0) this.#outbox.add(frameHead(0, frames.data, flags.endStream, streamId))
    let at = 0
    while (at < length && !this.#outbox.isFull) {
      const taken = Math.min(length - at, this.#theirWindow, exchange.windowBytes, this.#theirFrameMax)
      if (taken <= 0) break
      this.#theirWindow -= taken
      exchange.windowBytes -= taken
      const end = at + taken
      this.#outbox.add(frameHead(taken, frames.data, isLast && end === length ? flags.endStream : 0, streamId))
      this.#outbox.addOf(bytes, at, end)
      at = end
    }
    return at
  }

  waits(exchange: Http2Exchange): void {
    this.#waiting.add(exchange)
  }

  takeMore(exchange: Http2Exchange): void {
    if (exchange.untoldBytes === 0) return
    this.#outbox.add(numberFrame(frames.window, exchange.streamId, exchange.untoldBytes))
    exchange.bodyWindowBytes += exchange.untoldBytes
    exchange.untoldBytes = 0
  }

  over(exchange: Http2Exchange, code: number | undefined): void {
    if (code !== undefined) this.#sendReset(exchange.streamId, code)
    if (code !== undefined || exchange.isAsked) return this.#forget(exchange)
    // The response is complete before the request is. Let the client finish sending, because curl loses the response if
    // the stream is reset.
    this.#waiting.delete(exchange)
    exchange.leave()
    this.takeMore(exchange)
  }

  #forget(exchange: Http2Exchange): void {
    if (this.#streams.delete(exchange.streamId)) this.#largeHeadsBytes -= exchange.largeHeadBytes
    this.#waiting.delete(exchange)
    exchange.leave()
  }

  /** Resumes the blocked streams in round-robin order. A stream that blocks again moves to the back of the queue. */
  #resume(): void {
    for (const exchange of [...this.#waiting]) {
      if (this.#theirWindow <= 0 || this.#outbox.isFull) return
      if (exchange.windowBytes <= 0) continue
      this.#waiting.delete(exchange)
      exchange.resume()
    }
  }

  // Frames ------------------------------------------------------------------------------------------

  #read(chunk: Buffer): void {
    if (this.#isOver) return
    try {
      this.#reader.read(chunk)
      // Resume once per chunk, not per frame. Otherwise each of thousands of frames could make thousands of streams retry.
      if (this.#hasMoreRoom) this.#resume()
      this.#hasMoreRoom = false
    } catch (error) {
      this.close(error instanceof ConnectionFault ? error.code : codes.internal)
    }
  }

  /**
   * Returns undefined if the stream is closed. Throws if it was never opened, because only HEADERS and PRIORITY are
   * allowed then (RFC 9113, 5.1).
   */
  #stream(id: number): Http2Exchange | undefined {
    if (this.#isUnopened(id)) throw misplaced('a frame of a stream that was not opened')
    return this.#streams.get(id)
  }

  #isUnopened(id: number): boolean {
    return id > this.#lastId || id % 2 === 0
  }

  #data(id: number, bytes: Buffer, sentBytes: number, isLast: boolean): void {
    const exchange = this.#stream(id)
    this.#ourWindow -= sentBytes
    if (this.#ourWindow < connectionWindowBytes / 2) {
      this.#outbox.add(numberFrame(frames.window, 0, connectionWindowBytes - this.#ourWindow))
      this.#ourWindow = connectionWindowBytes
    }
    if (exchange === undefined || exchange.isAsked) return this.#refuse(id, codes.streamClosed)
    exchange.bodyWindowBytes -= sentBytes
    exchange.untoldBytes += sentBytes
    if (exchange.bodyWindowBytes < 0) return this.#refuse(id, codes.flowControl)
    this.#take(exchange, bytes, isLast)
  }

  #take(exchange: Http2Exchange, bytes: Buffer, isLast: boolean): void {
    const id = exchange.streamId
    if (!exchange.take(bytes, isLast)) return this.#refuse(id, codes.protocol)
    if (isLast) return exchange.closed ? this.#forget(exchange) : undefined
    if (exchange.closed && exchange.bodyBytes > unreadBytesMax) return this.#refuse(id, codes.none)
    if (!exchange.isHeld && exchange.untoldBytes >= streamWindowBytes / 2 && this.#streams.has(id)) this.takeMore(exchange)
  }

  #headers(id: number, block: Buffer, isLast: boolean, isFaulty: boolean): void {
    const head = new RequestHead()
    const { headBytesMax } = this.#host
    // Decode the block even if the stream is closed, to keep the HPACK table in sync with the client's (RFC 9113, 4.3).
    this.#fields.decode(block, (name, value, bytes) => head.add(name, value, bytes, headBytesMax))
    const largeBytes = head.bytes > largeHeadBytes ? Math.min(head.bytes, headBytesMax) : 0
    if (largeBytes > 0) this.#work.take(largeBytes / largeHeadBytes, performance.now())
    if (id <= this.#lastId) return this.#trailer(id, isLast && !isFaulty && head.isTrailer)
    this.#lastId = id
    if (isFaulty || (head.bytes <= headBytesMax && !head.isRequest)) return this.#refuse(id, codes.protocol)
    if (this.#streams.size >= streamsMax || this.#largeHeadsBytes + largeBytes > largeHeadsBytesMax) return this.#refuse(id, codes.refused)
    const exchange = this.#open(id, head, largeBytes)
    if (head.bytes > headBytesMax) {
      exchange.isAsked = isLast
      exchange.respond(tooLong, { 'content-type': 'text/plain; charset=utf-8' }, Buffer.from(tooLongText(headBytesMax)))
    } else if (isLast) this.#take(exchange, none, true)
    // Send 100 Continue (RFC 9110, 10.1.1), unless the declared body size is already too large.
    else if (!exchange.complete && head.headers.expect?.toLowerCase() === '100-continue') this.sendHead(exchange, 100, {}, false)
  }

  #open(id: number, head: RequestHead, largeBytes: number): Http2Exchange {
    const { bodyBytesMax, bodies } = this.#host
    const windows = { theirs: this.#theirStreamWindow, ours: streamWindowBytes }
    const exchange = new Http2Exchange(this.#host.exchangeId(), id, head, this, windows, bodyBytesMax, bodies, this.#events)
    exchange.largeHeadBytes = largeBytes
    this.#largeHeadsBytes += largeBytes
    this.#streams.set(id, exchange)
    this.#host.began(exchange)
    return exchange
  }

  /** Handles trailers, which end the request body. Their content is ignored. */
  #trailer(id: number, isWellFormed: boolean): void {
    const exchange = this.#streams.get(id)
    if (exchange === undefined && this.#resets.by(id) === undefined) throw misplaced('a stream that is not new') // See RFC 9113, 5.1.1.
    if (exchange === undefined || exchange.isAsked) this.#refuse(id, codes.streamClosed)
    else if (isWellFormed) this.#take(exchange, none, true)
    else this.#refuse(id, codes.protocol)
  }

  #faultyPriority(id: number, code: number): void {
    if (this.#isUnopened(id)) throw new ConnectionFault(code, 'a faulty priority') // An idle stream must not be reset (RFC 9113, 6.4).
    this.#refuse(id, code)
  }

  #reset(id: number): void {
    const exchange = this.#stream(id)
    if (exchange === undefined) return
    this.#work.take(1, performance.now())
    this.#resets.note(id, 'client')
    this.#forget(exchange)
  }

  #settings(values: Buffer): void {
    const before = this.#theirStreamWindow
    for (let at = 0; at < values.length; at += 6) this.#setting(values.readUInt16BE(at), values.readUInt32BE(at + 2))
    const grown = this.#theirStreamWindow - before
    if (grown !== 0) {
      this.#work.take(this.#streams.size / windowsPerUnit, performance.now())
      for (const exchange of this.#streams.values()) {
        exchange.windowBytes += grown
        if (exchange.windowBytes > windowMax) throw windowTooLarge() // See RFC 9113, 6.9.2.
      }
      this.#hasMoreRoom ||= grown > 0
    }
    this.#outbox.add(frameHead(0, frames.settings, flags.ack, 0))
  }

  #setting(setting: number, value: number): void {
    if (setting === settings.push && value > 1) throw misplaced('push is on or off')
    if (setting === settings.tableBytesMax && value < tableBytesMax && this.#theirTable === 'default') this.#theirTable = 'lowered'
    if (setting === settings.frameBytesMax) {
      if (value < frameBytesMax || value >= 1 << 24) throw misplaced('frames of such a length')
      this.#theirFrameMax = Math.min(value, sentFrameBytesMax)
    }
    if (setting !== settings.initialWindow) return
    if (value > windowMax) throw windowTooLarge()
    this.#theirStreamWindow = value
  }

  #windowGrew(id: number, grown: number): void {
    if (id === 0) {
      if (grown === 0) throw misplaced('a window that does not grow')
      this.#theirWindow += grown
      if (this.#theirWindow > windowMax) throw windowTooLarge()
      this.#hasMoreRoom = true
      return
    }
    const exchange = this.#stream(id)
    if (exchange === undefined) return
    exchange.windowBytes += grown
    if (grown === 0) return this.#refuse(id, codes.protocol)
    if (exchange.windowBytes > windowMax) return this.#refuse(id, codes.flowControl)
    if (this.#waiting.delete(exchange)) exchange.resume()
  }

  /** Resets a stream because of a client error. Later frames on that stream are ignored (RFC 9113, 5.1). */
  #refuse(id: number, code: number): void {
    const exchange = this.#streams.get(id)
    if (exchange === undefined && this.#resets.by(id) === 'server') return
    this.#work.take(1, performance.now())
    if (exchange === undefined) this.#sendReset(id, code)
    else this.over(exchange, code)
  }

  #sendReset(id: number, code: number): void {
    this.#resets.note(id, 'server')
    this.#outbox.add(numberFrame(frames.reset, id, code))
  }
}

const windowTooLarge = (): ConnectionFault => new ConnectionFault(codes.flowControl, 'a window too large')
const tooLongText = (bytes: number): string => `the path and the header fields of a request have at most ${bytes} bytes`
