// Translates link faults, powered-off machines and NetworkPolicies into one nftables table.
//
// The kernel filters the connections that real pods open. Connections that the cluster's own process opens, for a
// stand-in or a proxy client, are filtered in lib/io/network. No packet is affected by both.

import type { Firewall, MovedListener } from '../../io/sockets/index.js'
import type { LinkCondition } from '../../runtime/actor/index.js'
import { getOwn } from '../../runtime/std/index.js'
import {
  type EndKey,
  type FaultedLink,
  type FaultedLinks,
  LinkMap,
  type LinkRuleBuilder
} from './link-fault-lookups.js'
import { hostNetworkMarkMin } from './mark-host-network-connections.js'
import { NftTable, nftRange } from './nft.js'
import { tunnelMark } from './packet-fault-tunnel.js'
import { policyRules } from './policy-rules.js'
import { lostMark, ownMark, podLinkPattern } from './routes.js'
import { translatedMark } from './service-rules.js'

export interface FaultedNetwork extends FaultedLinks {
  /** Whether any node marks the connections of its `hostNetwork` pods. */
  readonly hasHostNetwork?: boolean
  /** The machines that are powered off. */
  readonly silent: readonly string[]
  /** The nodes whose components are all down or paused. */
  readonly stopped: Readonly<Record<string, 'down' | 'paused'>>
  readonly firewall: Firewall
  readonly moved: readonly MovedListener[]
}

const probabilityScale = 1_000_000

/** Builds the table. `tags` maps the JSON of each result of `delayOf` to its tunnel tag. */
export function faultRules(network: FaultedNetwork, tags: ReadonlyMap<string, number> = new Map()): NftTable {
  const table = new NftTable()
  // Skip packets that were already filtered, which are those that return from the tunnel and those marked as lost.
  const hook = (name: string, type: string, rules: readonly string[]): void =>
    table.hook(
      name,
      type,
      rules.length === 0 ? [] : ['ct state untracked accept', `meta mark ${lostMark} accept`, ...rules]
    )
  const silent = network.silent.flatMap(machine => getOwn(network.machines, machine) ?? [])
  const powerOffRules =
    silent.length === 0 ? [] : ['saddr', 'daddr'].map(field => `ip ${field} { ${silent.join(', ')} } goto lost`)
  const map = new LinkMap(network)
  const delays: LinkRuleBuilder = link => delayRules(link, tags, network.traffic?.dnsAddress)
  const allRules: LinkRuleBuilder = link =>
    blockingRules(link) ?? [...lossRules(lossOf(link)), ...(delays(link) ?? ['accept'])]
  const blocked = map.chain(table, blockingRules)
  const policy = policyRules(table, network.firewall)
  const podConnection = `ct mark != ${ownMark} ct mark < ${hostNetworkMarkMin}`
  const [arriving, toPod] = [`iif != lo ${podConnection}`, `oifname ${podLinkPattern} ${podConnection}`]
  const moved = network.moved.flatMap(movedRule)
  const hostNetworkJump = (match: string, sender: EndKey, receiver: EndKey): string[] =>
    network.hasHostNetwork === true
      ? jump(`ct mark >= ${hostNetworkMarkMin} ${match}`, map.chain(table, allRules, sender, receiver))
      : []
  hook('prerouting', 'filter hook prerouting priority mangle + 1', [
    ...powerOffRules,
    ...jump(`iifname ${podLinkPattern} ct state != { established, related }`, policy),
    ...jump(`iifname ${podLinkPattern} ${podConnection}`, blocked),
    ...stoppedRules(network)
  ])
  hook(
    'moved',
    'nat hook prerouting priority dstnat + 1',
    moved.length === 0 ? [] : [`jump ${table.chain('moved', moved)}`]
  )
  hook('endpoint', 'filter hook prerouting priority dstnat + 5', jump(`ct mark ${translatedMark} ct state new`, policy))
  hook('translated', 'filter hook prerouting priority dstnat + 10', [
    ...powerOffRules,
    ...routeRules(table, map, delays, arriving),
    ...hostNetworkJump('iif != lo', 'ip saddr', 'ct mark')
  ])
  // Let rejections through, because it is the pod's own node that reports a cut link.
  const allowedRejections = map.links.some(link => link.isRejecting) ? rejections : []
  hook('output', 'route hook output priority filter + 1', [
    ...powerOffRules,
    ...allowedRejections,
    ...routeRules(table, map, delays, toPod),
    ...hostNetworkJump('ct direction original', 'ct mark', 'ip daddr'),
    ...hostNetworkJump('ct direction reply', 'ip saddr', 'ct mark')
  ])
  hook('postrouting', 'filter hook postrouting priority srcnat + 10', [
    ...allowedRejections,
    ...jump(`${toPod} ct status dnat`, map.chain(table, dropRules))
  ])
  if (table.hooks.length === 0) return table
  // These packets are marked as lost instead of being dropped here. A Service connection then keeps its endpoint when
  // its first packet is lost, whereas after a plain drop each retry would choose again. A plain drop would also fail
  // the system call of a `hostNetwork` pod.
  const onWire = [`ct mark ${translatedMark} ct status & confirmed == 0`, `ct mark >= ${hostNetworkMarkMin}`]
  table.define('lost', [...onWire.map(match => `${match} meta mark set ${lostMark} accept`), 'drop'])
  return table
}

