// Provides one thread's view of the cluster's network: which ports are remapped, which links between machines have
// faults, and which source address a socket must bind.
//
// No connection reaches a host program unless its `Destination` or `--allow-host-ports` allows that. Only
// `resolveTarget` makes this decision. It checks the address that will really be dialled, regardless of how the address
// was spelled or who the caller is.

import type * as dgram from 'node:dgram'
import * as net from 'node:net'
import { dropsAllTraffic, isRejecting, Rejection } from '../../runtime/actor/index.js'
import { hasWildcardListener } from '../../runtime/platform/index.js'
import { formatIp, joinHostPort, parseIp } from '../../runtime/std/index.js'
import type { PortServices } from '../../runtime/threads/index.js'
import {
  cidrContains,
  clusterPodRange,
  type Destination,
  type Firewall,
  isBlockedByFirewall,
  isGateway,
  noFirewall,
  type SocketAddress,
  type Transport
} from '../sockets/index.js'
import { AddressTable, internalClientAddress, isLoopback, loopback, type SocketEnds } from './address-table.js'
import { resolveHostAlias } from './allowed-host-ports.js'
import { afterDelay, afterPartition, synTimeoutMs } from './connect-during-partition.js'
import { isHostAddress, isInClaimableRange, isLocalhost } from './host-addresses.js'
import { applyFaultsToHostClient, isLoopbackPod, watchHostClients } from './host-client-link-faults.js'
import { connectToHost, hasOwnNetwork } from './host-relay.js'
import { Routes } from './link-fault-lookup.js'
import { applyFaultsToAccepted, applyFaultsToOutgoing, type RouteConditions } from './link-faults.js'

/** Timeout for a dial. Waiting longer is pointless on loopback, except for a partition. */
export const connectTimeoutMs = 5000
/** Cloud metadata services, which give out a machine's credentials, are in this range. */
const linkLocalRange = '169.254.0.0/16'

/**
 * The real destination and source address of a connection, or the reason why it fails. `unknown` means that the
 * destination is a host name instead of an address. `isRelayed` means that the connection is opened from the host's
 * network.
 */
export type DialTarget =
  | {
      readonly host: string
      readonly port: number
      readonly localAddress?: string
      readonly isRelayed?: true
      /** If this is set, the client must call it before it binds or connects, so that the server can identify it. */
      readonly identify?: (socket: net.Socket | dgram.Socket) => void
    }
  | 'cut'
  | 'refused'
  | 'dropped'
  | 'unknown'

/** Applies the route's faults to a socket, and returns how long they delay its handshake. */
export type ApplyFaults = (socket: net.Socket) => number

export class Network {
  readonly services: PortServices
  readonly addresses: AddressTable
  readonly routes: Routes

  constructor(services: PortServices) {
    this.services = services
    this.addresses = new AddressTable(services.portMemory)
    this.routes = new Routes(services, this.addresses)
    watchHostClients(this)
  }

  get firewall(): Firewall {
    return (this.services.published.get(firewallName) as Firewall | undefined) ?? noFirewall
  }

  /** Returns the address and port at which an endpoint is really served. */
  locate(transport: Transport, { address, port }: SocketAddress): SocketAddress {
    const { addresses } = this
    return addresses.wayTo(transport, address, port) ?? { address: addresses.standIn(address), port }
  }

