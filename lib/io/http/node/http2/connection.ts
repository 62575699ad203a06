// Implements the server side of one HTTP/2 connection (RFC 9113). Node's implementation creates a stream object with
// many events for each request, which costs more than most responses. Here a stream is only an `Exchange`.
//
// Responses written in one turn are flushed together. Data that exceeds the client's flow-control window is buffered in
// its stream. Streams, headers, windows, and work that serves no request are all limited. A protocol violation resets
// the stream or closes the connection.

import type { Socket } from 'node:net'
import type { OutgoingHeaders } from '../../../sockets/index.js'
import { type BodyBudget, type ExchangeEvents, largeBodyBytes } from '../exchange.js'
import type { BodyBytes } from '../multi-buffer-byte-sequence.js'
import { Http2Exchange, type StreamTransport } from './exchange.js'
import { WorkBudget } from './frame-rate-limit.js'
import { FrameReader } from './frame-reader.js'
import {
  errorCodes,
  flags,
  frameBytesMax,
  frameHead,
  frameHeadBytes,
  frameTypes,
  goawayFrame,
  Http2ConnectionError,
  protocolError,
  settings,
  settingsFrame,
  uint32Frame,
  windowMax
} from './frames.js'
import { HpackDecoder, tableBytesMax } from './hpack-decoder.js'
import { encodeHeaderBlock, withEmptyTable } from './hpack-encoder.js'
import { Outbox } from './output-buffer.js'
import { RequestHead } from './request-head.js'
import { ResetStreams } from './reset-streams.js'

/** The settings and callbacks that a connection needs from its listener. */
export interface Http2Host {
  readonly headBytesMax: number
  readonly bodyBytesMax: number
  readonly bodies: BodyBudget
  nextExchangeId(): number
  onExchangeStarted(exchange: Http2Exchange): void
}

// The stream limit is high because client-go opens all its watches on one connection.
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
const headersTooLargeStatus = 431
const emptyBuffer = Buffer.alloc(0)

export class Http2Connection implements StreamTransport {
  readonly #socket: Socket
  readonly #host: Http2Host
  readonly #events: ExchangeEvents
  readonly #outbox: Outbox
  readonly #streams = new Map<number, Http2Exchange>()
  readonly #blockedStreams = new Set<Http2Exchange>()
  readonly #fields = new HpackDecoder()
  readonly #resets = new ResetStreams()
  readonly #work = new WorkBudget()
  readonly #reader: FrameReader
  #isClosed = false
  #lastId = 0
  #lastAcceptedId: number | undefined // Set once the connection is draining. No later GOAWAY may name a higher stream.
  #largeHeadsBytes = 0
  #hasWindowGrown = false // True if a frame in the current chunk increased a send window.
  #peerTable: 'default' | 'lowered' | 'empty' = 'default'
  #sendWindow = windowDefault // The connection-level window.
  #initialSendWindow = windowDefault
  #peerFrameBytesMax = frameBytesMax
  #receiveWindow = connectionWindowBytes

  constructor(socket: Socket, host: Http2Host, events: ExchangeEvents) {
    this.#socket = socket
    this.#host = host
    this.#events = events
    this.#outbox = new Outbox(socket, () => this.#resume())
    this.#reader = new FrameReader(
      {
        isClosed: () => this.#isClosed || socket.destroyed,
        data: (id, bytes, sentBytes, isLast) => this.#handleData(id, bytes, sentBytes, isLast),
        headers: (id, block, isLast, isMalformed) => this.#handleHeaders(id, block, isLast, isMalformed),
        invalidPriority: (id, code) => this.#handleInvalidPriority(id, code),
        reset: id => this.#handleReset(id),
        settings: values => this.#handleSettings(values),
        ping: payload => this.#outbox.add(Buffer.concat([frameHead(8, frameTypes.ping, flags.ack, 0), payload])),
        windowUpdate: (id, bytes) => this.#handleWindowUpdate(id, bytes)
      },
      2 * host.headBytesMax
    )
    socket.on('data', (chunk: Buffer) => this.#read(chunk))
    socket.on('error', () => undefined).on('close', () => this.#end())
    this.#outbox.add(
      settingsFrame([
        [settings.streamsMax, streamsMax],
        [settings.initialWindow, streamWindowBytes],
        [settings.headBytesMax, host.headBytesMax]
      ])
    )
    this.#outbox.add(uint32Frame(frameTypes.window, 0, connectionWindowBytes - windowDefault))
  }

