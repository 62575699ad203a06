// Routes: how packets find their way in the network namespace of a cluster with real pods, as input for `ip -batch` and `nft -f`. Pure.
//
// The cluster's ranges are local, so stand-ins, nodes and Services bind their addresses as they do on 127.0.0.0/8. A real pod is behind a
// veth, and its route is looked up before the local ones. Its address is thus local for `bind` and remote for routing: the fabric dials
// under its client's address, and a mark leads the answers back to it.
//
// Guarantee: a pod with a namespace of its own sends under no other address, and reaches nothing on 127.0.0.1.

import { worldNameserver } from '../../io/dns/index.js'
import { scanAddressEnd } from '../../io/sockets/index.js'

export interface NetworkRanges {
  /** The ranges of nodes, pods and Services. */
  readonly routed: readonly string[]
  /** Those of 127.0.0.0/8 that pods reach too: the load balancers'. */
  readonly loopback: readonly string[]
  /** What leads to the world lives here, and stands for the host. */
  readonly uplink: string
}

export const podLinks = '"pod*"'
/** The device of tunnel.ts. Its name begins like that of a pod's link, so packets are forwarded to it and from it. */
export const tunnelLink = 'podtunnel'
/** Marks connections that the cluster's own process opened, and their replies. */
export const ownMark = 1
const podTable = 20
/** A packet with this mark is routed to `lo`, and dropped there. By then, connection tracking has recorded it. */
export const lostMark = 0x20000
const lostTable = 31
/** The tunnel's cost is per packet, so large packets keep a delayed link fast. With its headers, one must fit into a UDP datagram. */
const mtuBytes = 65_000
// With one address at both ends a veth needs no ARP, whose table is small and shared by the whole machine.
export const linkOptions = `address ee:ee:ee:ee:ee:ee arp off mtu ${mtuBytes}`
const linkLocal = '169.254.0.0/16' // Where a cloud hands out the credentials of its machine.

/** By their path under /proc/sys/net. */
export const clusterSysctls: Readonly<Record<string, string>> = {
  'ipv4/ip_forward': '1',
  'ipv4/conf/all/route_localnet': '1',
  'ipv4/conf/all/rp_filter': '1',
  'ipv4/conf/default/rp_filter': '1',
  'ipv4/icmp_ratemask': '0', // Every refused connection is told.
  // Below those of pods, so that the fabric and a pod never use one port of the pod's address.
  'ipv4/ip_local_port_range': '12000 29999',
  'ipv6/conf/default/disable_ipv6': '1'
}

export const clusterRoutes = ({ routed }: NetworkRanges): string =>
  lines(
    // Who dials without an address of its own comes from 127.0.0.1, as it does on loopback.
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
  const answers = `ct mark ${ownMark} ct direction reply meta mark set ${ownMark}`
  const dns = 'meta l4proto { tcp, udp } th dport 53'
  return `table ip kabuki {
  chain prerouting {
    type filter hook prerouting priority mangle
    meta mark ${lostMark} drop
    iifname ${podLinks} ${answers}
  }
  chain input {
    type filter hook input priority filter
    iif lo accept
    iifname ${tunnelLink} accept
    ct state established,related accept
    iifname != ${podLinks} drop
    ct status dnat accept
    ${[...routed, ...loopback].map(range => `ip daddr ${range} accept`).join('\n    ')}
    reject
  }
  chain forward {
    type filter hook forward priority filter
    ct state established,related accept
    ct state invalid drop
    iifname != ${podLinks} drop
    oifname != ${podLinks} jump world
  }
  chain output {
    type route hook output priority mangle
    ct state new ct mark set ${ownMark}
    ${answers}
  }
  chain leaving {
    type filter hook output priority filter
    ip saddr & 0.0.255.255 == 0.0.${scanAddressEnd} ct direction original tcp flags & (syn | rst) == 0 drop
    oif != lo oifname != ${podLinks} jump world
  }
  chain world {
    ip daddr ${worldNameserver} ${dns} accept
    ip daddr { ${uplink}, ${linkLocal} } reject
  }
  chain postrouting {
    type nat hook postrouting priority srcnat
    oif != lo oifname != ${podLinks} masquerade
  }
}
`
}

export interface PodLink {
  readonly address: string
  readonly nodeAddress: string
  /** No other link of the cluster has this, also none that is dying: up to 12 characters. */
  readonly id: string
}

/** For the cluster's namespace. `pid`: a process in the pod's. All links of one `group` can be removed at once. */
export const podLink = ({ address, nodeAddress, id }: PodLink, pid: number, group: number): string =>
  lines(
    `link add pod${id} up group ${group} ${linkOptions} type veth peer name eth0 ${linkOptions} netns ${pid}`,
    `route replace ${address} dev pod${id} src ${nodeAddress} table ${podTable}`
  )

/** The link goes with the pod's namespace; to delete it would wait for every processor. Without its route nothing passes it. */
export const podUnlink = ({ address, id }: PodLink): string => lines(`route del ${address} dev pod${id} table ${podTable}`)

/** For the pod's namespace, which needs `route_localnet` for the ranges of `loopback`. */
export function podRoutes({ address, nodeAddress }: PodLink, loopback: readonly string[]): string {
  const way = `via ${nodeAddress} dev eth0 onlink src ${address}`
  return lines(
    'link set lo up',
    'link set eth0 up',
    `address add ${address}/32 dev eth0`,
    `route add default ${way}`,
    ...loopback.map(range => `route add ${range} ${way} table local`)
  )
}

const lines = (...all: readonly string[]): string => `${all.join('\n')}\n`
