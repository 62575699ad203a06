// Pure functions for the addresses of a node and its pods. They share a prefix, and the first address belongs to the
// node.
//
// A prefix is written as `127.9.2` or `fd00:10:244:2::`. It is followed by a single host index, which is hexadecimal in
// IPv6.

import { formatIp, parseIp } from '../../runtime/std/index.js'

const isIpv6 = (text: string): boolean => text.includes(':')

export const addressIn = (prefix: string, index: number): string =>
  isIpv6(prefix) ? `${prefix}${index.toString(16)}` : `${prefix}.${index}`

export const prefixOf = (address: string): string =>
  isIpv6(address) ? address.slice(0, address.lastIndexOf(':') + 1) : address.slice(0, address.lastIndexOf('.'))

export const hostIndexOf = (address: string): number =>
  Number.parseInt(address.slice(address.search(/[^.:]*$/)), isIpv6(address) ? 16 : 10)

export const nodeAddressIn = (prefix: string): string => addressIn(prefix, 1)

export const nodeAddressOf = (address: string): string => nodeAddressIn(prefixOf(address))

/**
 * Returns the addresses on which a `hostPort` is served: its `hostIP`, or else the node's address and 127.0.0.1. A
 * wildcard `hostIP`, in any notation, never binds all addresses of the host.
 */
export function hostPortAddresses(node: string, hostIP: string): readonly string[] {
  const ip = parseIp(hostIP)
  return ip === undefined || ['0.0.0.0', '::'].includes(formatIp(ip)) ? [node, '127.0.0.1'] : [formatIp(ip)]
}
