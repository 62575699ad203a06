// The commands that connect the network namespace of a cluster with real containers to its machine, and through it to
// real nodes. Pure.
//
//   cluster: podhost ── veth ── host: kabuki0 ── LAN ── real nodes
//
// Only root can create the link, and it disappears with the cluster. The cluster routes nothing but real nodes and
// their pods to it, and drops packets from other sources. The host accepts no connection from it.

import { ipScopeOf, parseIp } from '../../runtime/std/index.js'
import { uplinkRange } from './cluster-addresses.js'
import { overlaps, standInPrefix, standInRange } from './multi-machine-ranges.js'

/** The name has the same prefix as the links of pods, so the same rules apply to it, including NetworkPolicies. */
export const hostLinkName = 'podhost'
const hostEnd = 'kabuki0'
/**
 * The source address of the host's programs. It comes from the range of a second kabuki process, which a cluster with
 * real containers never has.
 */
const hostAddress = `${standInPrefix(1)}.0.2`
const controlAddress = `${standInPrefix(0)}.0.1`
// Pod links use the same options in lib/containers/pod-network/routes.ts.
const linkOptions = 'address ee:ee:ee:ee:ee:ee arp off'

const firewallRules = [
  'add table ip kabuki',
  'add chain ip kabuki input { type filter hook input priority 0; }',
  'flush chain ip kabuki input',
  `add rule ip kabuki input iifname ${hostEnd} ct state != { established, related } reject`
].join('; ')

/**
 * `pid` is a process in the cluster's network namespace. `destinations` lists the addresses and pod ranges of real
 * nodes.
 */
export function hostLinkCommands(pid: number, destinations: readonly string[]): string[] {
  const inside = `nsenter -t ${pid} -n ip`
  const route = (to: string): string => `${inside} route replace ${to} dev ${hostLinkName} src ${controlAddress}`
  return [
    `nft '${firewallRules}'`,
    `${inside} link | grep -q ${hostLinkName} || ip link add ${hostEnd} up ${linkOptions} type veth peer name ${hostLinkName} ${linkOptions} netns ${pid}`,
    `${inside} link set ${hostLinkName} up`,
    `ip address replace ${hostAddress}/32 dev ${hostEnd}`,
    `ip route replace ${standInRange(0)} dev ${hostEnd} src ${hostAddress}`,
    'sysctl -w net.ipv4.ip_forward=1',
    route(hostAddress),
    ...destinations.filter(isRoutable).map(route)
  ]
}

/** Destinations are checked because a node reports its own address, which could be link-local. */
function isRoutable(destination: string): boolean {
  const ip = parseIp(destination)
  return ip === undefined || (ipScopeOf(ip) === undefined && !overlaps(uplinkRange, destination))
}
