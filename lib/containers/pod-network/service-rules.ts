// Turns the rules of all kube-proxies into commands for one nftables table.
//
// All nodes share one network namespace, so a connection is looked up by its client's node as well as by its
// destination. Chains and sets are named after their content. Nodes that agree share them, and an update leaves the
// counters and affinities of other Services alone.

import type { Listener, NatRule, NatTarget, SocketAddress } from '../../io/sockets/index.js'
import { sha256 } from '../../runtime/std/index.js'
import { nftRange } from './nft.js'
import { podLinkPattern } from './routes.js'

export const serviceTable = 'ip kube-proxy'
/** Marks a connection whose endpoint was chosen, so that it is checked against NetworkPolicies again. */
export const translatedMark = 2
/** This mark replaces `translatedMark` if the endpoint is the client itself. */
const hairpinMark = 4
/** How long, and for how many pairs of client and endpoint, the kernel remembers the latest connection. */
const recent = { seconds: 3_600, size: 16_384 }
const affinityClientsMax = 4_096

/** A chain, set or map element. Its commands refer only to objects that were added before it. */
interface NftObject {
  readonly add: string
  readonly remove: string
}

/** The objects of a table, each under a unique key. */
export type NftObjects = ReadonlyMap<string, NftObject>

const recentSet = (protocol: string): string => `set recent-${protocol} {
    type ipv4_addr . ipv4_addr . inet_service . ipv4_addr . inet_service
    flags dynamic,timeout; timeout ${recent.seconds}s; size ${recent.size}
  }
  chain remember {
    meta l4proto ${protocol} update @recent-${protocol} { ip saddr . ct original ip daddr . ct original proto-dst . ip daddr . th dport }
  }`

/** The table without any Service. Addresses in `serviceRanges` that have no rule are rejected. */
export function emptyServiceTable(serviceRanges: readonly string[]): string {
  const [destination, destinationType] = ['ip daddr . meta l4proto . th dport', 'ipv4_addr . inet_proto . inet_service']
  const maps = (name: string): string => `map ${name}-inside { type ipv4_addr . ${destinationType} : verdict; }
  map ${name}-outside { type ${destinationType} : verdict; }`
  const lookUp = (name: string): string => `ip saddr & 255.255.255.0 . ${destination} vmap @${name}-inside
    ${destination} vmap @${name}-outside`
  const remember = 'ct status dnat jump remember'
  return `table ${serviceTable}
delete table ${serviceTable}
table ${serviceTable} {
  ${maps('services')}
  ${maps('zones')}
  ${['tcp', 'udp'].map(recentSet).join('\n  ')}
  chain refuse { meta l4proto tcp reject with tcp reset; reject; }
  chain required-features { numgen inc mod 2 0 jhash ip saddr mod 2 0 ct original zone set 1 notrack; }
  chain zones {
    type filter hook prerouting priority raw
    meta l4proto != udp accept
    iifname != ${podLinkPattern} accept
    ${lookUp('zones')}
  }
  chain services {
    type nat hook prerouting priority dstnat
    iifname != ${podLinkPattern} accept
    ${lookUp('services')}
    ip daddr { ${serviceRanges.flatMap(range => nftRange(range) ?? []).join(', ')} } goto refuse
  }
  chain input { type nat hook input priority 100; ${remember}; }
  chain postrouting {
    type nat hook postrouting priority srcnat - 1
    ${remember}
    ct mark ${hairpinMark} snat to ip saddr & 255.255.255.0 | 0.0.0.1
  }
}
`
}

/**
 * A UDP flow keeps its endpoint for as long as it sends. Upstream deletes the conntrack entries of a removed endpoint,
 * which needs netlink. Here the Service moves to a new conntrack zone instead, where each flow chooses again.
 */
export function losesUdpEndpoint(before: readonly NatRule[], after: readonly NatRule[]): boolean {
  const targetsOf = (rules: readonly NatRule[]): string[] =>
    rules.flatMap(({ listener, inside, outside = [] }) =>
      listener.transport === 'UDP'
        ? [inside, outside].flatMap((target, side) => [target].flat().map(to => JSON.stringify([listener, side, to])))
        : []
    )
  const remaining = new Set(targetsOf(after))
  return targetsOf(before).some(target => !remaining.has(target))
}

/** The objects for one node's rules of one Service. */
export function serviceObjects(nodeAddress: string, rules: readonly NatRule[], zone: number): NftObjects {
  const objects = new Map<string, NftObject>()
  const subnet = nodeAddress.replace(/\d+$/, '0')
  for (const rule of rules) {
    const { transport, address, port } = rule.listener
    const ip = nftRange(address)
    for (const side of ['inside', 'outside'] as const) {
      const target = rule[side]
      if (ip === undefined || target === undefined) continue
      const key = `${side === 'inside' ? `${subnet} . ` : ''}${ip} . ${transport.toLowerCase()} . ${port}`
      addElement(objects, `services-${side}`, key, serviceChain(objects, rule, target))
      if (transport === 'UDP')
        addElement(objects, `zones-${side}`, key, addChain(objects, 'zone', '', [`ct original zone set ${zone}`]))
    }
  }
  return objects
}

