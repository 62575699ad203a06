// Defines the port that serves DNS (RFC 1035) over UDP and TCP. The actor that owns the port resolves the names.
//
// The port parses and encodes the messages. It sends each question to the owner, which replies with records as plain
// data. A response that does not fit in a datagram is truncated at a record boundary, and the client retries over TCP.

import type { PortKind } from '../../runtime/actor/index.js'
import { formatIp, type Ip, isIpv4, parseIp } from '../../runtime/std/index.js'
import type { SocketAddress } from '../sockets/index.js'

export const dnsPort: PortKind<DnsProtocol> = { name: 'dns' }

export const nameServerPort = 53
export const dnsTypes = {
  A: 1,
  NS: 2,
  CNAME: 5,
  SOA: 6,
  PTR: 12,
  MX: 15,
  TXT: 16,
  AAAA: 28,
  SRV: 33,
  ANY: 255
} as const

/**
 * When the cluster has its own network namespace, slirp4netns and pasta forward queries for this address to the host's
 * name server.
 */
export const forwardingNameserver = '10.0.2.3'

export interface DnsProtocol {
  /** Listens until the owner exits. Rejects in the same cases as `listen` of the sockets port. */
  serve(address: SocketAddress): SocketAddress & { readonly moved: boolean }
}

/** The messages that an owner must handle after it calls `serve`. */
export interface DnsOwner {
  question(question: DnsQuestion & { readonly client?: string }): DnsResponse
}

export interface DnsQuestion {
  readonly name: string // The fully qualified name as the client spelled it, without a trailing dot.
  readonly type: string // The record type, such as `A` or `SRV`.
}

export interface DnsResponse {
  /**
   * NXDOMAIN means that the name does not exist. NOERROR without records means that the name has no records of that
   * type.
   */
  readonly status: 'NOERROR' | 'NXDOMAIN' | 'REFUSED' | 'SERVFAIL'
  readonly records: readonly DnsRecord[]
  /**
   * In a negative response, this holds the zone's SOA record, which says how long to cache the response (RFC 2308,
   * section 3).
   */
  readonly authority?: readonly DnsRecord[]
  /** Records that the client would otherwise query next. */
  readonly additional: readonly DnsRecord[]
  /**
   * Set if the name, or the final CNAME target, is outside the owner's zones. The port then forwards the query to
   * `forwardingNameserver` if pods are real, or to the host's name server for clients on other machines.
   */
  readonly isExternal?: true
}

export type DnsRecord =
  | { readonly type: 'A' | 'AAAA'; readonly name: string; readonly address: string }
  | { readonly type: 'CNAME' | 'NS' | 'PTR'; readonly name: string; readonly target: string }
  | { readonly type: 'SOA'; readonly name: string; readonly target: string; readonly mailbox: string }
  | {
      readonly type: 'SRV'
      readonly name: string
      readonly target: string
      readonly port: number
      readonly weight: number
    }
  | { readonly type: 'TXT'; readonly name: string; readonly text: string }

const [reverseSuffixV4, reverseSuffixV6] = ['.in-addr.arpa', '.ip6.arpa']

/** Returns the name for a reverse lookup of the address (RFC 1035, 3.5; RFC 3596, 2.5). */
export function reverseNameOf(address: string): string {
  const ip = parseIp(address)
  if (ip === undefined || isIpv4(ip)) return `${address.split('.').reverse().join('.')}${reverseSuffixV4}`
  return `${[...hexOf(ip)].reverse().join('.')}${reverseSuffixV6}`
}

/** Returns the address in a reverse lookup name, or undefined if the name is not in a reverse zone. */
export function parseReverseName(name: string): string | undefined {
  if (name.endsWith(reverseSuffixV4)) return name.slice(0, -reverseSuffixV4.length).split('.').reverse().join('.')
  if (!name.endsWith(reverseSuffixV6)) return undefined
  const digits = name.slice(0, -reverseSuffixV6.length).split('.').reverse().join('')
  const ip = parseIp(digits.replace(/.{4}(?=.)/g, '$&:'))
  return ip === undefined ? '' : formatIp(ip)
}

const hexOf = (ip: Ip): string => ip.map(word => word.toString(16).padStart(8, '0')).join('')

/** This is the TTL that kubeadm configures for CoreDNS. */
export const dnsTtlSeconds = 30
/**
 * The SOA record's serial, refresh, retry, expire and negative-caching TTL. The times match CoreDNS. The serial is
 * constant, because the zone is never transferred.
 */
export const dnsSoaTimes: readonly number[] = [1, 7200, 1800, 86_400, dnsTtlSeconds]
/** CoreDNS gives every SRV record this priority. */
export const dnsSrvPriority = 0
