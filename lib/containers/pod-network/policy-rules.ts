// Translates a `Firewall` into nftables chains that check the first packet of each connection from a real pod.
//
// They make the same decisions as `isKeptOut` (lib/io/sockets/firewall.ts). A connection to a Service is dropped early
// only if it could reach no endpoint, and is checked again once its endpoint is chosen.

import {
  type Firewall,
  type FirewallRule,
  type Isolation,
  isAllowed,
  probeClientByte,
  type SocketAddress,
  type Transport
} from '../../io/sockets/index.js'
import { splitHostPort } from '../../runtime/std/index.js'
import { lookUp, nftRange, type Table } from './nft.js'

/** Returns the name of the entry chain, or undefined if no pod is isolated. */
export function policyRules(table: Table, firewall: Firewall): string | undefined {
  const pods = Object.entries(firewall.pods).filter(([address]) => isAddress(address))
  if (pods.length === 0) return undefined
  const isolation = (way: 'into' | 'out', own: string, peer: string): string[] => {
    const known = new Map<string, string>() // Most pods have the same few lists of rules.
    const chainOf = (open: readonly number[]): string => {
      const allowed = () => open.flatMap(index => matchesOf(table, firewall.gates[index] ?? {}, peer)).map(match => `${match}return`)
      const name = known.get(open.join()) ?? table.chain(way, [...allowed(), way === 'into' ? 'goto lost' : 'drop'])
      known.set(open.join(), name)
      return name
    }
    const chains = pods.flatMap(([address, { [way]: open }]) => (open === undefined ? [] : [`${address} : jump ${chainOf(open)}`]))
    return lookUp(`ip ${own}`, chains)
  }
  const keptIn = keptInBy(table, firewall, pods)
  const services = Object.entries(firewall.services).flatMap(([name, behind]) => {
    const [transport, at = ''] = name.split(' ')
    const [address, port] = splitHostPort(at)
    if ((transport !== 'TCP' && transport !== 'UDP') || !isAddress(address) || port === '') return []
    const rules = behind.length === 0 ? [] : [...keptIn(transport, behind), ...keptOut(table, firewall, transport, behind)]
    const verdict = rules.length === 0 ? 'accept' : `goto ${table.chain('service', [...rules, 'accept'])}`
    return [`${address} . ${transport.toLowerCase()} . ${port} : ${verdict}`]
  })
  return table.chain('policy', [
    `ip saddr & 0.0.0.255 == 0.0.0.${probeClientByte} return`,
    ...lookUp('ip daddr . meta l4proto . th dport', services),
    ...isolation('out', 'saddr', 'daddr'),
    ...isolation('into', 'daddr', 'saddr')
  ])
}

/**
 * Builds the rules that drop packets from pods whose egress policy allows none of a Service's endpoints. The rules list
 * the allowed pods, because there are usually fewer of them.
 */
function keptInBy(table: Table, firewall: Firewall, pods: readonly (readonly [string, Isolation])[]) {
  const alike = new Map<string, { readonly out: readonly number[]; readonly addresses: string[] }>()
  for (const [address, { out }] of pods) {
    if (out === undefined) continue
    const group = alike.get(out.join()) ?? { out, addresses: [] }
    group.addresses.push(address)
    alike.set(out.join(), group)
  }
  const groups = [...alike.values()]
  const isolated = groups.length === 0 ? undefined : table.set(groups.flatMap(({ addresses }) => addresses))
  return (transport: Transport, behind: readonly SocketAddress[]): string[] => {
    const free = groups.filter(({ out }) => behind.some(to => isAllowed(firewall, out, transport, to.address, to.port)))
    if (free.length === groups.length) return []
    const allowed = [...free.flatMap(({ addresses }) => addresses), ...behind.map(({ address }) => address).filter(isAddress)]
    return [`ip saddr ${isolated} ${allowed.length === 0 ? '' : `ip saddr != ${table.set(allowed)} `}drop`]
  }
}

/** Returns the rules that drop clients that no endpoint's ingress policy allows. */
function keptOut(table: Table, { pods, gates }: Firewall, transport: Transport, behind: readonly SocketAddress[]): string[] {
  if (behind.some(({ address }) => pods[address]?.into === undefined)) return []
  const hasPort = (index: number, port: number): boolean =>
    gates[index]?.ports?.some(span => span.transport === transport && span.first <= port && port <= span.last) ?? true
  const open = new Set(behind.flatMap(({ address, port }) => (pods[address]?.into ?? []).filter(index => hasPort(index, port))))
  const rules = [{ peers: behind.map(({ address }) => address) }, ...[...open].map(index => gates[index] ?? {})]
  return [...rules.flatMap(rule => peersOf(table, rule, 'saddr')).map(match => `${match}accept`), 'drop']
}

/** Returns the match expressions for the packets that a rule allows. Each is empty or ends with a space. */
function matchesOf(table: Table, rule: FirewallRule, peer: string): string[] {
  const ports = rule.ports?.map(
    ({ transport, first, last }) => `${transport.toLowerCase()} dport ${first}${last > first ? `-${last}` : ''} `
  )
  return peersOf(table, rule, peer).flatMap(match => (ports ?? ['']).map(port => match + port))
}

function peersOf(table: Table, { peers, blocks }: FirewallRule, field: string): string[] {
  if (peers === undefined && blocks === undefined) return ['']
  const addresses = (peers ?? []).filter(isAddress)
  const ranges = (blocks ?? []).flatMap(({ cidr, except }) => {
    const range = nftRange(cidr)
    const others = except.flatMap(one => nftRange(one) ?? [])
    return range === undefined ? [] : [`ip ${field} ${range} ${others.length === 0 ? '' : `ip ${field} != { ${others.join(', ')} } `}`]
  })
  return [...(addresses.length === 0 ? [] : [`ip ${field} ${table.set(addresses)} `]), ...ranges]
}

const fourBytes = /^((25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)(\.(?=.)|$)){4}$/
const isAddress = (text: string): boolean => fourBytes.test(text)
