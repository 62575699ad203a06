// Sends the HTTP requests of one pull over reusable connections, with optional TLS and an optional proxy.
//
// It uses `node:http` because `fetch` cannot use a connection that another process opened.

import { once } from 'node:events'
import { Agent, type IncomingHttpHeaders, type IncomingMessage, request } from 'node:http'
import { isIP } from 'node:net'
import { unescape as percentDecoded } from 'node:querystring'
import type { Duplex } from 'node:stream'
import { connect as connectTls } from 'node:tls'
import { asNewConnection } from '../../../io/network/index.js'
import { type Env, hostOf, isLocalName, portOf, proxyFor } from './endpoints.js'

export type Dial = (host: string, port: number, signal: AbortSignal) => Promise<Duplex>

export interface RegistryRequest {
  readonly method: 'HEAD' | 'GET' | 'POST'
  readonly url: URL
  readonly headers: Readonly<Record<string, string>>
  readonly body?: string
}

export interface RegistryResponse {
  readonly url: URL
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly body: AsyncIterable<Buffer>
  discard(): void
}

export class NetworkError extends Error {
  /**
   * True if the connection broke or stalled. A refused connection or an unknown host is not retried here, and is left
   * to the kubelet's back-off.
   */
  readonly isTransient: boolean

  constructor({ method, url }: RegistryRequest, cause: unknown) {
    const { code = '', message } = cause as NodeJS.ErrnoException
    super(
      `failed to do request: ${method[0]}${method.slice(1).toLowerCase()} "${redactUrl(url)}": ${goErrorMessage(code, url) ?? (message || code)}`
    )
    this.isTransient = ['ECONNRESET', 'EPIPE', 'ETIMEDOUT', 'ERR_STREAM_PREMATURE_CLOSE'].includes(code)
  }
}

/** Formats a URL without its query, which may contain a CDN signature. */
export const redactUrl = (url: URL): string => `${url.origin}${url.pathname}`.slice(0, 400)

function goErrorMessage(code: string, url: URL): string | undefined {
  const insecure = `add ${url.host} to KABUKI_INSECURE_REGISTRIES`
  if (code === 'ENOTFOUND' || code === 'EAI_AGAIN') return `dial tcp: lookup ${url.hostname}: no such host`
  if (code === 'ECONNREFUSED') return `dial tcp ${url.hostname}:${portOf(url)}: connect: connection refused`
  if (/^EPROTO$|WRONG_VERSION|PACKET_LENGTH/.test(code))
    return `http: server gave HTTP response to HTTPS client: ${insecure}`
  if (/CERT|SIGNATURE/.test(code))
    return `tls: failed to verify certificate (${code}): name its CA in NODE_EXTRA_CA_CERTS, or ${insecure}`
  return undefined
}

export class RegistryTransport {
  readonly #agents = new Map<string, Agent>()
  readonly #sockets = new Set<Duplex>()
  readonly #env: Env
  readonly #dial: Dial
  readonly #stallMs: number
  readonly #closed = new AbortController()

  constructor(env: Env, stallMs: number, dial: Dial) {
    this.#env = env
    this.#stallMs = stallMs
    this.#dial = dial
  }

  get closed(): AbortSignal {
    return this.#closed.signal
  }

