// Manages listening sockets and their connections, independent of the protocol that they serve.

import type { Server as NetServer, Socket } from 'node:net'
import { type Refusal, refuse } from '../../runtime/actor/index.js'
import type { SocketAddress } from '../sockets/index.js'
import { loopback } from './address-table.js'
import { hasOwnNetwork, listenOnHost } from './host-relay.js'

const connectionsMax = 4096

/**
 * How many streams a client may reset in a burst and per second before its connection is closed (CVE-2023-44487). The
 * limits let a legitimate client close a thousand watches at once. Node supports these options since 22.10, and earlier
 * versions use 1,000 and 33.
 */
export const resetLimits = { streamResetBurst: 16_384, streamResetRate: 4096 }

export interface Listening {
  readonly server: NetServer
  close(): void
}

/**
 * These listeners are closed when the thread exits. Otherwise their sockets would still be read, and HTTP/2 would abort
 * the whole process because no JavaScript can run (Node 20: `onread->IsFunction()`).
 */
const open = new Set<Listening>()
process.on('exit', () => {
  for (const listener of open) listener.close()
})

export const opened = (listener: Listening): void => void open.add(listener)
export const closed = (listener: Listening): void => void open.delete(listener)

/** Limits the server's connections and returns a live set of them. An error on one connection closes only that connection. */
export function acceptedBy(server: NetServer): ReadonlySet<Socket> {
  const sockets = new Set<Socket>()
  server.maxConnections = connectionsMax
  server.on('connection', (socket: Socket) => {
    socket.setNoDelay(true)
    sockets.add(socket)
    socket.on('error', () => undefined)
    socket.on('close', () => sockets.delete(socket))
  })
  server.on('tlsClientError', () => undefined)
  return sockets
}

/** The listeners of one port actor, keyed by address and port number. */
export class Listeners<L extends Listening> {
  readonly #byPlace = new Map<string, L>()

  get size(): number {
    return this.#byPlace.size
  }

  at(place: SocketAddress): L | undefined {
    return this.#byPlace.get(keyOf(place))
  }

  /**
   * Binds the listener and reports the bound port. Port 0 means any free port, and an address that is a path means a
   * Unix socket. On failure, the listener is closed and the rejection has the system's error code.
   */
  listen(listener: L, { address, port }: SocketAddress, done: (outcome: { readonly port: number } | Refusal) => void): void {
    const { server } = listener
    const failed = (error: NodeJS.ErrnoException): void => {
      listener.close()
      done(refuse(error.code ?? 'invalid', error.message))
    }
    server.once('error', failed)
    server.listen(address.startsWith('/') ? { path: address } : { port, host: address }, () => {
      server.off('error', failed)
      server.on('error', () => undefined)
      const bound = server.address()
      const got = typeof bound === 'object' && bound !== null ? bound.port : port
      this.#byPlace.set(keyOf({ address, port: got }), listener)
      if (address !== loopback || port === 0 || !hasOwnNetwork()) return done({ port: got })
      // This is the port of the API or of etcd. Host programs are given this exact number, so listen on the host too.
      listenOnHost({ transport: 'TCP', places: [{ address, port }], target: { address, port } }).then(there => {
        if (server.listening) server.once('close', there.close)
        else void there.close()
        done({ port })
      }, failed)
    })
  }

  close(place: SocketAddress): void {
    this.at(place)?.close()
    this.#byPlace.delete(keyOf(place))
  }

  closeAll(): void {
    for (const listener of this.#byPlace.values()) listener.close()
  }
}

const keyOf = ({ address, port }: SocketAddress): string => `${address} ${port}`
