// Pure functions that assign the addresses of a cluster, which owns two /16 ranges of 127.0.0.0/8.
//
// If packets are really routed, nodes, pods and Services use other ranges (`RoutedRanges`). Load balancers keep their
// loopback addresses, because they serve the host.
//
// The Service ranges determine the cluster's IP families, and the first family is the default. An IPv6 address is an
// alias for an address in 127.P.0.0/16, on which its owner actually listens: `fd00:10:244:N::K` stands for 127.P.N.K
// (`RangePlace.twin`). Likewise, 10.208.N.K stands for 127.P.N.K in a cluster that spans machines (`advertised.ts`).

import type { RangePlace } from '../../io/sockets/index.js'
import { assert, familyOf, formatIp, ipAt, parseIpRange } from '../../runtime/std/index.js'
import { overlaps, standInPrefix, standInRange } from './advertised.js'
import { addressIn, placeOf } from './node-address.js'

export interface AddressGround {
  readonly podOctet: number // The octet P. Node N has 127.P.N.1, and its pods have the rest of 127.P.N.0/24.
  readonly serviceOctet: number // The octet S. Services use 127.S.0.0/16, unless the user specifies another range.
  /** If set, these ranges replace the loopback ranges. */
  readonly routed?: Partial<RoutedRanges> | undefined
  /** Whether other machines may join the cluster. */
  readonly isAdvertised?: boolean | undefined
  /** This process's index among those that form one cluster, below `membersMax`. Default: 0. */
  readonly member?: number | undefined
}

/** Ranges that are not loopback. */
interface RoutedRanges {
  /** A /16 range, of which node N has the Nth /24. */
  readonly pods: string
  /** The Service range, unless the user specifies another one. */
  readonly services: string
}

/** These match the defaults of kind. */
export const routedRanges: RoutedRanges = { pods: '10.244.0.0/16', services: '10.96.0.0/16' }
/** The range of the device that connects a network namespace to the outside. */
export const uplinkRange = '10.0.2.0/24'

/** Returns an error message if the user's Service range cannot be used in a cluster with routed pods. */
export function routedFault(given: string): string | undefined {
  const advice = `leave out --service-cluster-ip-range, or give a range such as ${routedRanges.services}`
  if (given.includes(':')) return `real containers have no IPv6 addresses: ${advice}`
  const taken = [
    [routedRanges.pods, 'nodes and pods'],
    [uplinkRange, 'the way out of the cluster'],
    ['127.0.0.0/16', "each pod's own loopback"]
  ].find(([other = '']) => overlaps(given, other))
  return taken && `the Services' range ${given} overlaps ${taken[0]}, which is for ${taken[1]}: ${advice}`
}

// The subnets 127.P.N.0/24 that belong to no node, and the fixed host indexes in them.
const apiserversNet = 0
const dnsPlace = 5
const apiserverPlace = 10
const balancersNet = 255

const netPrefix = ({ podOctet, routed }: AddressGround, net: number): string =>
  `${routed?.pods?.split('.', 2).join('.') ?? `127.${podOctet}`}.${net}`

/** `index` is the node's zero-based index. */
export const nodePrefix = (ground: AddressGround, index: number): string =>
  ground.isAdvertised === true ? `${standInPrefix(ground.member ?? 0)}.${index + 1}` : netPrefix(ground, index + 1)
/** Returns an API server's own address. It is used if there are several API servers, or if pods are routed. */
export const apiserverAddress = (ground: AddressGround, index: number): string =>
  addressIn(netPrefix(ground, apiserversNet), apiserverPlace + index)
/** Maps each control plane machine to its API server's address, and each node to its address range. */
export const machineRanges = (ground: AddressGround, controls: readonly string[], nodes: readonly string[]): Record<string, string> =>
  Object.fromEntries([
    ...controls.map((machine, index) => [machine, apiserverAddress(ground, index)]),
    ...nodes.map((machine, index) => [machine, `${nodePrefix(ground, index)}.0/24`])
  ])
export const balancerRange = ({ podOctet }: AddressGround): string => `127.${podOctet}.${balancersNet}.0/24`

/**
 * Returns the initial Service ranges. `given` is the user's comma-separated list with one range per IP family, or empty
 * for the default.
 */
export const serviceRanges = ({ serviceOctet, routed }: AddressGround, given: string): readonly string[] =>
  given === '' ? [routed?.services ?? `127.${serviceOctet}.0.0/16`] : given.split(',')

