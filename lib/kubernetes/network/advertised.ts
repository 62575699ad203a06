// Advertised: how a cluster that spans machines divides 10.0.0.0/8, and which address its API may have. Pure.
//
// Guarantee: no two of these overlap, whichever members and nodes come later.
//
//   10.0 to 10.79, 10.100 to 10.179   simulated nodes: twenty /16 for each member. Nothing is routed there
//   10.96                             Services
//   10.208 to 10.215                  nodes with stand-ins: a /16 for each member
//   10.224 to 10.255                  real nodes, from 10.244 on

import { clusterPodRange } from '../../io/sockets/index.js'
import { type IpRange, isFour, isInRange, parseIp, parseIpRange } from '../../runtime/std/index.js'

/** How many kabukis can be one cluster. */
export const membersMax = 8
export const realNodesMax = 8192

const standInOctetFirst = 208
const simulatedOctets = 20 // 5,120 nodes.
const belowServices = 4 // So many members have their simulated nodes below 10.96.

/** The first two numbers of the addresses of that member's nodes and stand-ins. */
export const standInPrefix = (member: number): string => `10.${standInOctetFirst + member}`
export const allStandInsRange = `${standInPrefix(0)}.0.0/13`
export const standInRange = (member: number): string => `${standInPrefix(member)}.0.0/16`

/** `index`: of the node among its member's, from 0. */
export function simulatedPrefix(member: number, index: number): string {
  const first = simulatedOctets * (member < belowServices ? member : member + 1)
  return `10.${first + ((index + 1) >> 8)}.${(index + 1) & 255}`
}

/** The first 256 are where kubeadm's users have them, and flannel expects them. */
export const realNodeRange = (index: number): string => `10.${224 + ((20 + (index >> 8)) % 32)}.${index & 255}.0/24`

const rangeOf = (text: string): IpRange => parseIpRange(text) as IpRange

export function overlaps(one: string, other: string): boolean {
  const [a, b] = [parseIpRange(one), parseIpRange(other)]
  return a !== undefined && b !== undefined && (isInRange(a, b.first) || isInRange(b, a.first))
}

/** Upstream refuses the same in Endpoints (`ValidateNonSpecialIP`), so its API server does not start with them either. */
const special = [
  ['0.0.0.0/8', 'unspecified'],
  ['127.0.0.0/8', 'a loopback address'],
  ['169.254.0.0/16', 'link-local'],
  ['224.0.0.0/3', 'for multicast or reserved']
] as const

/** Why the API cannot be advertised there. `services`: the ranges of Services. */
export function advertisedFault(address: string, services: readonly string[]): string | undefined {
  const ip = parseIp(address)
  const advice = 'give the IPv4 address by which other machines reach this one'
  if (ip === undefined) return `it is not an IP address: ${advice}`
  if (!isFour(ip) || address.includes(':')) return `a cluster on several machines has no IPv6 addresses: ${advice}`
  const kind = special.find(([range]) => isInRange(rangeOf(range), ip))
  if (kind !== undefined) return `it is ${kind[1]}: ${advice}`
  const otherRange = 'leave out --service-cluster-ip-range, or give a range such as 10.96.0.0/16'
  for (const range of services) {
    if (range.includes(':')) return `a cluster on several machines has no IPv6 addresses: ${otherRange}`
    if (overlaps(range, '127.0.0.0/8')) return `other machines cannot reach Services in ${range}: ${otherRange}`
    if (overlaps(range, clusterPodRange))
      return `the Services' range ${range} overlaps ${clusterPodRange}, which is for pods: ${otherRange}`
    if (overlaps(range, address)) return `it is in ${range}, which is for Services: choose another range with --service-cluster-ip-range`
  }
  const pods = [allStandInsRange, '10.244.0.0/16'].find(range => overlaps(range, address))
  return pods && `it is in ${pods}, which is for pods: give an address of another network`
}
