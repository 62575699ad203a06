// Manages one listening socket of the HTTP port, with or without TLS, and the connections that it accepted.
//
// It limits the number of connections, their idle time, and the time for the handshake, the request headers and the
// body. A connection that exceeds a limit is closed.

import { constants, X509Certificate } from 'node:crypto'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { createServer as createSecureServer, type Server as SecureServer } from 'node:https'
import type { Socket } from 'node:net'
import type { SecureContextOptions, TLSSocket } from 'node:tls'
import { acceptedBy, closed, opened, signedPeer } from '../../network/index.js'
import type { HttpListenOptions, HttpRequest } from '../index.js'
import { BodyQueue } from './body-queue.js'
import { isIssuedBy } from './certificate-chain.js'
import { ConnectionLimiter, clientAt } from './connection-limiter.js'
import { type BodyBudget, type Exchange, type ExchangeEvents, Http1Exchange } from './exchange.js'
import { Http2Connection, type Http2Host } from './http2/connection.js'
import { IdleGc } from './idle-gc.js'
import { UpgradeExchange } from './streams/upgrade-exchange.js'
import { offeringRequest } from './upgrade-offer.js'

export interface ListenerEvents {
  /** Translates a real address to the address that the cluster uses for it. */
  nameOf(address: string): string
  /** Returns true if the address belongs to another machine. Without this function, all clients count as local. */
  readonly isGuest?: (name: string) => boolean
  /** Called after a TLS handshake, before any data is read. `commonName` comes from the verified client certificate. */
  secured?(socket: TLSSocket, commonName: string | undefined): void
  exchangeId(): number
  request(exchange: Exchange, request: HttpRequest): void
  closed(exchange: Exchange): void
}

/** Node's type definitions lack this constant. */
const tlsConstants = constants as typeof constants & { readonly SSL_OP_NO_RENEGOTIATION: number }

const handshakeTimeoutMs = 10_000
const headTimeoutMs = 32_000 // kube-apiserver uses the same timeout.
/** Size limit for a request's header fields, including the path, as in Go's server. */
const headBytesMax = 1 << 20
/** How long a client that is still sending has to read the error response. */
const lingerMs = 1000
const bodyTimeoutMs = 60_000
const bodiesBytesMax = 256 << 20 // Total for all request bodies being received.
/** Total for large bodies that are being received or are waiting for a response. */
const largeBodiesBytesMax = 8 << 20
const idleTimeoutMs = 90_000 // kube-apiserver closes idle connections after the same time.
const sweepMs = 5_000

const refusals: Readonly<Record<string, string>> = {
  HPE_HEADER_OVERFLOW: `431 Request Header Fields Too Large: the path and the header fields of a request have at most ${headBytesMax} bytes`,
  ERR_HTTP_REQUEST_TIMEOUT: '408 Request Timeout: the request did not arrive in time'
}

type Client = HttpRequest['client']
interface Peer {
  readonly client: Client
  readonly proxy: string | undefined
  readonly refusedCertificate: boolean
  readonly podUris: HttpRequest['podUris']
  readonly remoteAddress: string
  readonly remotePort: number
  readonly localAddress: string
  readonly localPort: number
  exchanges: number
  readonly events: ExchangeEvents
}

export class HttpListener {
  readonly server: Server | SecureServer
  readonly #options: HttpListenOptions
  readonly #events: ListenerEvents
  readonly #sockets: ReadonlySet<Socket>
  readonly #http2Connections = new Map<Http2Connection, string>() // Maps each connection to its client's address and port.
  readonly #incomplete = new Set<Exchange>()
  readonly #idleGc = new IdleGc()
  readonly #bodies: BodyBudget = { leftBytes: bodiesBytesMax, queue: new BodyQueue(largeBodiesBytesMax), idleGc: this.#idleGc }
  readonly #peers = new WeakMap<object, Peer>()
  readonly #sweep: NodeJS.Timeout
  readonly #limiter: ConnectionLimiter | undefined

