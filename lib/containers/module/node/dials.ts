// ModuleDials: how a user's module reaches the cluster. It dials as any program does, by `fetch`, `node:http` or `node:net`; in its
// thread, which is its alone, every connection to an address of the cluster goes through the table and from the pod's own address. A name is
// looked up here: once Node has done it, nobody can say any more that the port is elsewhere.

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
  /** What the cluster's own ports dial has been looked up. */
  readonly located?: true
}

type Connect = (this: net.Socket, ...args: unknown[]) => net.Socket

/** `node:net`, `node:http` and `fetch` all end in this one method. */
export function routeDials(network: Network, podIp: string, find: Find): void {
  const prototype = net.Socket.prototype as unknown as { connect: Connect }
  const original = prototype.connect
  prototype.connect = function connect(...args) {
    // From inside Node it is called with the pair of options and callback, else as documented.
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
      Object.assign(this, { connecting: true }) // What is written until then waits.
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
    // A module is trusted code: nothing could keep it in.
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

/** Undefined: it is none, or somebody else is to look it up. */
const nameOf = (options: Destination | null): string | undefined =>
  options === null || options.located === true || options.lookup !== undefined || isIP(options.host ?? '') !== 0 ? undefined : options.host

/** Undefined: it is no address, or was located before. */
function destinationOf(options: Destination | null): SocketAddress | undefined {
  if (options === null || options.located === true || typeof options.host !== 'string' || isIP(options.host) === 0) return undefined
  return { address: options.host, port: Number(options.port) }
}
