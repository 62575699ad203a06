// Manages the ports on which one container listens, at its pod's address. lib/io/sockets/host-port-mapping.ts decides
// where each port is bound on the host. If a port has to be bound elsewhere, a note on the pod tells the user.
//
// After `close`, no listeners remain and their entries are removed from the address table.

import type { GrpcProtocol } from '../../io/grpc/index.js'
import type { HttpProtocol } from '../../io/http/index.js'
import {
  hostPortMessage,
  type Listener,
  type ReceivedChunk,
  remappedPortMessage,
  type SocketAddress,
  type SocketsProtocol,
  type Transport
} from '../../io/sockets/index.js'
import type { ContainerConfig, MovedPort } from '../../kubernetes/kubelet/index.js'
import { hostPortAddresses, nodeAddressOf } from '../../kubernetes/network/index.js'
import { ask, type Context, type Flow, type Ref } from '../../runtime/actor/index.js'
import { joinHostPort } from '../../runtime/std/index.js'
import type { Certificate, ProgramContext, SocketReply } from '../images/index.js'
import { healthMethod } from './grpc-health.js'

const listenTimeoutMs = 10_000
const bodyBytesMax = 1 << 20
const messageBytesMax = 64 << 10
const methods = { [healthMethod]: { requestStream: false } }
const attemptsMax = 3 // A free port may be taken by another process before it is bound.

type ExposedPort = ContainerConfig['ports'][number]

export class ContainerPorts {
  readonly notes: string[] = []
  readonly moved: MovedPort[] = []
  readonly #ctx: Pick<Context<unknown>, 'tell'>
  readonly #http: Ref<HttpProtocol>
  readonly #grpc: Ref<GrpcProtocol>
  readonly #sockets: Ref<SocketsProtocol>
  readonly #address: string
  readonly #container: string
  readonly #onMoved: () => void // Called when an entry is added to `moved`.
  readonly #servers: { readonly kind: 'http' | 'grpc'; readonly requested: Listener; readonly at: SocketAddress }[] = []
  readonly #listeners: Listener[] = []
  /** The container address for each host port, keyed by transport and port. */
  readonly #hostPortTargets = new Map<string, SocketAddress>()
  readonly #responses = new Map<string, Uint8Array>() // Fixed responses, by transport and port.
  #closed = false

  constructor(
    ctx: Pick<Context<unknown>, 'tell'>,
    ports: {
      readonly http: Ref<HttpProtocol>
      readonly grpc: Ref<GrpcProtocol>
      readonly sockets: Ref<SocketsProtocol>
    },
    address: string,
    container: string,
    onMoved: () => void
  ) {
    this.#ctx = ctx
    this.#http = ports.http
    this.#grpc = ports.grpc
    this.#sockets = ports.sockets
    this.#address = address
    this.#container = container
    this.#onMoved = onMoved
  }

  /** Describes the ports that are bound elsewhere, such as `8080 at 127.9.2.5:58080`. */
  get movedText(): string {
    return this.moved.map(({ port, at }) => `${port} at ${joinHostPort(at.address, at.port)}`).join(', ')
  }

  /** Maps a port that is bound on the host back to the port that the program requested. */
  requestedPortOf(port: number): number | undefined {
    return this.#servers.find(({ at }) => at.port === port)?.requested.port
  }

