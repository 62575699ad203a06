// Connects to the API over HTTPS like kubectl, with the administrator's certificate and HTTP/2 or HTTP/1.1. Each
// failure says whether it is definite: an unsent request had no effect, but one that was sent and got no response may
// have.

import * as http2 from 'node:http2'
import { type ApiRequest, encodeRequest, HttpsTransport } from '../../../io/api-transport/node/index.js'
import { type ApiError, type ApiResult, failed, ok, statusError } from '../../../kubernetes/client/index.js'
import type { AdminCredentials } from './credentials.js'

export type HttpProtocol = 'HTTP/1.1' | 'HTTP/2'

/** Receives a chunk of a response body. Returns false to stop reading. */
type ChunkHandler = (chunk: string, status: number) => boolean

const connectTimeoutMs = 3_000
/**
 * How long a stream may be silent before we ping the server, which may be paused. client-go does the same, but waits
 * longer.
 */
const pingAfterMs = 3_000
const pingTimeoutMs = 2_000

/** A failure of the connection. `definite` is true if the request certainly had no effect. */
class TransportError extends Error {
  readonly definite: boolean

  constructor(message: string, definite: boolean) {
    super(message)
    this.definite = definite
  }
}

const toApiError = (error: unknown): ApiError => {
  const reason = error instanceof Error ? error.message : String(error)
  return {
    ...statusError(0, undefined),
    reason,
    message: reason,
    definite: error instanceof TransportError && error.definite,
    retryable: true
  }
}

export class ApiConnection {
  readonly #protocol: HttpProtocol
  readonly #credentials: AdminCredentials
  readonly #http1: HttpsTransport
  #session: Promise<http2.ClientHttp2Session> | undefined

  constructor(credentials: AdminCredentials, protocol: HttpProtocol) {
    this.#protocol = protocol
    this.#credentials = credentials
    this.#http1 = new HttpsTransport(credentials)
  }

