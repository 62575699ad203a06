// An exchange is one request and its response, with the same interface for HTTP/1.1 and HTTP/2.
//
// It reports to `events` and does not depend on the port's owner. A request body that exceeds the limit is discarded.

import type { EventEmitter } from 'node:events'
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { encodeHeaders, readHeaderFields } from '../../network/index.js'
import type { OutgoingHeaders as Head } from '../../sockets/index.js'
import type { HttpRequest } from '../index.js'
import type { BacklogMonitor } from './backlog-monitor.js'
import type { IdleGc } from './idle-gc.js'
import type { BodyQueue, QueuedBody } from './large-body-limiter.js'
import { byteLengthOf, type ResponseBody, sendBody } from './response-body.js'

export interface ExchangeEvents {
  /** Resets the connection. Returns false if the connection no longer exists. */
  reset?(): boolean
  drop?(): void
  authenticated?(): void
  complete(exchange: Exchange, body: Uint8Array, bodyError: 'too large' | undefined): void
  closed(exchange: Exchange): void
}

/** A request without its body. */
export type RequestMetadata = Pick<HttpRequest, 'method' | 'path' | 'headers' | 'repeated'>

/** The memory budget that all partly received request bodies share. */
export interface BodyBudget {
  remainingBytes: number
  /** The queue in which large bodies wait. Without it, all bodies are received concurrently. */
  readonly queue?: BodyQueue
  readonly idleGc?: IdleGc
}

/** Size limit for a request's header fields, including the path, as in Go's server. */
export const headBytesMax = 1 << 20

/** A body above this size counts as large. This is half the initial window of an HTTP/2 stream. */
export const largeBodyBytes = 64 << 10

/** The destination for the chunks of a response body. */
export type BodyWriter = Pick<Exchange, 'write' | 'end' | 'onDrained' | 'bufferedBytes'>

/**
 * Body chunks are merged in batches of this size, because a client may send one byte at a time and each chunk is an
 * object.
 */
const unmergedChunksMax = 256
const emptyBytes = new Uint8Array(0)

export abstract class Exchange implements QueuedBody {
  readonly id: number
  readonly metadata: RequestMetadata
  /** The time at which the client could start sending the body. It is used to time out bodies that never arrive. */
  startedMs: number
  /** True while the body waits in the queue for large bodies. */
  isBodyPaused = false
  /** True once the request has been delivered, either with its whole body or as too large. */
  complete = false
  responded = false
  closed = false
  stalled = false
  backlog: BacklogMonitor | undefined
  /** This is the exchange itself, unless the response is compressed. */
  writer: BodyWriter = this
  readonly #events: ExchangeEvents
  #closeCallbacks: (() => void)[] = []
  readonly #bodyBytesMax: number
  readonly #budget: BodyBudget
  #chunks: Uint8Array[] = []
  #joinedCount = 0
  #bytes = 0
  #isInBodyQueue = false

  constructor(id: number, metadata: RequestMetadata, bodyBytesMax: number, budget: BodyBudget, events: ExchangeEvents) {
    this.id = id
    this.metadata = metadata
    this.#budget = budget
    this.startedMs = performance.now()
    this.#bodyBytesMax = bodyBytesMax
    this.#events = events
  }

  abstract respond(status: number, headers: Head, body: ResponseBody): void
  abstract begin(status: number, headers: Head): void
  /** Returns false if the data had to be buffered because the client is not ready for it. */
  abstract write(bytes: Uint8Array): boolean
  abstract end(): void
  abstract abort(): void
  abstract get bufferedBytes(): number
  abstract onDrained(drained: () => void): void

  authenticated(): void {
    this.#events.authenticated?.()
  }

