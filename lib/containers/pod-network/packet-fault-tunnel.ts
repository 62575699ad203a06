// Defines the tunnel through which the kernel passes packets to this process and receives them back.
//
// Many kernels lack netem, and Node cannot open a TUN device. Marked packets are therefore routed into a VXLAN device
// whose other end is a UDP socket. The VXLAN header (RFC 7348) carries the low 16 bits of the mark in its group policy
// extension. A returning packet was already translated and filtered, so connection tracking and the other rules skip
// it.
//
// A pod with its own network namespace cannot send to either end.

import type { SocketAddress } from '../../io/sockets/index.js'
import { parseIp } from '../../runtime/std/index.js'
import { linkOptions, tunnelLink } from './routes.js'

export const tunnelMark = 0x10000
/**
 * The address of this process's end of the tunnel. It is a broadcast address because VXLAN short-circuits packets to
 * any other local address.
 */
export const tunnelSocket: SocketAddress = { address: '127.255.255.255', port: 11_998 }
export const tunnelDevice: SocketAddress = { address: '127.0.0.1', port: 11_999 }
const tunnelTable = 30

export const tunnelSysctls = {
  // Returning packets can have any source address. Loose reverse path filtering works only on a device that has an
  // address.
  [`ipv4/conf/${tunnelLink}/rp_filter`]: '2',
  [`ipv4/conf/${tunnelLink}/accept_local`]: '1',
  'ipv4/ip_early_demux': '0' // Otherwise packets for an open socket of this process skip the routes.
}

export const tunnelRoutes = `link add ${tunnelLink} up ${linkOptions} gso_max_segs 1 type vxlan id 1 dstport ${tunnelDevice.port} gbp nolearning noudpcsum
address add 127.255.255.254/32 dev ${tunnelLink}
route add default dev ${tunnelLink} table ${tunnelTable}
route add throw ${tunnelSocket.address} table ${tunnelTable}
rule add pref 5 fwmark ${tunnelMark}/${tunnelMark} lookup ${tunnelTable}
`

/** This is input for `bridge -batch`, because `ip` cannot set a separate port for the remote end. */
export const tunnelRemote = `fdb append 00:00:00:00:00:00 dev ${tunnelLink} dst ${tunnelSocket.address} port ${tunnelSocket.port}\n`

const fromDevice = `meta mark & ${tunnelMark} != 0 ip daddr ${tunnelSocket.address}`
export const tunnelRules = `table ip kabuki-tunnel {
  chain prerouting {
    type filter hook prerouting priority raw - 1
    iifname ${tunnelLink} meta mark set 0 notrack
  }
  chain output {
    type filter hook output priority raw
    ${fromDevice} udp dport ${tunnelSocket.port} notrack
    ip daddr ${tunnelDevice.address} udp sport ${tunnelSocket.port} udp dport ${tunnelDevice.port} notrack
  }
  chain input {
    type filter hook input priority filter - 1
    iif lo ct state untracked accept
    udp dport { ${tunnelSocket.port}, ${tunnelDevice.port} } drop
  }
}
`

export const tunnelRemoval = `ip link delete ${tunnelLink}; ip route flush table ${tunnelTable}; ip rule delete pref 5; nft delete table ip kabuki-tunnel`

/**
 * A frame is a VXLAN header, an Ethernet header and an IPv4 packet. The device ignores frames from its own MAC address.
 */
const frameHeader = [0x08, 0, 0, 0, 0, 0, 1, 0, ...Array<number>(11).fill(0xee), 0xef, 0x08, 0]
const ipOffset = frameHeader.length
const tcp = 6
/** The offset of the checksum in a TCP and a UDP header, by protocol number. */
const checksumOffsets: Readonly<Record<number, number>> = { [tcp]: 16, 17: 6 }

const viewOf = (frame: Uint8Array): DataView => new DataView(frame.buffer, frame.byteOffset, frame.length)

/** The low 16 bits of the packet's mark. */
export const tagOf = (frame: Uint8Array): number => viewOf(frame).getUint16(2)

export const isTcp = (frame: Uint8Array): boolean => frame[ipOffset + 9] === tcp

/**
 * Sets a frame's header and transport checksum before it is sent to the device. Virtual devices offload checksums, so
 * only fragments already have one.
 */
export function finalizeFrame(frame: Uint8Array): void {
  frame.set(frameHeader)
  const view = viewOf(frame)
  const protocol = view.getUint8(ipOffset + 9)
  const start = ipOffset + (view.getUint8(ipOffset) & 15) * 4
  const offset = checksumOffsets[protocol]
  const isFragment = (view.getUint16(ipOffset + 6) & 0x3fff) !== 0
  if (offset === undefined || isFragment || start + offset + 2 > frame.length) return
  view.setUint16(start + offset, 0)
  const pseudoHeader = sumOf(frame, ipOffset + 12, ipOffset + 20) + protocol + frame.length - start
  view.setUint16(start + offset, checksumOf(pseudoHeader + sumOf(frame, start, frame.length)))
}

/**
 * A bare TCP segment with the sequence number 0. An open connection responds to it with an acknowledgement, as to a
 * keepalive.
 */
export function keepaliveFrame(from: SocketAddress, to: SocketAddress): Uint8Array {
  const frame = new Uint8Array(ipOffset + 40)
  const view = viewOf(frame)
  frame.set([...frameHeader, 0x45, 0, 0, 40, 0, 0, 0, 0, 64, tcp])
  for (const [index, { address, port }] of [from, to].entries()) {
    view.setUint32(ipOffset + 12 + 4 * index, parseIp(address)?.[3] ?? 0)
    view.setUint16(ipOffset + 20 + 2 * index, port)
  }
  view.setUint16(ipOffset + 10, checksumOf(sumOf(frame, ipOffset, ipOffset + 20)))
  view.setUint16(ipOffset + 32, 0x5010) // The header is five words long, and the ACK flag is set.
  finalizeFrame(frame)
  return frame
}

/** Adds four bytes at a time, which gives the same checksum as two (RFC 1071, section 2). */
function sumOf(bytes: Uint8Array, start: number, end: number): number {
  const view = viewOf(bytes)
  let sum = 0
  let at = start
  for (; at + 4 <= end; at += 4) sum += view.getUint32(at)
  for (; at < end; at += 2) sum += ((bytes[at] as number) << 8) + (bytes[at + 1] ?? 0)
  return sum
}

/** Computes the Internet checksum (RFC 1071). The result is never 0, which would disable UDP's checksum. */
const checksumOf = (sum: number): number => 0xffff - (sum % 0xffff)
