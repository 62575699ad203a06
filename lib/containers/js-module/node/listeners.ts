// Tracks the servers that a user's module opens directly with `node:net`, `node:http` or `node:dgram`. As in a
// container, listening on a TCP port on all addresses binds that port of the pod.
//
// After `close`, no server in the thread listens or has a connection, and no new one can start.

import * as dgram from 'node:dgram'
import * as net from 'node:net'
import { type AddressTable, bind } from '../../../io/network/index.js'
import { openTcp } from '../../../io/sockets/node/index.js'
import type { ModuleOwner } from '../index.js'

type Method<Self> = (this: Self, ...args: unknown[]) => Self
type PortMapping = Parameters<ModuleOwner['modulePortMoved']>[0]

const wildcardHosts: readonly unknown[] = [undefined, '', '0.0.0.0', '::']

export class ModuleListeners {
  /** True once the module has tried to listen on a port of its pod. */
  hasPodListener = false
  readonly #addresses: AddressTable
  readonly #podIp: string
  readonly #onPortMoved: (moved: PortMapping) => void
  readonly #closers = new Set<() => void>()
  readonly #opening = new Set<Promise<unknown>>()
  #isClosed = false

  constructor(addresses: AddressTable, podIp: string, moved: (moved: PortMapping) => void) {
    this.#addresses = addresses
    this.#podIp = podIp
    this.#onPortMoved = moved
    const listeners = this
    const servers = net.Server.prototype as unknown as { listen: Method<net.Server> }
    const sockets = dgram.Socket.prototype as unknown as { bind: Method<dgram.Socket> }
    const [listen, bindDatagrams] = [servers.listen, sockets.bind]
    servers.listen = function (...args) {
      listeners.#listen(this, args, (...changed) => listen.apply(this, changed))
      return this
    }
    sockets.bind = function (...args) {
      if (listeners.#isClosed) return this
      listeners.#track(this, () => {
        this.close()
        this.close = () => this // The module may also close the socket, and a second close would throw.
      })
      return bindDatagrams.apply(this, args)
    }
  }

  async waitUntilListening(): Promise<void> {
    await Promise.all(this.#opening)
  }

  close(): void {
    this.#isClosed = true
    for (const close of this.#closers) close()
    this.#closers.clear()
  }

  #listen(server: net.Server, args: readonly unknown[], listen: (...args: unknown[]) => void): void {
    if (this.#isClosed) return
    const [first, second, ...rest] = args
    const options =
      typeof first === 'object' && first !== null ? (first as { port?: unknown; host?: unknown }) : undefined
    const { port, host } = options ?? { port: first, host: typeof second === 'string' ? second : undefined }
    this.#trackServer(server)
    const { isConfined } = this.#addresses
    if (Number(port) > 0 && (wildcardHosts.includes(host) || (isConfined && host === this.#podIp))) {
      const listening = args.find(arg => typeof arg === 'function')
      if (listening !== undefined) server.once('listening', listening as () => void)
      const opening = this.#listenOnPod(server, Number(port), listen).catch(error =>
        process.nextTick(() => server.emit('error', error))
      )
      this.#opening.add(opening)
      void opening.then(() => this.#opening.delete(opening))
      this.hasPodListener = true
      return
    }
    // A pod's IPv6 or routable address is only an alias, so bind the host address that it maps to.
    const hostAddress =
      typeof host === 'string' && (isConfined || net.isIPv6(host) || this.#addresses.hasGuests)
        ? this.#addresses.standIn(host)
        : host
    if (hostAddress === host) listen(...args)
    else if (options === undefined) listen(first, hostAddress, ...rest)
    else listen({ ...options, host: hostAddress }, ...args.slice(1))
  }

  async #listenOnPod(server: net.Server, port: number, listen: (options: net.ListenOptions) => void): Promise<void> {
    const { socket, moved, ...bound } = await bind(
      this.#addresses,
      { transport: 'TCP', address: this.#podIp, port },
      openTcp
    )
    await new Promise(closed => socket.close(closed))
    const unregister = (): void => {
      if (this.#addresses.boundAt('TCP', this.#podIp, port) === bound.port)
        this.#addresses.note('TCP', this.#podIp, port, null)
    }
    if (this.#isClosed) return unregister()
    server.once('close', unregister)
    listen({ host: bound.address, port: bound.port, exclusive: true })
    if (moved) this.#onPortMoved({ from: port, to: bound })
  }

  #trackServer(server: net.Server): void {
    if (this.#addresses.isConfined)
      for (const event of ['connection', 'secureConnection'])
        server.prependListener(event, socket => this.#showClusterAddresses(socket))
    server.on('connection', socket => this.#track(socket, () => socket.destroy()))
    this.#track(server, () => void server.close())
    server.once('listening', () => this.#isClosed && server.close())
  }

  #showClusterAddresses(socket: net.Socket): void {
    Object.defineProperties(socket, {
      remoteAddress: { value: this.#addresses.remoteAddressOf(socket), configurable: true },
      localAddress: { value: this.#addresses.localAddressOf(socket), configurable: true }
    })
  }

  #track(resource: NodeJS.EventEmitter, close: () => void): void {
    this.#closers.add(close)
    resource.once('close', () => this.#closers.delete(close))
  }
}
