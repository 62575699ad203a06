// The real implementation of the router port, on node:http and node:https. See lib/kubernetes/network/ingress-router/protocol.ts.

import { createHash } from 'node:crypto'
import * as http from 'node:http'
import * as https from 'node:https'
import type * as net from 'node:net'
import type { Duplex } from 'node:stream'
import { createSecureContext, type SecureContext } from 'node:tls'
import { offeringRequest, responseOn, switchProtocols } from '../../../../io/http/node/index.js'
import {
  afterPartition,
  bind,
  carryConnection,
  connectionOf,
  encoded,
  faultOf,
  fieldsOf,
  isCut,
  joinStreams,
  Network,
  noFinalStatus,
  type Route,
  refusalOf,
  type Served,
  serveOnHost
} from '../../../../io/network/index.js'
import { type Destination, endToEnd, type SocketAddress } from '../../../../io/sockets/index.js'
import { type Later, outside, type PortFactory, portOf } from '../../../../runtime/actor/index.js'
import { joinHostPort } from '../../../../runtime/std/index.js'
import type { PortServices } from '../../../../runtime/threads/index.js'
import {
  type Asked,
  askedOf,
  closest,
  cookieOf,
  corsHeaders,
  isForCanary,
  type OwnAnswer,
  ownAnswer,
  type RoutedCertificate,
  type RoutedPath,
  type RouteOptions,
  type RouterProtocol,
  type RouteTable,
  routeOf
} from '../../index.js'
import { isPassword } from './htpasswd.js'

interface RouterEvents {
  routed(event: { readonly later: Later<unknown>; readonly outcome: unknown }): void
}

const connectionsMax = 4_096
const answerMs = 60_000 // This matches the default proxy_read_timeout of nginx.
const plainPort = 80
const securePort = 443

export const router =
  (services: PortServices): PortFactory =>
  (_owner, post) => {
    const state = new Router(services)
    return portOf<RouterProtocol & RouterEvents>({
      name: 'router',
      on: {
        route(ctx, _state, table) {
          const later = ctx.defer()
          state.route(table).then(
            outcome => post('routed', { later, outcome }),
            error => post('routed', { later, outcome: refusalOf(error) })
          )
          return later
        },
        routed: (ctx, _state, { later, outcome }) => ctx.answer(later, outcome)
      },
      stopping: () => state.close()
    })
  }

/** The backend that a request is forwarded to, and the headers to add to its response. */
interface Onward {
  readonly to: Destination
  readonly path: RoutedPath
  readonly asked: string
  readonly headers: http.OutgoingHttpHeaders
  readonly added: Readonly<Record<string, string>>
}

type Decision = Onward | OwnAnswer

interface Listening {
  readonly server: http.Server
  readonly at: Served
}

class Router {
  readonly #network: Network
  readonly #listening = new Map<number, Listening>()
  /** Node's servers stop tracking a connection that requests an upgrade, so the router must close it. */
  readonly #offering = new Set<Duplex>()
  readonly #turns = new Map<string, number>()
  #table: RouteTable = { address: '', hosts: [], certificates: [] }
  #contexts = new Map<RoutedCertificate, SecureContext>()
  #work: Promise<unknown> = Promise.resolve()

  constructor(services: PortServices) {
    this.#network = new Network(services)
  }

  /** Table updates are serialized, so that each one sees the listeners that the previous one left. */
  route(table: RouteTable) {
    const next = this.#work.then(() => this.#use(table))
    this.#work = next.catch(() => undefined)
    return next
  }

