// Translates a `Firewall` into nftables chains that check the first packet of each connection from a real pod.
//
// They make the same decisions as `isBlockedByFirewall` (lib/io/sockets/firewall.ts). A connection to a Service is
// dropped early only if it could reach no endpoint, and is checked again once its endpoint is chosen.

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
import { type NftTable, nftRange, verdictMapRules } from './nft.js'

/** Returns the name of the entry chain, or undefined if no pod is isolated. */
export function policyRules(table: NftTable, firewall: Firewall): string | undefined {
  const pods = Object.entries(firewall.pods).filter(([address]) => isAddress(address))
  if (pods.length === 0) return undefined
  const isolation = (direction: 'into' | 'out', podField: string, peer: string): string[] => {
    const chainCache = new Map<string, string>() // Most pods have the same few lists of rules.
    const chainOf = (ruleIndexes: readonly number[]): string => {
      const allowed = () =>
        ruleIndexes.flatMap(index => matchesOf(table, firewall.gates[index] ?? {}, peer)).map(match => `${match}return`)
      return chainCache.getOrInsertComputed(ruleIndexes.join(), () =>
        table.chain(direction, [...allowed(), direction === 'into' ? 'goto lost' : 'drop'])
      )
    }
    const chains = pods.flatMap(([address, { [direction]: ruleIndexes }]) =>
      ruleIndexes === undefined ? [] : [`${address} : jump ${chainOf(ruleIndexes)}`]
    )
    return verdictMapRules(`ip ${podField}`, chains)
  }
  const egressRules = serviceEgressRules(table, firewall, pods)
  const services = Object.entries(firewall.services).flatMap(([name, endpoints]) => {
    const [transport, at = ''] = name.split(' ')
    const [address, port] = splitHostPort(at)
    if ((transport !== 'TCP' && transport !== 'UDP') || !isAddress(address) || port === '') return []
    const rules =
      endpoints.length === 0
        ? []
        : [...egressRules(transport, endpoints), ...serviceIngressRules(table, firewall, transport, endpoints)]
    const verdict = rules.length === 0 ? 'accept' : `goto ${table.chain('service', [...rules, 'accept'])}`
    return [`${address} . ${transport.toLowerCase()} . ${port} : ${verdict}`]
  })
  return table.chain('policy', [
    `ip saddr & 0.0.0.255 == 0.0.0.${probeClientByte} return`,
    ...verdictMapRules('ip daddr . meta l4proto . th dport', services),
    ...isolation('out', 'saddr', 'daddr'),
    ...isolation('into', 'daddr', 'saddr')
  ])
}

/**
 * Builds the rules that drop packets from pods whose egress policy allows none of a Service's endpoints. The rules list
 * the allowed pods, because there are usually fewer of them.
 */
function serviceEgressRules(table: NftTable, firewall: Firewall, pods: readonly (readonly [string, Isolation])[]) {
  const groupsByRules = new Map<string, { readonly out: readonly number[]; readonly addresses: string[] }>()
  for (const [address, { out }] of pods) {
    if (out === undefined) continue
    const group = groupsByRules.getOrInsert(out.join(), { out, addresses: [] })
    group.addresses.push(address)
  }
  const groups = [...groupsByRules.values()]
  const isolated = groups.length === 0 ? undefined : table.set(groups.flatMap(({ addresses }) => addresses))
  return (transport: Transport, endpoints: readonly SocketAddress[]): string[] => {
    const allowedGroups = groups.filter(({ out }) =>
      endpoints.some(to => isAllowed(firewall, out, transport, to.address, to.port))
    )
    if (allowedGroups.length === groups.length) return []
    const allowed = [
      ...allowedGroups.flatMap(({ addresses }) => addresses),
      ...endpoints.map(({ address }) => address).filter(isAddress)
    ]
    return [`ip saddr ${isolated} ${allowed.length === 0 ? '' : `ip saddr != ${table.set(allowed)} `}drop`]
  }
}

/** Returns the rules that drop clients that no endpoint's ingress policy allows. */
function serviceIngressRules(
  table: NftTable,
  { pods, gates }: Firewall,
  transport: Transport,
  endpoints: readonly SocketAddress[]
): string[] {
  if (endpoints.some(({ address }) => pods[address]?.into === undefined)) return []
  const hasPort = (index: number, port: number): boolean =>
    gates[index]?.ports?.some(span => span.transport === transport && span.first <= port && port <= span.last) ?? true
  const ruleIndexes = new Set(
    endpoints.flatMap(({ address, port }) => (pods[address]?.into ?? []).filter(index => hasPort(index, port)))
  )
  const rules = [
    { peers: endpoints.map(({ address }) => address) },
    ...[...ruleIndexes].map(index => gates[index] ?? {})
  ]
  return [...rules.flatMap(rule => peersOf(table, rule, 'saddr')).map(match => `${match}accept`), 'drop']
}

/** Returns the match expressions for the packets that a rule allows. Each is empty or ends with a space. */
function matchesOf(table: NftTable, rule: FirewallRule, peer: string): string[] {
  const ports = rule.ports?.map(
    ({ transport, first, last }) => `${transport.toLowerCase()} dport ${first}${last > first ? `-${last}` : ''} `
  )
  return peersOf(table, rule, peer).flatMap(match => (ports ?? ['']).map(port => match + port))
}

function peersOf(table: NftTable, { peers, blocks }: FirewallRule, field: string): string[] {
  if (peers === undefined && blocks === undefined) return ['']
  const addresses = (peers ?? []).filter(isAddress)
  const ranges = (blocks ?? []).flatMap(({ cidr, except }) => {
    const range = nftRange(cidr)
    const exceptions = except.flatMap(excluded => nftRange(excluded) ?? [])
    return range === undefined
      ? []
      : [`ip ${field} ${range} ${exceptions.length === 0 ? '' : `ip ${field} != { ${exceptions.join(', ')} } `}`]
  })
  return [...(addresses.length === 0 ? [] : [`ip ${field} ${table.set(addresses)} `]), ...ranges]
}

const ipv4Pattern = /^((25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)(\.(?=.)|$)){4}$/
const isAddress = (text: string): boolean => ipv4Pattern.test(text)
