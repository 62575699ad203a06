// Pure functions that compile the cluster's NetworkPolicies into firewall rules for each pod.
//
// The semantics are upstream's. A pod that any policy selects for a direction is isolated in that direction, except for
// the traffic that one of those policies allows. Named ports are resolved against the destination pods.

import type { AddressBlock, Firewall, FirewallRule, Isolation, PortSpan, SocketAddress, Transport } from '../../../io/sockets/index.js'
import type { EndpointSlice, Namespace, NetworkPolicy, Pod, Service } from '../../kinds/index.js'
import { dnsSliceManager } from '../../names/index.js'
import { matchesLabels, selectorOf } from '../../object/index.js'
import { managedByLabel, serviceNameLabel } from '../endpoints/endpoint-plan.js'
import { isPodTerminal } from '../pods/pod-state.js'

export interface PolicyWorld {
  readonly policies: Iterable<NetworkPolicy>
  readonly pods: Iterable<Pod>
  readonly namespaces: Iterable<Namespace>
  readonly services: Iterable<Service>
  readonly slices: Iterable<EndpointSlice>
}

type Rule = NonNullable<NetworkPolicy['spec']['ingress']>[number] & NonNullable<NetworkPolicy['spec']['egress']>[number]
type PolicyPort = NonNullable<Rule['ports']>[number]
type Peers = NonNullable<Rule['from']>

const transportOf = (protocol = 'TCP'): Transport | undefined => (protocol === 'TCP' || protocol === 'UDP' ? protocol : undefined)
const addressOf = ({ status }: Pod): string => status?.podIP ?? ''

export function planNetworkPolicies(world: PolicyWorld): Firewall {
  // Host-network pods are excluded, because their traffic cannot be distinguished from their node's.
  const pods = [...world.pods].filter(pod => addressOf(pod) !== '' && pod.spec.hostNetwork !== true && !isPodTerminal(pod))
  const labels = new Map([...world.namespaces].map(({ metadata }) => [metadata.name ?? '', metadata.labels ?? {}]))
  const slices = [...world.slices]
  const nameServers = slices.filter(isOfClusterDns).flatMap(({ endpoints }) => (endpoints ?? []).flatMap(({ addresses }) => addresses))
  const allowing: FirewallRule[] = []
  const isolations: Record<string, { into?: number[]; out?: number[] }> = {}
  for (const { metadata, spec } of world.policies) {
    const selector = selectorOf(spec.podSelector)
    const selected = pods.filter(pod => pod.metadata.namespace === metadata.namespace && matchesLabels(selector, pod.metadata.labels))
    const close = (way: 'into' | 'out', rules: readonly Rule[]): void => {
      for (const pod of selected) {
        const isolation = isolations[addressOf(pod)] ?? {}
        isolations[addressOf(pod)] = { ...isolation, [way]: isolation[way] ?? [] }
      }
      for (const rule of rules) {
        const peers = peersOf(way === 'into' ? rule.from : rule.to, metadata.namespace ?? '', pods, labels)
        const names = way === 'out' && nameServers.length > 0 ? dnsRulesOf(rule, metadata.namespace ?? '', labels, nameServers) : []
        const others = firewallRulesOf(rule.ports, peers, way === 'into' ? selected : peers.pods, way === 'into')
        for (const { allowed, of } of [...others, ...names]) {
          const place = allowing.push(allowed) - 1
          for (const pod of of ?? selected) isolations[addressOf(pod)]?.[way]?.push(place)
        }
      }
    }
    const types = spec.policyTypes ?? ['Ingress', ...(spec.egress === undefined ? [] : ['Egress'])]
    if (types.includes('Ingress')) close('into', spec.ingress ?? [])
    if (types.includes('Egress')) close('out', spec.egress ?? [])
  }
  return { gates: allowing, pods: isolations satisfies Record<string, Isolation>, services: servicesOf({ ...world, slices }) }
}

const dnsPort = 53
const dnsPorts = [
  { name: 'dns', containerPort: dnsPort, protocol: 'UDP' },
  { name: 'dns-tcp', containerPort: dnsPort, protocol: 'TCP' }
] as const
/**
 * Policies usually allow DNS by selecting the CoreDNS pods of a regular cluster. The built-in DNS server is matched as
 * if it were such a pod.
 */
const coreDns = { metadata: { namespace: 'kube-system', labels: { 'k8s-app': 'kube-dns' } } } as unknown as Pod

const isOfClusterDns = ({ metadata }: EndpointSlice): boolean =>
  metadata.namespace === 'kube-system' && metadata.labels?.[managedByLabel] === dnsSliceManager

function dnsRulesOf(
  { to, ports = [] }: Rule,
  namespace: string,
  labels: ReadonlyMap<string, Record<string, string>>,
  nameServers: readonly string[]
): ReturnType<typeof firewallRulesOf> {
  const isOpen = ({ name, protocol }: (typeof dnsPorts)[number]): boolean =>
    ports.length === 0 ||
    ports.some(one => one.port === name && (one.protocol ?? 'TCP') === protocol) ||
    ports.flatMap(spanOf).some(({ transport, first, last }) => transport === protocol && first <= dnsPort && dnsPort <= last)
  const spans = dnsPorts.filter(isOpen).map(({ protocol }) => ({ transport: protocol, first: dnsPort, last: dnsPort }))
  const isNamed = peersOf(to, namespace, [coreDns], labels).pods.length > 0
  return isNamed && spans.length > 0 ? [{ allowed: { peers: nameServers, ports: spans } }] : []
}

