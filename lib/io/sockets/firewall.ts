// Firewall: who may talk to whom, by addresses and ports, as data for whoever dials. NetworkPolicies are translated into it. Pure.
//
// An address that is not isolated may be reached by all, and reach all. What is kept out is dropped, as a packet is: the dialler waits
// until its time is over.

import { isFour, isInRange, parseIp, parseIpRange } from '../../runtime/std/index.js'
import type { SocketAddress, Transport } from './protocol.js'

/** The field names are part of the released `Runtime.fence` API. */
export interface Firewall {
  readonly gates: readonly FirewallRule[]
  /** The isolated pods, by address. */
  readonly pods: Readonly<Record<string, Isolation>>
  /** Service endpoints, keyed like `TCP 127.9.0.10:80`. A client that may reach none of them cannot connect. */
  readonly services: Readonly<Record<string, readonly SocketAddress[]>>
}

/** The rules that allow a connection, as indexes into `Firewall.gates`. If a direction is absent, it is unrestricted. */
export interface Isolation {
  readonly into?: readonly number[]
  readonly out?: readonly number[]
}

/** Allows these peers on these ports. An absent list allows all. */
export interface FirewallRule {
  readonly peers?: readonly string[] // Addresses.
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

/** Only pods are kept in: what has another address is a node, or a client from outside, unless a rule names its block. A guest is on another machine, and passes for no node. */
export function isKeptOut(firewall: Firewall, transport: Transport, from: string | undefined, to: SocketAddress, isGuest = false): boolean {
  const { pods, services } = firewall
  if (pods === noFirewall.pods) return false
  const behind = services[`${transport} ${to.address}:${to.port}`]
  if (behind !== undefined)
    return behind.length > 0 && behind.every(endpoint => isKeptOut({ ...firewall, services: {} }, transport, from, endpoint, isGuest))
  if (from === to.address) return false
  const out = from === undefined ? undefined : pods[from]?.out
  // Nodes always reach the pods on them (upstream's documentation of network policies); here, those on others, too.
  const into = from === undefined || ((isGateway(from) || isProbeClient(from)) && !isGuest) ? undefined : pods[to.address]?.into
  return !isAllowed(firewall, out, transport, to.address, to.port) || !isAllowed(firewall, into, transport, from ?? '', to.port)
}

/** Whether one of the rules `open` allows that peer at that port. */
export function isAllowed(
  { gates: rules }: Firewall,
  open: readonly number[] | undefined,
  transport: Transport,
  peer: string,
  port: number
): boolean {
  if (open === undefined) return true
  return open.some(place => {
    const { peers, blocks, ports } = rules[place] ?? {}
    const isPeer = (peers === undefined && blocks === undefined) || peers?.includes(peer) || blocks?.some(block => isWithin(peer, block))
    return isPeer && (ports === undefined || ports.some(span => span.transport === transport && span.first <= port && port <= span.last))
  })
}

const isWithin = (address: string, { cidr, except }: AddressBlock): boolean =>
  contains(cidr, address) && !except.some(one => contains(one, address))

export function contains(cidr: string, address: string): boolean {
  const [range, ip] = [parseIpRange(cidr), parseIp(address)]
  return range !== undefined && ip !== undefined && isFour(range.first) === isFour(ip) && isInRange(range, ip)
}

/** The last byte of the address from which probes call on each node. No pod gets it, and NetworkPolicies do not apply to it. */
export const probeClientByte = 255
const isProbeClient = (address: string): boolean =>
  address.endsWith(address.includes(':') ? `:${probeClientByte.toString(16)}` : `.${probeClientByte}`)

/** The first address of a subnet is that of the machine which has the subnet. */
export const isGateway = (address: string): boolean => address.endsWith(address.includes(':') ? ':1' : '.1')
