// Parses the CIDR ranges from which Service IPs are allocated.

import {
  formatIp,
  type IpRange,
  ipAt,
  isInRange,
  isIpv4,
  isSameIp,
  parseIp,
  parseIpRange
} from '../../../../runtime/std/index.js'

export interface Cidr extends IpRange {
  readonly family: 'IPv4' | 'IPv6'
  /** The number of addresses in the range, capped at 2^32. */
  readonly size: number
  /** Whether a service may have that address. */
  contains(address: string): boolean
}

const indexBits = 32

export function parseCidr(text: string): Cidr {
  const range = parseIpRange(text)
  if (range === undefined) throw new Error(`not a range of addresses: ${text}`)
  const family = isIpv4(range.first) ? 'IPv4' : 'IPv6'
  const size = 2 ** Math.min(indexBits, 128 - range.bits)
  // The first address is reserved for the network, and in IPv4 the last is the broadcast address.
  const last = ipAt(range, size - 1)
  return {
    ...range,
    family,
    size,
    contains: address => {
      const ip = parseIp(address)
      return (
        ip !== undefined &&
        isInRange(range, ip) &&
        !isSameIp(ip, range.first) &&
        !(family === 'IPv4' && isSameIp(ip, last))
      )
    }
  }
}

export const addressAt = (range: IpRange, index: number): string => formatIp(ipAt(range, index))