/** Returns the address with the given index in the primary Service range. The first address belongs to the `kubernetes` Service. */
export function serviceAddress(ground: AddressGround, given: string, index: number): string {
  const range = parseIpRange(serviceRanges(ground, given)[0] as string)
  assert(range !== undefined, 'services have no range', { given })
  return formatIp(ipAt(range, index))
}

const sixPrefix = (net: number): string => (net === 0 ? 'fd00:10:244::' : `fd00:10:244:${net.toString(16)}::`)

/** Returns a subnet's address prefix in each IP family of the cluster, primary family first. */
const prefixesOf = (given: string, four: string, net: number): readonly string[] =>
  given.split(',').map(range => (familyOf(range) === 'IPv4' ? four : sixPrefix(net)))

/** Address prefixes for a node and its pods, real or simulated. */
export const nodePrefixes = (given: string, four: string, index: number): readonly string[] => prefixesOf(given, four, index + 1)

/** The built-in DNS server is in the /24 below the first node's. */
export const dnsAddress = (ground: AddressGround, given: string): string =>
  addressIn(nodePrefixes(given, nodePrefix(ground, -1), -1)[0] as string, dnsPlace)

export const balancerPrefixes = ({ podOctet, isAdvertised }: AddressGround, given: string): readonly string[] =>
  prefixesOf(given, `${isAdvertised === true ? standInPrefix(0) : `127.${podOctet}`}.${balancersNet}`, balancersNet)

/**
 * Returns the address by which the cluster reaches the API server that listens at `address`. `index` is its position
 * among the API servers.
 */
export const apiserverName = (given: string, address: string, index: number): string =>
  isSixFirst(given) ? addressIn(sixPrefix(apiserversNet), apiserverPlace + index) : address

const isSixFirst = (given: string): boolean => familyOf(given.split(',')[0] as string) === 'IPv6'

/** Returns the address, followed by its counterpart in the second IP family if `prefix` for that family is set. */
export const withTwin = (address: string, prefix: string | undefined): readonly string[] =>
  prefix === undefined || address === '' ? [address] : [address, addressIn(prefix, placeOf(address))]

/**
 * Returns all address ranges of the cluster. `machines` lists the machines of its nodes. `api` is the API server's
 * address if there is only one.
 */
export function rangePlaces(ground: AddressGround, given: string, machines: readonly string[], api?: string): readonly RangePlace[] {
  const nets = machines.map((machine, index) => ({ net: index + 1, machine }))
  const own = [...nets, { net: apiserversNet }].map(({ net, ...on }) => ({ range: `${netPrefix(ground, net)}.0/24`, ...on }))
  const services = given === '' && ground.routed === undefined ? [] : serviceRanges(ground, given).map(range => ({ range }))
  // Services do not use 127.S.0.0/16 in this mode, so it is free for clients from other machines.
  const guests = ground.isAdvertised === true ? [{ range: `127.${ground.serviceOctet}.0.0/16`, isForGuests: true }] : []
  if (ground.routed?.pods !== undefined)
    return [...own, ...services, { range: ground.routed.pods }, { range: balancerRange(ground) }, ...guests]
  if (ground.isAdvertised === true) return [...own, ...services, ...advertisedPlaces(ground, nets), ...guests]
  if (!given.includes(':')) return [...own, ...services]
  const isFirst = isSixFirst(given)
  const named = [{ net: apiserversNet }, { net: balancersNet }, ...nets].map(
    ({ net, ...on }): RangePlace => ({ ...on, range: `${sixPrefix(net)}/120`, twin: `127.${ground.podOctet}.${net}.0/24`, isFirst })
  )
  const only = isFirst && api !== undefined ? [{ range: apiserverName(given, api, 0), twin: api }] : []
  return [...own, ...services, ...named, ...only]
}

/** Returns the alias ranges of a cluster that spans machines. Load balancers have the same addresses whichever member assigns them. */
function advertisedPlaces(ground: AddressGround, nets: readonly { readonly net: number; readonly machine: string }[]): RangePlace[] {
  const { podOctet, member = 0 } = ground
  const named = (prefix: string, net: number) => ({ range: `${prefix}.${net}.0/24`, twin: `127.${podOctet}.${net}.0/24`, isFirst: true })
  return [
    ...nets.map(({ net, machine }) => ({ ...named(standInPrefix(member), net), machine })),
    named(standInPrefix(0), balancersNet),
    { range: dnsAddress(ground, ''), twin: `127.${podOctet}.${apiserversNet}.${dnsPlace}`, isFirst: true },
    { range: standInRange(member) }
  ]
}
