// Pure functions that divide 10.0.0.0/8 in a cluster that spans several machines, and validate the advertised address
// of its API.
//
// These ranges never overlap, whichever members and nodes join later:
// - 10.0 to 10.79 and 10.100 to 10.179 are for simulated nodes, with twenty /16 ranges per member. Nothing is routed
//   there.
// - 10.96 is for Services.
// - 10.208 to 10.215 are for nodes with stand-ins, with one /16 per member.
// - 10.224 to 10.255 are for real nodes, starting at 10.244.

import { clusterPodRange } from '../../io/sockets/index.js'
import { type IpRange, isInRange, isIpv4, parseIp, parseIpRange } from '../../runtime/std/index.js'

/** The maximum number of kabuki processes in one cluster. */
export const membersMax = 8
export const realNodesMax = 8192

const standInOctetFirst = 208
const simulatedOctets = 20 // This is enough for 5,120 nodes per member.
const membersBelowServices = 4 // The number of members whose simulated nodes are below 10.96.

/** Returns the first two octets of the addresses of a member's nodes and stand-ins. */
export const standInPrefix = (member: number): string => `10.${standInOctetFirst + member}`
export const allStandInsRange = `${standInPrefix(0)}.0.0/13`
export const standInRange = (member: number): string => `${standInPrefix(member)}.0.0/16`

/** `index` is the node's zero-based index within its member. */
export function simulatedPrefix(member: number, index: number): string {
  const first = simulatedOctets * (member < membersBelowServices ? member : member + 1)
  return `10.${first + ((index + 1) >> 8)}.${(index + 1) & 255}`
}

/**
 * Returns the pod range of a real node. The first 256 are in 10.244.0.0/16, which is usual with kubeadm and which
 * flannel expects.
 */
export const realNodeRange = (index: number): string => `10.${224 + ((20 + (index >> 8)) % 32)}.${index & 255}.0/24`

const rangeOf = (text: string): IpRange => parseIpRange(text) as IpRange

export function overlaps(range: string, other: string): boolean {
  const [a, b] = [parseIpRange(range), parseIpRange(other)]
  return a !== undefined && b !== undefined && (isInRange(a, b.first) || isInRange(b, a.first))
}

/**
 * Upstream rejects the same addresses in Endpoints (`ValidateNonSpecialIP`), so its API server does not start with them
 * either.
 */
const specialRanges = [
  ['0.0.0.0/8', 'unspecified'],
  ['127.0.0.0/8', 'a loopback address'],
  ['169.254.0.0/16', 'link-local'],
  ['224.0.0.0/3', 'for multicast or reserved']
] as const

/** Returns an error message if the API cannot be advertised at this address. `services` lists the Service IP ranges. */
export function validateAdvertisedAddress(address: string, services: readonly string[]): string | undefined {
  const ip = parseIp(address)
  const advice = 'give the IPv4 address by which other machines reach this one'
  if (ip === undefined) return `it is not an IP address: ${advice}`
  if (!isIpv4(ip) || address.includes(':')) return `a cluster on several machines has no IPv6 addresses: ${advice}`
  const kind = specialRanges.find(([range]) => isInRange(rangeOf(range), ip))
  if (kind !== undefined) return `it is ${kind[1]}: ${advice}`
  const otherRange = 'leave out --service-cluster-ip-range, or give a range such as 10.96.0.0/16'
  for (const range of services) {
    if (range.includes(':')) return `a cluster on several machines has no IPv6 addresses: ${otherRange}`
    if (overlaps(range, '127.0.0.0/8')) return `other machines cannot reach Services in ${range}: ${otherRange}`
    if (overlaps(range, clusterPodRange))
      return `the Services' range ${range} overlaps ${clusterPodRange}, which is for pods: ${otherRange}`
    if (overlaps(range, address))
      return `it is in ${range}, which is for Services: choose another range with --service-cluster-ip-range`
  }
  const pods = [allStandInsRange, '10.244.0.0/16'].find(range => overlaps(range, address))
  return pods && `it is in ${pods}, which is for pods: give an address of another network`
}
