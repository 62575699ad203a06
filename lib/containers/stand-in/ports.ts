// ContainerPorts: what one container listens on, on the address of its pod. lib/io/sockets/host-port.ts says where that stands on the
// host; where it is not the port itself, a note says so to whoever looks at the pod.
//
// Guarantee: after `close` nobody listens, and the table of addresses names nobody.

import type { GrpcProtocol } from '../../io/grpc/index.js'
import type { HttpProtocol } from '../../io/http/index.js'
import {
  type HeardPiece,
  hostPortText,
  type Listener,
  movedText,
  type SocketAddress,
  type SocketsProtocol,
  type Transport
} from '../../io/sockets/index.js'
import type { ContainerConfig, MovedPort } from '../../kubernetes/kubelet/index.js'
import { hostPortAddresses, nodeAddressOf } from '../../kubernetes/network/index.js'
import { ask, type Context, type Flow, type Ref } from '../../runtime/actor/index.js'
import { joinHostPort } from '../../runtime/std/index.js'
import type { Certificate, Heard, Process } from '../images/index.js'
import { healthMethod } from './health-check.js'

const listenTimeoutMs = 10_000
const bodyBytesMax = 1 << 20
const messageBytesMax = 64 << 10
const methods = { [healthMethod]: { requestStream: false } }
const triesMax = 3 // A place that was found may be taken before it is used.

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
  readonly #changed: () => void // `moved` is longer.
  readonly #servers: { readonly kind: 'http' | 'grpc'; readonly asked: Listener; readonly at: SocketAddress }[] = []
  readonly #listeners: Listener[] = []
  readonly #behind = new Map<string, SocketAddress>() // By transport and host port.
  readonly #responses = new Map<string, Uint8Array>() // Fixed responses, by transport and port.
  #closed = false

  constructor(
    ctx: Pick<Context<unknown>, 'tell'>,
    ports: { readonly http: Ref<HttpProtocol>; readonly grpc: Ref<GrpcProtocol>; readonly sockets: Ref<SocketsProtocol> },
    address: string,
    container: string,
    changed: () => void
  ) {
    this.#ctx = ctx
    this.#http = ports.http
    this.#grpc = ports.grpc
    this.#sockets = ports.sockets
    this.#address = address
    this.#container = container
    this.#changed = changed
  }

  /** `8080 at 127.9.2.5:58080, …` */
  get movedText(): string {
    return this.moved.map(({ port, at }) => `${port} at ${joinHostPort(at.address, at.port)}`).join(', ')
  }

  /** The port that was asked for, by where it is served. */
  askedFor(port: number): number | undefined {
    return this.#servers.find(({ at }) => at.port === port)?.asked.port
  }

  /** Why it cannot be served; undefined: it is. */
  *serve(kind: 'http' | 'grpc', port: number, tls?: Parameters<Process['listenHttp']>[1]): Flow<string | undefined> {
    const asked = { transport: 'TCP', address: this.#address, port } as const
    let fault = ''
    for (let tries = 0; tries < triesMax; tries++) {
      const place = yield* ask(this.#sockets, listenTimeoutMs, 'reserve', asked)
      if (!place.ok) return faultOf(place.error)
      const { address, port: at, moved } = place.value
      const listening = yield* kind === 'http'
        ? ask(this.#http, listenTimeoutMs, 'listen', { address, port: at, bodyBytesMax, ...(tls !== undefined && { tls }) })
        : ask(this.#grpc, listenTimeoutMs, 'listen', { address, port: at, methods, messageBytesMax })
      if (listening.ok) {
        this.#servers.push({ kind, asked, at: { address, port: at } })
        if (this.#closed) this.close()
        else if (moved) this.movedTo(port, { address, port: at })
        return undefined
      }
      this.#ctx.tell(this.#sockets, 'moved', { from: asked, to: null })
      fault = faultOf(listening.error)
      if (listening.error.code !== 'EADDRINUSE') break
    }
    return fault
  }

  /** From now on that port shows this certificate. */
  identify(port: number, { certPem, keyPem }: Certificate): void {
    const server = this.#servers.find(({ kind, asked }) => kind === 'http' && asked.port === port)
    if (server !== undefined) this.#ctx.tell(this.#http, 'identify', { ...server.at, certPem, keyPem })
  }

  /** Answers every connection, or datagram, with these bytes, or as the container says. */
  *say(transport: Transport, port: number, serves: Uint8Array | 'owner'): Flow<void> {
    const asked = { transport, address: this.#address, port }
    // Fixed responses pass through the container too, so that a paused one sends none.
    if (serves !== 'owner') this.#responses.set(`${transport} ${port}`, serves)
    const listening = yield* ask(this.#sockets, listenTimeoutMs, 'listen', { ...asked, serves: 'owner' })
    if (!listening.ok) {
      this.notes.push(`Container ${this.#container} does not listen on ${transport} ${port}: ${listening.error.detail}`)
      return
    }
    this.#listeners.push(asked)
    if (this.#closed) this.close()
    else if (listening.value.moved) this.movedTo(port, listening.value, transport)
  }

  fixedResponse({ transport, listener }: HeardPiece): Heard | undefined {
    const bytes = this.#responses.get(`${transport} ${listener.port}`)
    return bytes && { bytes, hangsUp: true }
  }

  /** `hostPort` of a container: at its node's address, and at 127.0.0.1 if no other node has it there. */
  *expose({ containerPort, hostPort = 0, hostIP = '', protocol }: ExposedPort): Flow<void> {
    const node = nodeAddressOf(this.#address)
    if (hostPort === 0 || protocol === 'SCTP' || node === this.#address) return
    const transport = protocol === 'UDP' ? 'UDP' : 'TCP'
    for (const address of hostPortAddresses(node, hostIP)) {
      const asked = { transport, address, port: hostPort } as const
      const listening = yield* ask(this.#sockets, listenTimeoutMs, 'listen', { ...asked, promised: true })
      if (!listening.ok) continue
      this.#listeners.push(asked)
      this.#behind.set(`${transport} ${hostPort}`, { address: this.#address, port: containerPort })
      if (this.#closed) return this.close()
      if (listening.value.moved && address !== node) this.notes.push(hostPortText(asked, listening.value))
    }
  }

  /** Where a connection to a host port goes. */
  behind(transport: Transport, { port }: SocketAddress): readonly SocketAddress[] {
    const to = this.#behind.get(`${transport} ${port}`)
    return to === undefined ? [] : [to]
  }

  movedTo(port: number, at: SocketAddress, transport: Transport = 'TCP'): void {
    const name = transport === 'TCP' ? `Port ${port}` : `${transport} port ${port}`
    this.moved.push({ transport, port, at: { address: at.address, port: at.port } })
    this.notes.push(movedText(`${name} of container ${this.#container}`, port, false, at))
    this.#changed()
  }

  close(): void {
    this.#closed = true
    for (const { kind, asked, at } of this.#servers.splice(0)) {
      if (kind === 'http') this.#ctx.tell(this.#http, 'closeListener', at)
      else this.#ctx.tell(this.#grpc, 'closeListener', at)
      this.#ctx.tell(this.#sockets, 'moved', { from: asked, to: null })
    }
    for (const listener of this.#listeners.splice(0)) this.#ctx.tell(this.#sockets, 'closeListener', listener)
  }
}

// As programs tell of it: `(98: Address already in use)`.
const faultOf = ({ code, detail }: { readonly code: string; readonly detail: string }): string =>
  code === 'EADDRINUSE' ? '98: Address already in use' : `${code}: ${detail}`
