// The real implementation of the Ingress router's I/O port, on node:http and node:https. See
// lib/kubernetes/network/ingress-router/protocol.ts.

import { createHash } from 'node:crypto'
import * as http from 'node:http'
import * as https from 'node:https'
import type * as net from 'node:net'
import type { Duplex } from 'node:stream'
import { createSecureContext, type SecureContext } from 'node:tls'
import {
  createResponseOnSocket,
  keepReadingRequest,
  shouldUpgrade,
  switchProtocols
} from '../../../../io/http/node/index.js'
import {
  afterPartition,
  applyFaultsToOutgoing,
  bind,
  connectionOptionsFor,
  dialError,
  type ExposedListener,
  encodeHeaders,
  errorToRejection,
  informationalStatusError,
  isCut,
  joinStreams,
  Network,
  type RouteConditions,
  readHeaderFields,
  serveOnHost
} from '../../../../io/network/index.js'
import { endToEndHeaders, type SocketAddress } from '../../../../io/sockets/index.js'
import { type DeferredReply, definePort, outside, type PortFactory } from '../../../../runtime/actor/index.js'
import { joinHostPort } from '../../../../runtime/std/index.js'
import type { PortServices } from '../../../../runtime/threads/index.js'
import {
  BackendChooser,
  bestHostMatches,
  type ChosenBackend,
  type DirectResponse,
  type RoutedCertificate,
  type RouteOptions,
  type RouterProtocol,
  type RouterRequest,
  type RouteTable,
  routerPorts
} from '../../index.js'
import { verifyPassword } from './htpasswd.js'

interface RouterEvents {
  routed(event: { readonly deferredReply: DeferredReply<unknown>; readonly outcome: unknown }): void
}

const connectionsMax = 4_096
const responseTimeoutMs = 60_000 // This matches the default proxy_read_timeout of nginx.

export const router =
  (services: PortServices): PortFactory =>
  (_owner, post) => {
    const state = new Router(services)
    return definePort<RouterProtocol & RouterEvents>({
      name: 'router',
      on: {
        route(ctx, _state, table) {
          const deferred = ctx.defer()
          state.route(table).then(
            outcome => post('routed', { deferredReply: deferred, outcome }),
            error => post('routed', { deferredReply: deferred, outcome: errorToRejection(error) })
          )
          return deferred
        },
        routed: (ctx, _state, { deferredReply: deferred, outcome }) => ctx.reply(deferred, outcome)
      },
      stopping: () => state.close()
    })
  }

interface Forwarding extends ChosenBackend {
  readonly headers: http.OutgoingHttpHeaders
}

type Decision = Forwarding | DirectResponse

interface Listener {
  readonly server: http.Server
  readonly at: ExposedListener
}

class Router {
  readonly #network: Network
  readonly #listening = new Map<number, Listener>()
  /** Node's servers stop tracking a connection that requests an upgrade, so the router must close it. */
  readonly #upgradeSockets = new Set<Duplex>()
  readonly #chooser = new BackendChooser({ verifyPassword, affinityKeyOf })
  #table: RouteTable = { address: '', hosts: [], certificates: [] }
  #contexts = new Map<RoutedCertificate, SecureContext>()
  #lastUpdate: Promise<unknown> = Promise.resolve()

  constructor(services: PortServices) {
    this.#network = new Network(services)
  }

  /** Table updates are serialized, so that each one sees the listeners that the previous one left. */
  route(table: RouteTable) {
    const next = this.#lastUpdate.then(() => this.#applyTable(table))
    this.#lastUpdate = next.catch(() => undefined)
    return next
  }