  /**
   * Resolves a connection from `from` to the destination. Every client inside the cluster must call this before it
   * dials. `machine` is the client's machine, for when its address does not identify one.
   */
  resolveTarget(
    transport: Transport,
    destination: Destination,
    from: string | undefined,
    machine?: string
  ): DialTarget {
    const { allowsHost = false } = destination
    const to = allowsHost ? destination : this.#canonicalize(transport, destination, from)
    if (to === undefined) return 'unknown'
    // A real node writes the status of its pods, so it could report the dashboard's address as a pod IP.
    if (!allowsHost && to.address === loopback && from !== undefined && this.addresses.isGuest(from)) return 'refused'
    const route = this.routeTo({ ...destination, ...to }, from, machine)
    if (isCut(route)) return 'cut'
    // A handshake needs both directions. If only one is down, the client gets no error and times out.
    if (transport === 'TCP' && route !== undefined && (dropsAllTraffic(route.out) || dropsAllTraffic(route.back)))
      return 'dropped'
    if (this.#hasNoListener(transport, to)) return 'refused'
    const { firewall, addresses } = this
    if (firewall !== noFirewall) {
      const [client, server] = [
        from && addresses.nameOf(from),
        { address: addresses.nameOf(to.address), port: to.port }
      ]
      if (isBlockedByFirewall(firewall, transport, client, server, client !== undefined && addresses.isGuest(client)))
        return 'dropped'
    }
    const toHost = resolveHostAlias(this.services, transport, to)
    if (toHost !== undefined) return toHost
    // An administrator who specifies 127.0.0.1 means the program that holds the port, not a pod whose port of that
    // number was remapped.
    const { address: host, port } = allowsHost && to.address === loopback ? to : this.locate(transport, to)
    const isClusterTarget = addresses.wayTo(transport, to.address, to.port) !== undefined || addresses.isPlaced(host)
    if (!allowsHost && !isClusterTarget && isHostAddress(host)) return 'refused'
    const isHostTarget = allowsHost && destination.isOwn !== true && (to.address === loopback || !isClusterTarget)
    if (isHostTarget && transport === 'TCP' && hasOwnNetwork()) return { host, port, isRelayed: true }
    if (addresses.hasGuests && !addresses.isRouted && from !== undefined && !isClusterTarget && !isLoopback(host))
      return this.#resolveRemoteTarget(host, port, from, allowsHost)
    const server = addresses.isConfined ? addresses.twinOf(to.address) : host
    const defaultSource =
      (transport === 'UDP' || this.routes.hasFaults) && isLoopbackPod(addresses, server)
        ? internalClientAddress
        : undefined
    const localAddress = net.isIPv6(host) ? undefined : (this.localAddress(from, host) ?? defaultSource)
    if (localAddress === undefined) return { host, port }
    if (!addresses.isConfined) return { host, port, localAddress }
    return {
      host,
      port,
      localAddress: loopback,
      identify: socket => addresses.portOwners.recordClient(transport, socket, localAddress, port)
    }
  }

  /**
   * Resolves a connection to another machine. A pod or node connects from its own address, which must be configured on
   * this machine. Other clients use this machine's address, as if masqueraded. So do connections to destinations
   * outside the pod range that an administrator configured.
   */
  #resolveRemoteTarget(host: string, port: number, from: string, allowsHost: boolean): DialTarget {
    if (!allowsHost && (host.includes(':') || cidrContains(linkLocalRange, host))) return 'refused'
    if (this.machineOf(from) === undefined || (allowsHost && !cidrContains(clusterPodRange, host)))
      return { host, port }
    return this.addresses.isExposed ? { host, port, localAddress: this.addresses.nameOf(from) } : 'cut'
  }

