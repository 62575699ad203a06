// Pure functions that assign the addresses of a cluster, which owns two /16 ranges of 127.0.0.0/8.
//
// If packets are really routed, nodes, pods and Services use other ranges (`RoutedRanges`). Load balancers keep their
// loopback addresses, because they serve the host.
//
// The Service ranges determine the cluster's IP families, and the first family is the default. An IPv6 address is an
// alias for an address in 127.P.0.0/16, on which its owner actually listens: `fd00:10:244:N::K` stands for 127.P.N.K
// (`AddressRangeSpec.twin`). Likewise, 10.208.N.K stands for 127.P.N.K in a cluster that spans machines
// (`multi-machine-ranges.ts`).

import type { AddressRangeSpec } from '../../io/sockets/index.js'
import { assert, familyOf, formatIp, ipAt, parseIpRange } from '../../runtime/std/index.js'
import { overlaps, standInPrefix, standInRange } from './multi-machine-ranges.js'
import { addressIn, hostIndexOf } from './node-address.js'

export interface AddressConfig {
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

/** These match the defaults of kind (Kubernetes in Docker). */
export const routedRanges: RoutedRanges = { pods: '10.244.0.0/16', services: '10.96.0.0/16' }
/** The range of the device that connects a network namespace to the outside. */
export const uplinkRange = '10.0.2.0/24'

/** Returns an error message if the user's Service range cannot be used in a cluster with routed pods. */
export function validateRoutedServiceRange(serviceCidrs: string): string | undefined {
  const advice = `leave out --service-cluster-ip-range, or give a range such as ${routedRanges.services}`
  if (serviceCidrs.includes(':')) return `real containers have no IPv6 addresses: ${advice}`
  const conflict = [
    [routedRanges.pods, 'nodes and pods'],
    [uplinkRange, 'the way out of the cluster'],
    ['127.0.0.0/16', "each pod's own loopback"]
  ].find(([other = '']) => overlaps(serviceCidrs, other))
  return (
    conflict && `the Services' range ${serviceCidrs} overlaps ${conflict[0]}, which is for ${conflict[1]}: ${advice}`
  )
}

// The subnets 127.P.N.0/24 that belong to no node, and the fixed host indexes in them.
const apiserversNet = 0
const dnsIndex = 5
const firstApiserverIndex = 10
const balancersNet = 255

const netPrefix = ({ podOctet, routed }: AddressConfig, net: number): string =>
  `${routed?.pods?.split('.', 2).join('.') ?? `127.${podOctet}`}.${net}`

/** `index` is the node's zero-based index. */
export const nodePrefix = (config: AddressConfig, index: number): string =>
  config.isAdvertised === true ? `${standInPrefix(config.member ?? 0)}.${index + 1}` : netPrefix(config, index + 1)
/** Returns an API server's own address. It is used if there are several API servers, or if pods are routed. */
export const apiserverAddress = (config: AddressConfig, index: number): string =>
  addressIn(netPrefix(config, apiserversNet), firstApiserverIndex + index)
/** Maps each control plane machine to its API server's address, and each node to its range. '' is no node. */
export const machineRanges = (
  config: AddressConfig,
  controls: readonly string[],
  nodes: readonly string[]
): Record<string, string> =>
  Object.fromEntries([
    ...controls.map((machine, index) => [machine, apiserverAddress(config, index)]),
    ...nodes.flatMap((machine, index) => (machine === '' ? [] : [[machine, `${nodePrefix(config, index)}.0/24`]]))
  ])
export const balancerRange = ({ podOctet }: AddressConfig): string => `127.${podOctet}.${balancersNet}.0/24`

/**
 * Returns the initial Service ranges. `serviceCidrs` is the user's comma-separated list with one range per IP family,
 * or empty for the default.
 */
export const serviceRanges = ({ serviceOctet, routed }: AddressConfig, serviceCidrs: string): readonly string[] =>
  serviceCidrs === '' ? [routed?.services ?? `127.${serviceOctet}.0.0/16`] : serviceCidrs.split(',')

/**
 * Returns the address with the given index in the primary Service range. The first address belongs to the `kubernetes`
 * Service.
 */
export function serviceAddress(config: AddressConfig, serviceCidrs: string, index: number): string {
  const range = parseIpRange(serviceRanges(config, serviceCidrs)[0] as string)
  assert(range !== undefined, 'services have no range', { given: serviceCidrs })
  return formatIp(ipAt(range, index))
}

const ipv6Prefix = (net: number): string => (net === 0 ? 'fd00:10:244::' : `fd00:10:244:${net.toString(16)}::`)

/** Returns a subnet's address prefix in each IP family of the cluster, primary family first. */
const prefixesOf = (serviceCidrs: string, ipv4Prefix: string, net: number): readonly string[] =>
  serviceCidrs.split(',').map(range => (familyOf(range) === 'IPv4' ? ipv4Prefix : ipv6Prefix(net)))

/** Address prefixes for a node and its pods, real or simulated. */
export const nodePrefixes = (serviceCidrs: string, ipv4Prefix: string, index: number): readonly string[] =>
  prefixesOf(serviceCidrs, ipv4Prefix, index + 1)

/** Returns the address of the built-in DNS server, which is in the subnet just before that of the first node. */
export const dnsAddress = (config: AddressConfig, serviceCidrs: string): string =>
  addressIn(nodePrefixes(serviceCidrs, nodePrefix(config, -1), -1)[0] as string, dnsIndex)

export const balancerPrefixes = ({ podOctet, isAdvertised }: AddressConfig, serviceCidrs: string): readonly string[] =>
  prefixesOf(
    serviceCidrs,
    `${isAdvertised === true ? standInPrefix(0) : `127.${podOctet}`}.${balancersNet}`,
    balancersNet
  )

/** The Ingress router has the first of the load balancers' addresses. */
export const ingressAddressIn = (balancerPrefix: string): string => addressIn(balancerPrefix, 1)

/**
 * Returns the address by which the cluster reaches the API server that listens at `address`. `index` is its position
 * among the API servers.
 */
export const apiserverClusterAddress = (serviceCidrs: string, address: string, index: number): string =>
  isIpv6Primary(serviceCidrs) ? addressIn(ipv6Prefix(apiserversNet), firstApiserverIndex + index) : address

const isIpv6Primary = (serviceCidrs: string): boolean => familyOf(serviceCidrs.split(',')[0] as string) === 'IPv6'

/** Returns the address, followed by its counterpart in the second IP family if `prefix` for that family is set. */
export const withSecondaryAddress = (address: string, prefix: string | undefined): readonly string[] =>
  prefix === undefined || address === '' ? [address] : [address, addressIn(prefix, hostIndexOf(address))]

/**
 * Returns all address ranges of the cluster. `machines` lists the machines of its nodes. `api` is the API server's
 * address if there is only one.
 */
export function clusterRanges(
  config: AddressConfig,
  serviceCidrs: string,
  machines: readonly string[],
  api?: string
): readonly AddressRangeSpec[] {
  const nets = machines.map((machine, index) => ({ net: index + 1, machine }))
  const subnets = [...nets, { net: apiserversNet }].map(({ net, ...location }) => ({
    range: `${netPrefix(config, net)}.0/24`,
    ...location
  }))
  const services =
    serviceCidrs === '' && config.routed === undefined
      ? []
      : serviceRanges(config, serviceCidrs).map(range => ({ range }))
  // Services do not use 127.S.0.0/16 in this mode, so it is free for clients from other machines.
  const guests = config.isAdvertised === true ? [{ range: `127.${config.serviceOctet}.0.0/16`, isForGuests: true }] : []
  if (config.routed?.pods !== undefined)
    return [...subnets, ...services, { range: config.routed.pods }, { range: balancerRange(config) }, ...guests]
  if (config.isAdvertised === true) return [...subnets, ...services, ...advertisedRanges(config, nets), ...guests]
  if (!serviceCidrs.includes(':')) return [...subnets, ...services]
  const isFirst = isIpv6Primary(serviceCidrs)
  const ipv6Aliases = [{ net: apiserversNet }, { net: balancersNet }, ...nets].map(
    ({ net, ...location }): AddressRangeSpec => ({
      ...location,
      range: `${ipv6Prefix(net)}/120`,
      twin: `127.${config.podOctet}.${net}.0/24`,
      isFirst
    })
  )
  const apiserverAlias =
    isFirst && api !== undefined ? [{ range: apiserverClusterAddress(serviceCidrs, api, 0), twin: api }] : []
  return [...subnets, ...services, ...ipv6Aliases, ...apiserverAlias]
}

/**
 * Returns the alias ranges of a cluster that spans machines. Load balancers have the same addresses whichever member
 * assigns them.
 */
function advertisedRanges(
  config: AddressConfig,
  nets: readonly { readonly net: number; readonly machine: string }[]
): AddressRangeSpec[] {
  const { podOctet, member = 0 } = config
  const aliasOf = (prefix: string, net: number) => ({
    range: `${prefix}.${net}.0/24`,
    twin: `127.${podOctet}.${net}.0/24`,
    isFirst: true
  })
  return [
    ...nets.map(({ net, machine }) => ({ ...aliasOf(standInPrefix(member), net), machine })),
    aliasOf(standInPrefix(0), balancersNet),
    { range: dnsAddress(config, ''), twin: `127.${podOctet}.${apiserversNet}.${dnsIndex}`, isFirst: true },
    { range: standInRange(member) }
  ]
}
