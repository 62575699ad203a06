// Applies link faults to host programs that connect directly to a pod's loopback address.
//
// The cluster does not open these connections, so the server side delays their data. Host programs connect from
// 127.0.0.1. While any fault is active, clients inside the cluster that have no address of their own use
// `internalClientAddress` instead, because they apply faults themselves. Their UDP sockets always use it.

import { subscribe } from 'node:diagnostics_channel'
import type * as net from 'node:net'
import { isMainThread } from 'node:worker_threads'
import { dropsAllTraffic, type LinkCondition, outside } from '../../runtime/actor/index.js'
import { type FaultBypass, isGateway, type SocketAddress } from '../sockets/index.js'
import { type AddressTable, loopback, type SocketEnds } from './address-table.js'
import { bypassName } from './link-fault-lookup.js'
import { applyFaultsToAccepted, type RouteConditions } from './link-faults.js'
import type { Network } from './network.js'

/** Whether the host can connect to a pod at this address. */
export const isLoopbackPod = (addresses: AddressTable, address: string): boolean =>
  !addresses.isRouted && address !== loopback && !isGateway(address) && addresses.machineOf(address) !== undefined

/** Returns the faults between a datagram's sender and the pod that received it, if the sender is a host program. */
export function hostDatagramRoute(
  { addresses, routes }: Network,
  ends: SocketEnds,
  to: SocketAddress
): RouteConditions | undefined {
  const isFromHost =
    routes.hasFaults && addresses.remoteAddressOf(ends, 'UDP') === loopback && isLoopbackPod(addresses, to.address)
  return isFromHost ? routes.to(to, undefined, outside) : undefined
}

let isWatching = false

/** Covers every TCP server of this thread, including those that a module opens. Pods run only in worker threads. */
export function watchHostClients(network: Network): void {
  if (isMainThread || isWatching) return
  isWatching = true
  subscribe('net.server.socket', message =>
    applyFaultsToHostClient(network, (message as { readonly socket: net.Socket }).socket)
  )
}

/** TLS bypasses the TCP socket's stream, so a server also calls this for its TLS socket. */
export function applyFaultsToHostClient({ addresses, routes, services }: Network, socket: net.Socket): void {
  const [address, port] = [addresses.localAddressOf(socket), socket.localPort ?? 0]
  if (addresses.remoteAddressOf(socket) !== loopback || !isLoopbackPod(addresses, address)) return
  // A connection from before the first fault may come from one of our proxies, which applies link faults itself.
  // Blocking it twice does no harm, but delaying it twice would.
  const isFromHost = routes.hasFaults
  const effectiveCondition = (link: LinkCondition): LinkCondition => (isFromHost || dropsAllTraffic(link) ? link : {})
  const reportBypass = (): void => {
    const bypass: FaultBypass = {
      address,
      traffic: "any connection that the host opened earlier to a pod's address",
      actions: ['slow', 'lose']
    }
    services.directory.publish(bypassName, bypass).catch(() => undefined)
  }
  const currentRoute = (): RouteConditions | undefined => {
    const route = routes.to({ address, port }, undefined, outside)
    // An idle connection causes no warning. Unlike `once`, prepending a listener does not start the flow of data.
    if (socket.listenerCount('data', reportBypass) > 0) socket.off('data', reportBypass)
    if (!isFromHost && route !== undefined && !dropsAllTraffic(route.out) && !dropsAllTraffic(route.back))
      socket.prependOnceListener('data', reportBypass)
    return route && { out: effectiveCondition(route.back), back: effectiveCondition(route.out) }
  }
  applyFaultsToAccepted(socket, currentRoute, services)
}
