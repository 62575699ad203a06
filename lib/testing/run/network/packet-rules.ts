// The nftables rules and routes of an isolated network. They send connections for the cluster to one listener, refuse
// all others that would leave the network, and count each refused destination.
//
// Node cannot ask for a connection's original destination, so NAT puts it where the listener can see it. The address
// becomes the source, and the port becomes part of the destination: a connection to 10.96.0.7:6379 arrives from
// 10.96.0.7 at 127.254.24.235.

import type { Socket } from 'node:net'
import type { ProgramAddresses } from '../../../hosts/threads/index.js'

/**
 * A listener on one address keeps a program from binding that port on all addresses. So kabuki listens only on ports
 * that no service uses: 1 is obsolete (RFC 7805), and IANA has not assigned 4 or 6.
 */
export const reservedPorts = { relay: 1, api: 4, dns: 6 } as const

/** The usual destinations that the rules redirect to the reserved ports. */
export interface Redirects {
  /** The port on which the API listens in the host's network. */
  readonly apiPort: number
  readonly nameserver: string
}

const relayPort = reservedPorts.relay
/** kabuki's own connections to the program come from this address, and are not counted. */
export const webhookClientAddress = '127.0.0.254'
export const refusedSet = 'ip kabuki refused'
const refusedMax = 1_024
/** No cluster claims this /16. */
const portPrefix = '127.254'
/**
 * An expression for the address in that range that ends in the destination port, which is in bits 16 to 31 of the TCP
 * header.
 */
const portAsAddress = '@th,0,32 & 0xffff | 0x7ffe0000'

/** A reset with sequence number 0 is the response to a SYN for a closed port (RFC 9293, section 3.10.7.1). */
export const packetRules = ({
  ranges,
  servedRanges,
  apiPort,
  nameserver
}: ProgramAddresses & Redirects): string => `table ip kabuki {
  set refused { type ipv4_addr . inet_service; flags dynamic; size ${refusedMax}; }
  chain to_relay {
    type nat hook output priority -100;
    ip saddr ${webhookClientAddress} accept
    ip daddr ${nameserver} meta l4proto { tcp, udp } th dport 53 dnat to 127.0.0.1 : ${reservedPorts.dns}
    ip daddr 127.0.0.1 tcp dport ${apiPort} dnat to ${portAsAddress} : ${relayPort}
    ${servedRanges.map(range => `ip daddr ${range} meta l4proto tcp dnat to ${portAsAddress} : ${relayPort}`).join('\n')}
  }
  chain from_destination {
    type nat hook postrouting priority 100;
    ct status dnat snat to ct original ip daddr
  }
  chain refuse {
    tcp flags & rst != 0 accept
    meta l4proto tcp reject with tcp reset
    meta l4proto udp add @refused { ip daddr . udp dport counter }
    reject
  }
  chain output {
    type filter hook output priority 0;
    ct status dnat accept
    tcp flags & rst != 0 tcp sequence 0 ip daddr != ${webhookClientAddress} add @refused { ip saddr . tcp sport counter }
    ${[...ranges, '!= 127.0.0.0/8'].map(range => `ip daddr ${range} goto refuse`).join('\n')}
    tcp dport ${relayPort} goto refuse
  }
}`

/**
 * Returns commands for `ip -batch`. Without the default route, a connection would fail before the rules could count it.
 */
export const routeCommands = ({ servedRanges }: ProgramAddresses): string =>
  ['default', ...servedRanges.map(range => `local ${range}`)]
    .map(route => `route replace ${route} dev lo src 127.0.0.1`)
    .join('\n')

/** Returns what the program dialled, for a socket that was accepted on `relayPort`. */
export function originalDestination({ localAddress = '', remoteAddress = '' }: Socket) {
  const [, , high = 0, low = 0] = localAddress.split('.').map(Number)
  return localAddress.startsWith(`${portPrefix}.`) ? { address: remoteAddress, port: high * 256 + low } : undefined
}

/** Parses the output of `nft list set`. */
export const parseRefusedSet = (text: string) =>
  [...text.matchAll(/([\d.]+) \. (\d+) counter packets (\d+)/g)].map(([, address = '', port, count]) => ({
    address,
    port: Number(port),
    count: Number(count)
  }))
