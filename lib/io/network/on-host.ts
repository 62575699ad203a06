// For a cluster with its own network namespace, exposes listeners to the host and sends requests from the host's
// network (see `host-relay.ts`).
//
// The host can reach listeners on loopback addresses, such as load balancers and Ingresses, and ports that are meant
// for host programs. On the host, ports are remapped as described in lib/io/sockets/host-port.ts. The host cannot reach
// the addresses of nodes, pods and Services.
//
// A user who can create pods or Services can only bind the host's 127.0.0.1 and the cluster's own addresses, and no
// port below 1024 on 127.0.0.1.

import type { ClientRequestArgs } from 'node:http'
import type { Duplex } from 'node:stream'
import { type ConnectionOptions, connect as connectSecurely } from 'node:tls'
import { hostPorts, type Listener, privilegedMax, type SocketAddress } from '../sockets/index.js'
import { type AddressTable, isLoopback, loopback } from './address-table.js'
import { dialHost, hasOwnNetwork, listenOnHost } from './host-relay.js'
import type { Way } from './network.js'

/** The address at which host programs reach a listener. */
export interface Served extends SocketAddress {
  readonly moved: boolean
  close(): void
}

/**
 * Exposes `bound`, a listener in this namespace, to the host. `bound` is closed together with the result, or
 * immediately if the host has no port for it.
 */
export async function serveOnHost(
  addresses: AddressTable,
  asked: Listener & { readonly promised?: boolean },
  bound: Served
): Promise<Served> {
  const { transport, address, port, promised = false } = asked
  const twin = addresses.twinOf(address)
  if (!hasOwnNetwork()) return bound
  if (!isLoopback(twin) && (!promised || addresses.isPlaced(twin))) return { ...bound, address, port, moved: false }
  const isLent = twin === loopback || addresses.isPlaced(twin)
  const ports = hostPorts(port, promised).filter(one => twin !== loopback || one === 0 || one > privilegedMax)
  const places = isLent ? ports.map(one => ({ address: twin, port: one })) : [{ address: loopback, port: 0 }]
  const there = await listenOnHost({ transport, places, target: { address: bound.address, port: bound.port } }).catch(error => {
    bound.close()
    throw error
  })
  const close = (): void => {
    bound.close()
    void there.close()
  }
  return { address: there.address, port: there.port, moved: there.address !== address || there.port !== port, close }
}

/** Returns options for Node's `request` that open a dedicated connection to the target. */
export function connectionOf(way: Extract<Way, object>, isSecure: boolean): ClientRequestArgs {
  if (way.isRelayed !== true) return { ...way, agent: false }
  const createConnection = (options: ClientRequestArgs, done: (error: Error | null, socket: Duplex) => void): undefined =>
    void dialHost(way.host, way.port).then(
      socket => {
        try {
          done(null, isSecure ? connectSecurely({ ...(options as ConnectionOptions), socket }) : socket)
        } catch (error) {
          done(error as Error, socket.destroy()) // For example, the client certificate cannot be parsed.
        }
      },
      error => done(error, undefined as never)
    )
  return { host: way.host, port: way.port, createConnection }
}
