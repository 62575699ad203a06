// Generates the `ip -batch` and `nft -f` input that sets up routing in the network namespace of a cluster with real
// pods.
//
// The cluster's ranges are local, so stand-ins, nodes and Services can bind their addresses as they do on 127.0.0.0/8.
// A real pod is behind a veth pair, and its route takes precedence over the local routes. Its address is therefore
// local for `bind` but remote for routing. This lets the fabric connect from a client's address, and a mark routes the
// replies back to the fabric.
//
// A pod with its own network namespace cannot spoof its source address or reach the cluster's 127.0.0.1.

import { forwardingNameserver } from '../../io/dns/index.js'
import { scanAddressSuffix } from '../../io/sockets/index.js'

export interface NetworkRanges {
  /** The ranges of nodes, pods and Services. */
  readonly routed: readonly string[]
  /** The load balancers' ranges within 127.0.0.0/8, which pods may also reach. */
  readonly loopback: readonly string[]
  /** The subnet of the gateway to the outside network. Its addresses represent the host. */
  readonly uplink: string
}

export const podLinkPattern = '"pod*"'
/**
 * The device of packet-fault-tunnel.ts. Its name begins like that of a pod's link, so packets are forwarded to it and
 * from it.
 */
export const tunnelLink = 'podtunnel'
/** Marks connections that the cluster's own process opened, and their replies. */
export const ownMark = 1
const podTable = 20
/** A packet with this mark is routed to `lo`, and dropped there. By then, connection tracking has recorded it. */
export const lostMark = 0x20000
const lostTable = 31
/**
 * The tunnel's cost is per packet, so large packets keep a delayed link fast. With its headers, one must fit into a UDP
 * datagram.
 */
const mtuBytes = 65_000
// With the same MAC address at both ends, a veth pair needs no ARP. The ARP table is small, and the whole machine
// shares it.
export const linkOptions = `address ee:ee:ee:ee:ee:ee arp off mtu ${mtuBytes}`
const linkLocal = '169.254.0.0/16' // Cloud metadata services serve the machine's credentials in this range.

/** The keys are paths under /proc/sys/net. */
export const clusterSysctls: Readonly<Record<string, string>> = {
  'ipv4/ip_forward': '1',
  'ipv4/conf/all/route_localnet': '1',
  'ipv4/conf/all/rp_filter': '1',
  'ipv4/conf/default/rp_filter': '1',
  'ipv4/icmp_ratemask': '0', // Disable ICMP rate limiting, so that every rejected connection gets an error.
  // This range is below the ephemeral ports of pods, so the fabric and a pod never use the same port on the pod's
  // address.
  'ipv4/ip_local_port_range': '12000 29999',
  'ipv6/conf/default/disable_ipv6': '1'
}

export const clusterRoutes = ({ routed }: NetworkRanges): string =>
  lines(
    // A connection without an explicit source address comes from 127.0.0.1, as it does on loopback.
    ...routed.map(range => `route add local ${range} dev lo src 127.0.0.1`),
    `link set lo mtu ${mtuBytes}`, // Packets between `hostNetwork` pods must fit into the tunnel too.
    `route add default dev lo table ${lostTable}`,
    `rule add pref 6 fwmark ${lostMark} lookup ${lostTable}`,
    `rule add pref 10 fwmark ${ownMark} lookup local`,
    `rule add pref 20 lookup ${podTable}`,
    'rule add pref 100 lookup local',
    'rule del pref 0'
  )

export function clusterRules({ routed, loopback, uplink }: NetworkRanges): string {
  const markReplies = `ct mark ${ownMark} ct direction reply meta mark set ${ownMark}`
  const dns = 'meta l4proto { tcp, udp } th dport 53'
  return `table ip kabuki {
  chain prerouting {
    type filter hook prerouting priority mangle
    meta mark ${lostMark} drop
    iifname ${podLinkPattern} ${markReplies}
  }
  chain input {
    type filter hook input priority filter
    iif lo accept
    iifname ${tunnelLink} accept
    ct state established,related accept
    iifname != ${podLinkPattern} drop
    ct status dnat accept
    ${[...routed, ...loopback].map(range => `ip daddr ${range} accept`).join('\n    ')}
    reject
  }
  chain forward {
    type filter hook forward priority filter
    ct state established,related accept
    ct state invalid drop
    iifname != ${podLinkPattern} drop
    oifname != ${podLinkPattern} jump world
  }
  chain output {
    type route hook output priority mangle
    ct state new ct mark set ${ownMark}
    ${markReplies}
  }
  chain leaving {
    type filter hook output priority filter
    ip saddr & 0.0.255.255 == 0.0.${scanAddressSuffix} ct direction original tcp flags & (syn | rst) == 0 drop
    oif != lo oifname != ${podLinkPattern} jump world
  }
  chain world {
    ip daddr ${forwardingNameserver} ${dns} accept
    ip daddr { ${uplink}, ${linkLocal} } reject
  }
  chain postrouting {
    type nat hook postrouting priority srcnat
    oif != lo oifname != ${podLinkPattern} masquerade
  }
}
`
}

export interface PodLink {
  readonly address: string
  readonly nodeAddress: string
  /**
   * An ID of up to 12 characters. It is unique among all links in the cluster, including those that are being removed.
   */
  readonly id: string
}

/**
 * Returns the commands that create a pod's link, to run in the cluster's namespace. `pid` is a process in the pod's
 * namespace. All links in one `group` can be removed together.
 */
export const podLink = ({ address, nodeAddress, id }: PodLink, pid: number, group: number): string =>
  lines(
    `link add pod${id} up group ${group} ${linkOptions} type veth peer name eth0 ${linkOptions} netns ${pid}`,
    `route replace ${address} dev pod${id} src ${nodeAddress} table ${podTable}`
  )

/**
 * Removes only the pod's route, which stops its traffic. Deleting the link would wait for every CPU, and it disappears
 * with the pod's namespace anyway.
 */
export const podUnlink = ({ address, id }: PodLink): string =>
  lines(`route del ${address} dev pod${id} table ${podTable}`)

/**
 * Returns the commands to run in the pod's namespace. That namespace needs `route_localnet` for the `loopback` ranges.
 */
export function podRoutes({ address, nodeAddress }: PodLink, loopback: readonly string[]): string {
  const nextHop = `via ${nodeAddress} dev eth0 onlink src ${address}`
  return lines(
    'link set lo up',
    'link set eth0 up',
    `address add ${address}/32 dev eth0`,
    `route add default ${nextHop}`,
    ...loopback.map(range => `route add ${range} ${nextHop} table local`)
  )
}

const lines = (...all: readonly string[]): string => `${all.join('\n')}\n`