  resetConnection(): void {
    if (this.#events.reset?.() !== true) this.abort()
  }

  dropConnection(): void {
    this.#events.drop?.()
  }

  /** Calls back once, when the client disconnects or the response is complete. */
  onClosed(callback: () => void): void {
    this.#closeCallbacks.push(callback)
  }

  protected checkContentLength(contentLength: string | undefined): void {
    if (contentLength !== undefined && Number(contentLength) > this.#bodyBytesMax) this.completeRequest('too large')
  }

  protected appendChunk(bytes: Uint8Array): void {
    if (this.complete) return // Discard the rest of an oversized body.
    if (this.#bytes + bytes.length > this.#bodyBytesMax) return this.completeRequest('too large')
    if (bytes.length > this.#budget.remainingBytes) return this.abort()
    this.#bytes += bytes.length
    this.#budget.remainingBytes -= bytes.length
    this.#chunks.push(bytes)
    if (this.#chunks.length - this.#joinedCount === unmergedChunksMax)
      this.#chunks.push(Buffer.concat(this.#chunks.splice(this.#joinedCount++)))
    if (this.#bytes > largeBodyBytes && !this.#isInBodyQueue) this.#enterBodyQueue()
  }

  /** Resumes receiving the body, after the queue has admitted it. */
  resumeBody(): void {
    this.isBodyPaused = false
    this.startedMs = performance.now()
    this.resumeReading()
  }

  protected abstract resumeReading(): void
  /** Applies backpressure to the client. */
  protected abstract pauseReading(): void

  #enterBodyQueue(): void {
    const { queue, idleGc } = this.#budget
    if (queue === undefined) return
    this.#isInBodyQueue = true
    const declaredBytes = Number(this.metadata.headers['content-length'])
    idleGc?.add(declaredBytes > 0 ? declaredBytes : this.#bytes)
    if (queue.enter(this, declaredBytes > 0 ? declaredBytes : this.#bodyBytesMax)) return
    this.isBodyPaused = true
    this.pauseReading()
  }

  protected completeRequest(bodyError?: 'too large'): void {
    if (this.complete || this.closed) return
    this.complete = true
    const chunks = this.#chunks
    this.#releaseBody()
    const body =
      bodyError !== undefined || chunks.length === 0
        ? emptyBytes
        : chunks.length === 1
          ? (chunks[0] as Uint8Array)
          : Buffer.concat(chunks)
    this.#events.complete(this, body, bodyError)
  }

  protected handleClose(): void {
    if (this.closed) return
    this.closed = true
    this.isBodyPaused = false
    if (this.#isInBodyQueue) this.#budget.queue?.leave(this)
    this.#releaseBody()
    this.#events.closed(this)
    for (const callback of this.#closeCallbacks.splice(0)) callback()
  }

  #releaseBody(): void {
    this.#budget.remainingBytes += this.#bytes
    this.#bytes = 0
    this.#chunks = []
  }
}

/**
 * Calls back once when the stream drains or closes. Both listeners are then removed, because a watch with a slow client
 * waits many times on the same stream.
 */
export function onceDrained(stream: Pick<EventEmitter, 'on' | 'off'>, drained: () => void): void {
  const done = (): void => {
    stream.off('drain', done)
    stream.off('close', done)
    drained()
  }
  stream.on('drain', done)
  stream.on('close', done)
}

export class Http1Exchange extends Exchange {
  readonly #request: IncomingMessage
  readonly #response: ServerResponse

  constructor(
    id: number,
    request: IncomingMessage,
    response: ServerResponse,
    bodyBytesMax: number,
    budget: BodyBudget,
    events: ExchangeEvents
  ) {
    super(
      id,
      { method: request.method ?? '', path: request.url ?? '', ...readHeaderFields(request) },
      bodyBytesMax,
      budget,
      events
    )
    this.#request = request
    this.#response = response
    response.sendDate = false
    response.on('error', () => undefined)
    response.on('close', () => this.handleClose())
    this.checkContentLength(request.headers['content-length'])
    request.on('data', (chunk: Uint8Array) => this.appendChunk(chunk))
    request.on('end', () => this.completeRequest())
    request.on('error', () => this.handleClose())
  }

  get bufferedBytes(): number {
    return this.#response.writableLength
  }

  respond(status: number, headers: Head, body: ResponseBody): void {
    const length = byteLengthOf(body)
    // Omit Content-Length from a response that cannot have a body. There it would be read as the size of the resource.
    const isBodiless = status === 204 || status === 304 || (this.metadata.method === 'HEAD' && length === 0)
    if (this.#writeHead(status, headers, isBodiless ? undefined : length)) sendBody(this.#response, body)
  }

  begin(status: number, headers: Head): void {
    if (this.#writeHead(status, headers, undefined)) this.#response.flushHeaders()
  }

  write(bytes: Uint8Array): boolean {
    return this.#response.destroyed || this.#response.writableEnded || this.#response.write(bytes)
  }

  end(): void {
    if (!this.#response.destroyed) this.#response.end()
  }

  abort(): void {
    this.#request.socket.destroy()
  }

  onDrained(drained: () => void): void {
    onceDrained(this.#response, drained)
  }

  protected resumeReading(): void {
    this.#request.resume()
  }

  protected pauseReading(): void {
    this.#request.pause()
  }

  #writeHead(status: number, headers: Head, length: number | undefined): boolean {
    const response = this.#response
    if (response.destroyed || response.headersSent) return false
    // The connection cannot be reused if it still holds the unread rest of this request.
    const close = this.#request.complete ? {} : { connection: 'close' }
    if (!this.#request.complete) linger(this.#request.socket)
    response.writeHead(status, {
      ...encodeHeaders(headers),
      ...close,
      ...(length === undefined ? {} : { 'content-length': String(length) })
    })
    return true
  }
}

const lingerMs = 500

/**
 * Closing a connection while the client is still sending resets it, and the client may lose the response. So we
 * half-close it and keep reading, for as long as Go's server does.
 */
function linger(socket: Socket): void {
  socket.destroySoon = () => {
    socket.end()
    const timer = setTimeout(() => socket.destroy(), lingerMs)
    socket.once('close', () => clearTimeout(timer))
  }
}