  /** Closes all connections, which fails any pending requests. */
  close(): void {
    this.#closed.abort()
    for (const socket of this.#sockets) socket.destroy()
  }

  /** Sends a request. Both the promise and the response body can fail with a `NetworkError`. */
  async send(options: RegistryRequest, isInsecure: boolean): Promise<RegistryResponse> {
    this.closed.throwIfAborted()
    const { method, url, body } = options
    const proxy = proxyFor(url, this.#env)
    const isForwarded = proxy !== undefined && url.protocol === 'http:'
    const outgoing = request({
      agent: this.#agentFor(url, proxy, isInsecure),
      method,
      path: `${isForwarded ? url.origin : ''}${url.pathname}${url.search}`,
      headers: { host: url.host, 'user-agent': 'kabuki', ...(isForwarded && proxyHeaders(proxy)), ...options.headers }
    })
    const responded = new Promise<IncomingMessage>((resolve, reject) =>
      outgoing.on('response', resolve).on('error', reject).end(body)
    )
    const incoming = await this.#withStallTimeout(options, responded, outgoing)
    const chunks = incoming.on('error', () => undefined)[Symbol.asyncIterator]()
    const next = () => this.#withStallTimeout(options, chunks.next(), outgoing)
    const discard = (): void => void (incoming.complete || method === 'HEAD' ? incoming.resume() : incoming.destroy())
    return {
      url,
      status: incoming.statusCode ?? 0,
      headers: incoming.headers,
      body: { [Symbol.asyncIterator]: () => ({ next }) },
      discard
    }
  }

  /**
   * Rejects on a stall or on close. This must be done explicitly, because a request that is still waiting for its
   * connection emits no event when it is destroyed.
   */
  #withStallTimeout<T>(options: RegistryRequest, step: Promise<T>, outgoing: { destroy(): void }): Promise<T> {
    return new Promise((resolve, reject) => {
      const end = (): void => {
        clearTimeout(timer)
        this.closed.removeEventListener('abort', stalled)
      }
      const fail = (cause: unknown): void => {
        end()
        outgoing.destroy()
        reject(this.closed.reason ?? new NetworkError(options, cause))
      }
      const stalled = () => fail({ code: 'ETIMEDOUT', message: `no progress in ${this.#stallMs / 1000}s: i/o timeout` })
      const timer = setTimeout(stalled, this.#stallMs)
      this.closed.addEventListener('abort', stalled)
      step.then(resolve, fail).finally(end)
    })
  }

  #agentFor(url: URL, proxy: URL | undefined, isInsecure: boolean): Agent {
    return this.#agents.getOrInsertComputed(url.origin, () =>
      Object.assign(new Agent({ keepAlive: true }), {
        createConnection: (_: unknown, callback: (error: unknown, socket?: Duplex) => void): void =>
          void this.#connect(url, proxy, isInsecure).then(socket => callback(null, socket), callback)
      })
    )
  }

  async #connect(url: URL, proxy: URL | undefined, isInsecure: boolean): Promise<Duplex> {
    const dial = async (to: URL) =>
      this.#track(await this.#dial(isLocalName(to.hostname) ? 'localhost' : hostOf(to), portOf(to), this.closed))
    if (proxy === undefined) return this.#startTls(await dial(url), url, isInsecure)
    const socket = await dial(proxy)
      .then(plain => this.#startTls(plain, proxy, false))
      .catch(error => Promise.reject(new Error(`proxyconnect tcp ${proxy.host}: ${error.code ?? error.message}`)))
    if (url.protocol === 'http:') return socket
    const path = `${url.hostname}:${portOf(url)}`
    const tunnel = request({
      createConnection: () => socket,
      method: 'CONNECT',
      path,
      headers: { host: path, ...proxyHeaders(proxy) }
    })
    const [{ statusCode }] = await once(tunnel.end(), 'connect')
    if (statusCode !== 200) throw new Error(`the proxy ${proxy.host} returned ${statusCode}`)
    return this.#startTls(socket, url, isInsecure)
  }

  async #startTls(socket: Duplex, url: URL, isInsecure: boolean): Promise<Duplex> {
    if (url.protocol === 'http:') return socket
    const host = hostOf(url)
    const secure = this.#track(
      connectTls({ socket, host, rejectUnauthorized: !isInsecure, ...(isIP(host) === 0 && { servername: host }) })
    )
    await once(secure, 'secureConnect')
    return asNewConnection(secure)
  }

  #track(socket: Duplex): Duplex {
    this.#sockets.add(socket)
    socket.on('error', () => undefined).on('close', () => this.#sockets.delete(socket))
    if (this.closed.aborted) socket.destroy()
    this.closed.throwIfAborted()
    return socket
  }
}

export const basicAuthHeader = (username: string, password: string): string =>
  `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}`

const proxyHeaders = ({ username, password }: URL): Record<string, string> =>
  username === '' ? {} : { 'proxy-authorization': basicAuthHeader(percentDecoded(username), percentDecoded(password)) }