  get isIdle(): boolean {
    for (const { closed } of this.#streams.values()) if (!closed) return false
    return true
  }

  /** Sends GOAWAY, refuses new streams, and closes the connection once the open ones have ended (RFC 9113, 6.8). */
  drain(): void {
    if (this.#isClosed || this.#lastAcceptedId !== undefined) return
    if (this.isIdle) return this.close()
    this.#lastAcceptedId = this.#lastId
    this.#outbox.add(goawayFrame(this.#lastId, errorCodes.none))
  }

  /** Sends GOAWAY and closes the connection. */
  close(code: number = errorCodes.none): void {
    if (this.#isClosed) return
    this.#outbox.add(goawayFrame(this.#lastAcceptedId ?? this.#lastId, code))
    this.#outbox.end()
    this.#socket.resume()
    setTimeout(() => this.#socket.destroy(), lingerMs).unref()
    this.#end()
  }

  #end(): void {
    this.#isClosed = true
    for (const exchange of [...this.#streams.values()]) this.#removeStream(exchange)
  }

  // The methods below implement `StreamTransport`.

  sendHead({ streamId }: Http2Exchange, status: number, headers: OutgoingHeaders, endsStream: boolean): void {
    let block = encodeHeaderBlock(status, headers, performance.now())
    if (this.#peerTable === 'lowered') {
      // The next header block must signal the new table size, even though it does not use the table (RFC 9113, 4.3.1).
      block = withEmptyTable(block)
      this.#peerTable = 'empty'
    }
    const last = endsStream ? flags.endStream : 0
    const length = block.length - frameHeadBytes
    if (length <= this.#peerFrameBytesMax) {
      frameHead(length, frameTypes.headers, last | flags.endHeaders, streamId).copy(block)
      this.#outbox.add(block)
      return
    }
    for (let offset = frameHeadBytes; offset < block.length; offset += this.#peerFrameBytesMax) {
      const fragment = block.subarray(offset, offset + this.#peerFrameBytesMax)
      const type = offset === frameHeadBytes ? frameTypes.headers : frameTypes.continuation
      const flag =
        (type === frameTypes.headers ? last : 0) | (offset + fragment.length === block.length ? flags.endHeaders : 0)
      this.#outbox.add(frameHead(fragment.length, type, flag, streamId))
      this.#outbox.add(fragment)
    }
  }

  send(exchange: Http2Exchange, bytes: BodyBytes, isLast: boolean): number {
    const { length } = bytes
    const { streamId } = exchange
    if (length === 0) this.#outbox.add(frameHead(0, frameTypes.data, flags.endStream, streamId))
    let offset = 0
    while (offset < length && !this.#outbox.isFull) {
      const frameBytes = Math.min(length - offset, this.#sendWindow, exchange.sendWindowBytes, this.#peerFrameBytesMax)
      if (frameBytes <= 0) break
      this.#sendWindow -= frameBytes
      exchange.sendWindowBytes -= frameBytes
      const end = offset + frameBytes
      this.#outbox.add(frameHead(frameBytes, frameTypes.data, isLast && end === length ? flags.endStream : 0, streamId))
      this.#outbox.addRange(bytes, offset, end)
      offset = end
    }
    return offset
  }

  markBlocked(exchange: Http2Exchange): void {
    this.#blockedStreams.add(exchange)
  }

  sendWindowUpdate(exchange: Http2Exchange): void {
    if (exchange.pendingWindowUpdateBytes === 0) return
    this.#outbox.add(uint32Frame(frameTypes.window, exchange.streamId, exchange.pendingWindowUpdateBytes))
    exchange.receiveWindowBytes += exchange.pendingWindowUpdateBytes
    exchange.pendingWindowUpdateBytes = 0
  }

  closeStream(exchange: Http2Exchange, code: number | undefined): void {
    if (code !== undefined) this.#sendReset(exchange.streamId, code)
    if (code !== undefined || exchange.hasRequestEnded) return this.#removeStream(exchange)
    // The response is complete before the request is. Let the client finish sending, because curl loses the response if
    // the stream is reset.
    this.#blockedStreams.delete(exchange)
    exchange.dispose()
    this.sendWindowUpdate(exchange)
  }

  #removeStream(exchange: Http2Exchange): void {
    if (this.#streams.delete(exchange.streamId)) this.#largeHeadsBytes -= exchange.largeHeadBytes
    this.#blockedStreams.delete(exchange)
    exchange.dispose()
    if (this.#lastAcceptedId !== undefined && this.#streams.size === 0) this.close()
  }

  /** Resumes the blocked streams in round-robin order. A stream that blocks again moves to the back of the queue. */
  #resume(): void {
    for (const exchange of [...this.#blockedStreams]) {
      if (this.#sendWindow <= 0 || this.#outbox.isFull) return
      if (exchange.sendWindowBytes <= 0) continue
      this.#blockedStreams.delete(exchange)
      exchange.resume()
    }
  }

  // Frames ------------------------------------------------------------------------------------------

  #read(chunk: Buffer): void {
    if (this.#isClosed) return
    try {
      this.#reader.read(chunk)
      // Resume once per chunk, not per frame. Otherwise each of thousands of frames could make thousands of streams
      // retry.
      if (this.#hasWindowGrown) this.#resume()
      this.#hasWindowGrown = false
    } catch (error) {
      this.close(error instanceof Http2ConnectionError ? error.code : errorCodes.internal)
    }
  }

  /**
   * Returns undefined if the stream is closed. Throws if it was never opened, because only HEADERS and PRIORITY are
   * allowed then (RFC 9113, 5.1).
   */
  #findStream(id: number): Http2Exchange | undefined {
    if (this.#isUnopened(id)) throw protocolError('a frame of a stream that was not opened')
    return this.#streams.get(id)
  }

  #isUnopened(id: number): boolean {
    return id > this.#lastId || id % 2 === 0
  }

  #handleData(id: number, bytes: Buffer, sentBytes: number, isLast: boolean): void {
    const exchange = this.#findStream(id)
    this.#receiveWindow -= sentBytes
    if (this.#receiveWindow < connectionWindowBytes / 2) {
      this.#outbox.add(uint32Frame(frameTypes.window, 0, connectionWindowBytes - this.#receiveWindow))
      this.#receiveWindow = connectionWindowBytes
    }
    if (exchange === undefined || exchange.hasRequestEnded) return this.#rejectStream(id, errorCodes.streamClosed)
    exchange.receiveWindowBytes -= sentBytes
    exchange.pendingWindowUpdateBytes += sentBytes
    if (exchange.receiveWindowBytes < 0) return this.#rejectStream(id, errorCodes.flowControl)
    this.#receiveBody(exchange, bytes, isLast)
  }

  #receiveBody(exchange: Http2Exchange, bytes: Buffer, isLast: boolean): void {
    const id = exchange.streamId
    if (!exchange.receiveData(bytes, isLast)) return this.#rejectStream(id, errorCodes.protocol)
    if (isLast) return exchange.closed ? this.#removeStream(exchange) : undefined
    if (exchange.closed && exchange.bodyBytes > unreadBytesMax) return this.#rejectStream(id, errorCodes.none)
    if (!exchange.isBodyPaused && exchange.pendingWindowUpdateBytes >= streamWindowBytes / 2 && this.#streams.has(id))
      this.sendWindowUpdate(exchange)
  }

  #handleHeaders(id: number, block: Buffer, isLast: boolean, isMalformed: boolean): void {
    const head = new RequestHead()
    const { headBytesMax } = this.#host
    // Decode the block even if the stream is closed, to keep the HPACK table in sync with the client's (RFC 9113, 4.3).
    this.#fields.decode(block, (name, value, bytes) => head.add(name, value, bytes, headBytesMax))
    const largeBytes = head.bytes > largeHeadBytes ? Math.min(head.bytes, headBytesMax) : 0
    if (largeBytes > 0) this.#work.consume(largeBytes / largeHeadBytes, performance.now())
    if (id <= this.#lastId) return this.#handleTrailers(id, isLast && !isMalformed && head.isTrailer)
    this.#lastId = id
    if (isMalformed || (head.bytes <= headBytesMax && !head.isRequest))
      return this.#rejectStream(id, errorCodes.protocol)
    if (this.#lastAcceptedId !== undefined) return this.#rejectStream(id, errorCodes.refused)
    if (this.#streams.size >= streamsMax || this.#largeHeadsBytes + largeBytes > largeHeadsBytesMax)
      return this.#rejectStream(id, errorCodes.refused)
    const exchange = this.#open(id, head, largeBytes)
    if (head.bytes > headBytesMax) {
      exchange.hasRequestEnded = isLast
      exchange.respond(
        headersTooLargeStatus,
        { 'content-type': 'text/plain; charset=utf-8' },
        Buffer.from(headersTooLargeMessage(headBytesMax))
      )
    } else if (isLast) this.#receiveBody(exchange, emptyBuffer, true)
    // Send 100 Continue (RFC 9110, 10.1.1), unless the declared body size is already too large.
    else if (!exchange.complete && head.headers.expect?.toLowerCase() === '100-continue')
      this.sendHead(exchange, 100, {}, false)
  }

  #open(id: number, head: RequestHead, largeBytes: number): Http2Exchange {
    const { bodyBytesMax, bodies } = this.#host
    const windows = { sendBytes: this.#initialSendWindow, receiveBytes: streamWindowBytes }
    const exchange = new Http2Exchange(
      this.#host.nextExchangeId(),
      id,
      head,
      this,
      windows,
      bodyBytesMax,
      bodies,
      this.#events
    )
    exchange.largeHeadBytes = largeBytes
    this.#largeHeadsBytes += largeBytes
    this.#streams.set(id, exchange)
    this.#host.onExchangeStarted(exchange)
    return exchange
  }

  /** Handles trailers, which end the request body. Their content is ignored. */
  #handleTrailers(id: number, isWellFormed: boolean): void {
    const exchange = this.#streams.get(id)
    // See RFC 9113, 5.1.1.
    if (exchange === undefined && this.#resets.resetBy(id) === undefined)
      throw protocolError('a stream that is not new')
    if (exchange === undefined || exchange.hasRequestEnded) this.#rejectStream(id, errorCodes.streamClosed)
    else if (isWellFormed) this.#receiveBody(exchange, emptyBuffer, true)
    else this.#rejectStream(id, errorCodes.protocol)
  }

  #handleInvalidPriority(id: number, code: number): void {
    // An idle stream must not be reset (RFC 9113, 6.4).
    if (this.#isUnopened(id)) throw new Http2ConnectionError(code, 'a faulty priority')
    this.#rejectStream(id, code)
  }

  #handleReset(id: number): void {
    const exchange = this.#findStream(id)
    if (exchange === undefined) return
    this.#work.consume(1, performance.now())
    this.#resets.record(id, 'client')
    this.#removeStream(exchange)
  }

  #handleSettings(values: Buffer): void {
    const before = this.#initialSendWindow
    for (let offset = 0; offset < values.length; offset += 6)
      this.#applySetting(values.readUInt16BE(offset), values.readUInt32BE(offset + 2))
    const increment = this.#initialSendWindow - before
    if (increment !== 0) {
      this.#work.consume(this.#streams.size / windowsPerUnit, performance.now())
      for (const exchange of this.#streams.values()) {
        exchange.sendWindowBytes += increment
        if (exchange.sendWindowBytes > windowMax) throw windowTooLarge() // See RFC 9113, 6.9.2.
      }
      this.#hasWindowGrown ||= increment > 0
    }
    this.#outbox.add(frameHead(0, frameTypes.settings, flags.ack, 0))
  }

  #applySetting(setting: number, value: number): void {
    if (setting === settings.push && value > 1) throw protocolError('push is on or off')
    if (setting === settings.tableBytesMax && value < tableBytesMax && this.#peerTable === 'default')
      this.#peerTable = 'lowered'
    if (setting === settings.frameBytesMax) {
      if (value < frameBytesMax || value >= 1 << 24) throw protocolError('frames of such a length')
      this.#peerFrameBytesMax = Math.min(value, sentFrameBytesMax)
    }
    if (setting !== settings.initialWindow) return
    if (value > windowMax) throw windowTooLarge()
    this.#initialSendWindow = value
  }

  #handleWindowUpdate(id: number, increment: number): void {
    if (id === 0) {
      if (increment === 0) throw protocolError('a window that does not grow')
      this.#sendWindow += increment
      if (this.#sendWindow > windowMax) throw windowTooLarge()
      this.#hasWindowGrown = true
      return
    }
    const exchange = this.#findStream(id)
    if (exchange === undefined) return
    exchange.sendWindowBytes += increment
    if (increment === 0) return this.#rejectStream(id, errorCodes.protocol)
    if (exchange.sendWindowBytes > windowMax) return this.#rejectStream(id, errorCodes.flowControl)
    if (this.#blockedStreams.delete(exchange)) exchange.resume()
  }

  /** Resets a stream because of a client error. Later frames on that stream are ignored (RFC 9113, 5.1). */
  #rejectStream(id: number, code: number): void {
    const exchange = this.#streams.get(id)
    if (exchange === undefined && this.#resets.resetBy(id) === 'server') return
    this.#work.consume(1, performance.now())
    if (exchange === undefined) this.#sendReset(id, code)
    else this.closeStream(exchange, code)
  }

  #sendReset(id: number, code: number): void {
    this.#resets.record(id, 'server')
    this.#outbox.add(uint32Frame(frameTypes.reset, id, code))
  }
}

const windowTooLarge = (): Http2ConnectionError =>
  new Http2ConnectionError(errorCodes.flowControl, 'a window too large')
const headersTooLargeMessage = (bytes: number): string =>
  `the path and the header fields of a request have at most ${bytes} bytes`
