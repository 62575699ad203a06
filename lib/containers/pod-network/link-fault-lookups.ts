// Generates the nftables lookups that map a packet's addresses to the faults of its link.
//
// Addresses that all faults treat alike form a group, so the table grows with the number of groups and not with the
// pairs of pods.

import { cidrContains, noPodTraffic, type PodTraffic } from '../../io/sockets/index.js'
import { conditionBetween, isRejecting, type LinkCondition, type LinkEnd, outside } from '../../runtime/actor/index.js'
import { hostNetworkMark } from './mark-host-network-connections.js'
import { type NftTable, nftRange, verdictMapRules } from './nft.js'

export interface FaultedLinks {
  /** The addresses of each machine, as one range. */
  readonly machines: Readonly<Record<string, string>>
  /** The condition of each link, keyed by `from>to`. */
  readonly links: ReadonlyMap<string, LinkCondition>
  readonly traffic?: PodTraffic
  /**
   * The ranges of Services and other proxies, which are not the end of any link. Any other address that belongs to no
   * machine counts as external.
   */
  readonly proxied?: readonly string[]
}

interface AddressGroup {
  readonly kind: 'pods' | 'machines' | 'outside'
  readonly end: LinkEnd
  readonly ranges: string[]
}

export interface FaultedLink {
  readonly from: AddressGroup
  readonly to: AddressGroup
  readonly condition: LinkCondition
  readonly isRejecting: boolean
}

/**
 * The field that identifies one end of a link. 'ct original ip daddr' identifies only the node of a NodePort, and 'ct
 * mark' only the node of a `hostNetwork` client.
 */
export type EndKey = 'ip saddr' | 'ip daddr' | 'ct original ip daddr' | 'ct mark'

export type LinkRuleBuilder = (link: FaultedLink) => readonly string[] | undefined

export class LinkMap {
  readonly links: readonly FaultedLink[]
  readonly #groups: readonly AddressGroup[]
  readonly #proxied: readonly string[]
  readonly #exemptions: readonly string[]

  constructor(network: FaultedLinks) {
    const { links, traffic = noPodTraffic, proxied = [] } = network
    const groups = groupsOf(network)
    const conditionOf = ({ end: from }: AddressGroup, { end: to }: AddressGroup) =>
      conditionBetween(links.get(`${from[0]}>${to[0]}`), traffic.rules, from, to)
    this.#groups = groups
    this.#proxied = proxied.flatMap(range => nftRange(range) ?? [])
    this.#exemptions = (traffic.dnsClients ?? [])
      .filter(client => !client.includes(':'))
      .flatMap(client => [
        `ip saddr ${client} ip daddr ${traffic.dnsAddress} return`,
        `ip saddr ${traffic.dnsAddress} ip daddr ${client} return`
      ])
    this.links = groups.flatMap(from =>
      groups.flatMap(to => {
        const condition = conditionOf(from, to)
        return condition === undefined
          ? []
          : [{ from, to, condition, isRejecting: isRejecting(condition, conditionOf(to, from)) }]
      })
    )
  }

  /** Adds the chain that looks up a packet's link, and returns its name. Returns undefined if no link has rules. */
  chain(
    table: NftTable,
    rulesOf: LinkRuleBuilder,
    sender: EndKey = 'ip saddr',
    receiver: EndKey = 'ip daddr'
  ): string | undefined {
    const bySender = new Map<AddressGroup, Map<AddressGroup, string>>()
    for (const link of this.links.filter(({ from, to }) => identifies(sender, from) && identifies(receiver, to))) {
      const rules = rulesOf(link) ?? []
      if (rules.length > 0)
        bySender.getOrInsertComputed(link.from, () => new Map()).set(link.to, table.chain('link', rules))
    }
    const senders = new Map(
      [...bySender].map(([group, chains]) => [group, table.chain('from', this.#dispatch(receiver, chains))])
    )
    return senders.size === 0
      ? undefined
      : table.chain('links', [...this.#exemptions, ...this.#dispatch(sender, senders)])
  }

  /**
   * Rules that go to the chain of a packet's group. Pods come first, because their addresses are within their machines'
   * ranges.
   */
  #dispatch(key: EndKey, chains: ReadonlyMap<AddressGroup, string>): string[] {
    const fallback = chains.get(outsideGroup)
    const entriesOf = (group: AddressGroup): string[] => {
      const chain = chains.get(group)
      if (!identifies(key, group) || (group.kind === 'machines' && chain === fallback)) return []
      return group.ranges.map(
        range => `${key === 'ct mark' ? hostNetworkMark(range) : range} : ${chain ? `goto ${chain}` : 'return'}`
      )
    }
    return [
      ...['pods', 'machines'].flatMap(kind =>
        verdictMapRules(key, this.#groups.filter(group => group.kind === kind).flatMap(entriesOf))
      ),
      ...(fallback === undefined ? [] : [...this.#proxied.map(range => `${key} ${range} return`), `goto ${fallback}`])
    ]
  }
}

const outsideGroup: AddressGroup = { kind: 'outside', end: [outside], ranges: [] }

const identifies = (key: EndKey, { kind }: AddressGroup): boolean => kind === 'machines' || key.startsWith('ip ')

function groupsOf({ machines, links, traffic = noPodTraffic }: FaultedLinks): AddressGroup[] {
  const named = new Set(
    [...links.keys(), ...traffic.rules.flatMap(({ ways }) => Object.keys(ways))].flatMap(link => link.split('>'))
  )
  const groups = new Map<string, AddressGroup>()
  const add = (range: string, machine: string, selections: readonly string[]): void => {
    const end: LinkEnd = [named.has(machine) ? machine : '', ...selections]
    const group = groups.getOrInsertComputed(end.join('\n'), () => ({
      kind: selections.length === 0 ? 'machines' : 'pods',
      end,
      ranges: []
    }))
    group.ranges.push(range)
  }
  const ranges = Object.entries(machines)
  for (const [machine, range] of ranges) add(range, machine, [])
  for (const [address, selections] of Object.entries(traffic.pods)) {
    const [machine] = ranges.find(([, range]) => cidrContains(range, address)) ?? []
    if (machine !== undefined) add(address, machine, selections)
  }
  return [...groups.values(), outsideGroup]
}
