// Routes the outgoing connections of a user's module, which uses `fetch`, `node:http` or `node:net` as usual. In the
// module's thread, every connection to a cluster address is translated by the address table and comes from the pod's
// IP.
//
// Host names are resolved here, because the port could not be translated after Node's own lookup.

import * as net from 'node:net'
import { isIP } from 'node:net'
import { afterPartition, carryConnection, connectTimeoutMs, faultOf, isCut, type Network } from '../../../io/network/index.js'
import type { SocketAddress } from '../../../io/sockets/index.js'
import type { Find } from './names.js'

interface Destination {
  readonly host?: string
  readonly port?: number | string
  readonly localAddress?: string
  readonly lookup?: unknown
  /** Set if the destination was already translated, as it is for connections that kabuki's own ports open. */
  readonly located?: true
}

type Connect = (this: net.Socket, ...args: unknown[]) => net.Socket

/** Patches `net.Socket.prototype.connect`, which `node:net`, `node:http` and `fetch` all use. */
export function routeDials(network: Network, podIp: string, find: Find): void {
  const prototype = net.Socket.prototype as unknown as { connect: Connect }
  const original = prototype.connect
  prototype.connect = function connect(...args) {
    // Node's internals pass a single `[options, callback]` array. Other callers use the documented signatures.
    const [first, second, third] = args
    const pair = Array.isArray(first) ? first : undefined
    const options = (pair?.[0] ?? (typeof first === 'object' ? first : { port: first, host: second })) as Destination | null
    const again = (changed: object): net.Socket => {
      if (pair === undefined) return connect.call(this, { ...options, ...changed }, typeof first === 'object' ? second : third)
      pair[0] = { ...options, ...changed }
      return connect.call(this, pair)
    }
    const name = nameOf(options)
    if (name !== undefined) {
      Object.assign(this, { connecting: true }) // This makes the socket buffer writes until it is connected.
      const to = { address: name, port: Number(options?.port) }
      const dialName = (): net.Socket => dialOutside(network, this, to, podIp, () => again({ located: true }))
      void find(name).then(
        ([address]) => this.destroyed || (address === undefined ? dialName() : again({ host: address })),
        error => this.destroy(error)
      )
      return this
    }
    const to = destinationOf(options)
    if (to === undefined) return original.apply(this, args)
    Object.assign(this, { connecting: true })
    if (!network.isOurs('TCP', to)) return dialOutside(network, this, to, podIp, () => original.apply(this, args))
    // A module may reach the host, because it is trusted code that cannot be confined anyway.
    const cancel = network.approach({ ...to, allowsHost: true }, podIp, undefined, (way, carry) => {
      if (typeof way === 'string') return void setTimeout(() => this.destroy(faultOf(way, to)), way === 'dropped' ? connectTimeoutMs : 0)
      carry(this)
      if (way.isRelayed === true) return void again({ located: true }) // An allowed port of the host has a listener in this namespace.
      const local = options?.localAddress ?? way.localAddress
      again({ ...way, ...(local !== undefined && { localAddress: local }), located: true })
    })
    return this.once('close', cancel)
  }
}

/** Connects as the module asked, but over the pod's link to the outside. */
function dialOutside(network: Network, socket: net.Socket, to: SocketAddress, podIp: string, connect: () => unknown): net.Socket {
  const routeNow = () => network.routeTo(to, podIp)
  const cancel = afterPartition(network.services, routeNow, isHealed => {
    if (!isHealed || isCut(routeNow())) return void setImmediate(() => socket.destroy(faultOf(isHealed ? 'cut' : 'dropped', to)))
    carryConnection(socket, routeNow, network.services)
    connect()
  })
  return socket.once('close', cancel)
}

/** Returns the host name, or undefined if the host is an IP address, was already translated, or has a custom `lookup`. */
const nameOf = (options: Destination | null): string | undefined =>
  options === null || options.located === true || options.lookup !== undefined || isIP(options.host ?? '') !== 0 ? undefined : options.host

/** Returns undefined if the host is not an IP address or was already translated. */
function destinationOf(options: Destination | null): SocketAddress | undefined {
  if (options === null || options.located === true || typeof options.host !== 'string' || isIP(options.host) === 0) return undefined
  return { address: options.host, port: Number(options.port) }
}
