// Maps the ports of the cluster to ports of this machine. The functions are pure.
//
// Pods and Services listen on their own loopback addresses. But Linux does not allow a listener on all addresses
// (`:8080`) and a listener on one address to share a port. So a user's controller manager on :8080, :8081 or :9443
// would conflict with a pod that uses the same port. We cannot detect that another program's bind failed, so we could
// not free the port in time. The cluster therefore avoids the ports that users' programs use:
//
// - A port below 1024 is used as it is, if possible. Ordinary users' programs cannot bind it anyway, and
//   `curl http://SERVICE-IP` then works from the host. Otherwise 50,000 is added: 80 -> 50080.
// - Other ports up to 15535 always have 50,000 added: 8080 -> 58080.
// - For higher ports, or if the remapped port is taken, any free port is used.
//
// Ports that host programs rely on, which are NodePorts and all ports of 127.0.0.1, are only remapped if they are
// taken. Clients inside the cluster use the address table (lib/io/network/address-table.ts) and notice no difference.
// Users on the host find the real port in an Event of the Pod or Service, and in `kabuki status`.

import { joinHostPort } from '../../runtime/std/index.js'
import type { SocketAddress } from './protocol.js'

export const portRemapOffset = 50_000
export const privilegedPortMax = 1023 // This matches the default of net.ipv4.ip_unprivileged_port_start.
/** Upstream's kubelet and kube-proxy bind these ports on all addresses, which fails if any address has a listener. */
export const realNodePorts: readonly number[] = [10_250, 10_256]
const portMax = 65_535

/** Returns the Event message for a remapped port. `name` is a phrase such as `Port 8080 of container app`. */
export function remappedPortMessage(
  name: string,
  port: number,
  isHostFacing: boolean,
  bound: { readonly address: string; readonly port: number }
): string {
  const reason =
    bound.port === port
      ? 'is at an address that the cluster does not have on this host'
      : port <= privilegedPortMax
        ? 'cannot be bound on this host'
        : isHostFacing
          ? 'is taken by another program of this host'
          : 'is left to programs of this host'
  return `${name} ${reason} and is served on ${joinHostPort(bound.address, bound.port)}; the cluster finds it there`
}

/** Returns the Event message for a listener whose address does not exist on this host. */
export const unavailableAddressMessage = (listener: SocketAddress, bound: SocketAddress): string =>
  `Port ${listener.port} of ${listener.address}, an address that the cluster does not have on this host, is served on ${joinHostPort(bound.address, bound.port)}; the cluster finds it there`

/**
 * Returns the host ports to try, in order, where 0 means any free port. `isHostFacing` means that host programs rely on
 * the exact port.
 */
export function candidateHostPorts(port: number, isHostFacing: boolean): readonly number[] {
  const moved = port + portRemapOffset <= portMax ? [port + portRemapOffset, 0] : [0]
  return port > 0 && (isHostFacing || port <= privilegedPortMax) ? [port, ...moved] : port === 0 ? [0] : moved
}

/**
 * Returns the preferred port of 127.0.0.1 for a load balancer whose IPv4 address the host lacks. It is the same after a
 * restart: port 80 of the first address, which is the Ingress's, becomes 50080, and that of the next address 50081.
 */
export function balancerHostPort({ address, port }: SocketAddress): number {
  const index = Number(address.slice(address.lastIndexOf('.') + 1)) - 1
  return portRemapOffset + ((port + index) % (portMax + 1 - portRemapOffset))
}

export const hostPortMessage = (requested: SocketAddress, bound: SocketAddress): string =>
  bound.address === requested.address
    ? remappedPortMessage(`Host port ${requested.port}`, requested.port, true, bound)
    : unavailableAddressMessage(requested, bound)
