// Implements the loopback network of a simulated world, and the sockets port of each actor on it.
//
// A connection is a single request and response, sent as messages between ports, so the world's delays, losses and
// partitions apply to it. No connection stays open, so `sever` does nothing. Refused UDP datagrams are lost. HTTP is
// served by actors that are registered with `serve`.

import { type Actor, type AnyActor, ask, type Flow, type Outcome, type Ref, type Refusal, refuse } from '../../runtime/actor/index.js'
import { movedBy } from './host-port.js'
import {
  decisionTimeoutMs,
  type FetchRequest,
  type FetchResponse,
  type Listener,
  type ListenOptions,
  type SocketAddress,
  type SocketsHearer,
  type SocketsOwner,
  type SocketsProtocol
} from './protocol.js'

/** The messages that an actor must handle to serve HTTP at an address. */
export interface SimulatedServer {
  serveFetch(request: FetchRequest): FetchResponse
}

interface Entry {
  readonly port: Ref<ReachProtocol> // The listening actor's port.
  readonly asked: SocketAddress
  readonly serves: ListenOptions['serves']
}

type Payload =
  | { readonly kind: 'dial' }
  | { readonly kind: 'bytes'; readonly bytes: Uint8Array }
  | { readonly kind: 'fetch'; readonly request: FetchRequest }

interface Reach {
  readonly listener: Listener // The listener's real address and port, after any remapping.
  readonly client: SocketAddress
  readonly payload: Payload
  readonly timeoutMs: number
}

interface ReachProtocol {
  /** Handles an incoming connection and returns the response. */
  reach(connection: Reach): FetchResponse | Uint8Array | undefined
}

type Answered = FetchResponse | Uint8Array | undefined | Refusal

const ephemeralFirst = 40_000
const nameOf = ({ transport, address, port }: Listener): string => `${transport} ${address}:${port}`

export class SimulatedSockets {
  /** Ports that count as taken by another process, such as `127.0.0.1:80`. Listeners that request them are remapped. */
  readonly taken = new Set<string>()
  readonly #listeners = new Map<string, Entry>()
  readonly #servers = new Map<string, Ref<SimulatedServer>>()
  readonly #moved = new Map<string, number>()
  #portLast = ephemeralFirst

  /** Registers the actor that serves HTTP at the address. */
  serve({ address, port }: SocketAddress, actor: Ref<SimulatedServer>): void {
    this.#servers.set(`TCP ${address}:${port}`, actor)
  }

  /** The port factory to pass in `WorldOptions.ports`. */
  readonly port = (owner: string): AnyActor => this.#actor(owner as Ref<SocketsOwner>) as unknown as AnyActor

  #actor(owner: Ref<SocketsOwner>): Actor<SocketsProtocol & ReachProtocol, void, Map<string, string>> {
    return {
      name: 'sockets',
      init: () => new Map(), // Maps the requested key of each of this incarnation's listeners to its real key.
      on: {
        listen: (ctx, mine, options) => {
          if (!/^\d+\.\d+\.\d+\.\d+$/.test(options.address) || !(options.port >= 0 && options.port <= 65_535)) {
            return refuse('invalid', `cannot listen on ${options.address}:${options.port}: not an IPv4 address and a port`)
          }
          const { transport, address, mayMove = true } = options
          const asked = { address, port: options.port === 0 ? ++this.#portLast : options.port }
          const { port, moved } = this.#placeFor(asked)
          const name = nameOf({ transport, address, port })
          if (this.#listeners.has(name) || (moved && !mayMove))
            return refuse('EADDRINUSE', `address already in use ${address}:${asked.port}`)
          this.#listeners.set(name, { port: ctx.self as string as Ref<ReachProtocol>, asked, serves: options.serves })
          mine.set(nameOf({ transport, ...asked }), name)
          if (moved) this.#moved.set(nameOf({ transport, ...asked }), port)
          return { address, port, moved }
        },
        reserve: (_ctx, _mine, { transport, address, port }) => {
          const place = this.#placeFor({ address, port: port === 0 ? ++this.#portLast : port })
          if (place.moved) this.#moved.set(nameOf({ transport, address, port }), place.port)
          return place
        },
        closeListener: (_ctx, mine, listener) => this.#close(mine, nameOf(listener)),
        probe: (_ctx, _mine, listener) => !this.#listeners.has(nameOf(listener)) && !this.taken.has(`${listener.address}:${listener.port}`),
        locate: (_ctx, _mine, listener) => this.#locate(listener),
        moved: (_ctx, _mine, { from, to }) => {
          if (typeof to !== 'number') this.#moved.delete(nameOf(from))
          else this.#moved.set(nameOf(from), to)
        },
        place: () => undefined, // The simulator already knows the machine of every actor.
        assign: () => undefined, // Simulated pods have no traffic.
        awaitBackends: () => refuse('not supported', 'a simulated network has no host to refuse'),
        translate: () => refuse('not supported', 'a simulated network has no kernel'),
        fence: () => refuse('not supported', 'nobody is kept out of a simulated network'),
        expose: () => refuse('not supported', 'a simulated network has no other machines'),
        dial: (_ctx, _mine, { address, port, from = '127.0.0.1', timeoutMs }) =>
          this.#go({ transport: 'TCP', address, port }, { kind: 'dial' }, from, timeoutMs) as Flow<undefined | Refusal>,
        fetch: (_ctx, _mine, request) =>
          this.#go(
            { ...request, transport: 'TCP' },
            { kind: 'fetch', request },
            request.from ?? '127.0.0.1',
            request.timeoutMs
          ) as Flow<FetchResponse>,
        exchange: (_ctx, _mine, { bytes, timeoutMs, from = '127.0.0.1', ...to }) =>
          this.#go(to, { kind: 'bytes', bytes }, from, timeoutMs) as Flow<Uint8Array>,
        sever: () => 0,
        metrics: () => ({ connections: 0, accepted: 0, refused: 0, broken: 0 }),
        reach: (_ctx, _mine, connection) => this.#reached(owner, connection)
      },
      stopping: (_ctx, mine) => {
        for (const name of [...mine.keys()]) this.#close(mine, name)
      }
    }
  }

