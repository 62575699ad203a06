// Recognizes the addresses at which a connection or a datagram would reach a program on this machine.

import { networkInterfaces } from 'node:os'
import { type Ip, type IpRange, isInRange, isSameIp, parseIp, parseIpRange } from '../../runtime/std/index.js'

/** The ranges are parsed on first use, because every thread with sockets loads this file. */
function rangeMatcher(...texts: readonly string[]): (ip: Ip) => boolean {
  let ranges: readonly IpRange[] | undefined
  return ip => {
    ranges ??= texts.map(text => parseIpRange(text) as IpRange)
    return ranges.some(range => isInRange(range, ip))
  }
}

/**
 * Whether connecting to the address means connecting to the local machine. Operating systems treat the unspecified
 * addresses as local. No cluster claims 127.0.0.0/16.
 */
export const isLocalhost = rangeMatcher('127.0.0.0/16', '0.0.0.0', '::1', '::')

// `::/96` holds the deprecated IPv4-compatible addresses. Multicast and broadcast reach any program that listens on all
// addresses.
const isAlwaysLocal = rangeMatcher('127.0.0.0/8', '0.0.0.0/8', '::/96', '224.0.0.0/4', '255.255.255.255', 'ff00::/8')

/** Also returns true if it cannot be determined whether the address is the host's. */
export function isHostAddress(address: string): boolean {
  const ip = parseIp(address)
  if (ip === undefined || isAlwaysLocal(ip)) return true
  try {
    return Object.values(networkInterfaces()).some((entries = []) =>
      entries.some(entry => isSameIp(ip, parseIp(entry.address) ?? ip))
    )
  } catch {
    return true // Some sandboxes do not list their interfaces.
  }
}

// A cluster claims a range 127.N.0.0/16 with N between these bounds. 127.0 is shared by all programs, 127.1 is familiar
// from `ping 127.1`, and above 127.250 few ranges are left to probe.
export const octetFirst = 2
export const octetLast = 250

/** Whether the address is in a /16 range that a cluster may claim. */
export function isInClaimableRange(address: string): boolean {
  const [first, second, ...rest] = address.split('.').map(Number)
  return first === 127 && second !== undefined && second >= octetFirst && second <= octetLast && rest.length === 2
}
