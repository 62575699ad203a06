// The CEL functions for IP addresses and CIDRs (apiserver, pkg/cel/library/ip.go and cidr.go). Parsing is as strict as
// upstream's, which uses Go's net/netip: leading zeros, zones and IPv4-mapped IPv6 addresses are rejected.

import { formatIp, type Ip, type IpRange, isFour, isInRange, parseIp, parseIpRange, scopeOf } from '../../../runtime/std/index.js'
import { Failure, Special, type Value } from '../values/value.js'
import { type Library, typeNames } from './signature.js'

export class Address extends Special {
  readonly type = typeNames.IP as (typeof typeNames)[string]
  readonly address: Ip

  constructor(address: Ip) {
    super()
    this.address = address
  }

  equals(other: Special): boolean {
    return other instanceof Address && other.text === this.text
  }

  get text(): string {
    return formatIp(this.address)
  }

  override get size(): number {
    return isFour(this.address) ? 4 : 16
  }
}

export class Network extends Special {
  readonly type = typeNames.CIDR as (typeof typeNames)[string]
  readonly address: Address
  readonly bits: number

  constructor(address: Address, bits: number) {
    super()
    this.address = address
    this.bits = bits
  }

  equals(other: Special): boolean {
    return other instanceof Network && other.text === this.text
  }

  get text(): string {
    return `${this.address.text}/${this.bits}`
  }

  override get size(): number {
    return Math.ceil(this.bits / 8)
  }

  contains({ address }: Address): boolean {
    return isFour(address) === isFour(this.address.address) && isInRange(this.#range, address)
  }

  masked(): Network {
    return new Network(new Address(this.#range.first), this.bits)
  }

  get #range(): IpRange {
    return parseIpRange(this.text) as IpRange
  }
}

function parseAddress(text: string): Address | Failure {
  const address = parseIp(text.includes(':') ? text.replace(/%[\da-z]+$/i, '') : text)
  if (address === undefined) {
    return new Failure(`IP Address "${text}" parse error during conversion from string: ParseAddr("${text}"): unable to parse IP`)
  }
  if (text.includes('%')) return new Failure(`IP address "${text}" with zone value is not allowed`)
  return isFour(address) && text.includes(':') ? new Failure(`IPv4-mapped IPv6 address "${text}" is not allowed`) : new Address(address)
}

function parseNetwork(text: string): Network | Failure {
  const [, address = '', bits = ''] = /^(.*)\/(0|[1-9]\d{0,2})$/s.exec(text) ?? []
  const parsed = parseAddress(address)
  const isNetwork = parsed instanceof Address && !address.includes('%') && Number(bits) <= parsed.size * 8
  if (isNetwork) return new Network(parsed, Number(bits))
  return new Failure(`network address parse error during conversion from string: netip.ParsePrefix("${text}"): unable to parse`)
}

const when = <T extends Special>(parsed: T | Failure, then: (parsed: T) => Value): Value =>
  parsed instanceof Failure ? parsed : then(parsed)
const containsNetwork = (outer: Network, inner: Network): boolean => outer.bits <= inner.bits && outer.contains(inner.address)

export const addresses: Library = {
  ip: { '(string) -> IP': parseAddress, 'CIDR.() -> IP': ({ address }: Network) => address },
  isIP: { '(string) -> bool': (text: string) => parseAddress(text) instanceof Address },
  'ip.isCanonical': { '(string) -> bool': (text: string) => when(parseAddress(text), address => address.text === text) },
  family: { 'IP.() -> int': ({ address }: Address) => (isFour(address) ? 4n : 6n) },
  isUnspecified: { 'IP.() -> bool': (address: Address) => address.text === '0.0.0.0' || address.text === '::' },
  isLoopback: { 'IP.() -> bool': ({ address }: Address) => scopeOf(address) === 'loopback' },
  isLinkLocalMulticast: { 'IP.() -> bool': ({ address }: Address) => scopeOf(address) === 'linkLocalMulticast' },
  isLinkLocalUnicast: { 'IP.() -> bool': ({ address }: Address) => scopeOf(address) === 'linkLocal' },
  isGlobalUnicast: { 'IP.() -> bool': ({ address, text }: Address) => scopeOf(address) === undefined && text !== '255.255.255.255' },
  string: { '(IP) -> string': ({ text }: Address) => text, '(CIDR) -> string': ({ text }: Network) => text },
  cidr: { '(string) -> CIDR': parseNetwork },
  isCIDR: { '(string) -> bool': (text: string) => parseNetwork(text) instanceof Network },
  containsIP: {
    'CIDR.(string) -> bool': (network: Network, text: string) => when(parseAddress(text), address => network.contains(address)),
    'CIDR.(IP) -> bool': (network: Network, address: Address) => network.contains(address)
  },
  containsCIDR: {
    'CIDR.(string) -> bool': (outer: Network, text: string) => when(parseNetwork(text), inner => containsNetwork(outer, inner)),
    'CIDR.(CIDR) -> bool': containsNetwork
  },
  prefixLength: { 'CIDR.() -> int': ({ bits }: Network) => BigInt(bits) },
  masked: { 'CIDR.() -> CIDR': (network: Network) => network.masked() }
}