  async #applyTable(table: RouteTable) {
    const hasNewAddress = table.address !== this.#table.address
    this.#table = table
    this.#contexts = new Map()
    if (table.hosts.length === 0 || hasNewAddress) this.close()
    if (table.hosts.length > 0) {
      await this.#listen(routerPorts.http, () => http.createServer({ shouldUpgradeCallback: shouldUpgrade }))
      if (table.certificates.length > 0)
        await this.#listen(routerPorts.https, () =>
          https.createServer({
            shouldUpgradeCallback: shouldUpgrade,
            SNICallback: (name, done) => this.#selectCertificate(name, done)
          })
        )
    }
    const moved = [...this.#listening].flatMap(([from, { at }]) =>
      at.moved ? [{ from, to: { address: at.address, port: at.port } }] : []
    )
    return { moved }
  }

  async #listen(port: number, create: () => http.Server): Promise<void> {
    if (this.#listening.has(port)) return
    const open = (address: string, candidate: number): Promise<{ socket: http.Server; port: number }> =>
      new Promise((resolve, reject) => {
        const server = create()
        server.maxConnections = connectionsMax
        server.once('error', reject)
        server.listen(candidate, address, () =>
          resolve({ socket: server, port: (server.address() as net.AddressInfo).port })
        )
      })
    const { addresses } = this.#network
    const requested = { transport: 'TCP', address: this.#table.address, port } as const
    const { socket: server, ...bound } = await bind(addresses, { ...requested, promised: addresses.isConfined }, open)
    const isSecure = port === routerPorts.https
    server.on('error', () => undefined)
    server.on('clientError', (_error, socket) => void socket.destroy())
    server.on('request', keepReadingRequest)
    server.on('request', (request, response) => this.#handleRequest(request, response, isSecure))
    server.on('upgrade', (request, socket, head) => this.#handleUpgrade(server, request, socket, head, isSecure))
    this.#listening.set(port, {
      server,
      at: await serveOnHost(addresses, requested, { ...bound, close: () => server.close() })
    })
  }

  #selectCertificate(name: string, done: (error: Error | null, context?: SecureContext) => void): void {
    const [certificate] = [...bestHostMatches(this.#table.certificates, name), ...this.#table.certificates]
    if (certificate === undefined) return done(new Error(`no certificate for ${name}`))
    try {
      const context = this.#contexts.getOrInsertComputed(certificate, () =>
        createSecureContext({ cert: certificate.certPem, key: certificate.keyPem })
      )
      done(null, context)
    } catch (error) {
      done(error as Error)
    }
  }

  /** Selects the backend for a request, or returns a response to send directly. */
  #decide(request: http.IncomingMessage, isSecure: boolean): Decision {
    const { headers, url = '/', method = 'GET' } = request
    const routerRequest = { method, url, headers, client: this.#network.clientOf(request.socket).address, isSecure }
    const choice = this.#chooser.choose(this.#table.hosts, routerRequest)
    return 'to' in choice
      ? { ...choice, headers: backendHeaders(request, routerRequest, choice.path.options ?? {}) }
      : choice
  }

  /**
   * Handles an upgrade request. If the upgrade is declined, the connection returns to the server, and its next request
   * is checked like any other.
   */
  #handleUpgrade(
    server: http.Server,
    request: http.IncomingMessage,
    socket: Duplex,
    head: Buffer,
    isSecure: boolean
  ): void {
    if (!this.#upgradeSockets.has(socket)) {
      this.#upgradeSockets.add(socket)
      socket.on('error', () => undefined).on('close', () => this.#upgradeSockets.delete(socket))
    }
    if (head.length > 0) socket.unshift(head)
    const serveNext = (): void => void server.emit(isSecure ? 'secureConnection' : 'connection', socket)
    this.#handleRequest(request, createResponseOnSocket(socket, request, serveNext), isSecure, socket)
  }

  /**
   * `socket` is set for an upgrade request. No further bytes of that connection are forwarded unless the backend
   * responds with 101.
   */
  #handleRequest(
    request: http.IncomingMessage,
    response: http.ServerResponse,
    isSecure: boolean,
    socket?: Duplex
  ): void {
    const decision = this.#decide(request, isSecure)
    if (!('to' in decision)) return respond(response, decision)
    const { to, path } = decision
    const network = this.#network
    // The router is on no machine, so the faults between the client and the backend apply.
    const client = network.clientOf(request.socket).address
    const currentRoute = (): RouteConditions | undefined => network.routeTo(to, client, outside)
    const forward = (isHealed: boolean): void => {
      if (!isHealed) return respond(response, { status: 504, text: `${dialError('dropped', to).message}\n` })
      if (isCut(currentRoute())) return respond(response, { status: 502, text: `${dialError('cut', to).message}\n` })
      this.#forward(decision, request, response, socket)?.once('socket', backendSocket =>
        applyFaultsToOutgoing(backendSocket, currentRoute, network.services)
      )
    }
    response.once(
      'close',
      afterPartition(network.services, currentRoute, forward, path.options?.answerMs ?? responseTimeoutMs)
    )
  }

  #forward(
    decision: Forwarding,
    request: http.IncomingMessage,
    response: http.ServerResponse,
    socket?: Duplex
  ): http.ClientRequest | undefined {
    const { to, path, extraResponseHeaders } = decision
    const { answerMs: timeout = responseTimeoutMs, isTls = false, bodyBytesMax = 0 } = path.options ?? {}
    const route = this.#network.resolveTarget('TCP', to, this.#table.address)
    if (typeof route === 'string')
      return void respond(response, { status: 502, text: `${dialError(route, to).message}\n` })
    const headers = { ...decision.headers, ...connectionHeaders(request, socket !== undefined) }
    const requestOptions = {
      ...connectionOptionsFor(route, isTls),
      method: request.method,
      path: decision.backendUrl,
      headers,
      timeout
    }
    const backendRequest = tryRequest(isTls, requestOptions)
    if (backendRequest instanceof Error)
      return void respond(response, { status: 400, text: `${backendRequest.message}\n` })
    const fail = (status: number, message: string): void => {
      if (response.headersSent) response.destroy()
      else respond(response, { status, text: `${message}\n` })
      backendRequest.removeAllListeners('error').on('error', () => undefined)
      backendRequest.destroy()
      request.unpipe().resume()
    }
    const backend = joinHostPort(to.address, to.port)
    backendRequest.on('response', backendResponse => {
      const { statusCode = 0 } = backendResponse
      if (statusCode < 200) return fail(502, `${backend}: ${informationalStatusError(statusCode).message}`)
      response.writeHead(statusCode, responseHeaders(backendResponse, extraResponseHeaders))
      backendResponse.pipe(response)
      backendResponse.on('error', () => response.destroy())
    })
    backendRequest.on('upgrade', (backendResponse: http.IncomingMessage, upstream: net.Socket, head: Buffer) => {
      if (socket === undefined) {
        upstream.destroy()
        return fail(502, `${backend}: ${informationalStatusError(101).message}`)
      }
      response.detachSocket(socket as net.Socket)
      switchProtocols(socket, [
        ...backendResponse.rawHeaders,
        ...Object.entries(encodeHeaders(extraResponseHeaders)).flat(2)
      ])
      if (head.length > 0) upstream.unshift(head)
      joinStreams(socket, upstream.setTimeout(0))
    })
    backendRequest.on('timeout', () => fail(504, `${backend}: no answer in time`))
    backendRequest.on('error', ({ message }) => fail(502, `${backend}: ${message}`))
    response.on('close', () => backendRequest.destroy())
    if (socket !== undefined) return backendRequest.end()
    let bodyBytes = 0 // The bytes must be counted, because a chunked body has no Content-Length.
    request.on('data', ({ length }: Buffer) => {
      const wasWithin = bodyBytes <= bodyBytesMax
      bodyBytes += length
      if (bodyBytesMax > 0 && wasWithin && bodyBytes > bodyBytesMax)
        fail(413, `a request has at most ${bodyBytesMax} bytes`)
    })
    return request.pipe(backendRequest)
  }

  close(): void {
    for (const [port, { server, at }] of this.#listening) {
      at.close()
      server.closeAllConnections()
      this.#network.addresses.note('TCP', this.#table.address, port, null)
    }
    this.#listening.clear()
    for (const socket of this.#upgradeSockets) socket.destroy()
  }
}