interface PeerGroup {
  readonly isAll: boolean
  readonly pods: readonly Pod[]
  readonly blocks: readonly AddressBlock[]
}

function peersOf(
  peers: Peers | undefined,
  namespace: string,
  pods: readonly Pod[],
  labels: ReadonlyMap<string, Record<string, string>>
): PeerGroup {
  if (peers === undefined || peers.length === 0) return { isAll: true, pods, blocks: [] }
  const blocks = peers.flatMap(({ ipBlock }) => (ipBlock?.cidr === undefined ? [] : [{ cidr: ipBlock.cidr, except: ipBlock.except ?? [] }]))
  const named = peers
    .filter(({ ipBlock }) => ipBlock === undefined)
    .map(({ namespaceSelector, podSelector }) => ({
      inNamespace: namespaceSelector === undefined ? undefined : selectorOf(namespaceSelector),
      pods: selectorOf(podSelector ?? {})
    }))
  const isPeer = ({ metadata }: Pod): boolean =>
    named.some(
      one =>
        (one.inNamespace === undefined
          ? metadata.namespace === namespace
          : matchesLabels(one.inNamespace, labels.get(metadata.namespace ?? ''))) && matchesLabels(one.pods, metadata.labels)
    )
  return { isAll: false, pods: pods.filter(isPeer), blocks }
}

/**
 * Builds the firewall rules for one policy rule. `targets` are the destination pods. A named port can resolve to a
 * different number in each of them.
 */
function firewallRulesOf(
  ports: readonly PolicyPort[] | undefined,
  { isAll, pods, blocks }: PeerGroup,
  targets: readonly Pod[],
  isInto: boolean
): { readonly allowed: FirewallRule; readonly of?: readonly Pod[] }[] {
  const peers = isAll ? {} : { peers: pods.map(addressOf), blocks }
  if (ports === undefined || ports.length === 0) return [{ allowed: peers }]
  const spans = ports.flatMap(spanOf)
  const allowing: { allowed: FirewallRule; of?: readonly Pod[] }[] = spans.length === 0 ? [] : [{ allowed: { ...peers, ports: spans } }]
  for (const { port, protocol } of ports.filter(one => typeof one.port === 'string')) {
    for (const target of targets) {
      const named = target.spec.containers
        .flatMap(container => container.ports ?? [])
        .find(one => one.name === port && (one.protocol ?? 'TCP') === (protocol ?? 'TCP'))
      const transport = transportOf(protocol)
      if (named === undefined || transport === undefined) continue
      const span = { transport, first: named.containerPort, last: named.containerPort }
      allowing.push(
        isInto ? { allowed: { ...peers, ports: [span] }, of: [target] } : { allowed: { peers: [addressOf(target)], ports: [span] } }
      )
    }
  }
  return allowing
}

function spanOf({ port, endPort, protocol }: PolicyPort): PortSpan[] {
  const transport = transportOf(protocol)
  if (transport === undefined || typeof port === 'string') return []
  return [{ transport, first: port ?? 0, last: endPort ?? port ?? 65_535 }]
}

const addressesOf = ({ spec, status }: Service): readonly string[] => [
  ...(spec.clusterIPs ?? [spec.clusterIP ?? '']),
  ...(spec.externalIPs ?? []),
  ...(status?.loadBalancer?.ingress ?? []).flatMap(({ ip, ipMode }) => (ip === undefined || ipMode === 'Proxy' ? [] : [ip]))
]

/**
 * Maps each Service address and port to its backends. The firewall rejects a connection to a Service if all of its
 * backends are blocked for the client.
 */
function servicesOf({ services, slices, pods }: PolicyWorld): Record<string, readonly SocketAddress[]> {
  const byService = new Map<string, EndpointSlice[]>()
  for (const slice of slices) {
    const key = `${slice.metadata.namespace}/${slice.metadata.labels?.[serviceNameLabel]}`
    byService.set(key, [...(byService.get(key) ?? []), slice])
  }
  // The firewall identifies pods by their primary IP address.
  const firstOf = new Map([...pods].flatMap(pod => (pod.status?.podIPs ?? []).map(({ ip }) => [ip, addressOf(pod)] as const)))
  const found: Record<string, readonly SocketAddress[]> = {}
  for (const service of services) {
    const { metadata, spec } = service
    if (spec.type === 'ExternalName' || spec.clusterIP === undefined || spec.clusterIP === 'None') continue
    const own = byService.get(`${metadata.namespace}/${metadata.name}`) ?? []
    for (const { name = '', port, protocol = 'TCP' } of spec.ports ?? []) {
      const behind = own.flatMap(({ endpoints, ports }) => {
        const target = ports?.find(one => (one.name ?? '') === name && (one.protocol ?? 'TCP') === protocol)?.port
        return target === undefined
          ? []
          : (endpoints ?? []).flatMap(({ addresses }) =>
              addresses.map(address => ({ address: firstOf.get(address) ?? address, port: target }))
            )
      })
      for (const address of addressesOf(service)) found[`${protocol} ${address}:${port}`] = behind
    }
  }
  return found
}
