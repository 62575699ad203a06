// Manages one listening socket of the HTTP port, with or without TLS, and the connections that it accepted.
//
// It limits the number of connections, their idle time, and the time for the handshake, the request headers and the
// body. A connection that exceeds a limit is closed.

import { constants, X509Certificate } from 'node:crypto'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { createServer as createSecureServer, type Server as SecureServer } from 'node:https'
import type { Socket } from 'node:net'
import type { SecureContextOptions, TLSSocket } from 'node:tls'
import {
  type AddressTable,
  registerListener,
  trackConnections,
  unregisterListener,
  verifyPeerChain
} from '../../network/index.js'
import type { HttpListenOptions, HttpRequest } from '../index.js'
import { ConnectionLimiter, clientKeyOf } from './connection-limiter.js'
import { shouldUpgrade } from './decline-upgrade.js'
import { type BodyBudget, type Exchange, type ExchangeEvents, Http1Exchange, headBytesMax } from './exchange.js'
import { isIssuedBy } from './find-issuing-ca.js'
import { Http2Connection } from './http2/connection.js'
import { Http2Exchange } from './http2/exchange.js'
import { IdleGc } from './idle-gc.js'
import { keepReadingRequest } from './keep-reading-request.js'
import { BodyQueue } from './large-body-limiter.js'
import { UpgradeExchange } from './streams/upgrade-exchange.js'

export interface HttpListenerEvents {
  readonly addresses?: Pick<AddressTable, 'remoteAddressOf' | 'localAddressOf'>
  /** Translates a real address to the address that the cluster uses for it. */
  nameOf(address: string): string
  /** Returns true if the address belongs to another machine. Without this function, all clients count as local. */
  readonly isRemote?: (name: string) => boolean
  /** Called after a TLS handshake, before any data is read. `commonName` comes from the verified client certificate. */
  secured?(socket: TLSSocket, commonName: string | undefined): void
  /** Called for each connection of a listener with `facesOutside`, before any data is read. */
  acceptedFromOutside?(socket: Socket): void
  nextExchangeId(): number
  request(exchange: Exchange, request: HttpRequest): void
  closed(exchange: Exchange): void
}

/** Node's type definitions lack this constant. */
const tlsConstants = constants as typeof constants & { readonly SSL_OP_NO_RENEGOTIATION: number }

const handshakeTimeoutMs = 10_000
const headTimeoutMs = 32_000 // kube-apiserver uses the same timeout.
/** How long a client that is still sending has to read the error response. */
const lingerMs = 1000
const bodyTimeoutMs = 60_000
const bodiesBytesMax = 256 << 20 // Total for all request bodies being received.
/** Total for large bodies that are being received or are waiting for a response. */
const largeBodiesBytesMax = 8 << 20
const idleTimeoutMs = 90_000 // kube-apiserver closes idle connections after the same time.
const sweepMs = 5_000

const errorMessages: Readonly<Record<string, string>> = {
  HPE_HEADER_OVERFLOW: `431 Request Header Fields Too Large: the path and the header fields of a request have at most ${headBytesMax} bytes`,
  ERR_HTTP_REQUEST_TIMEOUT: '408 Request Timeout: the request did not arrive in time'
}

