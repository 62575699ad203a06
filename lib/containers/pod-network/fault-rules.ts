// FaultRules: faults of links, machines without power and NetworkPolicies as one table of nftables. Pure.
//
// The kernel judges the connections that real pods open. Those that the cluster's process opens, for a stand-in or for the client of a
// Service, are judged by whoever dials (lib/io/network), who can also delay them. No packet is hit by both.

import type { Firewall, MovedListener } from '../../io/sockets/index.js'
import type { LinkCondition } from '../../runtime/actor/index.js'
import { getOwn } from '../../runtime/std/index.js'
import { lookUp, nftRange, Table } from './nft.js'
import { policyRules } from './policy-rules.js'
import { ownMark, podLinks } from './routes.js'

export interface FaultedNetwork {
  /** The addresses of each machine, as one range. */
  readonly machines: Readonly<Record<string, string>>
  /** By `from>to`. */
  readonly links: ReadonlyMap<string, LinkCondition>
  /** Machines without power. */
  readonly silent: readonly string[]
  readonly firewall: Firewall
  readonly moved: readonly MovedListener[]
}

const chances = 1_000_000

export function faultRules(network: FaultedNetwork): Table {
  const table = new Table()
  const silent = network.silent.flatMap(machine => getOwn(network.machines, machine) ?? [])
  const power = silent.length === 0 ? [] : ['saddr', 'daddr'].map(field => `ip ${field} { ${silent.join(', ')} } drop`)
  const links = linkRules(table, network)
  const crossing = (side: string): string[] => (links === undefined ? [] : [`${side} ${podLinks} ct mark != ${ownMark} jump ${links}`])
  const policy = policyRules(table, network.firewall)
  const opening = policy === undefined ? [] : [`iifname ${podLinks} ct state != { established, related } jump ${policy}`]
  const moved = network.moved.flatMap(movedRule)
  table.hook('prerouting', 'filter hook prerouting priority mangle + 1', [...power, ...opening])
  table.hook('moved', 'nat hook prerouting priority dstnat + 1', moved.length === 0 ? [] : [`jump ${table.chain('moved', moved)}`])
  table.hook('input', 'filter hook input priority filter + 1', crossing('iifname'))
  table.hook('forward', 'filter hook forward priority filter + 1', crossing('iifname'))
  // A pod hears of a cut from its own node.
  const told = links === undefined ? [] : ['icmp type destination-unreachable icmp code host-unreachable accept']
  table.hook('output', 'filter hook output priority filter + 1', [...power, ...told, ...crossing('oifname')])
  return table
}

/** The chain that looks up a packet's link. Undefined: the kernel has nothing to do to any. */
function linkRules(table: Table, { machines, links }: FaultedNetwork): string | undefined {
  const bySource = new Map<string, string[]>()
  for (const [way, link] of links) {
    const [from = '', to = ''] = way.split('>')
    const [source, destination] = [getOwn(machines, from), getOwn(machines, to)]
    const rules = fateOf(link, links.get(`${to}>${from}`))
    if (source === undefined || destination === undefined || rules.length === 0) continue
    const ways = bySource.get(source) ?? []
    ways.push(`${destination} : goto ${table.chain('link', rules)}`)
    bySource.set(source, ways)
  }
  const sources = [...bySource].map(([source, ways]) => `${source} : goto ${table.chain('from', lookUp('ip daddr', ways))}`)
  return sources.length === 0 ? undefined : table.chain('links', lookUp('ip saddr', sources))
}

function fateOf({ cut, loss = 0 }: LinkCondition, back: LinkCondition | undefined): readonly string[] {
  if (cut === true && back?.cut === true) return ['tcp flags & (syn | ack) == syn reject with icmp type host-unreachable', 'drop']
  if (cut === true || loss >= 1) return ['drop']
  return loss > 0 ? [`numgen random mod ${chances} < ${Math.ceil(loss * (chances - 1))} drop`] : []
}

function movedRule({ listener: { transport, address, port }, at }: MovedListener): string[] {
  const [from, to] = [nftRange(address), nftRange(at.address)]
  return from && to ? [`iifname ${podLinks} ip daddr ${from} ${transport.toLowerCase()} dport ${port} dnat to ${to}:${at.port}`] : []
}
