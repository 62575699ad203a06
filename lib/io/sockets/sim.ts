// Implements the sockets port of each actor on a simulated network.
//
// No connection stays open, so `sever` does nothing. HTTP is served by the network's peers, and by the actors that are
// registered with `serve`.

import {
  type Actor,
  type AnyActor,
  ask,
  type Context,
  type Failure,
  type Flow,
  machineOf,
  type Ref,
  type Rejection,
  reject
} from '../../runtime/actor/index.js'
import type { SimPortFactory } from '../../runtime/sim/index.js'
import { parseIp } from '../../runtime/std/index.js'
import { noFirewall } from './firewall.js'
import { portRemapOffset } from './host-port-mapping.js'
import type {
  BackendWaiter,
  Destination,
  FetchRequest,
  FetchResponse,
  Listener,
  ListenOptions,
  SocketAddress,
  SocketDataHandler,
  SocketsOwner,
  SocketsProtocol,
  Transport
} from './protocol.js'
import { SimulatedConnection, type SimulatedPayload, type SimulatedResponse } from './sim-connection.js'
import { isFailure, listenerKey, SimulatedNetwork } from './sim-network.js'

/** The messages that an actor must handle to serve HTTP at an address. */
export interface SimulatedServer {
  serveFetch(request: FetchRequest): FetchResponse
}

type Owner = Ref<SocketsOwner & SocketDataHandler & BackendWaiter>

/** One incarnation's listeners, by the key of the requested address. */
type OwnListeners = Map<string, Listener>

const loopback = '127.0.0.1'
const ephemeralPorts = { first: 40_000, last: 60_999 }
const noBytes = new Uint8Array(0)

export class SimulatedSockets {
  readonly network = new SimulatedNetwork()
  /** Ports that count as taken by another process, such as `127.0.0.1:80`. Listeners that request them are remapped. */
  readonly taken = new Set<string>()
  #lastPort = ephemeralPorts.first

  /** Registers the actor that serves HTTP at the address. */
  serve({ address, port }: SocketAddress, actor: Ref<SimulatedServer>): void {
    this.network.bind(
      { transport: 'TCP', address, port },
      { isOpen: () => true, accept: connection => askServer(actor, connection) }
    )
  }

  /** The port factory to pass in `WorldOptions.ports`. */
  readonly port: SimPortFactory = (owner, _post, { isAlive }) =>
    this.#actor(owner as Owner, isAlive) as unknown as AnyActor