  #placeFor({ address, port }: SocketAddress): SocketAddress & { readonly moved: boolean } {
    if (!this.taken.has(`${address}:${port}`)) return { address, port, moved: false }
    return { address, port: port + movedBy <= 65_535 ? port + movedBy : ++this.#portLast, moved: true }
  }

  #close(mine: Map<string, string>, asked: string): void {
    const name = mine.get(asked)
    if (name === undefined) return
    mine.delete(asked)
    this.#listeners.delete(name)
    this.#moved.delete(asked)
  }

  #locate(listener: Listener): SocketAddress {
    return { address: listener.address, port: this.#moved.get(nameOf(listener)) ?? listener.port }
  }

  /** Sends one request to the listener or server at the address. */
  *#go(to: Listener, payload: Payload, from: string, timeoutMs: number): Flow<Answered> {
    const at = { transport: to.transport, ...this.#locate(to) }
    const server = this.#servers.get(nameOf(at))
    const entry = this.#listeners.get(nameOf(at))
    if (entry !== undefined) {
      const connection = { listener: at, client: { address: from, port: ++this.#portLast }, payload, timeoutMs }
      return settled(to, yield* ask(entry.port, timeoutMs, 'reach', connection))
    }
    if (server === undefined) return refuse('ECONNREFUSED', `connect ECONNREFUSED ${to.address}:${to.port}`)
    if (payload.kind === 'dial') return undefined
    if (payload.kind === 'bytes') return new Uint8Array()
    return settled(to, yield* ask(server, timeoutMs, 'serveFetch', { ...payload.request, from }))
  }

  *#reached(owner: Ref<SocketsOwner>, { listener, client, payload, timeoutMs }: Reach): Flow<Answered> {
    const entry = this.#listeners.get(nameOf(listener))
    if (entry === undefined) return refuse('ECONNREFUSED', `connect ECONNREFUSED ${listener.address}:${listener.port}`)
    if (entry.serves === 'owner' && payload.kind === 'bytes') {
      const piece = { connection: 0, transport: listener.transport, listener: entry.asked, client, bytes: payload.bytes, isOver: true }
      const answer = yield* ask(owner as unknown as Ref<SocketsHearer>, timeoutMs, 'heard', piece)
      return answer.ok ? answer.value.bytes : refuse('ECONNRESET', 'read ECONNRESET')
    }
    if (entry.serves !== undefined) return answered(entry.serves === 'owner' ? noBytes : entry.serves, payload)
    const request = { transport: listener.transport, listener: entry.asked, client }
    const decision = yield* ask(owner, decisionTimeoutMs, 'connection', request)
    const { endpoints, from = client.address } = decision.ok ? decision.value : { endpoints: [] }
    for (const endpoint of endpoints) {
      const answer = yield* this.#go({ ...endpoint, transport: listener.transport }, payload, from, timeoutMs)
      if (!isRefusal(answer) || answer.code !== 'ECONNREFUSED') return answer
    }
    // No endpoint is listening, but the proxy has already accepted the connection. Like a real proxy, it resets the connection.
    return payload.kind === 'dial' ? undefined : refuse('ECONNRESET', 'read ECONNRESET')
  }
}

const noBytes = new Uint8Array(0)

function answered(serves: 'echo' | Uint8Array, payload: Payload): Answered {
  if (payload.kind === 'dial') return undefined
  if (payload.kind === 'fetch') return refuse('ECONNRESET', 'it does not speak HTTP')
  return serves === 'echo' ? payload.bytes : serves
}

const isRefusal = (answer: Answered): answer is Refusal => typeof answer === 'object' && 'code' in answer && 'detail' in answer

function settled(to: SocketAddress, outcome: Outcome<FetchResponse | Uint8Array | undefined>): Answered {
  if (outcome.ok) return outcome.value
  const { code, detail } = outcome.error
  if (code === 'timeout') return refuse('ETIMEDOUT', `connect ETIMEDOUT ${to.address}:${to.port}`)
  // The listening actor died without replying.
  if (code === 'unreachable' || code === 'down') return refuse('ECONNREFUSED', `connect ECONNREFUSED ${to.address}:${to.port}`)
  return refuse(code, detail)
}