const jump = (match: string, chain: string | undefined): string[] =>
  chain === undefined ? [] : [`${match} jump ${chain}`]

/**
 * A fault can affect several hops of a route but must apply only once. The highest loss rate of any hop is used,
 * followed by the first delay.
 */
function routeRules(table: NftTable, map: LinkMap, delays: LinkRuleBuilder, match: string): string[] {
  // A connection to a NodePort also uses the links from its client to that node, and from there to its endpoint.
  const hops = (rulesOf: LinkRuleBuilder): string[] => [
    ...jump('ct status dnat', map.chain(table, rulesOf, 'ct original ip daddr', 'ip daddr')),
    ...jump('ct status dnat', map.chain(table, rulesOf, 'ip saddr', 'ct original ip daddr'))
  ]
  const losses = [...new Set(map.links.map(lossOf))].filter(loss => loss > 0).sort((a, b) => b - a)
  const everyLink = (rulesOf: LinkRuleBuilder): string[] => [
    ...jump(match, map.chain(table, rulesOf)),
    ...hops(rulesOf)
  ]
  const delayed = everyLink(delays)
  const next =
    delayed.length === 0 || losses.length === 0 ? 'accept' : `goto ${table.chain('delays', [...delayed, 'accept'])}`
  const lost = losses.flatMap(loss =>
    everyLink(link => (lossOf(link) === loss ? [...lossRules(loss), next] : undefined))
  )
  return [...hops(blockingRules), ...jump(match, map.chain(table, blockingRules)), ...lost, ...delayed]
}

const cutRules = [
  'tcp flags & (syn | ack) == syn reject with icmp type host-unreachable',
  'ct status dnat meta l4proto tcp reject with tcp reset',
  'drop'
]

const rejections = [
  'icmp type destination-unreachable icmp code host-unreachable accept',
  'ct status dnat tcp flags rst accept'
]

const dropRules: LinkRuleBuilder = ({ condition: { cut, loss = 0 } }) =>
  cut === true || loss >= 1 ? ['goto lost'] : undefined

const blockingRules: LinkRuleBuilder = link => (link.isRejecting ? cutRules : dropRules(link))

/** The loss of a link that is not blocked. */
const lossOf = (link: FaultedLink): number => (blockingRules(link) === undefined ? (link.condition.loss ?? 0) : 0)

const lossRules = (loss: number): string[] =>
  loss > 0 ? [`numgen random mod ${probabilityScale} < ${Math.ceil(loss * (probabilityScale - 1))} goto lost`] : []

/** The rules end with `accept`, so that a fault on several hops of a route applies only once. */
function delayRules(
  { to, condition }: FaultedLink,
  tags: ReadonlyMap<string, number>,
  dnsAddress: string | undefined
): string[] | undefined {
  const tag = tags.get(JSON.stringify(delayOf(condition)))
  if (tag === undefined) return undefined
  // The first packet to an external address must skip the tunnel, so that its connection is admitted and masqueraded.
  const delayed =
    to.kind === 'outside'
      ? ['ct status confirmed ', ...(dnsAddress === undefined ? [] : [`ip daddr ${dnsAddress} `])]
      : ['']
  return [...delayed.map(match => `${match}meta mark set ${tunnelMark + tag}`), 'accept']
}

/** The part of a condition that needs the tunnel, if there is one. */
export function delayOf({
  delayMs = 0,
  jitterMs = 0,
  duplicate = 0,
  reorder = 0
}: LinkCondition): LinkCondition | undefined {
  return delayMs + jitterMs + duplicate + reorder > 0 ? { delayMs, jitterMs, duplicate, reorder } : undefined
}

/**
 * The rules of a node's kube-proxy stay in the shared kernel, but the node must not forward connections while it does
 * not run.
 */
const stoppedRules = ({ machines, stopped }: FaultedNetwork): string[] =>
  Object.entries(stopped).flatMap(([node, state]) => {
    const address = getOwn(machines, node)?.replace(/0\/24$/, '1')
    return address === undefined
      ? []
      : [`iifname ${podLinkPattern} ip daddr ${address} ct direction original ${state === 'down' ? 'reject' : 'drop'}`]
  })

function movedRule({ listener: { transport, address, port }, at }: MovedListener): string[] {
  const [from, to] = [nftRange(address), nftRange(at.address)]
  return from && to
    ? [`iifname ${podLinkPattern} ip daddr ${from} ${transport.toLowerCase()} dport ${port} dnat to ${to}:${at.port}`]
    : []
}
