// HostAddresses: the addresses at which a connection or a datagram would come to a program of this machine.

import { networkInterfaces } from 'node:os'
import { type Ip, type IpRange, isInRange, isSame, parseIp, parseIpRange } from '../../runtime/std/index.js'

/** The ranges are read when first asked about: every thread with sockets loads this file. */
function within(...texts: readonly string[]): (ip: Ip) => boolean {
  let ranges: readonly IpRange[] | undefined
  return ip => {
    ranges ??= texts.map(text => parseIpRange(text) as IpRange)
    return ranges.some(range => isInRange(range, ip))
  }
}

/**
 * Whether a program that dials it means the machine that it runs on. Systems take the unspecified addresses for their own. No cluster claims
 * 127.0.0.0/16.
 */
export const isLocalhost = within('127.0.0.0/16', '0.0.0.0', '::1', '::')

// `::/96` holds the old way to write IPv4 as IPv6. Multicast and broadcast reach whoever listens on all addresses.
const isAlwaysLocal = within('127.0.0.0/8', '0.0.0.0/8', '::/96', '224.0.0.0/4', '255.255.255.255', 'ff00::/8')

/** What cannot be told counts as the host's. */
export function isHostAddress(address: string): boolean {
  const ip = parseIp(address)
  if (ip === undefined || isAlwaysLocal(ip)) return true
  try {
    return Object.values(networkInterfaces()).some((own = []) => own.some(one => isSame(ip, parseIp(one.address) ?? ip)))
  } catch {
    return true // Some sandboxes do not list their interfaces.
  }
}

// 127.0 is everybody's; 127.1 is what `ping 127.1` users know; above 127.250 little is left to probe.
export const octetFirst = 2
export const octetLast = 250

/** Whether the address is of a /16 that a cluster may claim. */
export function isClaimed(address: string): boolean {
  const [first, second, ...rest] = address.split('.').map(Number)
  return first === 127 && second !== undefined && second >= octetFirst && second <= octetLast && rest.length === 2
}
