// Implements the sockets port (lib/io/sockets/protocol.ts) on real sockets. The host runs one port actor per owner.
//
// A handler starts an operation and defers its reply. Socket events come back as messages that the port sends to
// itself.

import * as net from 'node:net'
import {
  type AnyActor,
  ask,
  type Context,
  type DeferredReply,
  type Flow,
  machineOf,
  outside,
  type Ref,
  reject
} from '../../../runtime/actor/index.js'
import { type IpRange, joinHostPort, parseIpRange } from '../../../runtime/std/index.js'
import type { PortLoader, PortServices } from '../../../runtime/threads/index.js'
import {
  assignmentName,
  bind,
  errorToRejection,
  isCut,
  loopback,
  movedListenersPrefix,
  Network,
  natName,
  serveOnHost,
  setFirewall
} from '../../network/index.js'
import {
  type BackendWaiter,
  connectionsMax,
  type Destination,
  decisionTimeoutMs,
  type ExchangeRequest,
  type ExposureStatus,
  type FetchRequest,
  type Firewall,
  type Listener,
  type ListenOptions,
  type MovedListener,
  type ReceivedChunk,
  type SocketAddress,
  type SocketDataHandler,
  type SocketsMetrics,
  type SocketsOwner,
  type SocketsProtocol,
  type Transport
} from '../index.js'
import { OwnerResponder } from './actor-served-connections.js'
import { type CancellableOperation, dial, exchange, fetchOnce, isDoomed, withClusterTimeout } from './client.js'
import { Gateway } from './external-machine-gateway.js'
import { openTcp } from './open-tcp-listener.js'
import { Pipe } from './proxied-tcp-connection.js'
import { openUdp, UdpListener, type UdpSession } from './udp-proxy-listener.js'
import { BackendWatch } from './wait-for-listeners.js'

export const loadSockets: PortLoader = async () => services => (owner, post) =>
  socketsActor(new Sockets(services, owner, post), owner)

/** The messages that the port sends to itself. */
interface SocketsEvents extends BackendWaiter {
  worked(operation: { readonly id: number; readonly outcome: unknown }): void
  arrived(arrival: {
    readonly id: number
    readonly transport: Transport
    readonly listener: SocketAddress
    readonly client: SocketAddress
  }): void
  heard(request: { readonly id: number; readonly piece: ReceivedChunk }): void
}

type Handlers = {
  [K in keyof SocketsProtocol]: (
    ctx: Context<SocketsEvents>,
    state: undefined,
    ...body: Parameters<SocketsProtocol[K]>
  ) => unknown
}

// No message may be dropped. Their number is already bounded by `connectionsMax` and `operationsMax`.
const mailboxMax = 1 << 18
const operationsMax = 8192
const ownerTimeoutMs = 3_600_000 // The owner may be a paused container.

function socketsActor(sockets: Sockets, owner: string): AnyActor {
  const on: Handlers & Record<keyof SocketsEvents, unknown> = {
    listen: (ctx, _, options) => sockets.startOperation(ctx, sockets.listen(options)),
    reserve: (ctx, _, listener) => sockets.startOperation(ctx, sockets.reserve(listener)),
    awaitBackends: (_, __, { awaited }) => sockets.backends.set(awaited),
    backendsListened: (ctx: Context<SocketsEvents>, _: unknown, found: { names: readonly string[] }) =>
      ctx.tell(owner as Ref<BackendWaiter>, 'backendsListened', found),
    closeListener: (_, __, listener) => sockets.closeListener(listener),
    probe: (ctx, _, listener) => sockets.startOperation(ctx, sockets.probe(listener)),
    isListening: (_, __, { transport, address, port }) =>
      sockets.network.addresses.wayTo(transport, address, port) !== undefined,
    locate: (_, __, { transport, ...at }) => sockets.network.locate(transport, at),
    moved: (_, __, { from, to }) => void sockets.network.addresses.note(from.transport, from.address, from.port, to),
    place: (_, __, spec) => void sockets.network.addresses.place(spec),
    fence: (ctx, _, firewall) => sockets.startOperation(ctx, sockets.applyFirewall(firewall)),
    translate: (ctx, _, update) => sockets.startOperation(ctx, sockets.publish(natName, update)),
    assign: (ctx, _, assignment) => sockets.startOperation(ctx, sockets.publish(assignmentName, assignment)),
    expose: (ctx, _, { range }) => sockets.startOperation(ctx, sockets.expose(range)),
    dial: (ctx, _, options) => sockets.startCall(ctx, options, dial(sockets.network, sockets.machine, options)),
    fetch: (ctx, _, request: FetchRequest) =>
      sockets.startCall(ctx, request, fetchOnce(sockets.network, sockets.machine, request)),
    exchange: (ctx, _, request: ExchangeRequest) =>
      sockets.startOperation(ctx, exchange(sockets.network, sockets.machine, request)),
    sever: (_, __, { from, to }) => sockets.sever(from, to),
    metrics: () => sockets.metrics(),
    worked: (ctx: Context<SocketsEvents>, _: unknown, { id, outcome }: { id: number; outcome: unknown }) =>
      sockets.finishOperation(ctx, id, outcome),
    *arrived(
      _: unknown,
      __: unknown,
      { id, ...request }: { id: number } & Parameters<SocketsOwner['connection']>[0]
    ): Flow<void> {
      const { isolated, stopped } = sockets.network.routes
      const reply = yield* ask(owner as Ref<SocketsOwner>, decisionTimeoutMs, 'connection', {
        ...request,
        ...(isolated.length > 0 && { isolated }),
        ...(stopped.length > 0 && { stopped })
      })
      const { endpoints, from, isFewest, isDropped } = reply.ok ? reply.value : { endpoints: [] }
      if (isDropped === true && request.transport === 'TCP') return sockets.drop(id)
      sockets.connectToEndpoints(
        id,
        isFewest === true ? sockets.pickLeastConnected(endpoints) : endpoints,
        from ?? request.client.address
      )
    },
    *heard(_: unknown, __: unknown, { id, piece: chunk }: Parameters<SocketsEvents['heard']>[0]): Flow<void> {
      const reply = yield* ask(owner as Ref<SocketDataHandler>, ownerTimeoutMs, 'heard', chunk)
      sockets.responder.handleReply(id, reply.ok ? reply.value : undefined)
    }
  }
  return {
    name: 'sockets',
    init: () => undefined,
    on: on as AnyActor['on'],
    stopping: () => sockets.close(),
    isHeldByFault: requestId => sockets.isHeldByFault(requestId),
    mailboxMax
  }
}