  /**
   * Returns the address in the canonical form that policies and the address table use. Localhost means the client's own
   * pod or node, although a node also reaches what the cluster serves on 127.0.0.1. Returns undefined for a host name,
   * because only the host could resolve it, and the result could be any address.
   */
  #canonicalize(
    transport: Transport,
    { address, port }: SocketAddress,
    from: string | undefined
  ): SocketAddress | undefined {
    const ip = parseIp(address.toLowerCase() === 'localhost' ? loopback : address)
    if (ip === undefined) return undefined
    if (from === undefined || !isLocalhost(ip) || this.machineOf(from) === undefined)
      return { address: formatIp(ip), port }
    const isServed = isGateway(from) && this.addresses.boundAt(transport, loopback, port) !== undefined
    return { address: isServed ? loopback : from, port }
  }

  /**
   * Whether the connection must be refused because the cluster has no listener there. A host program that listens on
   * all addresses must not accept it in place of a pod, and traffic for an unused Service address must not leave the
   * machine.
   */
  #hasNoListener(transport: Transport, { address, port }: SocketAddress): boolean {
    const { addresses } = this
    if (addresses.isRefused(transport, address, port)) return true
    // Only the kernel knows where real pods listen.
    if (addresses.isRouted || addresses.wayTo(transport, address, port) !== undefined) return false
    const alias = addresses.twinOf(address)
    if (isInClaimableRange(alias)) return addresses.standIn(alias) !== alias || hasWildcardListener(transport, port)
    return addresses.isPlaced(alias)
  }

  /** Whether the address belongs to the cluster, or the cluster serves that endpoint. */
  isClusterEndpoint(transport: Transport, { address, port }: SocketAddress): boolean {
    const { addresses } = this
    if (isInClaimableRange(address) || addresses.isPlaced(address) || addresses.isRefused(transport, address, port))
      return true
    return (
      (addresses.placeOf(transport, address, port) ?? resolveHostAlias(this.services, transport, { address, port })) !==
      undefined
    )
  }

  /**
   * Returns the source address that the server should see, or undefined for the system's default. With real pods, a
   * client with a loopback address uses the default to reach other kinds of address, because a loopback source can only
   * reach loopback.
   */
  localAddress(from: string | undefined, to = loopback): string | undefined {
    const { addresses } = this
    const source = from === undefined ? loopback : addresses.twinOf(from)
    if (!isLoopback(source) && addresses.isRouted && addresses.isPlaced(source)) return source
    // A remote client's alias is a loopback address, which real pods and other machines cannot respond to.
    if (!isLoopback(source))
      return addresses.isRouted && (this.machineOf(to) !== undefined || addresses.isGuest(to))
        ? undefined
        : addresses.lend(source)
    return source === loopback || (addresses.isRouted && !isLoopback(to)) ? undefined : source
  }

  /**
   * Returns the source address for a proxied connection. A real pod drops packets from its own address, so hairpin
   * traffic uses the node's address, as with kube-proxy.
   */
  sourceFor(client: string, { address }: SocketAddress): string {
    return this.addresses.isRouted && client === address && this.machineOf(client) !== undefined
      ? client.replace(/\d+$/, '1')
      : client
  }

  /** Returns the cluster address and the port of a socket's peer. */
  clientOf(socket: SocketEnds, transport: Transport = 'TCP'): SocketAddress {
    const { addresses } = this
    return {
      address: addresses.nameOf(plainAddress(addresses.remoteAddressOf(socket, transport))),
      port: socket.remotePort ?? 0
    }
  }

  machineOf(address: string | undefined): string | undefined {
    return address === undefined ? undefined : this.addresses.machineOf(address)
  }

  /** The faults between a client and that destination, if there are any. */
  routeTo(to: Destination, from: string | undefined, machine?: string): RouteConditions | undefined {
    return this.routes.to(to, from, machine)
  }

  /**
   * Waits for any partition to heal, and then resolves the target of a TCP connection. `dial` must pass its socket to
   * `applyFaults` before it connects, so that the route's faults apply. Returns a function that cancels the wait.
   */
  prepareDial(
    to: Destination,
    from: string | undefined,
    machine: string | undefined,
    dial: (target: DialTarget, applyFaults: ApplyFaults) => void,
    timeoutMs?: number
  ): () => void {
    const { addresses, services } = this
    const currentRoute = (): RouteConditions | undefined => this.routeTo(to, from, machine)
    const start = (): void => {
      const target = this.resolveTarget('TCP', to, from, machine)
      // 127.0.0.1 is excluded because it may mean either the client's own pod or the host.
      const isProxied = to.address !== loopback && addresses.isProxy(to.address, to.port)
      const since = addresses.handshakes.count
      dial(target, socket => {
        if (isProxied) addresses.handshakes.hold(socket, since, () => dialError('refused', to))
        return applyFaultsToOutgoing(socket, currentRoute, services)
      })
    }
    return afterPartition(services, currentRoute, start, timeoutMs)
  }

  /**
   * A server on `machine` calls this for each accepted connection, so that link faults apply to clients outside this
   * process.
   */
  accept(socket: net.Socket, commonName: string | undefined, machine: string): void {
    const { address } = this.clientOf(socket)
    applyFaultsToAccepted(socket, () => this.routes.toExternal(machine, address, commonName), this.services)
    applyFaultsToHostClient(this, socket)
  }

  /** Like `accept`, for a server whose clients are all outside the cluster. A cut link closes their connections. */
  acceptFromOutside(socket: net.Socket, machine: string): void {
    const currentRoute = (): RouteConditions | undefined => this.routes.toOutside(machine)
    const closeIfCut = (): void => {
      if (isCut(currentRoute())) socket.destroy()
    }
    applyFaultsToAccepted(socket, currentRoute, this.services)
    socket.once('close', this.services.onFaults(closeIfCut))
    closeIfCut()
  }

  /**
   * Opens a TCP connection from `from`, using the address table. `machine` is the client's machine, for when its
   * address does not identify one.
   */
  connect(
    to: Destination,
    from: string | undefined,
    machine: string | undefined,
    timeoutMs: number,
    done: ConnectCallback
  ): net.Socket {
    const timers: NodeJS.Timeout[] = []
    const socket = new net.Socket({ allowHalfOpen: true })
    let isPending = true
    const finish = (error?: NodeJS.ErrnoException): void => {
      if (!isPending) return
      isPending = false
      for (const timer of timers) clearTimeout(timer)
      socket.off('error', finish)
      if (error !== undefined) {
        socket.on('error', () => undefined)
        socket.destroy()
      }
      done(error, socket)
    }
    const timeOutIn = (ms: number) => timers.push(setTimeout(() => finish(dialError('dropped', to)), ms))
    timeOutIn(Math.min(timeoutMs, synTimeoutMs))
    socket.on('error', finish)
    const cancel = this.prepareDial(to, from, machine, (target, applyFaults) => {
      if (!isPending || socket.destroyed) return
      const handshakeMs = typeof target === 'string' ? 0 : Math.min(applyFaults(socket), synTimeoutMs)
      // A proxy may be waiting for a partition to heal, and has its own timeouts.
      if (typeof target === 'string' || !this.addresses.isProxy(to.address, to.port))
        timeOutIn(connectTimeoutMs + handshakeMs)
      if (target === 'dropped') return
      if (typeof target === 'string') return void setImmediate(() => finish(dialError(target, to)))
      const connected = (): void => {
        if (isSelfConnected(socket)) finish(dialError('refused', to))
        else if (handshakeMs === 0) finish()
        else afterDelay(this.services, socket, () => this.routeTo(to, from, machine), handshakeMs, finish)
      }
      target.identify?.(socket)
      if (target.isRelayed === true) connectToHost(socket, target, connected)
      else socket.connect({ ...target, noDelay: true, located: true } as net.TcpNetConnectOpts, connected)
    })
    socket.once('close', cancel)
    return socket
  }
}

