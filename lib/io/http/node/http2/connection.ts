// Serves HTTP/2 on one connection with node:http2, and limits its streams, headers, windows and memory.

import {
  constants,
  type IncomingHttpHeaders,
  performServerHandshake,
  type ServerHttp2Session,
  type ServerHttp2Stream
} from 'node:http2'
import type { Socket } from 'node:net'
import { readHeaderFields, resetLimits } from '../../../network/index.js'
import { headBytesMax, largeBodyBytes, type RequestMetadata } from '../exchange.js'
import { streamOf } from './socket-stream.js'

/** HTTP/2 counts this many bytes for each header field, in addition to its name and value (RFC 9113, 6.5.2). */
const fieldOverheadBytes = 32
const connectionWindowBytes = 1 << 24
/** Headers above this size count against `largeHeadsBytesMax`, because a few compressed bytes can expand to 1 MiB. */
const largeHeadBytes = 16 << 10
const largeHeadsBytesMax = 16 << 20
/** How long a closing connection has to send what it has queued. */
const flushMs = 20
/** How long a client then has to read it. */
const lingerMs = 1000

const sessionOptions = {
  ...resetLimits,
  // In MiB. Node rejects new streams beyond it, and counts an event once for every watch that has yet to send it.
  maxSessionMemory: 1024,
  maxHeaderListPairs: headBytesMax / fieldOverheadBytes,
  maxSendHeaderBlockLength: headBytesMax,
  // Go's client does not trim header values, and Go's server accepts them.
  strictFieldWhitespaceValidation: false,
  settings: {
    // The stream limit is high because client-go opens all its watches on one connection.
    maxConcurrentStreams: 4096,
    // As in kube-apiserver, the window is large enough for nearly all bodies.
    initialWindowSize: 2 * largeBodyBytes,
    maxHeaderListSize: headBytesMax,
    // Node accepts only nine frames for the headers of one request.
    maxFrameSize: headBytesMax / 4
  }
}

type Serve = (stream: ServerHttp2Stream, metadata: RequestMetadata) => void

export class Http2Connection {
  readonly #socket: Socket
  readonly #session: ServerHttp2Session
  #largeHeadsBytes = 0

  constructor(socket: Socket, serve: Serve) {
    this.#socket = socket
    this.#session = performServerHandshake(streamOf(socket), sessionOptions)
    this.#session.setLocalWindowSize(connectionWindowBytes)
    // An error destroys the session or the stream, and the `close` event that follows handles it.
    this.#session.on('error', ignore)
    this.#session.on('stream', (stream, headers: IncomingHttpHeaders, _flags, rawHeaders: string[] = []) => {
      stream.on('error', ignore)
      if (this.#reserveHead(stream, rawHeaders)) serve(stream, metadataOf(headers, rawHeaders))
      else stream.close(constants.NGHTTP2_REFUSED_STREAM)
    })
  }

  /** Sends GOAWAY, refuses new streams, and closes the connection once the open ones have ended (RFC 9113, 6.8). */
  drain(): void {
    this.#session.close()
  }

  /** Sends GOAWAY and closes the connection, even if streams are open. */
  close(): void {
    this.drain()
    setTimeout(() => this.#socket.end(), flushMs).unref()
    setTimeout(() => this.#socket.destroy(), lingerMs).unref()
  }

  /** Returns false if the connection already holds too many large headers. */
  #reserveHead(stream: ServerHttp2Stream, rawHeaders: readonly string[]): boolean {
    const bytes = rawHeaders.reduce((sum, text) => sum + text.length + fieldOverheadBytes / 2, 0)
    if (bytes <= largeHeadBytes) return true
    if (this.#largeHeadsBytes + bytes > largeHeadsBytesMax) return false
    this.#largeHeadsBytes += bytes
    stream.on('close', () => {
      this.#largeHeadsBytes -= bytes
    })
    return true
  }
}

function metadataOf(headers: IncomingHttpHeaders, rawHeaders: string[]): RequestMetadata {
  const { ':method': method = '', ':path': path = '', ':authority': authority } = headers
  const fields = readHeaderFields({ headers, rawHeaders })
  if (authority !== undefined) Object.assign(fields.headers, { host: authority })
  return { method, path, ...fields }
}

const ignore = (): void => undefined
