// Routes the outgoing connections of a user's module, which uses `fetch`, `node:http` or `node:net` as usual. In the
// module's thread, every connection to a cluster address is translated by the address table and comes from the pod's
// IP.
//
// Host names are resolved here, because the port could not be translated after Node's own lookup.

import * as net from 'node:net'
import { isIP } from 'node:net'
import {
  afterPartition,
  applyFaultsToOutgoing,
  connectTimeoutMs,
  dialError,
  isCut,
  type Network
} from '../../../io/network/index.js'
import type { SocketAddress } from '../../../io/sockets/index.js'
import type { ClusterResolver } from './dns-lookup.js'

interface ConnectOptions {
  readonly host?: string
  readonly port?: number | string
  readonly localAddress?: string
  readonly lookup?: unknown
  /** Set if the destination was already translated, as it is for connections that kabuki itself opens. */
  readonly located?: true
}

type Connect = (this: net.Socket, ...args: unknown[]) => net.Socket

/** Patches `net.Socket.prototype.connect`, which `node:net`, `node:http` and `fetch` all use. */
export function routeOutgoingConnections(network: Network, podIp: string, resolveName: ClusterResolver): void {
  const prototype = net.Socket.prototype as unknown as { connect: Connect }
  const original = prototype.connect
  prototype.connect = function connect(...args) {
    // Node's internals pass a single `[options, callback]` array. Other callers use the documented signatures.
    const [first, second, third] = args
    const pair = Array.isArray(first) ? first : undefined
    const options = (pair?.[0] ??
      (typeof first === 'object' ? first : { port: first, host: second })) as ConnectOptions | null
    const connectWith = (overrides: object): net.Socket => {
      if (pair === undefined)
        return connect.call(this, { ...options, ...overrides }, typeof first === 'object' ? second : third)
      pair[0] = { ...options, ...overrides }
      return connect.call(this, pair)
    }
    const name = hostNameToResolve(options)
    if (name !== undefined) {
      Object.assign(this, { connecting: true }) // This makes the socket buffer writes until it is connected.
      const to = { address: name, port: Number(options?.port) }
      const dialName = (): net.Socket => dialOutside(network, this, to, podIp, () => connectWith({ located: true }))
      void resolveName(name).then(
        ([address]) => this.destroyed || (address === undefined ? dialName() : connectWith({ host: address })),
        error => this.destroy(error)
      )
      return this
    }
    const to = destinationOf(options)
    if (to === undefined) return original.apply(this, args)
    Object.assign(this, { connecting: true })
    if (!network.isClusterEndpoint('TCP', to))
      return dialOutside(network, this, to, podIp, () => original.apply(this, args))
    // A module may reach the host, because it is trusted code that cannot be confined anyway.
    const cancel = network.prepareDial({ ...to, allowsHost: true }, podIp, undefined, (route, carry) => {
      if (typeof route === 'string')
        return void setTimeout(() => this.destroy(dialError(route, to)), route === 'dropped' ? connectTimeoutMs : 0)
      carry(this)
      // An allowed port of the host has a listener in this namespace.
      if (route.isRelayed === true) return void connectWith({ located: true })
      route.identify?.(this)
      const local = route.identify === undefined ? (options?.localAddress ?? route.localAddress) : route.localAddress
      connectWith({ ...route, ...(local !== undefined && { localAddress: local }), located: true })
    })
    return this.once('close', cancel)
  }
}

/** Connects as the module asked, but over the pod's link to the outside. */
function dialOutside(
  network: Network,
  socket: net.Socket,
  to: SocketAddress,
  podIp: string,
  connect: () => unknown
): net.Socket {
  const routeNow = () => network.routeTo(to, podIp)
  const cancel = afterPartition(network.services, routeNow, isHealed => {
    if (!isHealed || isCut(routeNow()))
      return void setImmediate(() => socket.destroy(dialError(isHealed ? 'cut' : 'dropped', to)))
    applyFaultsToOutgoing(socket, routeNow, network.services)
    connect()
  })
  return socket.once('close', cancel)
}

/**
 * Returns the host name, or undefined if the host is an IP address, was already translated, or has a custom `lookup`.
 */
const hostNameToResolve = (options: ConnectOptions | null): string | undefined =>
  options === null || options.located === true || options.lookup !== undefined || isIP(options.host ?? '') !== 0
    ? undefined
    : options.host

/** Returns undefined if the host is not an IP address or was already translated. */
function destinationOf(options: ConnectOptions | null): SocketAddress | undefined {
  if (options === null || options.located === true || typeof options.host !== 'string' || isIP(options.host) === 0)
    return undefined
  return { address: options.host, port: Number(options.port) }
}