/**
 * If the system picks the closed port that is dialled as the source port, TCP connects the socket to itself (RFC 9293,
 * section 3.5).
 */
const isSelfConnected = (socket: net.Socket): boolean =>
  socket.localPort !== undefined &&
  socket.localPort === socket.remotePort &&
  socket.localAddress === socket.remoteAddress

/** Whether the route is cut in both directions, in which case a dial fails immediately. */
export const isCut = (route: RouteConditions | undefined): boolean => isRejecting(route?.out, route?.back)

export const firewallName = 'firewall'
/**
 * An actor publishes its remapped listeners under this prefix plus its address, so that the kernel can redirect real
 * pods to them.
 */
export const movedListenersPrefix = 'moved '
/** A `NatUpdate` that is published under this name goes to the kernel, not to the threads. */
export const natName = 'nat'
/** A node publishes its cgroup to the kernel under this name, before it starts a real `hostNetwork` pod. */
export const hostNetworkName = 'host network'

/**
 * Applies the firewall to new connections in all threads. A firewall that isolates no pod is not stored, so that it
 * adds no cost to a dial.
 */
export const setFirewall = (directory: PortServices['directory'], firewall: Firewall): Promise<void> =>
  directory.publish(firewallName, Object.keys(firewall.pods).length === 0 ? undefined : firewall)

export type ConnectCallback = (error: NodeJS.ErrnoException | undefined, socket: net.Socket) => void

/**
 * Returns the system error for a failed dial. A cut link gives EHOSTUNREACH. Dropped packets, as under a network
 * policy, give ETIMEDOUT.
 */
export function dialError(
  target: Exclude<DialTarget, object>,
  { address, port }: SocketAddress
): NodeJS.ErrnoException {
  const hostPort = joinHostPort(address, port)
  if (target === 'refused') return socketError('ECONNREFUSED', `connect ECONNREFUSED ${hostPort}`)
  if (target === 'unknown') return socketError('ENOTFOUND', `lookup ${address}: no such host`)
  return socketError(target === 'cut' ? 'EHOSTUNREACH' : 'ETIMEDOUT', `connect ${hostPort}`)
}

export function socketError(code: string, detail: string): NodeJS.ErrnoException {
  return Object.assign(new Error(`${code}: ${detail}`), { code })
}

/**
 * The error for an unexpected status below 200, which any pod could send. Relaying that status would make Node throw,
 * or leave the client waiting for a final one.
 */
export const informationalStatusError = (status: number): Error =>
  socketError('EPROTO', `it answered with the status ${status}`)

/** Converts an error to a definite failure, which means that nothing was sent. */
export function errorToRejection(error: unknown): Rejection {
  const { code, message } = error as NodeJS.ErrnoException
  return new Rejection(code ?? 'failed', message ?? String(error))
}

/** Converts an IPv4-mapped IPv6 address to plain IPv4. */
const plainAddress = (address: string): string => address.replace(/^::ffff:/, '')
