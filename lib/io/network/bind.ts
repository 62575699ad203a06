// Binds a listener to the first available port among the candidates from lib/io/sockets/host-port-mapping.ts.
//
// Availability is found by trying, never by checking the user's privileges. If the host lacks the address or we may not
// use it, the listener gets any free port of 127.0.0.1, which is recorded in the address table. On systems with a
// single loopback address (macOS), that applies to all other cluster addresses, but load balancers prefer a stable
// port. An IPv6 address with a loopback alias is bound on the alias.

import { wouldShadowListener } from '../../runtime/platform/index.js'
import {
  balancerHostPort,
  candidateHostPorts,
  type Listener,
  realNodePorts,
  type SocketAddress
} from '../sockets/index.js'
import { type AddressTable, isLoopback, loopback } from './address-table.js'
import { socketError } from './network.js'

/** Opens a socket and returns the bound port. Port 0 means any free port. Rejects with the system's error. */
export type TryBind<S> = (address: string, port: number) => Promise<{ readonly socket: S; readonly port: number }>

export interface BoundSocket<S> extends SocketAddress {
  readonly socket: S
  readonly moved: boolean
}

type BindRequest = Listener & { readonly mayMove?: boolean; readonly promised?: boolean }

/**
 * Binds a listener and records it in the address table, where it stays until the caller records that it has closed.
 * Fails if this cluster already uses the port, because two containers of a pod that listen on the same port are a
 * mistake that the user must see.
 */
export async function bind<S extends { close(): unknown }>(
  addresses: AddressTable,
  { transport, address, port, mayMove = true, promised: isHostFacing = false }: BindRequest,
  tryBind: TryBind<S>
): Promise<BoundSocket<S>> {
  // A thread that died leaves stale entries, so an entry only counts if its port is really in use.
  const recorded = addresses.placeOf(transport, address, port)
  const exact = { address: addresses.standIn(address), port }
  // This machine may join its own cluster as a real node, which needs these ports.
  const isForRealNode = addresses.hasGuests && realNodePorts.includes(port)
  const alternatives = mayMove
    ? candidateEndpoints(addresses, addresses.twinOf(address), port, isHostFacing && !isForRealNode)
    : []
  // Real pods do not use the address table, so they connect to the exact port.
  const prefersExact = !mayMove || (addresses.isRouted && addresses.isPlaced(address))
  const candidates = recorded !== undefined ? [recorded] : prefersExact ? [exact, ...alternatives] : alternatives
  for (const [index, endpoint] of candidates.entries()) {
    try {
      if (transport === 'TCP' && recorded === undefined && (await wouldShadowListener(endpoint.address, endpoint.port)))
        throw socketError('EADDRINUSE', `another program listens on port ${endpoint.port}`)
      const { socket, port: boundPort } = await tryBind(endpoint.address, endpoint.port)
      if (addresses.note(transport, address, port === 0 ? boundPort : port, boundPort, endpoint.address)) {
        return {
          socket,
          address: endpoint.address,
          port: boundPort,
          moved: endpoint.address !== address || (port !== 0 && boundPort !== port)
        }
      }
      socket.close()
      throw socketError(
        'overloaded',
        `the cluster has reached its limit of listening ports: cannot add ${address}:${port}`
      )
    } catch (error) {
      const { code = '' } = error as NodeJS.ErrnoException
      if (index === candidates.length - 1 || !unavailableCodes.includes(code)) throw error
    }
  }
  throw socketError('EADDRINUSE', `no free port on ${address}`)
}

/** The error codes which mean that an address or port is not available. */
const unavailableCodes = ['EADDRINUSE', 'EACCES', 'EADDRNOTAVAIL', 'EAFNOSUPPORT', 'EINVAL']

/**
 * Returns the endpoints to try, in order. Only listeners that are meant for host programs may bind a non-loopback
 * address. A Service whose address happens to be the host's must not be exposed to the host's network.
 */
function candidateEndpoints(
  addresses: AddressTable,
  address: string,
  port: number,
  isHostFacing: boolean
): SocketAddress[] {
  const anyLoopbackPort = { address: loopback, port: 0 }
  if (addresses.standIn(address) !== address) {
    const isBalancer = isHostFacing && port !== 0 && addresses.machineOf(address) === undefined
    return isBalancer
      ? [{ address: loopback, port: balancerHostPort({ address, port }) }, anyLoopbackPort]
      : [anyLoopbackPort]
  }
  const endpoints = candidateHostPorts(port, isHostFacing || address === loopback).map(candidate => ({
    address,
    port: candidate
  }))
  return isLoopback(address) ? endpoints : isHostFacing ? [...endpoints, anyLoopbackPort] : [anyLoopbackPort]
}
