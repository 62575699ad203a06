// For a cluster with its own network namespace, exposes listeners to the host and sends requests from the host's
// network (see `host-relay.ts`).
//
// The host can reach listeners on loopback addresses, such as load balancers and Ingresses, and ports that are meant
// for host programs. On the host, ports are remapped as described in lib/io/sockets/host-port-mapping.ts. The host
// cannot reach the addresses of nodes, pods and Services.
//
// A user who can create pods or Services can only bind the host's 127.0.0.1 and the cluster's own addresses, and no
// port below 1024 on 127.0.0.1.

import type { Agent, ClientRequestArgs } from 'node:http'
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { type ConnectionOptions, connect as connectSecurely } from 'node:tls'
import { candidateHostPorts, type Listener, privilegedPortMax, type SocketAddress } from '../sockets/index.js'
import { type AddressTable, isLoopback, loopback } from './address-table.js'
import { dialHost, hasOwnNetwork, listenOnHost } from './host-relay.js'
import type { DialTarget } from './network.js'
import { asNewConnection } from './new-tls-socket.js'

/** The address at which host programs reach a listener. */
export interface ExposedListener extends SocketAddress {
  readonly moved: boolean
  close(): void
}

/**
 * Exposes `bound`, a listener in this namespace, to the host. `bound` is closed together with the result, or
 * immediately if the host has no port for it.
 */
export async function serveOnHost(
  addresses: AddressTable,
  requested: Listener & { readonly promised?: boolean },
  bound: ExposedListener
): Promise<ExposedListener> {
  const { transport, address, port, promised: isHostFacing = false } = requested
  const alias = addresses.twinOf(address)
  if (!hasOwnNetwork()) return bound
  if (!isLoopback(alias) && (!isHostFacing || addresses.isPlaced(alias)))
    return { ...bound, address, port, moved: false }
  const isAllowedAddress = alias === loopback || addresses.isPlaced(alias)
  const ports = candidateHostPorts(port, isHostFacing).filter(
    candidate => alias !== loopback || candidate === 0 || candidate > privilegedPortMax
  )
  const places = isAllowedAddress
    ? ports.map(candidate => ({ address: alias, port: candidate }))
    : [{ address: loopback, port: 0 }]
  const hostListener = await listenOnHost({
    transport,
    places,
    target: { address: bound.address, port: bound.port }
  }).catch(error => {
    bound.close()
    throw error
  })
  const close = (): void => {
    bound.close()
    void hostListener.close()
  }
  return {
    address: hostListener.address,
    port: hostListener.port,
    moved: hostListener.address !== address || hostListener.port !== port,
    close
  }
}

/** Returns options for Node's `request` that open a dedicated connection to the target. */
export function connectionOptionsFor(target: Extract<DialTarget, object>, isSecure: boolean): ClientRequestArgs {
  if (target.isRelayed !== true)
    return { ...target, agent: target.identify !== undefined && createIdentifyingAgent(target.identify, isSecure) }
  const createConnection = (
    options: ClientRequestArgs,
    done: (error: Error | null, socket: Duplex) => void
  ): undefined =>
    void dialHost(target.host, target.port).then(
      socket => {
        try {
          done(
            null,
            isSecure ? asNewConnection(connectSecurely({ ...(options as ConnectionOptions), socket })) : socket
          )
        } catch (error) {
          done(error as Error, socket.destroy()) // For example, the client certificate cannot be parsed.
        }
      },
      error => done(error, undefined as never)
    )
  return { host: target.host, port: target.port, createConnection }
}

/** A request's `socket` event would be too late for `identify`, because the socket is already connecting by then. */
function createIdentifyingAgent(identify: (socket: Socket) => void, isSecure: boolean): Agent {
  const protocol = isSecure ? process.getBuiltinModule('node:https') : process.getBuiltinModule('node:http')
  const agent: Agent = new protocol.Agent()
  const create = agent.createConnection.bind(agent)
  agent.createConnection = (...args) => {
    const socket = create(...args) as Socket
    identify(socket)
    return socket
  }
  return agent
}
