// The CEL functions for IP addresses and CIDRs (apiserver, pkg/cel/library/ip.go and cidr.go). Parsing is as strict as
// upstream's, which uses Go's net/netip: leading zeros, zones and IPv4-mapped IPv6 addresses are rejected.

import {
  formatIp,
  type Ip,
  type IpRange,
  ipScopeOf,
  isInRange,
  isIpv4,
  parseIp,
  parseIpRange
} from '../../../runtime/std/index.js'
import { ErrorValue, OpaqueValue, type Value } from '../values/value.js'
import { type FunctionLibrary, typesByName } from './function-signature-parser.js'

export class IpValue extends OpaqueValue {
  readonly type = typesByName.IP as (typeof typesByName)[string]
  readonly address: Ip

  constructor(address: Ip) {
    super()
    this.address = address
  }

  equals(other: OpaqueValue): boolean {
    return other instanceof IpValue && other.text === this.text
  }

  get text(): string {
    return formatIp(this.address)
  }

  override get size(): number {
    return isIpv4(this.address) ? 4 : 16
  }
}

export class CidrValue extends OpaqueValue {
  readonly type = typesByName.CIDR as (typeof typesByName)[string]
  readonly address: IpValue
  readonly bits: number

  constructor(address: IpValue, bits: number) {
    super()
    this.address = address
    this.bits = bits
  }

  equals(other: OpaqueValue): boolean {
    return other instanceof CidrValue && other.text === this.text
  }

  get text(): string {
    return `${this.address.text}/${this.bits}`
  }

  override get size(): number {
    return Math.ceil(this.bits / 8)
  }

  contains({ address }: IpValue): boolean {
    return isIpv4(address) === isIpv4(this.address.address) && isInRange(this.#range, address)
  }

  masked(): CidrValue {
    return new CidrValue(new IpValue(this.#range.first), this.bits)
  }

  get #range(): IpRange {
    return parseIpRange(this.text) as IpRange
  }
}

function parseAddress(text: string): IpValue | ErrorValue {
  const address = parseIp(text.includes(':') ? text.replace(/%[\da-z]+$/i, '') : text)
  if (address === undefined) {
    return new ErrorValue(
      `IP Address "${text}" parse error during conversion from string: ParseAddr("${text}"): unable to parse IP`
    )
  }
  if (text.includes('%')) return new ErrorValue(`IP address "${text}" with zone value is not allowed`)
  return isIpv4(address) && text.includes(':')
    ? new ErrorValue(`IPv4-mapped IPv6 address "${text}" is not allowed`)
    : new IpValue(address)
}

function parseNetwork(text: string): CidrValue | ErrorValue {
  const [, address = '', bits = ''] = /^(.*)\/(0|[1-9]\d{0,2})$/s.exec(text) ?? []
  const parsed = parseAddress(address)
  const isNetwork = parsed instanceof IpValue && !address.includes('%') && Number(bits) <= parsed.size * 8
  if (isNetwork) return new CidrValue(parsed, Number(bits))
  return new ErrorValue(
    `network address parse error during conversion from string: netip.ParsePrefix("${text}"): unable to parse`
  )
}

const unlessFailure = <T extends OpaqueValue>(parsed: T | ErrorValue, then: (parsed: T) => Value): Value =>
  parsed instanceof ErrorValue ? parsed : then(parsed)
const containsNetwork = (outer: CidrValue, inner: CidrValue): boolean =>
  outer.bits <= inner.bits && outer.contains(inner.address)

export const ipCidrLibrary: FunctionLibrary = {
  ip: { '(string) -> IP': parseAddress, 'CIDR.() -> IP': ({ address }: CidrValue) => address },
  isIP: { '(string) -> bool': (text: string) => parseAddress(text) instanceof IpValue },
  'ip.isCanonical': {
    '(string) -> bool': (text: string) => unlessFailure(parseAddress(text), address => address.text === text)
  },
  family: { 'IP.() -> int': ({ address }: IpValue) => (isIpv4(address) ? 4n : 6n) },
  isUnspecified: { 'IP.() -> bool': (address: IpValue) => address.text === '0.0.0.0' || address.text === '::' },
  isLoopback: { 'IP.() -> bool': ({ address }: IpValue) => ipScopeOf(address) === 'loopback' },
  isLinkLocalMulticast: { 'IP.() -> bool': ({ address }: IpValue) => ipScopeOf(address) === 'linkLocalMulticast' },
  isLinkLocalUnicast: { 'IP.() -> bool': ({ address }: IpValue) => ipScopeOf(address) === 'linkLocal' },
  isGlobalUnicast: {
    'IP.() -> bool': ({ address, text }: IpValue) => ipScopeOf(address) === undefined && text !== '255.255.255.255'
  },
  string: { '(IP) -> string': ({ text }: IpValue) => text, '(CIDR) -> string': ({ text }: CidrValue) => text },
  cidr: { '(string) -> CIDR': parseNetwork },
  isCIDR: { '(string) -> bool': (text: string) => parseNetwork(text) instanceof CidrValue },
  containsIP: {
    'CIDR.(string) -> bool': (network: CidrValue, text: string) =>
      unlessFailure(parseAddress(text), address => network.contains(address)),
    'CIDR.(IP) -> bool': (network: CidrValue, address: IpValue) => network.contains(address)
  },
  containsCIDR: {
    'CIDR.(string) -> bool': (outer: CidrValue, text: string) =>
      unlessFailure(parseNetwork(text), inner => containsNetwork(outer, inner)),
    'CIDR.(CIDR) -> bool': containsNetwork
  },
  prefixLength: { 'CIDR.() -> int': ({ bits }: CidrValue) => BigInt(bits) },
  masked: { 'CIDR.() -> CIDR': (network: CidrValue) => network.masked() }
}
