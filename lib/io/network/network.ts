// Network: what one thread knows of the cluster's network: where moved ports are, which links between machines
// have a fault, and how a socket is bound to its owner's address.
//
// Guarantee: no way leads to a program of the host unless the destination allows it (`Destination`). `wayTo` is the one place that
// decides this, and it judges the address that will really be dialled: however that was spelled, and whoever asks.

import * as net from 'node:net'
import { isRejecting, Refusal } from '../../runtime/actor/index.js'
import { formatIp, joinHostPort, parseIp } from '../../runtime/std/index.js'
import type { PortServices } from '../../runtime/threads/index.js'
import {
  clusterPodRange,
  contains,
  type Destination,
  type Firewall,
  isGateway,
  isKeptOut,
  noFirewall,
  type SocketAddress,
  type Transport
} from '../sockets/index.js'
import { AddressTable, insideClient, isLoopback, loopback } from './address-table.js'
import { wayToHost } from './allowed-ports.js'
import { carryAccepted, carryConnection, passesNothing, type Route } from './faulty-traffic.js'
import { isClaimed, isHostAddress, isLocalhost } from './host-addresses.js'
import { carryHostClient, isLoopbackPod, watchHostClients } from './host-clients.js'
import { connectToHost, hasOwnNetwork } from './host-relay.js'
import { afterDelay, afterPartition, synTimeoutMs } from './partitions.js'
import { Routes } from './routes.js'
import { isTakenEverywhere } from './wildcard.js'

/** Timeout for a dial. Waiting longer is pointless on loopback, except for a partition. */
export const connectTimeoutMs = 5000
/** Where clouds answer with a machine's credentials. */
const linkLocalRange = '169.254.0.0/16'

/** What to connect to, and from where, or why nobody comes there. `unknown`: it is a name, not an address. `isRelayed`: it is dialled from the host's network. */
export type Way =
  | { readonly host: string; readonly port: number; readonly localAddress?: string; readonly isRelayed?: true }
  | 'cut'
  | 'refused'
  | 'dropped'
  | 'unknown'