  /** Starts an HTTP or gRPC server. Returns undefined on success, or an error message. */
  *serve(
    kind: 'http' | 'grpc',
    port: number,
    tls?: Parameters<ProgramContext['listenHttp']>[1]
  ): Flow<string | undefined> {
    const requested = { transport: 'TCP', address: this.#address, port } as const
    let bindError = ''
    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      const reservation = yield* ask(this.#sockets, listenTimeoutMs, 'reserve', requested)
      if (!reservation.ok) return formatBindError(reservation.error)
      const { address, port: at, moved } = reservation.value
      const listening = yield* kind === 'http'
        ? ask(this.#http, listenTimeoutMs, 'listen', {
            address,
            port: at,
            bodyBytesMax,
            ...(tls !== undefined && { tls })
          })
        : ask(this.#grpc, listenTimeoutMs, 'listen', { address, port: at, methods, messageBytesMax })
      if (listening.ok) {
        this.#servers.push({ kind, requested, at: { address, port: at } })
        if (this.#closed) this.close()
        else if (moved) this.recordMove(port, { address, port: at })
        return undefined
      }
      this.#ctx.tell(this.#sockets, 'moved', { from: requested, to: null })
      bindError = formatBindError(listening.error)
      if (listening.error.code !== 'EADDRINUSE') break
    }
    return bindError
  }

  /** Replaces the TLS certificate that a port presents. */
  setCertificate(port: number, { certPem, keyPem }: Certificate): void {
    const server = this.#servers.find(({ kind, requested }) => kind === 'http' && requested.port === port)
    if (server !== undefined) this.#ctx.tell(this.#http, 'identify', { ...server.at, certPem, keyPem })
  }

  /**
   * Listens on a raw TCP or UDP port. Every connection or datagram gets the given bytes as its response. With
   * `'owner'`, the container's program responds instead.
   */
  *listenRaw(transport: Transport, port: number, response: Uint8Array | 'owner'): Flow<void> {
    const requested = { transport, address: this.#address, port }
    // Fixed responses also go through the container's actor, so that a paused container does not respond.
    if (response !== 'owner') this.#responses.set(`${transport} ${port}`, response)
    const listening = yield* ask(this.#sockets, listenTimeoutMs, 'listen', { ...requested, serves: 'owner' })
    if (!listening.ok) {
      this.notes.push(`Container ${this.#container} does not listen on ${transport} ${port}: ${listening.error.detail}`)
      return
    }
    this.#listeners.push(requested)
    if (this.#closed) this.close()
    else if (listening.value.moved) this.recordMove(port, listening.value, transport)
  }

  fixedResponse({ transport, listener }: ReceivedChunk): SocketReply | undefined {
    const bytes = this.#responses.get(`${transport} ${listener.port}`)
    return bytes && { bytes, hangsUp: true }
  }

  /**
   * Binds a `hostPort`. Without a `hostIP`, it is bound at the node's address, and also at 127.0.0.1 unless another
   * node has bound it there.
   */
  *exposeHostPort({ containerPort, hostPort = 0, hostIP = '', protocol }: ExposedPort): Flow<void> {
    const node = nodeAddressOf(this.#address)
    if (hostPort === 0 || protocol === 'SCTP' || node === this.#address) return
    const transport = protocol === 'UDP' ? 'UDP' : 'TCP'
    for (const address of hostPortAddresses(node, hostIP)) {
      const requested = { transport, address, port: hostPort } as const
      const listening = yield* ask(this.#sockets, listenTimeoutMs, 'listen', { ...requested, promised: true })
      if (!listening.ok) continue
      this.#listeners.push(requested)
      this.#hostPortTargets.set(`${transport} ${hostPort}`, { address: this.#address, port: containerPort })
      if (this.#closed) return this.close()
      if (listening.value.moved && address !== node) this.notes.push(hostPortMessage(requested, listening.value))
    }
  }

  /** Returns the address to which a connection to a host port is forwarded. */
  hostPortBackends(transport: Transport, { port }: SocketAddress): readonly SocketAddress[] {
    const to = this.#hostPortTargets.get(`${transport} ${port}`)
    return to === undefined ? [] : [to]
  }

  recordMove(port: number, at: SocketAddress, transport: Transport = 'TCP'): void {
    const name = transport === 'TCP' ? `Port ${port}` : `${transport} port ${port}`
    this.moved.push({ transport, port, at: { address: at.address, port: at.port } })
    this.notes.push(remappedPortMessage(`${name} of container ${this.#container}`, port, false, at))
    this.#onMoved()
  }

  close(): void {
    this.#closed = true
    for (const { kind, requested, at } of this.#servers.splice(0)) {
      if (kind === 'http') this.#ctx.tell(this.#http, 'closeListener', at)
      else this.#ctx.tell(this.#grpc, 'closeListener', at)
      this.#ctx.tell(this.#sockets, 'moved', { from: requested, to: null })
    }
    for (const listener of this.#listeners.splice(0)) this.#ctx.tell(this.#sockets, 'closeListener', listener)
  }
}

// Formats the error as servers print it, such as `98: Address already in use`.
const formatBindError = ({ code, detail }: { readonly code: string; readonly detail: string }): string =>
  code === 'EADDRINUSE' ? '98: Address already in use' : `${code}: ${detail}`