/**
 * Commands that turn one table into another. Each element is replaced by a single command, after its chains exist, so
 * the commands can be split into several transactions.
 */
export function serviceCommands(before: NftObjects, after: NftObjects): string[] {
  const changed = [...after].flatMap(([key, { add }]) => {
    const old = before.get(key)
    return old === undefined ? [add] : old.add === add ? [] : [`${old.remove}\n${add}`]
  })
  const removed = [...before].flatMap(([key, { remove }]) => (after.has(key) ? [] : [remove]))
  return [...changed, ...removed.reverse()]
}

type Objects = Map<string, NftObject>

const verdicts = { reject: 'goto refuse', drop: 'drop', proxy: 'accept' }
const pickers = { 'round robin': 'numgen inc', random: 'numgen random', 'source hash': 'jhash ip saddr' }

function serviceChain(objects: Objects, rule: NatRule, target: NatTarget): string {
  const ranges = rule.sources?.flatMap(range => nftRange(range.trim()) ?? [])
  const rules = typeof target === 'string' ? [verdicts[target]] : balancingRules(objects, rule, target)
  const chain = addChain(objects, 'service', rule.servicePort, rules)
  return ranges === undefined
    ? chain
    : addChain(objects, 'sources', '', [...ranges.map(range => `ip saddr ${range} goto ${chain}`), 'drop'])
}

function balancingRules(
  objects: Objects,
  { listener, servicePort, affinityMs, pick }: NatRule,
  target: readonly SocketAddress[]
): string[] {
  const endpoints = target.map(({ address, port }) => {
    const ip = nftRange(address)
    const clients = affinityMs === 0 ? undefined : addAffinity(objects, `${servicePort} ${ip}:${port}`, affinityMs)
    const chain = addChain(objects, 'endpoint', '', [
      ...(clients === undefined ? [] : [`update @${clients} { ip saddr }`]),
      `ct mark set ${translatedMark}`,
      `ip saddr ${ip} ct mark set ${hairpinMark}`,
      `meta l4proto ${listener.transport.toLowerCase()} dnat to ${ip}:${port}`
    ])
    return { clients, chain }
  })
  if (endpoints.length === 1) return endpoints.map(({ chain }) => `goto ${chain}`)
  const choices = endpoints.map(({ chain }, index) => `${index} : goto ${chain}`).join(', ')
  return [
    ...endpoints.flatMap(({ clients, chain }) => (clients === undefined ? [] : [`ip saddr @${clients} goto ${chain}`])),
    `${pickers[pick]} mod ${endpoints.length}${pick === 'source hash' ? ' seed 1' : ''} vmap { ${choices} }`
  ]
}

const nameOf = (kind: string, content: string): string =>
  `${kind}-${sha256(new TextEncoder().encode(content)).toHex().slice(0, 16)}`

/** Adds a chain and returns its name. Chains with the same rules and `owner` are shared. */
function addChain(objects: Objects, kind: string, owner: string, rules: readonly string[]): string {
  const name = nameOf(kind, [owner, ...rules].join('\n'))
  const chain = `${serviceTable} ${name}`
  const add = [`add chain ${chain}`, ...rules.map(rule => `add rule ${chain} ${rule}`)].join('\n')
  objects.set(name, { add, remove: `flush chain ${chain}\ndelete chain ${chain}` })
  return name
}

function addAffinity(objects: Objects, endpoint: string, affinityMs: number): string {
  const name = nameOf('affinity', `${endpoint} ${affinityMs}`)
  const definition = `type ipv4_addr; flags dynamic,timeout; timeout ${Math.ceil(affinityMs / 1000)}s; size ${affinityClientsMax};`
  objects.set(name, {
    add: `add set ${serviceTable} ${name} { ${definition} }`,
    remove: `delete set ${serviceTable} ${name}`
  })
  return name
}

function addElement(objects: Objects, map: string, key: string, chain: string): void {
  const element = `element ${serviceTable} ${map}`
  if (!objects.has(`${map} ${key}`))
    objects.set(`${map} ${key}`, {
      add: `add ${element} { ${key} : goto ${chain} }`,
      remove: `delete ${element} { ${key} }`
    })
}

export interface RecentConnection {
  readonly client: string
  readonly listener: Listener
  readonly endpoint: SocketAddress
  readonly agoMs: number
}

/** Parses the output of `nft --json list set` for the recent connections of that transport. */
export function recentConnections(json: string, transport: Listener['transport']): RecentConnection[] {
  type Element = { elem: { val: { concat: [string, string, number, string, number] }; expires: number } }
  const { nftables } = JSON.parse(json) as { nftables: { set?: { elem?: Element[] } }[] }
  return nftables
    .flatMap(({ set }) => set?.elem ?? [])
    .map(({ elem: { val, expires } }) => {
      const [client, address, port, endpoint, endpointPort] = val.concat
      return {
        client,
        listener: { transport, address, port },
        endpoint: { address: endpoint, port: endpointPort },
        agoMs: Math.max(0, recent.seconds - expires - 1) * 1000
      }
    })
}
