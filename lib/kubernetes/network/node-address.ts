// NodeAddress: a node and its pods have addresses that begin alike, and the first of them is the node's own. Pure.
//
// What they begin with is written `127.9.2`, or `fd00:10:244:2::`. The rest is one number, in IPv6 of base 16.

import { formatIp, parseIp } from '../../runtime/std/index.js'

const isSix = (text: string): boolean => text.includes(':')

export const addressIn = (prefix: string, place: number): string =>
  isSix(prefix) ? `${prefix}${place.toString(16)}` : `${prefix}.${place}`

export const prefixOf = (address: string): string =>
  isSix(address) ? address.slice(0, address.lastIndexOf(':') + 1) : address.slice(0, address.lastIndexOf('.'))

export const placeOf = (address: string): number => Number.parseInt(address.slice(address.search(/[^.:]*$/)), isSix(address) ? 16 : 10)

export const nodeAddressIn = (prefix: string): string => addressIn(prefix, 1)

export const nodeAddressOf = (address: string): string => nodeAddressIn(prefixOf(address))

/** Where a `hostPort` is served: at its `hostIP`, or else at its node and at 127.0.0.1. In no spelling is that all addresses of the host. */
export function hostPortAddresses(node: string, hostIP: string): readonly string[] {
  const ip = parseIp(hostIP)
  return ip === undefined || ['0.0.0.0', '::'].includes(formatIp(ip)) ? [node, '127.0.0.1'] : [formatIp(ip)]
}
