// Defines and evaluates the firewall that NetworkPolicies are translated into. It is plain data about addresses and
// ports, which clients check before they dial. The functions are pure.
//
// An address that is not isolated has no restrictions. Blocked traffic is dropped, so the client waits until it times
// out.

import { isInRange, isIpv4, parseIp, parseIpRange } from '../../runtime/std/index.js'
import type { SocketAddress, Transport } from './protocol.js'

export interface Firewall {
  readonly gates: readonly FirewallRule[]
  /** The isolated pods, by address. */
  readonly pods: Readonly<Record<string, Isolation>>
  /** Service endpoints, keyed like `TCP 127.9.0.10:80`. A client that may reach none of them cannot connect. */
  readonly services: Readonly<Record<string, readonly SocketAddress[]>>
}

/**
 * The rules that allow a connection, as indexes into `Firewall.gates`. If a direction is absent, it is unrestricted.
 */
export interface Isolation {
  readonly into?: readonly number[]
  readonly out?: readonly number[]
}

/** Allows these peers on these ports. An absent list allows all. */
export interface FirewallRule {
  readonly peers?: readonly string[] // The IP addresses of the peers.
  readonly blocks?: readonly AddressBlock[]
  readonly ports?: readonly PortSpan[]
}

export interface AddressBlock {
  readonly cidr: string
  readonly except: readonly string[]
}

export interface PortSpan {
  readonly transport: Transport
  readonly first: number
  readonly last: number
}

export const noFirewall: Firewall = { gates: [], pods: {}, services: {} }

/**
 * Whether the firewall blocks a connection. Only pods are isolated. Any other address is a node or an outside client,
 * which a rule can match by CIDR block. A client on another machine (`isRemote`) never counts as a node.
 */
export function isBlockedByFirewall(
  firewall: Firewall,
  transport: Transport,
  from: string | undefined,
  to: SocketAddress,
  isRemote = false
): boolean {
  const { pods, services } = firewall
  if (pods === noFirewall.pods) return false
  const endpoints = services[`${transport} ${to.address}:${to.port}`]
  if (endpoints !== undefined)
    return (
      endpoints.length > 0 &&
      endpoints.every(endpoint =>
        isBlockedByFirewall({ ...firewall, services: {} }, transport, from, endpoint, isRemote)
      )
    )
  if (from === to.address) return false
  const egressRules = from === undefined ? undefined : pods[from]?.out
  // According to upstream's documentation of network policies, a node can always reach its own pods. Here it can reach
  // the pods of other nodes too.
  const ingressRules =
    from === undefined || ((isGateway(from) || isProbeClient(from)) && !isRemote) ? undefined : pods[to.address]?.into
  return (
    !isAllowed(firewall, egressRules, transport, to.address, to.port) ||
    !isAllowed(firewall, ingressRules, transport, from ?? '', to.port)
  )
}

/**
 * Whether any of the rules at the given indexes allows the peer and port. If `ruleIndexes` is undefined, all traffic is
 * allowed.
 */
export function isAllowed(
  { gates: rules }: Firewall,
  ruleIndexes: readonly number[] | undefined,
  transport: Transport,
  peer: string,
  port: number
): boolean {
  if (ruleIndexes === undefined) return true
  return ruleIndexes.some(index => {
    const { peers, blocks, ports } = rules[index] ?? {}
    const isPeer =
      (peers === undefined && blocks === undefined) ||
      peers?.includes(peer) ||
      blocks?.some(block => isWithin(peer, block))
    return (
      isPeer &&
      (ports === undefined ||
        ports.some(span => span.transport === transport && span.first <= port && port <= span.last))
    )
  })
}

const isWithin = (address: string, { cidr, except }: AddressBlock): boolean =>
  cidrContains(cidr, address) && !except.some(excluded => cidrContains(excluded, address))

export function cidrContains(cidr: string, address: string): boolean {
  const [range, ip] = [parseIpRange(cidr), parseIp(address)]
  return range !== undefined && ip !== undefined && isIpv4(range.first) === isIpv4(ip) && isInRange(range, ip)
}

/**
 * The last byte of the source address of probes on each node. No pod gets that address, and NetworkPolicies do not
 * apply to it.
 */
export const probeClientByte = 255
const isProbeClient = (address: string): boolean =>
  address.endsWith(address.includes(':') ? `:${probeClientByte.toString(16)}` : `.${probeClientByte}`)

/** The first address of a subnet belongs to the machine that owns the subnet. */
export const isGateway = (address: string): boolean => address.endsWith(address.includes(':') ? ':1' : '.1')
