// Implements the client side of one gRPC call, with its messages, deadline and result. A call ends exactly once and is
// never sent twice.

import { type ClientHttp2Session, type ClientHttp2Stream, constants, type IncomingHttpHeaders } from 'node:http2'
import { percentDecode } from '../../../runtime/std/index.js'
import { FrameReader, frameOf, type GrpcStatus, grpcCodes } from '../index.js'

export interface CallRequest {
  readonly method: string
  readonly message: Uint8Array
  readonly responseBytesMax: number
  readonly metadata?: Readonly<Record<string, string>>
  /** The timeout includes the time spent waiting for a connection. Without it, the call has no deadline. */
  readonly timeoutMs?: number
  /** Keeps the request stream open, so that `send` can add more messages. */
  readonly staysOpen?: true
  /** Retries a failed connection until the deadline, like Go's `WaitForReady`. */
  readonly waitsForReady?: true
}

export interface CallListener {
  message(message: Uint8Array): void
  ended(result: CallResult): void
}

export interface CallResult extends GrpcStatus {
  /**
   * `client` means that the deadline passed, the call was cancelled, or the response is unreadable. `connection` means
   * that the call ended without a status.
   */
  readonly by: 'server' | 'client' | 'connection'
  readonly wasSent: boolean
  readonly httpStatus: number | undefined
}

const timeoutMsMax = 99_999_999 // The grpc-timeout header allows at most eight digits.

export class ClientCall {
  readonly request: CallRequest
  hasEnded = false
  readonly #listener: CallListener
  readonly #unsent: Uint8Array[]
  readonly #deadlineMs: number
  readonly #timer: NodeJS.Timeout | undefined
  #stream: ClientHttp2Stream | undefined
  #httpStatus: number | undefined

  constructor(request: CallRequest, listener: CallListener) {
    const { message, timeoutMs = Number.POSITIVE_INFINITY } = request
    this.request = request
    this.#listener = listener
    this.#unsent = [message]
    this.#deadlineMs = performance.now() + timeoutMs
    if (timeoutMs > timeoutMsMax) return
    this.#timer = setTimeout(
      () => this.#end('client', grpcCodes.deadlineExceeded, 'context deadline exceeded'),
      Math.max(0, timeoutMs)
    )
  }

  /** Sends the request and returns its HTTP/2 stream id. */
  start(session: ClientHttp2Session): number {
    const { method, metadata, staysOpen } = this.request
    const timeout = this.#timer && {
      'grpc-timeout': `${Math.max(1, Math.ceil(this.#deadlineMs - performance.now()))}m`
    }
    const headers = {
      ':method': 'POST',
      ':path': method,
      'content-type': 'application/grpc',
      te: 'trailers',
      ...metadata,
      ...timeout
    }
    const stream = session.request(headers)
    this.#stream = stream
    this.#read(stream)
    for (const message of this.#unsent.splice(0)) this.send(message)
    if (!staysOpen) stream.end()
    return stream.id ?? 0
  }

  send(message: Uint8Array): void {
    if (this.hasEnded) return
    if (this.#stream === undefined) this.#unsent.push(message)
    else this.#stream.write(frameOf(message))
  }

  /** While reading is paused, HTTP/2 flow control blocks the server. */
  setReading(isReading: boolean): void {
    if (isReading) this.#stream?.resume()
    else this.#stream?.pause()
  }

  cancel(): void {
    this.#end('client', grpcCodes.cancelled, 'context canceled')
  }

  failUnavailable(reason: string): void {
    this.#end('connection', grpcCodes.unavailable, reason)
  }

  #read(stream: ClientHttp2Stream): void {
    const reader = new FrameReader(this.request.responseBytesMax)
    // The status is in the trailers, or in the headers of a trailers-only response.
    let statusHeaders: IncomingHttpHeaders = {}
    stream.on('response', headers => {
      statusHeaders = headers
      this.#httpStatus = headers[':status']
    })
    stream.on('trailers', trailers => (statusHeaders = trailers))
    stream.on('data', (chunk: Uint8Array) => {
      const error = this.hasEnded || this.#httpStatus !== 200 ? undefined : reader.read(chunk, this.#listener.message)
      if (error !== undefined) this.#end('client', error.code, error.text)
    })
    const ended = (): void => {
      const { 'grpc-status': code, 'grpc-message': text = '' } = statusHeaders
      if (code === undefined) this.failUnavailable('Connection dropped')
      else this.#end('server', Number(code), percentDecode(String(text)) ?? String(text))
    }
    stream.on('end', ended) // This event fires only after the last message has been read.
    stream.on('error', () => undefined) // The `close` event follows and handles the failure.
    // A broken stream may still hold unread messages. Report that as a failure, even if an OK status has already
    // arrived.
    stream.on('close', () =>
      statusHeaders['grpc-status'] === '0' && stream.readableLength > 0
        ? this.failUnavailable('Connection dropped')
        : ended()
    )
  }

  #end(by: CallResult['by'], code: number, text: string): void {
    if (this.hasEnded) return
    this.hasEnded = true
    clearTimeout(this.#timer)
    const stream = this.#stream
    if (by !== 'server' || this.request.staysOpen)
      stream?.resume().close(by === 'server' ? constants.NGHTTP2_NO_ERROR : constants.NGHTTP2_CANCEL)
    this.#listener.ended({ by, code, text, wasSent: stream !== undefined, httpStatus: this.#httpStatus })
  }
}
