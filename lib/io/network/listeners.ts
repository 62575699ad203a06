// Manages listening sockets and their connections, independent of the protocol that they serve.

import type { Server as NetServer, Socket } from 'node:net'
import { type Rejection, reject } from '../../runtime/actor/index.js'
import type { SocketAddress } from '../sockets/index.js'
import { type AddressTable, loopback } from './address-table.js'
import { hasOwnNetwork, listenOnHost } from './host-relay.js'

const connectionsMax = 4096

/**
 * How many streams a client may reset in a burst and per second before its connection is closed (CVE-2023-44487). The
 * limits let a legitimate client close a thousand watches at once.
 */
export const resetLimits = { streamResetBurst: 16_384, streamResetRate: 4096 }

export interface ClosableListener {
  readonly server: NetServer
  close(): void
}

/**
 * These listeners are closed when the thread exits. Otherwise their sockets would still be read, and HTTP/2 would abort
 * the whole process because no JavaScript can run (`onread->IsFunction()`).
 */
const openListeners = new Set<ClosableListener>()
process.on('exit', () => {
  for (const listener of openListeners) listener.close()
})

export const registerListener = (listener: ClosableListener): void => void openListeners.add(listener)
export const unregisterListener = (listener: ClosableListener): void => void openListeners.delete(listener)

/**
 * Limits the server's connections and returns a live set of them. An error on one connection closes only that
 * connection.
 */
export function trackConnections(server: NetServer): ReadonlySet<Socket> {
  const sockets = new Set<Socket>()
  server.maxConnections = connectionsMax
  server.on('connection', (socket: Socket) => {
    socket.setNoDelay(true)
    sockets.add(socket)
    socket.on('error', () => undefined)
    socket.on('close', () => sockets.delete(socket))
  })
  // Node removes its own error listener from a TLS socket after the handshake.
  server.on('secureConnection', (socket: Socket) => socket.on('error', () => undefined))
  server.on('tlsClientError', () => undefined)
  return sockets
}

/** The listeners of one port actor, keyed by address and port number. */
export class Listeners<L extends ClosableListener> {
  readonly #byEndpoint = new Map<string, L>()
  readonly #addresses: AddressTable | undefined

  /** With `addresses`, a cluster address that the system lacks is served on a port of 127.0.0.1. */
  constructor(addresses?: AddressTable) {
    this.#addresses = addresses
  }

  get size(): number {
    return this.#byEndpoint.size
  }

  get all(): L[] {
    return [...this.#byEndpoint.values()]
  }

  at(endpoint: SocketAddress): L | undefined {
    return this.#byEndpoint.get(keyOf(endpoint))
  }

  /**
   * Binds the listener and reports the bound port. Port 0 means any free port, and an address that is a path means a
   * Unix socket. On failure, the listener is closed and the rejection has the system's error code.
   */
  listen(
    listener: L,
    { address, port }: SocketAddress,
    done: (outcome: { readonly port: number } | Rejection) => void
  ): void {
    const { server } = listener
    const onError = (error: NodeJS.ErrnoException): void => {
      listener.close()
      done(reject(error.code ?? 'invalid', error.message))
    }
    server.once('error', onError)
    const table =
      this.#addresses?.isConfined === true && this.#addresses.isPlaced(address) ? this.#addresses : undefined
    const endpoint = table === undefined ? { port, host: address } : { port: 0, host: loopback }
    server.listen(address.startsWith('/') ? { path: address } : endpoint, () => {
      server.off('error', onError)
      server.on('error', () => undefined)
      const bound = server.address()
      const hostPort = typeof bound === 'object' && bound !== null ? bound.port : port
      const boundPort = port || hostPort
      if (table !== undefined) {
        table.note('TCP', address, boundPort, hostPort)
        server.once(
          'close',
          () => table.boundAt('TCP', address, boundPort) === hostPort && table.note('TCP', address, boundPort, null)
        )
      }
      this.#byEndpoint.set(keyOf({ address, port: boundPort }), listener)
      if (address !== loopback || port === 0 || !hasOwnNetwork()) return done({ port: boundPort })
      // This is the port of the API or of etcd. Host programs are given this exact number, so listen on the host too.
      listenOnHost({ transport: 'TCP', places: [{ address, port }], target: { address, port } }).then(hostListener => {
        if (server.listening) server.once('close', hostListener.close)
        else void hostListener.close()
        done({ port })
      }, onError)
    })
  }

  close(endpoint: SocketAddress): void {
    this.at(endpoint)?.close()
    this.#byEndpoint.delete(keyOf(endpoint))
  }

  closeAll(): void {
    for (const listener of this.#byEndpoint.values()) listener.close()
  }
}

const keyOf = ({ address, port }: SocketAddress): string => `${address} ${port}`
