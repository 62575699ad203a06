// OnHost: which listeners of a cluster with its own network namespace the host reaches, and how requests go the other way (host-relay.ts).
//
// The host reaches what listens on a loopback address, as load balancers and Ingresses do, and what it is promised. There a port moves by the rule
// of lib/io/sockets/host-port.ts. It has no way to the addresses of nodes, pods and Services.
//
// Guarantee: whoever may create pods or Services gets no address of the host but 127.0.0.1 and the cluster's own, and of 127.0.0.1 no port below 1024.

import type { ClientRequestArgs } from 'node:http'
import type { Duplex } from 'node:stream'
import { type ConnectionOptions, connect as connectSecurely } from 'node:tls'
import { hostPorts, type Listener, privilegedMax, type SocketAddress } from '../sockets/index.js'
import { type AddressTable, isLoopback, loopback } from './address-table.js'
import { dialHost, hasOwnNetwork, listenOnHost } from './host-relay.js'
import type { Way } from './network.js'

/** Where programs of the host find a listener. */
export interface Served extends SocketAddress {
  readonly moved: boolean
  close(): void
}

/** `bound`: where it listens in this namespace. It is closed with the result, and at once if the host has no port for it. */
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

/** Options of Node's `request` for a connection of its own on that way. */
export function connectionOf(way: Extract<Way, object>, isSecure: boolean): ClientRequestArgs {
  if (way.isRelayed !== true) return { ...way, agent: false }
  const createConnection = (options: ClientRequestArgs, done: (error: Error | null, socket: Duplex) => void): undefined =>
    void dialHost(way.host, way.port).then(
      socket => {
        try {
          done(null, isSecure ? connectSecurely({ ...(options as ConnectionOptions), socket }) : socket)
        } catch (error) {
          done(error as Error, socket.destroy()) // Such as a client certificate that cannot be read.
        }
      },
      error => done(error, undefined as never)
    )
  return { host: way.host, port: way.port, createConnection }
}