/** Returns how long the faults of the socket's route delay its handshake. */
export type Carry = (socket: net.Socket) => number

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

  /** Where that address is really served. */
  locate(transport: Transport, { address, port }: SocketAddress): SocketAddress {
    const { addresses } = this
    return addresses.wayTo(transport, address, port) ?? { address: addresses.standIn(address), port }
  }

  /**
   * How whoever is at `from` comes there; `machine` is where the dialler is if its address does not say. All who dial from inside the cluster
   * ask this first.
   */
  wayTo(transport: Transport, asked: Destination, from: string | undefined, machine?: string): Way {
    const { allowsHost = false } = asked
    const to = allowsHost ? asked : this.#meant(transport, asked, from)
    if (to === undefined) return 'unknown'
    // A real node writes the status of its pods, and could name the page as one of them.
    if (!allowsHost && to.address === loopback && from !== undefined && this.addresses.isGuest(from)) return 'refused'
    const route = this.routeTo({ ...asked, ...to }, from, machine)
    if (isCut(route)) return 'cut'
    // A handshake needs both directions, and nobody tells the dialler that one of them is gone.
    if (transport === 'TCP' && route !== undefined && (passesNothing(route.out) || passesNothing(route.back))) return 'dropped'
    if (this.#isVacant(transport, to)) return 'refused'
    const { firewall, addresses } = this
    if (firewall !== noFirewall) {
      const [client, known] = [from && addresses.nameOf(from), { address: addresses.nameOf(to.address), port: to.port }]
      if (isKeptOut(firewall, transport, client, known, client !== undefined && addresses.isGuest(client))) return 'dropped'
    }
    const toHost = wayToHost(this.services, transport, to)
    if (toHost !== undefined) return toHost
    // An administrator who names 127.0.0.1 means the program that has the port, not a pod that asked for it and was moved.
    const { address: host, port } = allowsHost && to.address === loopback ? to : this.locate(transport, to)
    const isOfCluster = addresses.wayTo(transport, to.address, to.port) !== undefined || addresses.isPlaced(host)
    if (!allowsHost && !isOfCluster && isHostAddress(host)) return 'refused'
    const isOfHost = allowsHost && asked.isOwn !== true && (to.address === loopback || !isOfCluster)
    if (isOfHost && transport === 'TCP' && hasOwnNetwork()) return { host, port, isRelayed: true }
    if (addresses.hasGuests && !addresses.isRouted && from !== undefined && !isOfCluster && !isLoopback(host))
      return this.#wayOut(host, port, from, allowsHost)
    const unnamed = transport === 'TCP' && this.routes.hasFaults && isLoopbackPod(addresses, host) ? insideClient : undefined
    const localAddress = net.isIPv6(host) ? undefined : (this.localAddress(from, host) ?? unnamed)
    return { host, port, ...(localAddress !== undefined && { localAddress }) }
  }

  /**
   * To another machine. A pod or node is seen there by its own address, which this machine must have for that. Other clients, and those of what
   * an administrator has named outside the pods' range, are seen as this machine, as if masqueraded.
   */
  #wayOut(host: string, port: number, from: string, allowsHost: boolean): Way {
    if (!allowsHost && (host.includes(':') || contains(linkLocalRange, host))) return 'refused'
    if (this.machineOf(from) === undefined || (allowsHost && !contains(clusterPodRange, host))) return { host, port }
    return this.addresses.isExposed ? { host, port, localAddress: this.addresses.nameOf(from) } : 'cut'
  }

  /**
   * The address in its one spelling, which policies and the table know. Localhost is the dialler's own pod or node; a node also finds there
   * what the cluster serves on 127.0.0.1. Undefined: it is a name, which only the host could look up, and the host may answer anything.
   */
  #meant(transport: Transport, { address, port }: SocketAddress, from: string | undefined): SocketAddress | undefined {
    const ip = parseIp(address.toLowerCase() === 'localhost' ? loopback : address)
    if (ip === undefined) return undefined
    if (from === undefined || !isLocalhost(ip) || this.machineOf(from) === undefined) return { address: formatIp(ip), port }
    const isServed = isGateway(from) && this.addresses.boundAt(transport, loopback, port) !== undefined
    return { address: isServed ? loopback : from, port }
  }

  /**
   * Whether nobody listens there, though a connection might be taken: a pod that does not listen refuses, and no program of the
   * host that listens on all addresses answers in its place; what no Service has leaves the machine no more than what one has.
   */
  #isVacant(transport: Transport, { address, port }: SocketAddress): boolean {
    const { addresses } = this
    if (addresses.isRefused(transport, address, port)) return true
    // Where real pods listen, only the system knows.
    if (addresses.isRouted || addresses.wayTo(transport, address, port) !== undefined) return false
    const twin = addresses.twinOf(address)
    if (isClaimed(twin)) return addresses.standIn(twin) !== twin || isTakenEverywhere(transport, port)
    return addresses.isPlaced(twin)
  }

  /** Whether that is an address of the cluster, or somebody listens there for it. */
  isOurs(transport: Transport, { address, port }: SocketAddress): boolean {
    const { addresses } = this
    if (isClaimed(address) || addresses.isPlaced(address) || addresses.isRefused(transport, address, port)) return true
    return (addresses.placeOf(transport, address, port) ?? wayToHost(this.services, transport, { address, port })) !== undefined
  }

  /** What to bind before dialling: a loopback address can only be dialled from another, and the default needs no bind. */
  localAddress(from: string | undefined, to = loopback): string | undefined {
    const { addresses } = this
    const own = from === undefined ? loopback : addresses.standIn(from)
    if (!isLoopback(own) && addresses.isRouted && addresses.isPlaced(own)) return own
    // A lent address is on loopback, which real pods and other machines cannot respond to.
    if (!isLoopback(own))
      return addresses.isRouted && (this.machineOf(to) !== undefined || addresses.isGuest(to)) ? undefined : addresses.lend(own)
    return own === loopback || (addresses.isRouted && !isLoopback(to)) ? undefined : own
  }

  /** Under which address a client is passed on. A real pod takes no packet from its own, so it gets its node's, as from kube-proxy. */
  sourceFor(client: string, { address }: SocketAddress): string {
    return this.addresses.isRouted && client === address && this.machineOf(client) !== undefined ? client.replace(/\d+$/, '1') : client
  }

  /** Who a socket's other end is, as the cluster knows him. */
  clientOf({ remoteAddress = '', remotePort = 0 }: Pick<net.Socket, 'remoteAddress' | 'remotePort'>): SocketAddress {
    return { address: this.addresses.nameOf(plainAddress(remoteAddress)), port: remotePort }
  }

  machineOf(address: string | undefined): string | undefined {
    return address === undefined ? undefined : this.addresses.machineOf(address)
  }

  /** The faults between a client and that destination, if there are any. */
  routeTo(to: Destination, from: string | undefined, machine?: string): Route | undefined {
    return this.routes.to(to, from, machine)
  }

  /**
   * Finds the way for a TCP connection, after waiting for a partition to heal. `dial` must pass its socket to `carry` before that has
   * connected: it then gets the faults of its route. Returns a function that cancels the wait.
   */
  approach(
    to: Destination,
    from: string | undefined,
    machine: string | undefined,
    dial: (way: Way, carry: Carry) => void,
    timeoutMs?: number
  ): () => void {
    const { addresses, services } = this
    const routeNow = (): Route | undefined => this.routeTo(to, from, machine)
    const begin = (): void => {
      const way = this.wayTo('TCP', to, from, machine)
      // 127.0.0.1 may stand for the client's own pod, or for the host.
      const isProxied = to.address !== loopback && addresses.isProxy(to.address, to.port)
      const since = addresses.handshakes.count
      dial(way, socket => {
        if (isProxied) addresses.handshakes.hold(socket, since, () => faultOf('refused', to))
        return carryConnection(socket, routeNow, services)
      })
    }
    return afterPartition(services, routeNow, begin, timeoutMs)
  }

  /** To be called by a server of `machine` for each connection. That of a foreign machine then feels the faults of their link. */
  accept(socket: net.Socket, commonName: string | undefined, machine: string): void {
    const { address } = this.clientOf(socket)
    carryAccepted(socket, () => this.routes.toForeign(machine, address, commonName), this.services)
    carryHostClient(this, socket)
  }

  /** Opens a connection from `from`, through the table; `machine` is where the dialler is if its address does not say. */
  connect(to: Destination, from: string | undefined, machine: string | undefined, timeoutMs: number, done: Connected): net.Socket {
    const timers: NodeJS.Timeout[] = []
    const socket = new net.Socket({ allowHalfOpen: true })
    let open = true
    const finish = (error?: NodeJS.ErrnoException): void => {
      if (!open) return
      open = false
      for (const timer of timers) clearTimeout(timer)
      socket.off('error', finish)
      if (error !== undefined) {
        socket.on('error', () => undefined)
        socket.destroy()
      }
      done(error, socket)
    }
    const timeOutIn = (ms: number) => timers.push(setTimeout(() => finish(faultOf('dropped', to)), ms))
    timeOutIn(Math.min(timeoutMs, synTimeoutMs))
    socket.on('error', finish)
    const cancel = this.approach(to, from, machine, (way, carry) => {
      if (!open || socket.destroyed) return
      const handshakeMs = typeof way === 'string' ? 0 : Math.min(carry(socket), synTimeoutMs)
      // A proxy may be waiting for a partition, and has timeouts of its own.
      if (typeof way === 'string' || !this.addresses.isProxy(to.address, to.port)) timeOutIn(connectTimeoutMs + handshakeMs)
      if (way === 'dropped') return
      if (typeof way === 'string') return void setImmediate(() => finish(faultOf(way, to)))
      const connected = (): void => {
        if (isSelfConnected(socket)) finish(faultOf('refused', to))
        else if (handshakeMs === 0) finish()
        else afterDelay(this.services, socket, () => this.routeTo(to, from, machine), handshakeMs, finish)
      }
      if (way.isRelayed === true) connectToHost(socket, way, connected)
      else socket.connect({ ...way, noDelay: true, located: true } as net.TcpNetConnectOpts, connected)
    })
    socket.once('close', cancel)
    return socket
  }
}