interface Operation {
  readonly deferredReply: DeferredReply<unknown>
  readonly isDoomed: boolean
  cancel: () => void
}

class Sockets {
  readonly network: Network
  readonly machine: string
  readonly responder: OwnerResponder
  readonly backends: BackendWatch
  readonly #post: (type: keyof SocketsEvents & string, body: unknown) => void
  readonly #operations = new Map<number, Operation>()
  readonly #servers = new Map<string, { readonly requested: Listener; close(): void }>()
  readonly #pipes = new Map<number, Pipe>()
  readonly #sessions = new Map<number, UdpSession>()
  readonly #served = new Set<net.Socket>()
  readonly #owner: string
  readonly #moved = new Map<string, MovedListener>()
  readonly #unsubscribe: () => void
  #gateway: Gateway | undefined
  #accepted = 0
  #refused = 0
  #broken = 0
  #lastId = 0
  #closed = false

  constructor(services: PortServices, owner: string, post: (type: string, body: unknown) => void) {
    this.network = new Network(services)
    this.responder = new OwnerResponder(this.network, request => this.#post('heard', request))
    this.backends = new BackendWatch(this.network.addresses, names => this.#post('backendsListened', { names }))
    this.machine = machineOf(owner)
    this.#owner = owner
    this.#post = post
    this.#unsubscribe = services.onFaults(() => this.#resetCutConnections())
  }

  startOperation(ctx: Context<SocketsEvents>, operation: CancellableOperation<unknown>, isDoomed = false): unknown {
    if (this.#operations.size >= operationsMax) return reject('overloaded', `${operationsMax} requests are under way`)
    const id = ++this.#lastId
    const entry = {
      deferredReply: (ctx as unknown as { defer(): DeferredReply<unknown> }).defer(),
      isDoomed,
      cancel: (): void => undefined
    }
    this.#operations.set(id, entry)
    entry.cancel = operation((error, value) => {
      if (this.#closed) return
      this.#post('worked', { id, outcome: error === undefined ? value : errorToRejection(error) })
    })
    return undefined
  }

  /** Starts an operation that connects to a destination. */
  startCall(
    ctx: Context<SocketsEvents>,
    request: Destination & Pick<FetchRequest, 'from' | 'timeoutMs' | 'isServerPaused'>,
    operation: CancellableOperation<unknown>
  ): unknown {
    const route = this.network.routeTo(request, request.from, this.machine)
    if (!request.isServerPaused && !isDoomed(route, request.timeoutMs)) return this.startOperation(ctx, operation)
    return this.startOperation(ctx, withClusterTimeout(this.network, request, operation), true)
  }

  isHeldByFault(requestId: number): boolean {
    return this.#operations.values().some(({ deferredReply, isDoomed }) => isDoomed && deferredReply.id === requestId)
  }

  finishOperation(ctx: Context<SocketsEvents>, id: number, outcome: unknown): void {
    const operation = this.#operations.get(id)
    this.#operations.delete(id)
    if (operation !== undefined) ctx.reply(operation.deferredReply, outcome)
  }

  listen(options: ListenOptions): CancellableOperation<BoundEndpoint> {
    return fromPromise(async () => {
      if (!isListenable(options)) throw invalidAddressError(options)
      const { address, port, moved, close } =
        options.transport === 'TCP' ? await this.#listenTcp(options) : await this.#listenUdp(options)
      if (this.#closed) close()
      return { address, port, moved }
    })
  }

  reserve(listener: Listener & { readonly promised?: boolean }): CancellableOperation<BoundEndpoint> {
    return fromPromise(async () => {
      if (!isListenable(listener)) throw invalidAddressError(listener)
      const { addresses } = this.network
      const { socket, ...bound } = await bind<{ close(): unknown }>(
        addresses,
        listener,
        listener.transport === 'TCP' ? openTcp : openUdp
      )
      await new Promise<void>(resolve => (socket as net.Server).close(() => resolve()))
      return bound
    })
  }

  applyFirewall(firewall: Firewall): CancellableOperation<void> {
    return fromPromise(() => setFirewall(this.network.services.directory, firewall))
  }

  publish(name: string, value: unknown): CancellableOperation<void> {
    return fromPromise(() => this.network.services.directory.publish(name, value))
  }

  expose(range: string): CancellableOperation<ExposureStatus> {
    return fromPromise(() => {
      this.#gateway ??= new Gateway(this.network, this.responder, parseIpRange(range) as IpRange)
      return this.#gateway.check()
    })
  }

  closeListener(listener: Listener): void {
    const key = listenerKey(listener)
    this.#servers.get(key)?.close()
  }

  probe({ transport, address, port }: Listener): CancellableOperation<boolean> {
    const at = this.network.addresses.standIn(address)
    return fromPromise(async () => {
      try {
        const { socket } = transport === 'TCP' ? await openTcp(at, port) : await openUdp(at, port)
        socket.close()
        return true
      } catch {
        return false
      }
    })
  }

  pickLeastConnected(endpoints: readonly Destination[]): readonly Destination[] {
    const open = [...this.#pipes.values(), ...this.#sessions.values()]
    const load = ({ address, port }: SocketAddress): number =>
      open.filter(({ endpoint }) => endpoint?.address === address && endpoint.port === port).length
    const [least] = endpoints.map(endpoint => ({ endpoint, count: load(endpoint) })).sort((a, b) => a.count - b.count)
    return least === undefined ? [] : [least.endpoint]
  }

  connectToEndpoints(id: number, endpoints: readonly Destination[], from: string): void {
    // No partition separates the host from the API or the dashboard.
    const machine = endpoints[0]?.isOwn === true ? undefined : outside
    this.#pipes.get(id)?.connect(this.network, endpoints, from, machine)
    this.#sessions.get(id)?.connect(this.network, endpoints[0], from, machine)
  }

  drop(id: number): void {
    this.#pipes.get(id)?.drop()
  }

  sever(from: string | null, to: string | null): number {
    const matches = (a: string, b: string): boolean => (from === null || from === a) && (to === null || to === b)
    return this.#break(
      ({ client }, { address }) => matches(client.address, address) || matches(address, client.address)
    )
  }

  metrics(): SocketsMetrics {
    const connections = this.#pipes.size + this.#sessions.size + this.#served.size
    return { connections, accepted: this.#accepted, refused: this.#refused, broken: this.#broken }
  }

  close(): void {
    this.#closed = true
    this.#unsubscribe()
    this.backends.set([])
    this.#gateway?.close()
    for (const { cancel } of this.#operations.values()) cancel()
    for (const server of [...this.#servers.values()]) server.close()
    for (const pipe of [...this.#pipes.values()]) pipe.break()
    for (const session of [...this.#sessions.values()]) session.end()
    for (const socket of this.#served) socket.resetAndDestroy()
  }

  // Listeners ---------------------------------------------------------------------------------------

  async #listenTcp(options: ListenOptions): Promise<OpenListener> {
    const { address, serves } = options
    const { socket: server, ...bound } = await bind(this.network.addresses, options, openTcp)
    const requested = { address, port: options.port === 0 ? bound.port : options.port }
    if (serves === undefined) this.network.addresses.noteProxy(address, requested.port)
    server.on('connection', socket =>
      serves === undefined ? this.#accept(socket, requested) : this.#serve(socket, serves, requested)
    )
    return this.#registerListener({ ...options, ...requested }, bound, () => server.close())
  }

  async #listenUdp(options: ListenOptions): Promise<OpenListener> {
    const { address, serves } = options
    const { socket, ...bound } = await bind(this.network.addresses, options, openUdp)
    const requested = { address, port: options.port === 0 ? bound.port : options.port }
    const ids = new Map<UdpSession, number>()
    const onSessionStarted = (session: UdpSession): boolean => {
      if (this.#sessions.size >= connectionsMax) return false
      const id = ++this.#lastId
      ids.set(session, id)
      this.#sessions.set(id, session)
      this.#accepted++
      this.#post('arrived', { id, transport: 'UDP', listener: requested, client: session.client })
      return true
    }
    const ended = (session: UdpSession): void => {
      if (session.endpoint === undefined) this.#refused++
      this.#sessions.delete(ids.get(session) ?? 0)
      ids.delete(session)
    }
    const listener = new UdpListener(socket, requested, serves, this.responder, onSessionStarted, ended)
    return this.#registerListener({ ...options, ...requested }, bound, () => listener.close())
  }

  async #registerListener(
    requested: ListenOptions,
    bound: BoundEndpoint,
    closeSocket: () => void
  ): Promise<OpenListener> {
    const { addresses } = this.network
    const { transport, address, port } = requested
    const key = listenerKey(requested)
    const closeLocally = (): void => {
      addresses.note(transport, address, port, null)
      if (this.#moved.delete(key)) this.#publishMovedListeners()
      closeSocket()
    }
    if (bound.moved && addresses.isRouted && address !== loopback) {
      this.#moved.set(key, { listener: { transport, address, port }, at: { address: bound.address, port: bound.port } })
      this.#publishMovedListeners()
    }
    const { close, ...exposed } = await serveOnHost(addresses, requested, { ...bound, close: closeLocally })
    const closeOnce = (): void => void (this.#servers.delete(key) && close())
    this.#servers.set(key, { requested, close: closeOnce })
    return { ...exposed, close: closeOnce }
  }

  #publishMovedListeners(): void {
    const { services } = this.network
    services.directory
      .publish(movedListenersPrefix + this.#owner, [...this.#moved.values()])
      .catch((error: Error) => services.log(this.#owner, 'cannot lead pods to moved ports', { detail: error.message }))
  }

  #accept(socket: net.Socket, listener: SocketAddress): void {
    if (this.#pipes.size >= connectionsMax) {
      this.#refused++
      socket.resetAndDestroy()
      return
    }
    const id = ++this.#lastId
    const client = this.network.clientOf(socket)
    const ended = (_: Pipe, refused: boolean): void => {
      this.#pipes.delete(id)
      if (refused) this.#refused++
    }
    this.#pipes.set(id, new Pipe(socket, listener, client, ended))
    this.#accepted++
    this.#post('arrived', { id, transport: 'TCP', listener, client })
  }

  #serve(socket: net.Socket, serves: NonNullable<ListenOptions['serves']>, listener: SocketAddress): void {
    if (this.#served.size >= connectionsMax) return void socket.resetAndDestroy()
    this.#accepted++
    this.#served.add(socket)
    socket.on('error', () => undefined)
    socket.on('close', () => this.#served.delete(socket))
    if (serves === 'echo') socket.pipe(socket)
    else if (serves === 'owner') void this.responder.serveConnection(socket, listener)
    else {
      socket.resume()
      socket.end(serves)
    }
  }

  // Faults ------------------------------------------------------------------------------------------

  #resetCutConnections(): void {
    if (this.network.routes.hasCuts) this.#break(open => isCut(open.route()))
  }

  #break(matches: (open: Pipe | UdpSession, endpoint: SocketAddress) => boolean): number {
    let broken = 0
    for (const open of [...this.#pipes.values(), ...this.#sessions.values()]) {
      if (open.endpoint === undefined || !matches(open, open.endpoint)) continue
      if (open instanceof Pipe) open.break()
      else open.end()
      broken++
    }
    this.#broken += broken
    return broken
  }
}

type BoundEndpoint = SocketAddress & { readonly moved: boolean }

interface OpenListener extends BoundEndpoint {
  close(): void
}

const listenerKey = ({ transport, address, port }: Listener): string => `${transport} ${address}:${port}`

const isListenable = ({ address, port }: SocketAddress): boolean =>
  net.isIP(address) !== 0 && port >= 0 && port <= 65_535

const invalidAddressError = ({ address, port }: SocketAddress): Error =>
  Object.assign(new Error(`cannot listen on ${joinHostPort(address, port)}: not an address and a port`), {
    code: 'invalid'
  })

function fromPromise<T>(start: () => Promise<T>): CancellableOperation<T> {
  return done => {
    start().then(
      value => done(undefined, value),
      (error: Error) => done(error)
    )
    return () => undefined
  }
}