function respond(response: http.ServerResponse, { status, headers = {}, text = '' }: DirectResponse): void {
  response.writeHead(status, { ...(text !== '' && { 'content-type': 'text/plain' }), ...encodeHeaders(headers) })
  response.end(text)
}

/** The affinity cookie holds a hash, so that it does not reveal the endpoint's address. */
const affinityKeyOf = ({ address, port }: SocketAddress): string =>
  createHash('md5').update(`${address}:${port}`).digest('hex')

/** Node throws if a path or header is invalid, and annotations can produce such values. */
function tryRequest(isTls: boolean, options: http.RequestOptions): http.ClientRequest | Error {
  try {
    return isTls ? https.request({ ...options, rejectUnauthorized: false }) : http.request(options)
  } catch (error) {
    return error as Error
  }
}

/** Returns the end-to-end headers of a message with their bytes unchanged. */
const endToEndHeadersOf = (message: http.IncomingMessage): http.OutgoingHttpHeaders =>
  endToEndHeaders(readHeaderFields(message, bytes => bytes)) as http.OutgoingHttpHeaders

/**
 * A forwarded body must always be delimited, whatever the method and the client's `Connection` header. Otherwise the
 * backend would read it as the next request.
 */
function connectionHeaders({ headers }: http.IncomingMessage, isUpgrade: boolean): http.OutgoingHttpHeaders {
  const { upgrade, 'content-length': length, 'transfer-encoding': coding } = headers
  if (isUpgrade) return { connection: 'upgrade', upgrade }
  return coding !== undefined
    ? { 'transfer-encoding': coding }
    : length !== undefined
      ? { 'content-length': length }
      : {}
}

function responseHeaders(
  backendResponse: http.IncomingMessage,
  added: Forwarding['extraResponseHeaders']
): http.OutgoingHttpHeaders {
  const cookies = [backendResponse.headers['set-cookie'] ?? [], added['set-cookie'] ?? []].flat()
  return {
    ...endToEndHeadersOf(backendResponse),
    ...encodeHeaders(added),
    ...(cookies.length > 0 && { 'set-cookie': cookies })
  }
}

function backendHeaders(
  request: http.IncomingMessage,
  { client, isSecure }: RouterRequest,
  options: RouteOptions
): http.OutgoingHttpHeaders {
  const { headers } = request
  const before = headers['x-forwarded-for']
  return {
    ...endToEndHeadersOf(request),
    ...(headers.host !== undefined && { host: headers.host }),
    ...(options.sentHost !== undefined && { host: options.sentHost }),
    ...(options.sentPrefix !== undefined && { 'x-forwarded-prefix': options.sentPrefix }),
    'x-real-ip': client,
    'x-forwarded-for': before === undefined ? client : `${before}, ${client}`,
    'x-forwarded-host': headers.host ?? '',
    'x-forwarded-proto': isSecure ? 'https' : 'http',
    'x-forwarded-port': String(isSecure ? routerPorts.https : routerPorts.http)
  }
}