  #actor(owner: Owner, isAlive: () => boolean): Actor<SocketsProtocol, void, OwnListeners> {
    const { network } = this
    return {
      name: 'sockets',
      init: () => new Map(),
      on: {
        listen: (_ctx, ownListeners, options) => this.#listen(owner, isAlive, ownListeners, options),
        reserve: (_ctx, _ownListeners, { transport, address, port }) => {
          const bound = this.#choosePort({ address, port: port === 0 ? this.#nextPort() : port })
          if (bound.moved) network.moved.set(listenerKey({ transport, address, port }), bound.port)
          return bound
        },
        closeListener: (_ctx, ownListeners, listener) => this.#close(ownListeners, listenerKey(listener)),
        probe: (_ctx, _ownListeners, listener) =>
          !network.isBound(listener) && !this.taken.has(`${listener.address}:${listener.port}`),
        isListening: (_ctx, _ownListeners, listener) => network.isBound({ ...listener, ...network.locate(listener) }),
        locate: (_ctx, _ownListeners, listener) => network.locate(listener),
        moved: (_ctx, _ownListeners, { from, to }) => {
          if (typeof to === 'number') network.moved.set(listenerKey(from), to)
          else network.moved.delete(listenerKey(from))
        },
        // The network's peers know the machine and the pod at every address.
        place: () => undefined,
        assign: () => undefined,
        // A simulated proxy can refuse a connection that it has accepted, so no listener has to wait.
        awaitBackends: (ctx, _ownListeners, { awaited }) => {
          if (awaited.length > 0) ctx.tell(owner, 'backendsListened', { names: awaited.map(({ name }) => name) })
        },
        fence: (_ctx, _ownListeners, firewall) => {
          network.firewall = Object.keys(firewall.pods).length === 0 ? noFirewall : firewall
        },
        translate: () => reject('not supported', 'a simulated network has no real pods'),
        expose: () => reject('not supported', 'a simulated network has no other machines'),
        dial: (ctx, _ownListeners, request) => this.#connect(ctx, 'TCP', request, { kind: 'dial' }) as Flow<undefined>,
        fetch: (ctx, _ownListeners, request) =>
          this.#connect(ctx, 'TCP', request, { kind: 'fetch', request }) as Flow<FetchResponse>,
        exchange: (ctx, _ownListeners, request) =>
          this.#connect(ctx, request.transport, request, { kind: 'bytes', bytes: request.bytes }) as Flow<Uint8Array>,
        sever: () => 0,
        metrics: () => ({ connections: 0, accepted: 0, refused: 0, broken: 0 })
      },
      stopping: (_ctx, ownListeners) => {
        for (const key of [...ownListeners.keys()]) this.#close(ownListeners, key)
      }
    }
  }

  #listen(owner: Owner, isOpen: () => boolean, ownListeners: OwnListeners, options: ListenOptions) {
    const { transport, address, mayMove = true, serves } = options
    if (parseIp(address) === undefined || !(options.port >= 0 && options.port <= 65_535))
      return reject('invalid', `cannot listen on ${address}:${options.port}: not an IP address and a port`)
    const requested = { address, port: options.port === 0 ? this.#nextPort() : options.port }
    const { port, moved } = this.#choosePort(requested)
    const accept = (connection: SimulatedConnection): Flow<SimulatedResponse> =>
      serves === undefined
        ? this.#proxy(owner, requested, connection)
        : serveDirectly(owner, requested, serves, connection)
    const bound = { transport, address, port }
    if ((moved && !mayMove) || !this.network.bind(bound, { isOpen, accept }))
      return reject('EADDRINUSE', `address already in use ${address}:${requested.port}`)
    const key = listenerKey({ transport, ...requested })
    ownListeners.set(key, bound)
    if (moved) this.network.moved.set(key, port)
    return { address, port, moved }
  }

  #nextPort(): number {
    this.#lastPort = this.#lastPort === ephemeralPorts.last ? ephemeralPorts.first : this.#lastPort + 1
    return this.#lastPort
  }

  #choosePort({ address, port }: SocketAddress): SocketAddress & { readonly moved: boolean } {
    if (!this.taken.has(`${address}:${port}`)) return { address, port, moved: false }
    return { address, port: port + portRemapOffset <= 65_535 ? port + portRemapOffset : this.#nextPort(), moved: true }
  }

  #close(ownListeners: OwnListeners, requested: string): void {
    const bound = ownListeners.get(requested)
    if (bound === undefined) return
    ownListeners.delete(requested)
    this.network.unbind(bound)
    this.network.moved.delete(requested)
  }

  #connect(
    ctx: Context<SocketsProtocol>,
    transport: Transport,
    { address, port, from, timeoutMs, tag }: Destination & { readonly from?: string; readonly timeoutMs: number },
    payload: SimulatedPayload
  ): Flow<SimulatedResponse> {
    const client = { address: from ?? loopback, port: this.#nextPort() }
    const caller = { ctx, deadlineMs: ctx.nowMs + timeoutMs, tag }
    return this.network.send(
      new SimulatedConnection({ transport, address, port }, client, from ?? machineOf(ctx.self), payload, caller)
    )
  }

  /** Asks the listener's owner for endpoints, and tries them in turn. */
  *#proxy(owner: Owner, listener: SocketAddress, connection: SimulatedConnection): Flow<SimulatedResponse> {
    const { peers } = this.network
    const request = {
      transport: connection.listener.transport,
      listener,
      client: connection.client,
      ...peers?.unavailableNodes()
    }
    const decision = yield* ask(owner, connection.remainingMs(), 'connection', request)
    if (!decision.ok) return failureOf(connection, decision.error)
    const { endpoints, from, isFewest, isDropped } = decision.value
    if (isDropped === true) return yield* connection.timeOut()
    // No connection stays open, so every endpoint has the fewest.
    const candidates =
      isFewest === true
        ? endpoints.slice(Math.floor(connection.caller.ctx.random() * endpoints.length)).slice(0, 1)
        : endpoints
    // Only a node's address is a hop of its own.
    const origin = peers?.isNode(listener.address) === true ? listener.address : connection.origin
    for (const endpoint of candidates) {
      const response = yield* this.network.send(connection.forwardTo(endpoint, origin, from))
      if (!isFailure(response) || !['ECONNREFUSED', 'EHOSTUNREACH'].includes(response.code)) return response
    }
    if (listener.address !== loopback) return connection.fail('ECONNREFUSED')
    // As on a real host, a proxy at this address has already accepted the connection, so it can only reset it.
    return connection.payload.kind === 'dial' ? undefined : reject('ECONNRESET', 'read ECONNRESET')
  }
}

function* serveDirectly(
  owner: Owner,
  listener: SocketAddress,
  serves: NonNullable<ListenOptions['serves']>,
  connection: SimulatedConnection
): Flow<SimulatedResponse> {
  const { payload, client } = connection
  if (payload.kind === 'dial') return undefined
  if (payload.kind === 'fetch') return reject('ECONNRESET', 'it does not speak HTTP')
  if (serves !== 'owner') return serves === 'echo' ? payload.bytes : serves
  const chunk = {
    connection: 0,
    transport: connection.listener.transport,
    listener,
    client,
    bytes: payload.bytes,
    isOver: true
  }
  const reply = yield* ask(owner, connection.remainingMs(), 'heard', chunk)
  return reply.ok ? reply.value.bytes : reject('ECONNRESET', 'read ECONNRESET')
}

function* askServer(server: Ref<SimulatedServer>, connection: SimulatedConnection): Flow<SimulatedResponse> {
  const { payload, client } = connection
  if (payload.kind !== 'fetch') return payload.kind === 'dial' ? undefined : noBytes
  const reply = yield* ask(server, connection.remainingMs(), 'serveFetch', { ...payload.request, from: client.address })
  return reply.ok ? reply.value : failureOf(connection, reply.error)
}

function failureOf(connection: SimulatedConnection, { code, detail }: Failure): Rejection {
  if (code === 'timeout') return connection.fail('ETIMEDOUT')
  // The listening actor died without replying.
  if (code === 'unreachable' || code === 'down') return connection.fail('ECONNREFUSED')
  return reject(code, detail)
}