  constructor(options: HttpListenOptions, events: ListenerEvents) {
    this.#options = options
    this.#events = events
    this.server = options.tls === undefined ? createServer({ IncomingMessage: offeringRequest() }) : secureServer(options.tls)
    this.#sockets = acceptedBy(this.server)
    const { nameOf, isGuest } = events
    this.#limiter = options.awaitsProof && isGuest && new ConnectionLimiter(this.server, nameOf, isGuest)
    this.#prepare()
    this.#sweep = setInterval(() => {
      this.#endSlow()
      this.#idleGc.look()
    }, sweepMs)
    this.#sweep.unref()
    opened(this)
  }

  identify({ certPem, keyPem }: { readonly certPem: string; readonly keyPem: string }): void {
    const { tls } = this.#options
    if (tls !== undefined) (this.server as SecureServer).setSecureContext(contextOf({ ...tls, certPem, keyPem }))
  }

  close(): void {
    closed(this)
    clearInterval(this.#sweep)
    this.#limiter?.close()
    this.server.close()
    // GOAWAY tells a client which requests it may retry. HTTP/2 connections close themselves once that frame is sent.
    for (const connection of this.#http2Connections.keys()) connection.close()
    const leaving = new Set(this.#http2Connections.values())
    for (const socket of this.#sockets) if (!leaving.has(clientAt(socket))) socket.destroy()
  }

  #prepare(): void {
    const { server } = this
    Object.assign(server, { headersTimeout: headTimeoutMs, requestTimeout: bodyTimeoutMs, keepAliveTimeout: idleTimeoutMs })
    // Both the HTTP and the HTTPS server read this property for each new connection.
    Object.assign(server, { maxHeaderSize: headBytesMax })
    server.on('clientError', (error: NodeJS.ErrnoException, socket: Socket) => this.#refuse(error.code, socket))
    server.on('request', (request: IncomingMessage, response: ServerResponse) => this.#http1(request, response))
    if (this.#options.upgrades)
      server.on('upgrade', (request: IncomingMessage, socket: Socket, head: Buffer) => this.#upgrade(request, socket, head))
    if (this.#options.tls === undefined) return
    const [http1] = server.listeners('secureConnection') as ((socket: TLSSocket) => void)[]
    server.removeAllListeners('secureConnection')
    server.on('secureConnection', (socket: TLSSocket) => {
      if (socket.authorized) this.#limiter?.authenticated(socket)
      if (socket.alpnProtocol === 'h2') this.#http2(socket)
      else http1?.call(server, socket)
      this.#events.secured?.(socket, this.#peer(socket).client?.commonName)
    })
  }

  /** Rejects an HTTP/1.1 request that is malformed or too long. */
  #refuse(code: string | undefined, socket: Socket): void {
    const why = refusals[code ?? ''] ?? '400 Bad Request'
    // If earlier requests are pending, the client would mistake the error for the response to one of them.
    if (!socket.writable || (this.#peers.get(socket)?.exchanges ?? 0) > 0) {
      socket.destroy()
      return
    }
    const type = 'content-type: text/plain; charset=utf-8'
    socket.end(`HTTP/1.1 ${why.split(':')[0]}\r\n${type}\r\ncontent-length: ${why.length}\r\nconnection: close\r\n\r\n${why}`)
    socket.resume()
    setTimeout(() => socket.destroy(), lingerMs).unref()
  }

  #http2(socket: TLSSocket): void {
    const { exchangeId } = this.#events
    const peer = this.#peer(socket)
    const bodies = (): BodyBudget => this.#bodiesOf(socket)
    const host: Http2Host = {
      headBytesMax,
      bodyBytesMax: this.#options.bodyBytesMax,
      get bodies() {
        return bodies()
      },
      exchangeId,
      began: exchange => {
        peer.exchanges++
        this.#began(exchange, socket)
      }
    }
    const connection = new Http2Connection(socket, host, peer.events)
    this.#http2Connections.set(connection, clientAt(socket))
    socket.on('close', () => this.#http2Connections.delete(connection))
    socket.setTimeout(idleTimeoutMs, () => {
      if (connection.isIdle) connection.close()
    })
  }

  #http1(request: IncomingMessage, response: ServerResponse): void {
    const peer = this.#peer(request.socket)
    peer.exchanges++
    const { events } = peer
    const bodies = this.#bodiesOf(request.socket)
    this.#began(new Http1Exchange(this.#events.exchangeId(), request, response, this.#options.bodyBytesMax, bodies, events), request.socket)
  }

  #upgrade(request: IncomingMessage, socket: Socket, head: Buffer): void {
    const peer = this.#peer(socket)
    peer.exchanges++
    new UpgradeExchange(this.#events.exchangeId(), request, socket, head, peer.events)
  }

  #bodiesOf(socket: Socket): BodyBudget {
    return this.#limiter?.bodiesOf(socket) ?? this.#bodies
  }

  #began(exchange: Exchange, socket: Socket): void {
    this.#limiter?.began(socket, exchange.asked)
    if (!exchange.complete && !exchange.closed) this.#incomplete.add(exchange)
  }

  #eventsOf(socket: Socket, peer: () => Peer): ExchangeEvents {
    return {
      // Only the TCP socket underneath TLS can send a reset.
      reset: () => [...this.#sockets].find(below => clientAt(below) === clientAt(socket))?.resetAndDestroy() !== undefined,
      drop: () => socket.removeAllListeners('data').resume().cork(),
      authenticated: () => this.#limiter?.authenticated(socket),
      complete: (exchange, body, fault) => {
        this.#incomplete.delete(exchange)
        const request = requestOf(exchange, body, fault, peer())
        this.#events.request(exchange, this.#limiter?.isStranger(socket) === true ? { ...request, isOfStranger: true } : request)
      },
      closed: exchange => {
        peer().exchanges--
        this.#incomplete.delete(exchange)
        this.#events.closed(exchange)
      }
    }
  }

  #peer(socket: Socket): Peer {
    const known = this.#peers.get(socket)
    if (known !== undefined) return known
    const { tls } = this.#options
    const asked = tls?.clientCaPem !== undefined
    const peer: Peer = {
      ...(asked ? shownBy(socket as TLSSocket, tls) : { client: null, proxy: undefined }),
      podUris: tls?.podCaPem === undefined ? undefined : urisOf(signedPeer(socket as TLSSocket, tls.podCaPem)),
      refusedCertificate: asked && isRefused(socket as TLSSocket),
      remoteAddress: this.#events.nameOf(socket.remoteAddress ?? ''),
      remotePort: socket.remotePort ?? 0,
      localAddress: this.#events.nameOf(socket.localAddress ?? ''),
      localPort: socket.localPort ?? 0,
      exchanges: 0,
      events: this.#eventsOf(socket, () => peer)
    }
    this.#peers.set(socket, peer)
    return peer
  }

  #endSlow(): void {
    const byMs = performance.now() - bodyTimeoutMs
    for (const exchange of this.#incomplete) if (exchange.startedMs < byMs && !exchange.isHeld) exchange.abort()
  }
}

function requestOf(exchange: Exchange, body: Uint8Array, fault: 'too large' | undefined, peer: Peer): HttpRequest {
  const { method, path, headers, repeated } = exchange.asked
  const { client, remoteAddress, remotePort, localAddress, localPort } = peer
  const request = { id: exchange.id, method, path, headers, body, client, remoteAddress, remotePort, localAddress, localPort }
  if (fault === undefined && !peer.refusedCertificate && (peer.proxy ?? peer.podUris) === undefined && repeated === undefined)
    return request
  return {
    ...request,
    ...(repeated !== undefined && { repeated }),
    ...(peer.proxy !== undefined && { proxy: peer.proxy }),
    ...(peer.podUris !== undefined && { podUris: peer.podUris }),
    ...(peer.refusedCertificate && { refusedCertificate: true }),
    ...(fault !== undefined && { fault })
  }
}

function secureServer(tls: NonNullable<HttpListenOptions['tls']>): SecureServer {
  const server = createSecureServer({
    IncomingMessage: offeringRequest(),
    ALPNProtocols: ['h2', 'http/1.1'],
    handshakeTimeout: handshakeTimeoutMs,
    ...contextOf(tls),
    ...((tls.clientCaPem ?? tls.podCaPem) !== undefined && { requestCert: true, rejectUnauthorized: false })
  })
  const { other } = tls
  const names = other === undefined ? [] : (new X509Certificate(other.certPem).subjectAltName ?? '').matchAll(/DNS:([^,\s]+)/g)
  for (const [, name = ''] of names) server.addContext(name, contextOf({ ...tls, ...other }))
  return server
}

const contextOf = (tls: NonNullable<HttpListenOptions['tls']>): SecureContextOptions => ({
  cert: tls.certPem,
  key: tls.keyPem,
  minVersion: 'TLSv1.2',
  // A resumed session would not include the client certificate, and HTTP/2 forbids renegotiation (RFC 9113, 9.2.1).
  secureOptions: tlsConstants.SSL_OP_NO_TICKET | tlsConstants.SSL_OP_NO_RENEGOTIATION,
  ...(tls.clientCaPem !== undefined && { ca: [tls.clientCaPem, tls.proxyCaPem ?? []].flat() })
})

const urisOf = (certificate: X509Certificate | undefined): string[] | undefined =>
  certificate && (certificate.subjectAltName?.match(/(?<=(?:^|, )URI:)[^,]+/g) ?? [])

const isRefused = (socket: TLSSocket): boolean => !socket.authorized && Object.keys(socket.getPeerCertificate()).length > 0

/** Determines whether the certificate identifies a client, a front proxy, or both. */
function shownBy(socket: TLSSocket, { clientCaPem, proxyCaPem }: NonNullable<HttpListenOptions['tls']>): Pick<Peer, 'client' | 'proxy'> {
  const client = clientOf(socket)
  if (client === null || proxyCaPem === undefined) return { client, proxy: undefined }
  const shown = socket.getPeerX509Certificate()
  const proxy = isIssuedBy(shown, proxyCaPem) ? client.commonName : undefined
  return { client: isIssuedBy(shown, clientCaPem) ? client : null, proxy }
}

/** Returns the subject of the client certificate, if a trusted CA signed it. */
function clientOf(socket: TLSSocket): Client {
  if (!socket.authorized) return null
  const certificate = socket.getPeerCertificate()
  const subject = certificate.subject as { CN?: string | string[]; O?: string | string[] } | undefined
  const commonName = [subject?.CN ?? ''].flat()[0] ?? ''
  if (commonName === '') return null
  const digest = certificate.fingerprint256.replaceAll(':', '').toLowerCase()
  return { commonName, organizations: subject?.O === undefined ? [] : [subject.O].flat(), digest }
}
