// Implements the sockets port (lib/io/sockets/protocol.ts) on real sockets. The host runs one port actor per owner.
//
// A handler starts an operation and defers its reply. Socket events come back as messages that the port sends to
// itself.

import * as net from 'node:net'
import {
  type AnyActor,
  ask,
  type Context,
  type Flow,
  type Later,
  machineOf,
  outside,
  type Ref,
  refuse
} from '../../../runtime/actor/index.js'
import { type IpRange, joinHostPort, parseIpRange } from '../../../runtime/std/index.js'
import type { PortLoader, PortServices } from '../../../runtime/threads/index.js'
import {
  assignmentName,
  bind,
  isCut,
  loopback,
  movedName,
  Network,
  natName,
  refusalOf,
  serveOnHost,
  setFirewall
} from '../../network/index.js'
import {
  type BackendWaiter,
  connectionsMax,
  type Destination,
  decisionTimeoutMs,
  type ExchangeRequest,
  type Exposure,
  type FetchRequest,
  type Firewall,
  type HeardPiece,
  type Listener,
  type ListenOptions,
  type MovedListener,
  type SocketAddress,
  type SocketsHearer,
  type SocketsMetrics,
  type SocketsOwner,
  type SocketsProtocol,
  type Transport
} from '../index.js'
import { BackendWatch } from './backends.js'
import { dial, exchange, fetchOnce, type Work } from './client.js'
import { Gateway } from './gateway.js'
import { Hearing } from './hearing.js'
import { Pipe } from './pipe.js'
import { openTcp } from './tcp.js'
import { openUdp, UdpListener, type UdpSession } from './udp.js'

export const loadSockets: PortLoader = async () => services => (owner, post) => socketsActor(new Sockets(services, owner, post), owner)

/** The messages that the port sends to itself. */
interface Notices extends BackendWaiter {
  worked(work: { readonly id: number; readonly outcome: unknown }): void
  arrived(arrival: {
    readonly id: number
    readonly transport: Transport
    readonly listener: SocketAddress
    readonly client: SocketAddress
  }): void
  heard(question: { readonly id: number; readonly piece: HeardPiece }): void
}

type Handlers = {
  [K in keyof SocketsProtocol]: (ctx: Context<Notices>, state: undefined, ...body: Parameters<SocketsProtocol[K]>) => unknown
}

// No message may be dropped. Their number is already bounded by `connectionsMax` and `worksMax`.
const mailboxMax = 1 << 18
const worksMax = 8192
const answerTimeoutMs = 3_600_000 // The owner may be a paused container.

function socketsActor(sockets: Sockets, owner: string): AnyActor {
  const on: Handlers & Record<keyof Notices, unknown> = {
    listen: (ctx, _, options) => sockets.begin(ctx, sockets.listen(options)),
    reserve: (ctx, _, listener) => sockets.begin(ctx, sockets.reserve(listener)),
    awaitBackends: (_, __, { awaited }) => sockets.backends.set(awaited),
    backendsListened: (ctx: Context<Notices>, _: unknown, found: { names: readonly string[] }) =>
      ctx.tell(owner as Ref<BackendWaiter>, 'backendsListened', found),
    closeListener: (_, __, listener) => sockets.closeListener(listener),
    probe: (ctx, _, listener) => sockets.begin(ctx, sockets.probe(listener)),
    locate: (_, __, { transport, ...at }) => sockets.network.locate(transport, at),
    moved: (_, __, { from, to }) => void sockets.network.addresses.note(from.transport, from.address, from.port, to),
    place: (_, __, place) => void sockets.network.addresses.place(place),
    fence: (ctx, _, firewall) => sockets.begin(ctx, sockets.fence(firewall)),
    translate: (ctx, _, update) => sockets.begin(ctx, sockets.publish(natName, update)),
    assign: (ctx, _, assignment) => sockets.begin(ctx, sockets.publish(assignmentName, assignment)),
    expose: (ctx, _, { range }) => sockets.begin(ctx, sockets.expose(range)),
    dial: (ctx, _, options) => sockets.begin(ctx, dial(sockets.network, sockets.machine, options)),
    fetch: (ctx, _, request: FetchRequest) => sockets.begin(ctx, fetchOnce(sockets.network, sockets.machine, request)),
    exchange: (ctx, _, request: ExchangeRequest) => sockets.begin(ctx, exchange(sockets.network, sockets.machine, request)),
    sever: (_, __, { from, to }) => sockets.sever(from, to),
    metrics: () => sockets.metrics(),
    worked: (ctx: Context<Notices>, _: unknown, { id, outcome }: { id: number; outcome: unknown }) => sockets.worked(ctx, id, outcome),
    *arrived(_: unknown, __: unknown, { id, ...request }: { id: number } & Parameters<SocketsOwner['connection']>[0]): Flow<void> {
      const { isolated } = sockets.network.routes
      const answer = yield* ask(owner as Ref<SocketsOwner>, decisionTimeoutMs, 'connection', {
        ...request,
        ...(isolated.length > 0 && { isolated })
      })
      const { endpoints, from, isFewest } = answer.ok ? answer.value : { endpoints: [] }
      sockets.decided(id, isFewest === true ? sockets.withFewest(endpoints) : endpoints, from ?? request.client.address)
    },
    *heard(_: unknown, __: unknown, { id, piece }: Parameters<Notices['heard']>[0]): Flow<void> {
      const answer = yield* ask(owner as Ref<SocketsHearer>, answerTimeoutMs, 'heard', piece)
      sockets.hearing.answered(id, answer.ok ? answer.value : undefined)
    }
  }
  return {
    name: 'sockets',
    init: () => undefined,
    on: on as AnyActor['on'],
    stopping: () => sockets.close(),
    mailboxMax
  }
}