type Client = HttpRequest['client']
interface Peer {
  readonly client: Client
  readonly proxy: string | undefined
  readonly refusedCertificate: boolean
  /** When the certificate of `client` or `proxy` expires. */
  readonly expiresMs: number | undefined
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
  readonly #events: HttpListenerEvents
  readonly #sockets: ReadonlySet<Socket>
  /** Maps each connection to its client's address and port. */
  readonly #http2Connections = new Map<Http2Connection, string>()
  readonly #incomplete = new Set<Exchange>()
  readonly #idleGc = new IdleGc()
  readonly #bodies: BodyBudget = {
    remainingBytes: bodiesBytesMax,
    queue: new BodyQueue(largeBodiesBytesMax),
    idleGc: this.#idleGc
  }
  readonly #peers = new WeakMap<object, Peer>()
  readonly #sweepTimer: NodeJS.Timeout
  readonly #limiter: ConnectionLimiter | undefined
  #isDraining = false

  constructor(options: HttpListenOptions, events: HttpListenerEvents) {
    this.#options = options
    this.#events = events
    this.server =
      options.tls === undefined ? createServer({ shouldUpgradeCallback: shouldUpgrade }) : secureServer(options.tls)
    this.#sockets = trackConnections(this.server)
    const { nameOf, isRemote } = events
    this.#limiter = options.awaitsProof && isRemote && new ConnectionLimiter(this.server, nameOf, isRemote)
    this.#attachHandlers()
    this.#sweepTimer = setInterval(() => {
      this.#abortSlowRequests()
      this.#idleGc.collectIfIdle()
    }, sweepMs)
    this.#sweepTimer.unref()
    registerListener(this)
  }

  setCertificate({ certPem, keyPem }: { readonly certPem: string; readonly keyPem: string }): void {
    const { tls } = this.#options
    if (tls !== undefined) (this.server as SecureServer).setSecureContext(contextOf({ ...tls, certPem, keyPem }))
  }

  /** Stops listening, and closes each connection once it is idle. Returns the number of open connections. */
  drain(): number {
    this.#isDraining = true
    if (this.server.listening) this.server.close()
    this.server.closeIdleConnections()
    for (const connection of this.#http2Connections.keys()) connection.drain()
    return this.#sockets.size
  }

  close(): void {
    unregisterListener(this)
    clearInterval(this.#sweepTimer)
    this.#limiter?.close()
    this.server.close()
    // GOAWAY tells a client which requests it may retry. HTTP/2 connections close themselves once that frame is sent.
    for (const connection of this.#http2Connections.keys()) connection.close()
    const closing = new Set(this.#http2Connections.values())
    for (const socket of this.#sockets) if (!closing.has(clientKeyOf(socket))) socket.destroy()
  }

  #attachHandlers(): void {
    const { server } = this
    Object.assign(server, {
      headersTimeout: headTimeoutMs,
      requestTimeout: bodyTimeoutMs,
      keepAliveTimeout: idleTimeoutMs
    })
    // Both the HTTP and the HTTPS server read this property for each new connection.
    Object.assign(server, { maxHeaderSize: headBytesMax })
    server.on('clientError', (error: NodeJS.ErrnoException, socket: Socket) =>
      this.#rejectMalformed(error.code, socket)
    )
    server.on('request', (request: IncomingMessage, response: ServerResponse) => this.#serveHttp1(request, response))
    if (this.#options.upgrades)
      server.on('upgrade', (request: IncomingMessage, socket: Socket, head: Buffer) =>
        this.#upgrade(request, socket, head)
      )
    if (this.#options.facesOutside && this.#options.tls === undefined)
      server.on('connection', (socket: Socket) => this.#events.acceptedFromOutside?.(socket))
    if (this.#options.tls === undefined) return
    const [http1] = server.listeners('secureConnection') as ((socket: TLSSocket) => void)[]
    server.removeAllListeners('secureConnection')
    server.on('secureConnection', (socket: TLSSocket) => {
      if (this.#isDraining) return void socket.destroy()
      if (socket.authorized) this.#limiter?.authenticated(socket)
      if (socket.alpnProtocol === 'h2') this.#serveHttp2(socket)
      else http1?.call(server, socket)
      if (this.#options.facesOutside) this.#events.acceptedFromOutside?.(socket)
      else this.#events.secured?.(socket, this.#peer(socket).client?.commonName)
    })
  }

  /** Rejects an HTTP/1.1 request that is malformed or too long. */
  #rejectMalformed(code: string | undefined, socket: Socket): void {
    const message = errorMessages[code ?? ''] ?? '400 Bad Request'
    // If earlier requests are pending, the client would mistake the error for the response to one of them.
    if (!socket.writable || (this.#peers.get(socket)?.exchanges ?? 0) > 0) {
      socket.destroy()
      return
    }
    const type = 'content-type: text/plain; charset=utf-8'
    socket.end(
      `HTTP/1.1 ${message.split(':')[0]}\r\n${type}\r\ncontent-length: ${message.length}\r\nconnection: close\r\n\r\n${message}`
    )
    socket.resume()
    setTimeout(() => socket.destroy(), lingerMs).unref()
  }

  #serveHttp2(socket: TLSSocket): void {
    const peer = this.#peer(socket)
    const connection = new Http2Connection(socket, (stream, metadata) => {
      peer.exchanges++
      const id = this.#events.nextExchangeId()
      const bodies = this.#bodyBudgetOf(socket)
      const exchange = new Http2Exchange(id, stream, metadata, this.#options.bodyBytesMax, bodies, peer.events)
      this.#trackExchange(exchange, socket)
    })
    this.#http2Connections.set(connection, clientKeyOf(socket))
    socket.on('close', () => this.#http2Connections.delete(connection))
    socket.setTimeout(idleTimeoutMs, () => {
      if (peer.exchanges === 0) connection.close()
    })
  }

  #serveHttp1(request: IncomingMessage, response: ServerResponse): void {
    keepReadingRequest(request, response)
    const peer = this.#peer(request.socket)
    peer.exchanges++
    const { events } = peer
    const bodies = this.#bodyBudgetOf(request.socket)
    this.#trackExchange(
      new Http1Exchange(this.#events.nextExchangeId(), request, response, this.#options.bodyBytesMax, bodies, events),
      request.socket
    )
  }

  #upgrade(request: IncomingMessage, socket: Socket, head: Buffer): void {
    const peer = this.#peer(socket)
    peer.exchanges++
    new UpgradeExchange(this.#events.nextExchangeId(), request, socket, head, peer.events)
  }

  #bodyBudgetOf(socket: Socket): BodyBudget {
    return this.#limiter?.bodyBudgetOf(socket) ?? this.#bodies
  }

  #trackExchange(exchange: Exchange, socket: Socket): void {
    this.#limiter?.chargeRequest(socket, exchange.metadata)
    if (!exchange.complete && !exchange.closed) this.#incomplete.add(exchange)
  }

  #eventsOf(socket: Socket, peer: () => Peer): ExchangeEvents {
    return {
      // Only the TCP socket underneath TLS can send a reset.
      reset: () =>
        this.#sockets
          .values()
          .find(tcpSocket => clientKeyOf(tcpSocket) === clientKeyOf(socket))
          ?.resetAndDestroy() !== undefined,
      drop: () => socket.removeAllListeners('data').resume().cork(),
      authenticated: () => this.#limiter?.authenticated(socket),
      complete: (exchange, body, bodyError) => {
        this.#incomplete.delete(exchange)
        const request = requestOf(exchange, body, bodyError, peer())
        this.#events.request(
          exchange,
          this.#limiter?.isUnauthenticated(socket) === true ? { ...request, isOfStranger: true } : request
        )
      },
      closed: exchange => {
        peer().exchanges--
        this.#incomplete.delete(exchange)
        this.#events.closed(exchange)
        if (this.#isDraining) setImmediate(() => this.server.closeIdleConnections())
      }
    }
  }

  #peer(socket: Socket): Peer {
    return this.#peers.getOrInsertComputed(socket, () => {
      const { tls } = this.#options
      const requestsCertificate = tls?.clientCaPem !== undefined
      const peer: Peer = {
        ...(requestsCertificate
          ? identifyPeer(socket as TLSSocket, tls)
          : { client: null, proxy: undefined, expiresMs: undefined }),
        podUris: tls?.podCaPem === undefined ? undefined : urisOf(verifyPeerChain(socket as TLSSocket, tls.podCaPem)),
        refusedCertificate: requestsCertificate && isCertificateRejected(socket as TLSSocket),
        remoteAddress: this.#events.nameOf(
          this.#events.addresses?.remoteAddressOf(socket) ?? socket.remoteAddress ?? ''
        ),
        remotePort: socket.remotePort ?? 0,
        localAddress: this.#events.nameOf(this.#events.addresses?.localAddressOf(socket) ?? socket.localAddress ?? ''),
        localPort: socket.localPort ?? 0,
        exchanges: 0,
        events: this.#eventsOf(socket, () => peer)
      }
      return peer
    })
  }

  #abortSlowRequests(): void {
    const cutoffMs = performance.now() - bodyTimeoutMs
    for (const exchange of this.#incomplete)
      if (exchange.startedMs < cutoffMs && !exchange.isBodyPaused) exchange.abort()
  }
}

/** Kubernetes' components verify a certificate for each request, so it also expires on an open connection. */
function withoutExpiredCertificate(peer: Peer): Peer {
  if (peer.expiresMs === undefined || Date.now() <= peer.expiresMs) return peer
  return { ...peer, client: null, proxy: undefined, refusedCertificate: true }
}

function requestOf(
  exchange: Exchange,
  body: Uint8Array,
  bodyError: 'too large' | undefined,
  connected: Peer
): HttpRequest {
  const peer = withoutExpiredCertificate(connected)
  const { method, path, headers, repeated } = exchange.metadata
  const { client, remoteAddress, remotePort, localAddress, localPort } = peer
  const request = {
    id: exchange.id,
    method,
    path,
    headers,
    body,
    client,
    remoteAddress,
    remotePort,
    localAddress,
    localPort
  }
  if (
    bodyError === undefined &&
    !peer.refusedCertificate &&
    (peer.proxy ?? peer.podUris) === undefined &&
    repeated === undefined
  )
    return request
  return {
    ...request,
    ...(repeated !== undefined && { repeated }),
    ...(peer.proxy !== undefined && { proxy: peer.proxy }),
    ...(peer.podUris !== undefined && { podUris: peer.podUris }),
    ...(peer.refusedCertificate && { refusedCertificate: true }),
    ...(bodyError !== undefined && { fault: bodyError })
  }
}

function secureServer(tls: NonNullable<HttpListenOptions['tls']>): SecureServer {
  const server = createSecureServer({
    shouldUpgradeCallback: shouldUpgrade,
    ALPNProtocols: ['h2', 'http/1.1'],
    handshakeTimeout: handshakeTimeoutMs,
    ...contextOf(tls),
    ...((tls.clientCaPem ?? tls.podCaPem) !== undefined && { requestCert: true, rejectUnauthorized: false })
  })
  const { other } = tls
  const names =
    other === undefined ? [] : (new X509Certificate(other.certPem).subjectAltName ?? '').matchAll(/DNS:([^,\s]+)/g)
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

const isCertificateRejected = (socket: TLSSocket): boolean =>
  !socket.authorized && Object.keys(socket.getPeerCertificate()).length > 0

/** Determines whether the certificate identifies a client, a front proxy, or both. */
function identifyPeer(
  socket: TLSSocket,
  { clientCaPem, proxyCaPem }: NonNullable<HttpListenOptions['tls']>
): Pick<Peer, 'client' | 'proxy' | 'expiresMs'> {
  const client = clientOf(socket)
  const expiresMs = client?.expiresMs
  if (client === null || proxyCaPem === undefined) return { client, proxy: undefined, expiresMs }
  const certificate = socket.getPeerX509Certificate()
  const proxy = isIssuedBy(certificate, proxyCaPem) ? client.commonName : undefined
  return { client: isIssuedBy(certificate, clientCaPem) ? client : null, proxy, expiresMs }
}

/** Returns the subject of the client certificate, if a trusted CA signed it and it has a common name. */
function clientOf(socket: TLSSocket): Client {
  if (!socket.authorized) return null
  const certificate = socket.getPeerCertificate()
  const subject = certificate.subject as { CN?: string | string[]; O?: string | string[] } | undefined
  const commonName = [subject?.CN ?? ''].flat()[0] ?? ''
  if (commonName === '') return null
  const digest = certificate.fingerprint256.replaceAll(':', '').toLowerCase()
  const expiresMs = Date.parse(certificate.valid_to)
  return { commonName, organizations: subject?.O === undefined ? [] : [subject.O].flat(), digest, expiresMs }
}