  async #use(table: RouteTable) {
    const isElsewhere = table.address !== this.#table.address
    this.#table = table
    this.#contexts = new Map()
    if (table.hosts.length === 0 || isElsewhere) this.close()
    if (table.hosts.length > 0) {
      await this.#listen(plainPort, () => http.createServer({ IncomingMessage: offeringRequest() }))
      if (table.certificates.length > 0)
        await this.#listen(securePort, () =>
          https.createServer({ IncomingMessage: offeringRequest(), SNICallback: (name, done) => this.#identify(name, done) })
        )
    }
    const moved = [...this.#listening].flatMap(([from, { at }]) => (at.moved ? [{ from, to: { address: at.address, port: at.port } }] : []))
    return { moved }
  }

  async #listen(port: number, create: () => http.Server): Promise<void> {
    if (this.#listening.has(port)) return
    const open = (address: string, candidate: number): Promise<{ socket: http.Server; port: number }> =>
      new Promise((resolve, reject) => {
        const server = create()
        server.maxConnections = connectionsMax
        server.once('error', reject)
        server.listen(candidate, address, () => resolve({ socket: server, port: (server.address() as net.AddressInfo).port }))
      })
    const { addresses } = this.#network
    const asked = { transport: 'TCP', address: this.#table.address, port } as const
    const { socket: server, ...bound } = await bind(addresses, asked, open)
    const isSecure = port === securePort
    server.on('error', () => undefined)
    server.on('clientError', (_error, socket) => void socket.destroy())
    server.on('request', (request, response) => this.#pass(request, response, isSecure))
    server.on('upgrade', (request, socket, head) => this.#offer(server, request, socket, head, isSecure))
    this.#listening.set(port, { server, at: await serveOnHost(addresses, asked, { ...bound, close: () => server.close() }) })
  }

  #identify(name: string, done: (error: Error | null, context?: SecureContext) => void): void {
    const [certificate] = [...closest(this.#table.certificates, name), ...this.#table.certificates]
    if (certificate === undefined) return done(new Error(`no certificate for ${name}`))
    try {
      const context = this.#contexts.get(certificate) ?? createSecureContext({ cert: certificate.certPem, key: certificate.keyPem })
      this.#contexts.set(certificate, context)
      done(null, context)
    } catch (error) {
      done(error as Error)
    }
  }

  /** Selects the backend for a request, or returns a response to send directly. */
  #decide(request: http.IncomingMessage, isSecure: boolean): Decision {
    const { headers, url = '/', method = 'GET' } = request
    const route = routeOf(this.#table.hosts, headers.host ?? '', url)
    if (route === undefined) return { status: 404, text: 'no Ingress has this host and path\n' }
    // ingress-nginx also redirects to HTTPS if the host has a certificate.
    if (route.isSecure && !isSecure)
      return { status: 308, headers: { location: `https://${(headers.host ?? '').replace(/:\d+$/, '')}${url}` } }
    const { path } = route
    const { options = {} } = path
    const asked = { method, url, headers, client: this.#network.clientOf(request.socket).address, isSecure }
    const own = ownAnswer(options, asked, isPassword)
    if (own !== undefined) return own
    const isCanary = options.canary !== undefined && isForCanary(options.canary, asked, this.#turn(`canary ${path.path} ${headers.host}`))
    const endpoints = isCanary ? (options.canary?.endpoints ?? []) : path.endpoints
    const kept =
      options.cookie === undefined ? undefined : endpoints.find(one => keyOf(one) === cookieOf(asked, options.cookie?.name ?? ''))
    const to = kept ?? endpoints[this.#turn(endpoints.map(({ address, port }) => `${address}:${port}`).join()) % endpoints.length]
    if (to === undefined) return { status: 503, text: 'the Service of this path has no ready endpoints\n' }
    const added = {
      ...(options.cors !== undefined && corsHeaders(options.cors, String(headers.origin ?? ''))),
      ...(options.cookie !== undefined && kept === undefined && { 'set-cookie': cookieText(options.cookie, path, to, isSecure) })
    }
    return { to, path, added, asked: askedOf(path, url), headers: onwardHeaders(request, asked, options) }
  }

  /**
   * Handles an upgrade request. If the upgrade is declined, the connection returns to the server, and its next request
   * is checked like any other.
   */
  #offer(server: http.Server, request: http.IncomingMessage, socket: Duplex, head: Buffer, isSecure: boolean): void {
    if (!this.#offering.has(socket)) {
      this.#offering.add(socket)
      socket.on('error', () => undefined).on('close', () => this.#offering.delete(socket))
    }
    if (head.length > 0) socket.unshift(head)
    const serveNext = (): void => void server.emit(isSecure ? 'secureConnection' : 'connection', socket)
    this.#pass(request, responseOn(socket, request, serveNext), isSecure, socket)
  }

  /** `socket` is set for an upgrade request. No further bytes of that connection are forwarded unless the backend responds with 101. */
  #pass(request: http.IncomingMessage, response: http.ServerResponse, isSecure: boolean, socket?: Duplex): void {
    const decision = this.#decide(request, isSecure)
    if (!('to' in decision)) return say(response, decision)
    const { to, path } = decision
    const network = this.#network
    // The router is on no machine, so the faults between the client and the backend apply.
    const client = network.clientOf(request.socket).address
    const routeNow = (): Route | undefined => network.routeTo(to, client, outside)
    const forward = (isHealed: boolean): void => {
      if (!isHealed) return say(response, { status: 504, text: `${faultOf('dropped', to).message}\n` })
      if (isCut(routeNow())) return say(response, { status: 502, text: `${faultOf('cut', to).message}\n` })
      this.#forward(decision, request, response, socket)?.once('socket', onward => carryConnection(onward, routeNow, network.services))
    }
    response.once('close', afterPartition(network.services, routeNow, forward, path.options?.answerMs ?? answerMs))
  }

  #forward(
    decision: Onward,
    request: http.IncomingMessage,
    response: http.ServerResponse,
    socket?: Duplex
  ): http.ClientRequest | undefined {
    const { to, path, added } = decision
    const { answerMs: timeout = answerMs, isTls = false, bodyBytesMax = 0 } = path.options ?? {}
    const way = this.#network.wayTo('TCP', to, this.#table.address)
    if (typeof way === 'string') return void say(response, { status: 502, text: `${faultOf(way, to).message}\n` })
    const headers = { ...decision.headers, ...connectionHeaders(request, socket !== undefined) }
    const sent = { ...connectionOf(way, isTls), method: request.method, path: decision.asked, headers, timeout }
    const onward = requestOf(isTls, sent)
    if (onward instanceof Error) return void say(response, { status: 400, text: `${onward.message}\n` })
    const fail = (status: number, why: string): void => {
      if (response.headersSent) response.destroy()
      else say(response, { status, text: `${why}\n` })
      onward.removeAllListeners('error').on('error', () => undefined)
      onward.destroy()
      request.unpipe().resume()
    }
    const backend = joinHostPort(to.address, to.port)
    onward.on('response', answer => {
      const { statusCode = 0 } = answer
      if (statusCode < 200) return fail(502, `${backend}: ${noFinalStatus(statusCode).message}`)
      response.writeHead(statusCode, answerHeaders(answer, added))
      answer.pipe(response)
      answer.on('error', () => response.destroy())
    })
    onward.on('upgrade', (answer: http.IncomingMessage, upstream: net.Socket, head: Buffer) => {
      if (socket === undefined) {
        upstream.destroy()
        return fail(502, `${backend}: ${noFinalStatus(101).message}`)
      }
      response.detachSocket(socket as net.Socket)
      switchProtocols(socket, [...answer.rawHeaders, ...Object.entries(encoded(added)).flat(2)])
      if (head.length > 0) upstream.unshift(head)
      joinStreams(socket, upstream.setTimeout(0))
    })
    onward.on('timeout', () => fail(504, `${backend}: no answer in time`))
    onward.on('error', ({ message }) => fail(502, `${backend}: ${message}`))
    response.on('close', () => onward.destroy())
    if (socket !== undefined) return onward.end()
    let bodyBytes = 0 // The bytes must be counted, because a chunked body has no Content-Length.
    request.on('data', ({ length }: Buffer) => {
      const wasWithin = bodyBytes <= bodyBytesMax
      bodyBytes += length
      if (bodyBytesMax > 0 && wasWithin && bodyBytes > bodyBytesMax) fail(413, `a request has at most ${bodyBytesMax} bytes`)
    })
    return request.pipe(onward)
  }

  /** Returns the number of earlier calls with this key, for round-robin selection. */
  #turn(key: string): number {
    const turn = this.#turns.get(key) ?? 0
    if (this.#turns.size > connectionsMax) this.#turns.clear()
    this.#turns.set(key, turn + 1)
    return turn
  }

  close(): void {
    for (const [port, { server, at }] of this.#listening) {
      at.close()
      server.closeAllConnections()
      this.#network.addresses.note('TCP', this.#table.address, port, null)
    }
    this.#listening.clear()
    for (const socket of this.#offering) socket.destroy()
  }
}

function say(response: http.ServerResponse, { status, headers = {}, text = '' }: OwnAnswer): void {
  response.writeHead(status, { ...(text !== '' && { 'content-type': 'text/plain' }), ...encoded(headers) })
  response.end(text)
}

/** The affinity cookie holds a hash, so that it does not reveal the endpoint's address. */
const keyOf = ({ address, port }: SocketAddress): string => createHash('md5').update(`${address}:${port}`).digest('hex')

function cookieText(
  { name, path, maxAgeSeconds }: NonNullable<RouteOptions['cookie']>,
  routed: RoutedPath,
  to: SocketAddress,
  isSecure: boolean
): string {
  const at = path ?? (routed.isPattern === true ? '/' : routed.path)
  const age = maxAgeSeconds === undefined ? '' : `; Max-Age=${maxAgeSeconds}`
  return `${name}=${keyOf(to)}${age}; Path=${at}${isSecure ? '; Secure' : ''}; HttpOnly`
}

/** Node throws if a path or header is invalid, and annotations can produce such values. */
function requestOf(isTls: boolean, options: http.RequestOptions): http.ClientRequest | Error {
  try {
    return isTls ? https.request({ ...options, rejectUnauthorized: false }) : http.request(options)
  } catch (error) {
    return error as Error
  }
}

/** Returns the end-to-end headers of a message with their bytes unchanged. */
const passedOf = (message: http.IncomingMessage): http.OutgoingHttpHeaders =>
  endToEnd(fieldsOf(message, bytes => bytes)) as http.OutgoingHttpHeaders

/**
 * A forwarded body must always be delimited, whatever the method and the client's `Connection` header. Otherwise the
 * backend would read it as the next request.
 */
function connectionHeaders({ headers }: http.IncomingMessage, isUpgrade: boolean): http.OutgoingHttpHeaders {
  const { upgrade, 'content-length': length, 'transfer-encoding': coding } = headers
  if (isUpgrade) return { connection: 'upgrade', upgrade }
  return coding !== undefined ? { 'transfer-encoding': coding } : length !== undefined ? { 'content-length': length } : {}
}

function answerHeaders(answer: http.IncomingMessage, added: Onward['added']): http.OutgoingHttpHeaders {
  const cookies = [answer.headers['set-cookie'] ?? [], added['set-cookie'] ?? []].flat()
  return { ...passedOf(answer), ...encoded(added), ...(cookies.length > 0 && { 'set-cookie': cookies }) }
}

function onwardHeaders(request: http.IncomingMessage, { client, isSecure }: Asked, options: RouteOptions): http.OutgoingHttpHeaders {
  const { headers } = request
  const before = headers['x-forwarded-for']
  return {
    ...passedOf(request),
    ...(headers.host !== undefined && { host: headers.host }),
    ...(options.sentHost !== undefined && { host: options.sentHost }),
    ...(options.sentPrefix !== undefined && { 'x-forwarded-prefix': options.sentPrefix }),
    'x-real-ip': client,
    'x-forwarded-for': before === undefined ? client : `${before}, ${client}`,
    'x-forwarded-host': headers.host ?? '',
    'x-forwarded-proto': isSecure ? 'https' : 'http',
    'x-forwarded-port': String(isSecure ? securePort : plainPort)
  }
}
