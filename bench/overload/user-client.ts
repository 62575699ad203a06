// Sends one user's requests to upstream's API server, and drops the responses' bodies to spare the machine's cores.

import { type ClientHttp2Session, type ClientHttp2Stream, connect, constants } from 'node:http2'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Credentials } from '../http-load.js'
import { median } from '../measurement-rounds.js'

export type Encoding = 'json' | 'protobuf'

export const mediaTypes = { json: 'application/json', protobuf: 'application/vnd.kubernetes.protobuf' } as const

export interface Request {
  readonly method?: string
  readonly path: string
  readonly encoding?: Encoding
  readonly body?: string | Buffer
  readonly contentType?: string
  /** The client gives up after this time. As client-go does, it also tells the server. */
  readonly timeoutS?: number
  readonly keepsBody?: true
}

export interface Response {
  /** It is 0 if the connection failed, and 504 if the client gave up. */
  readonly status: number
  readonly ms: number
  readonly body: Buffer
  readonly retryAfterS: number | undefined
}

export interface Outcomes {
  readonly succeeded: number
  readonly rejected: number
  readonly timedOut: number
  readonly failed: number
  readonly medianMs: number
}

/** The API server allows 100 streams on each connection. */
const connectionsDefault = 30
const streamWindowBytes = 1 << 22
const connectionWindowBytes = 1 << 28
const sessionMemoryMb = 1000

export class UserClient {
  readonly #sessions: ClientHttp2Session[] = []
  readonly #credentials: Credentials
  readonly #authorization: string
  readonly #connections: number
  #next = 0

  constructor(credentials: Credentials, token: string, connections = connectionsDefault) {
    this.#connections = connections
    this.#credentials = credentials
    this.#authorization = `Bearer ${token}`
  }

  /** Opens the connections, so that no load has to pay for their handshakes. */
  async connect(): Promise<void> {
    await Promise.all(Array.from({ length: this.#connections }, () => this.send({ path: '/version' })))
  }

  send(request: Request): Promise<Response> {
    const startMs = performance.now()
    const stream = this.open(request)
    const chunks: Buffer[] = []
    let status = 0
    let retryAfterS: number | undefined
    const timeoutMs = (request.timeoutS ?? 60) * 1000
    const timer = setTimeout(() => stream.close(constants.NGHTTP2_CANCEL), timeoutMs)
    stream.on('response', headers => {
      status = Number(headers[':status'])
      if (headers['retry-after'] !== undefined) retryAfterS = Number(headers['retry-after'])
    })
    if (request.keepsBody) stream.on('data', (chunk: Buffer) => chunks.push(chunk))
    else stream.resume()
    if (request.body !== undefined) stream.end(request.body)
    return new Promise(resolve =>
      stream.on('close', () => {
        clearTimeout(timer)
        const ms = Math.min(timeoutMs, performance.now() - startMs)
        const finalStatus = ms > timeoutMs - 2 ? 504 : stream.rstCode ? 0 : status
        resolve({ status: finalStatus, ms, body: Buffer.concat(chunks), retryAfterS })
      })
    )
  }

  /** Resolves when the server has accepted the watch. */
  watch(request: Request): Promise<ClientHttp2Stream> {
    const stream = this.open(request).resume()
    return new Promise((resolve, reject) => {
      stream.once('response', ({ ':status': status }) =>
        status === 200 ? resolve(stream) : reject(new Error(`a watch was answered with ${status}`))
      )
      stream.once('error', reject)
    })
  }

  open({ method = 'GET', path, encoding = 'json', contentType, timeoutS }: Request): ClientHttp2Stream {
    const query = timeoutS === undefined ? '' : `${path.includes('?') ? '&' : '?'}timeout=${timeoutS}s`
    const stream = this.#nextSession().request({
      ':method': method,
      ':path': path + query,
      authorization: this.#authorization,
      accept: mediaTypes[encoding],
      ...(contentType !== undefined && { 'content-type': contentType })
    })
    return stream.on('error', () => undefined) // The stream also closes, with an error code.
  }

  close(): void {
    for (const session of this.#sessions) session.destroy()
  }

  #nextSession(): ClientHttp2Session {
    const index = this.#next++ % this.#connections
    const existing = this.#sessions[index]
    if (existing !== undefined && !existing.closed && !existing.destroyed) return existing
    const { server, ca } = this.#credentials
    const settings = { initialWindowSize: streamWindowBytes }
    const session = connect(server, { ca, settings, maxSessionMemory: sessionMemoryMb })
    session.on('connect', () => session.setLocalWindowSize(connectionWindowBytes))
    session.on('error', () => undefined) // Its streams fail too.
    session.setMaxListeners(0)
    this.#sessions[index] = session
    return session
  }
}

/** Calls `send` at a fixed rate, whether or not the earlier calls have ended. */
export async function sendAtRate<R>(rate: number, seconds: number, send: (n: number) => Promise<R>): Promise<R[]> {
  const startMs = performance.now()
  const calls: Promise<R>[] = []
  for (let n = 0; n < rate * seconds; n++) {
    const waitMs = startMs + (n * 1000) / rate - performance.now()
    if (waitMs > 0) await sleep(waitMs)
    else if (n % 50 === 0) await new Promise(setImmediate)
    calls.push(send(n))
  }
  return Promise.all(calls)
}

/** Keeps `inFlight` calls running for the given time or count, and returns how many it made. */
export async function saturate(
  inFlight: number,
  seconds: number,
  send: (n: number, worker: number) => Promise<unknown>,
  countMax = Number.POSITIVE_INFINITY
): Promise<number> {
  const endMs = performance.now() + seconds * 1000
  let count = 0
  const work = async (worker: number): Promise<void> => {
    while (count < countMax && performance.now() < endMs) await send(count++, worker)
  }
  await Promise.all(Array.from({ length: inFlight }, (_, worker) => work(worker)))
  return count
}

export const hasSucceeded = ({ status }: Response): boolean => status >= 200 && status < 300

export function requireSucceeded(response: Response): Response {
  if (!hasSucceeded(response)) throw new Error(`a request was answered with ${response.status}: ${response.body}`)
  return response
}

export function outcomesOf(responses: readonly Response[]): Outcomes {
  const succeeded = responses.filter(hasSucceeded).length
  const rejected = responses.filter(({ status }) => status === 429).length
  const timedOut = responses.filter(({ status }) => status === 504).length
  const failed = responses.length - succeeded - rejected - timedOut
  return { succeeded, rejected, timedOut, failed, medianMs: median(responses.map(({ ms }) => ms)) }
}
