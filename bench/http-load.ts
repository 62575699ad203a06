// Generates load on any server over HTTP/2 and TLS. Like client-go, it uses a few connections, on which it keeps a
// fixed number of requests in flight.

import { readFileSync } from 'node:fs'
import { type ClientHttp2Session, connect } from 'node:http2'
import { median, quantile } from './measurement-rounds.js'

export interface Credentials {
  readonly server: string
  readonly ca: string
  readonly cert?: string
  readonly key?: string
}

export interface HttpResponse {
  readonly status: number
  readonly body: Buffer
}

export interface LoadResult {
  readonly perSecond: number
  readonly p50Ms: number
  readonly p99Ms: number
  readonly done: number
  readonly failed: number
  readonly bytes: number
}

const streamWindowBytes = 1 << 22
const connectionWindowBytes = 1 << 26
const newline = 10

export function credentialsOf(kubeconfig: string): Credentials {
  const config = JSON.parse(readFileSync(kubeconfig, 'utf8'))
  const pem = (base64: string): string => Buffer.from(base64, 'base64').toString()
  const { cluster } = config.clusters[0]
  const { user } = config.users[0]
  return {
    server: cluster.server,
    ca: pem(cluster['certificate-authority-data']),
    cert: pem(user['client-certificate-data']),
    key: pem(user['client-key-data'])
  }
}

/** Returns the response, or throws if its status is not a success. */
export function requireSuccess(response: HttpResponse): HttpResponse {
  if (response.status >= 300) throw new Error(`answered with ${response.status}: ${response.body}`)
  return response
}

export class HttpLoad {
  readonly credentials: Credentials
  readonly #sessions: ClientHttp2Session[] = []
  #next = 0

  constructor(credentials: Credentials, sessions = 4) {
    this.credentials = credentials
    for (let index = 0; index < sessions; index++) this.#sessions.push(this.#open())
  }

  request(method: string, path: string, body?: object | string, type = 'application/json'): Promise<HttpResponse> {
    const session = this.#sessions[this.#next++ % this.#sessions.length] as ClientHttp2Session
    const payload = body === undefined ? undefined : Buffer.from(typeof body === 'string' ? body : JSON.stringify(body))
    return new Promise((resolve, reject) => {
      const bodyHeaders = payload === undefined ? {} : { 'content-type': type, 'content-length': payload.length }
      const stream = session.request({ ':method': method, ':path': path, accept: 'application/json', ...bodyHeaders })
      const chunks: Buffer[] = []
      let status = 0
      stream.on('response', headers => {
        status = Number(headers[':status'])
      })
      stream.on('data', (chunk: Buffer) => chunks.push(chunk))
      stream.on('end', () =>
        resolve({ status, body: chunks.length === 1 ? (chunks[0] as Buffer) : Buffer.concat(chunks) })
      )
      stream.on('error', reject)
      stream.end(payload)
    })
  }

  /**
   * Keeps `inFlight` requests running until `durationMs` has passed or `countMax` requests have been sent.
   * `sendRequest` sends the n-th request.
   */
  async runRequests(
    inFlight: number,
    durationMs: number,
    sendRequest: (n: number) => Promise<HttpResponse>,
    countMax = Number.POSITIVE_INFINITY
  ): Promise<LoadResult> {
    const latencies: number[] = []
    let next = 0
    let failed = 0
    let bytes = 0
    const startMs = performance.now()
    const runWorker = async (): Promise<void> => {
      while (next < countMax && performance.now() - startMs < durationMs) {
        const sentMs = performance.now()
        const { status, body } = await sendRequest(next++)
        latencies.push(performance.now() - sentMs)
        bytes += body.length
        if (status < 200 || status > 299) failed++
      }
    }
    await Promise.all(Array.from({ length: inFlight }, runWorker))
    const tookMs = performance.now() - startMs
    const done = latencies.length
    return {
      perSecond: (done / tookMs) * 1e3,
      p50Ms: median(latencies),
      p99Ms: quantile(latencies, 0.99),
      done,
      failed,
      bytes
    }
  }

  /** Opens `count` watch streams and counts the lines that they receive. */
  async watch(count: number, path: string): Promise<Watchers> {
    const watchers = new Watchers()
    const sessions = this.#sessions
    await Promise.all(
      Array.from({ length: count }, (_, n) => {
        const stream = (sessions[n % sessions.length] as ClientHttp2Session).request({
          ':path': path,
          accept: 'application/json'
        })
        return watchers.add(stream)
      })
    )
    return watchers
  }

  close(): void {
    for (const session of this.#sessions) session.destroy()
  }

  #open(): ClientHttp2Session {
    const { server, ...tls } = this.credentials
    const session = connect(server, { ...tls, settings: { initialWindowSize: streamWindowBytes } })
    session.on('connect', () => session.setLocalWindowSize(connectionWindowBytes))
    session.on('error', () => undefined) // The session's requests also fail, and they report the error.
    session.setMaxListeners(0)
    return session
  }
}

/** Counts the total number of lines received on many watch streams. */
export class Watchers {
  lines = 0
  #waiter: { readonly lines: number; readonly reached: () => void } | undefined

  add(stream: ReturnType<ClientHttp2Session['request']>): Promise<void> {
    stream.on('error', () => undefined)
    stream.on('data', (chunk: Buffer) => {
      for (let at = chunk.indexOf(newline); at >= 0; at = chunk.indexOf(newline, at + 1)) this.lines++
      if (this.#waiter !== undefined && this.lines >= this.#waiter.lines) this.#waiter.reached()
    })
    return new Promise((resolve, reject) => {
      stream.once('response', () => resolve())
      stream.once('error', reject)
    })
  }

  /** Waits for the given number of lines. Resolves to false on timeout. */
  waitForLines(lines: number, timeoutMs: number): Promise<boolean> {
    if (this.lines >= lines) return Promise.resolve(true)
    return new Promise(resolve => {
      const timer = setTimeout(() => resolve(false), timeoutMs)
      const reached = (): void => {
        clearTimeout(timer)
        resolve(true)
      }
      this.#waiter = { lines, reached }
    })
  }
}