/** If the system picks the closed port that is dialled as the source port, TCP connects the socket to itself (RFC 9293, section 3.5). */
const isSelfConnected = (socket: net.Socket): boolean =>
  socket.localPort !== undefined && socket.localPort === socket.remotePort && socket.localAddress === socket.remoteAddress

/** Both ways: then whoever dials is told at once. */
export const isCut = (route: Route | undefined): boolean => isRejecting(route?.out, route?.back)

export const firewallName = 'firewall'
/** Published with an owner's address after it: its listeners that real pods would not find, for the kernel to lead them there. */
export const movedName = 'moved '
/** A `NatUpdate` that is published under this name goes to the kernel, not to the threads. */
export const natName = 'nat'
/** A node publishes its cgroup to the kernel under this name, before it starts a real `hostNetwork` pod. */
export const hostNetworkName = 'host network'

/** From now on all who dial keep to it, in every thread. One that isolates nobody is not kept, so that dialling then costs nothing. */
export const setFirewall = (directory: PortServices['directory'], firewall: Firewall): Promise<void> =>
  directory.publish(firewallName, Object.keys(firewall.pods).length === 0 ? undefined : firewall)

export type Connected = (error: NodeJS.ErrnoException | undefined, socket: net.Socket) => void

/** What a system says to who dials there. A cable that is cut swallows the first packet, and a policy every one: who waits longer is told later. */
export function faultOf(way: Exclude<Way, object>, { address, port }: SocketAddress): NodeJS.ErrnoException {
  const at = joinHostPort(address, port)
  if (way === 'refused') return socketError('ECONNREFUSED', `connect ECONNREFUSED ${at}`)
  if (way === 'unknown') return socketError('ENOTFOUND', `lookup ${address}: no such host`)
  return socketError(way === 'cut' ? 'EHOSTUNREACH' : 'ETIMEDOUT', `connect ${at}`)
}

export function socketError(code: string, detail: string): NodeJS.ErrnoException {
  return Object.assign(new Error(`${code}: ${detail}`), { code })
}

/** A pod may answer anything. Passed on, such a status would make Node throw, or leave the client waiting for another. */
export const noFinalStatus = (status: number): Error => socketError('EPROTO', `it answered with the status ${status}`)

/** As a definite failure: nothing was sent. */
export function refusalOf(error: unknown): Refusal {
  const { code, message } = error as NodeJS.ErrnoException
  return new Refusal(code ?? 'failed', message ?? String(error))
}

/** IPv4 in the form the cluster uses, whatever form the socket gives. */
const plainAddress = (address: string): string => address.replace(/^::ffff:/, '')