class Sockets {
  readonly network: Network
  readonly machine: string
  readonly hearing: Hearing
  readonly backends: BackendWatch
  readonly #post: (type: keyof Notices & string, body: unknown) => void
  readonly #works = new Map<number, { readonly later: Later<unknown>; cancel: () => void }>()
  readonly #servers = new Map<string, { readonly asked: Listener; close(): void }>()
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
  #idLast = 0
  #closed = false

  constructor(services: PortServices, owner: string, post: (type: string, body: unknown) => void) {
    this.network = new Network(services)
    this.hearing = new Hearing(this.network, question => this.#post('heard', question))
    this.backends = new BackendWatch(this.network.addresses, names => this.#post('backendsListened', { names }))
    this.machine = machineOf(owner)
    this.#owner = owner
    this.#post = post
    this.#unsubscribe = services.onFaults(() => this.#breakCut())
  }

  begin(ctx: Context<Notices>, work: Work<unknown>): unknown {
    if (this.#works.size >= worksMax) return refuse('overloaded', `${worksMax} requests are under way`)
    const id = ++this.#idLast
    const entry = { later: (ctx as unknown as { defer(): Later<unknown> }).defer(), cancel: (): void => undefined }
    this.#works.set(id, entry)
    entry.cancel = work((error, value) => {
      if (this.#closed) return
      this.#post('worked', { id, outcome: error === undefined ? value : refusalOf(error) })
    })
    return undefined
  }

  worked(ctx: Context<Notices>, id: number, outcome: unknown): void {
    const work = this.#works.get(id)
    this.#works.delete(id)
    if (work !== undefined) ctx.answer(work.later, outcome)
  }

  listen(options: ListenOptions): Work<Place> {
    return fromPromise(async () => {
      if (!isListenable(options)) throw invalid(options)
      const { address, port, moved, close } = options.transport === 'TCP' ? await this.#listenTcp(options) : await this.#listenUdp(options)
      if (this.#closed) close()
      return { address, port, moved }
    })
  }

  reserve(listener: Listener & { readonly promised?: boolean }): Work<Place> {
    return fromPromise(async () => {
      if (!isListenable(listener)) throw invalid(listener)
      const { addresses } = this.network
      const { socket, ...place } = await bind<{ close(): unknown }>(addresses, listener, listener.transport === 'TCP' ? openTcp : openUdp)
      await new Promise<void>(resolve => (socket as net.Server).close(() => resolve()))
      return place
    })
  }

  fence(firewall: Firewall): Work<void> {
    return fromPromise(() => setFirewall(this.network.services.directory, firewall))
  }

  publish(name: string, value: unknown): Work<void> {
    return fromPromise(() => this.network.services.directory.publish(name, value))
  }

  expose(range: string): Work<Exposure> {
    return fromPromise(() => {
      this.#gateway ??= new Gateway(this.network, this.hearing, parseIpRange(range) as IpRange)
      return this.#gateway.check()
    })
  }

  closeListener(listener: Listener): void {
    const key = listenerKey(listener)
    this.#servers.get(key)?.close()
  }

  probe({ transport, address, port }: Listener): Work<boolean> {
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

  withFewest(endpoints: readonly Destination[]): readonly Destination[] {
    const open = [...this.#pipes.values(), ...this.#sessions.values()]
    const load = ({ address, port }: SocketAddress): number =>
      open.filter(({ endpoint }) => endpoint?.address === address && endpoint.port === port).length
    const [least] = endpoints.map(endpoint => ({ endpoint, count: load(endpoint) })).sort((a, b) => a.count - b.count)
    return least === undefined ? [] : [least.endpoint]
  }

  decided(id: number, endpoints: readonly Destination[], from: string): void {
    const machine = endpoints[0]?.isOwn === true ? undefined : outside // No partition separates the host from the API or the dashboard.
    this.#pipes.get(id)?.connect(this.network, endpoints, from, machine)
    this.#sessions.get(id)?.connect(this.network, endpoints[0], from, machine)
  }

  sever(from: string | null, to: string | null): number {
    const matches = (a: string, b: string): boolean => (from === null || from === a) && (to === null || to === b)
    return this.#break(({ client }, { address }) => matches(client.address, address) || matches(address, client.address))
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
    for (const { cancel } of this.#works.values()) cancel()
    for (const server of [...this.#servers.values()]) server.close()
    for (const pipe of [...this.#pipes.values()]) pipe.break()
    for (const session of [...this.#sessions.values()]) session.end()
    for (const socket of this.#served) socket.resetAndDestroy()
  }

  // Listeners ---------------------------------------------------------------------------------------

  async #listenTcp(options: ListenOptions): Promise<Opened> {
    const { address, serves } = options
    const { socket: server, ...bound } = await bind(this.network.addresses, options, openTcp)
    const asked = { address, port: options.port === 0 ? bound.port : options.port }
    if (serves === undefined) this.network.addresses.noteProxy(address, asked.port)
    server.on('connection', socket => (serves === undefined ? this.#accept(socket, asked) : this.#serve(socket, serves, asked)))
    return this.#opened({ ...options, ...asked }, bound, () => server.close())
  }

  async #listenUdp(options: ListenOptions): Promise<Opened> {
    const { address, serves } = options
    const { socket, ...bound } = await bind(this.network.addresses, options, openUdp)
    const asked = { address, port: options.port === 0 ? bound.port : options.port }
    const ids = new Map<UdpSession, number>()
    const begun = (session: UdpSession): boolean => {
      if (this.#sessions.size >= connectionsMax) return false
      const id = ++this.#idLast
      ids.set(session, id)
      this.#sessions.set(id, session)
      this.#accepted++
      const client = this.network.clientOf({ remoteAddress: session.client.address, remotePort: session.client.port })
      this.#post('arrived', { id, transport: 'UDP', listener: asked, client })
      return true
    }
    const ended = (session: UdpSession): void => {
      if (session.endpoint === undefined) this.#refused++
      this.#sessions.delete(ids.get(session) ?? 0)
      ids.delete(session)
    }
    const listener = new UdpListener(socket, asked, serves, this.hearing, begun, ended)
    return this.#opened({ ...options, ...asked }, bound, () => listener.close())
  }

  async #opened(asked: ListenOptions, bound: Place, closeSocket: () => void): Promise<Opened> {
    const { addresses } = this.network
    const { transport, address, port } = asked
    const key = listenerKey(asked)
    const closeHere = (): void => {
      addresses.note(transport, address, port, null)
      if (this.#moved.delete(key)) this.#tellMoved()
      closeSocket()
    }
    if (bound.moved && addresses.isRouted && address !== loopback) {
      this.#moved.set(key, { listener: { transport, address, port }, at: { address: bound.address, port: bound.port } })
      this.#tellMoved()
    }
    const { close, ...place } = await serveOnHost(addresses, asked, { ...bound, close: closeHere })
    const closeOnce = (): void => void (this.#servers.delete(key) && close())
    this.#servers.set(key, { asked, close: closeOnce })
    return { ...place, close: closeOnce }
  }

  #tellMoved(): void {
    const { services } = this.network
    services.directory
      .publish(movedName + this.#owner, [...this.#moved.values()])
      .catch((error: Error) => services.log(this.#owner, 'cannot lead pods to moved ports', { detail: error.message }))
  }

  #accept(socket: net.Socket, listener: SocketAddress): void {
    if (this.#pipes.size >= connectionsMax) {
      this.#refused++
      socket.resetAndDestroy()
      return
    }
    const id = ++this.#idLast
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
    else if (serves === 'owner') void this.hearing.connection(socket, listener)
    else {
      socket.resume()
      socket.end(serves)
    }
  }

  // Faults ------------------------------------------------------------------------------------------

  #breakCut(): void {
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

type Place = SocketAddress & { readonly moved: boolean }

interface Opened extends Place {
  close(): void
}

const listenerKey = ({ transport, address, port }: Listener): string => `${transport} ${address}:${port}`

const isListenable = ({ address, port }: SocketAddress): boolean => net.isIP(address) !== 0 && port >= 0 && port <= 65_535

const invalid = ({ address, port }: SocketAddress): Error =>
  Object.assign(new Error(`cannot listen on ${joinHostPort(address, port)}: not an address and a port`), { code: 'invalid' })

function fromPromise<T>(start: () => Promise<T>): Work<T> {
  return done => {
    start().then(
      value => done(undefined, value),
      (error: Error) => done(error)
    )
    return () => undefined
  }
}