  async request(request: ApiRequest, timeoutMs: number): Promise<ApiResult<unknown>> {
    let text = ''
    try {
      const status = await this.#send(request, timeoutMs, chunk => {
        text += chunk
        return true
      })
      const value: unknown = text === '' ? undefined : parseJsonOrText(text)
      return status < 400 ? ok(value) : failed(statusError(status, value))
    } catch (error) {
      return failed(toApiError(error))
    }
  }

  /**
   * Reads a watch until either side ends it, and resolves to the error that ended it, if any. `onLine` receives each
   * line and returns false to stop.
   */
  async watch(path: string, timeoutMs: number, onLine: (line: string) => boolean): Promise<ApiError | undefined> {
    let buffered = ''
    try {
      const status = await this.#send({ method: 'GET', path }, timeoutMs, (chunk, statusCode) => {
        // The body of an error response holds no events, and the body of a 429 is not even JSON.
        if (statusCode >= 400) {
          buffered += chunk
          return true
        }
        const lines = (buffered + chunk).split('\n')
        buffered = lines.pop() ?? ''
        return lines.every(line => line === '' || line.startsWith('{"kind":"Status"') || onLine(line))
      })
      return status < 400 ? undefined : statusError(status, parseJsonOrText(buffered))
    } catch (error) {
      return toApiError(error)
    }
  }

  close(): void {
    this.#http1.close()
    void this.#session?.then(
      session => session.destroy(),
      () => undefined
    )
  }

  /**
   * Sends a request and resolves to its HTTP status. The response body is passed to `onChunk` in chunks until that
   * returns false.
   */
  #send(request: ApiRequest, timeoutMs: number, onChunk: ChunkHandler): Promise<number> {
    return this.#protocol === 'HTTP/2'
      ? this.#sendHttp2(request, timeoutMs, onChunk)
      : this.#sendHttp1(request, timeoutMs, onChunk)
  }

  async #sendHttp1(request: ApiRequest, timeoutMs: number, onChunk: ChunkHandler): Promise<number> {
    const deadline = new AbortController()
    const timer = setTimeout(() => deadline.abort(), timeoutMs)
    let status = 0
    try {
      const response = await this.#http1.send(request, timeoutMs, deadline.signal)
      status = response.statusCode ?? 0
      for await (const chunk of response) if (!onChunk(chunk, status)) break
      return status
    } catch (error) {
      if (deadline.signal.aborted) throw new TransportError('timeout', false)
      const { code, message } = error as NodeJS.ErrnoException
      // If the connection was refused, nothing was sent, so the failure is definite.
      throw new TransportError(status > 0 && code === 'ECONNRESET' ? 'closed' : message, code === 'ECONNREFUSED')
    } finally {
      clearTimeout(timer)
    }
  }

  async #sendHttp2(request: ApiRequest, timeoutMs: number, onChunk: ChunkHandler): Promise<number> {
    const { method, path } = request
    const { headers, payload } = encodeRequest(request)
    const session = await this.#connect()
    return await new Promise<number>((resolve, reject) => {
      // `endStream` is set explicitly because Node assumes that a DELETE has no body.
      const stream = session.request(
        { ':method': method, ':path': path, ...headers },
        { endStream: payload === undefined }
      )
      let status = 0
      let ended = false
      let lastReceivedMs = performance.now()
      const finish = (settle: () => void): void => {
        clearTimeout(timer)
        clearInterval(pings)
        settle()
      }
      const timer = setTimeout(() => {
        reject(new TransportError('timeout', false))
        stream.destroy()
        // The session has been silent for too long, so treat it as dead.
        if (performance.now() - lastReceivedMs > pingAfterMs) session.destroy()
      }, timeoutMs)
      const pings = setInterval(() => {
        if (performance.now() - lastReceivedMs > pingAfterMs) this.#ping(session)
      }, pingAfterMs)
      stream.setEncoding('utf8')
      stream.on('response', responseHeaders => {
        lastReceivedMs = performance.now()
        status = Number(responseHeaders[':status'])
      })
      stream.on('data', (chunk: string) => {
        lastReceivedMs = performance.now()
        if (onChunk(chunk, status)) return
        finish(() => resolve(status))
        stream.destroy()
      })
      stream.on('end', () => {
        ended = status > 0
      })
      stream.on('error', error =>
        finish(() =>
          reject(new TransportError(error.message, stream.rstCode === http2.constants.NGHTTP2_REFUSED_STREAM))
        )
      )
      stream.on('close', () => finish(() => (ended ? resolve(status) : reject(new TransportError('closed', false)))))
      if (payload !== undefined) stream.end(payload)
    })
  }

  /**
   * Returns the open session, or waits for a new one. The caller has sent nothing yet, so a failure here is definite.
   */
  async #connect(): Promise<http2.ClientHttp2Session> {
    const previous = this.#session
    const existing = await previous?.catch(() => undefined)
    if (existing !== undefined && !existing.closed && !existing.destroyed) return existing
    // Only the first of the waiting callers opens the next session.
    if (this.#session === previous || this.#session === undefined) this.#session = this.#openSession()
    return await this.#session
  }

  #openSession(): Promise<http2.ClientHttp2Session> {
    const { server, ca, cert, key } = this.#credentials
    return new Promise((resolve, reject) => {
      const session = http2.connect(server.origin, { ca, cert, key })
      const fail = (reason: string): void => {
        clearTimeout(timer)
        session.destroy()
        reject(new TransportError(reason, true))
      }
      const timer = setTimeout(() => fail('no connection'), connectTimeoutMs)
      session.setMaxListeners(0)
      // Errors that occur after connecting are also reported to the session's streams.
      session.on('error', error => fail(error.message))
      session.on('close', () => fail('closed'))
      session.on('goaway', () => session.close())
      session.once('connect', () => {
        clearTimeout(timer)
        resolve(session)
      })
    })
  }

  #ping(session: http2.ClientHttp2Session): void {
    if (session.destroyed) return
    const timer = setTimeout(() => session.destroy(), pingTimeoutMs)
    const onPong = (): void => clearTimeout(timer)
    if (!session.ping(onPong)) session.destroy()
  }
}

function parseJsonOrText(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return text
  }
}
