// Pure functions that compile the cluster's NetworkPolicies into firewall rules for each pod.
//
// The semantics are upstream's. A pod that any policy selects for a direction is isolated in that direction, except for
// the traffic that one of those policies allows. Named ports are resolved against the destination pods.

import type {
  AddressBlock,
  Firewall,
  FirewallRule,
  Isolation,
  PortSpan,
  SocketAddress,
  Transport
} from '../../../io/sockets/index.js'
import type { EndpointSlice, Namespace, NetworkPolicy, Pod, Service } from '../../kinds/index.js'
import { dnsSliceManager } from '../../names/index.js'
import { matchesLabels, selectorOf } from '../../object/index.js'
import { managedByLabel, serviceNameLabel } from '../endpoints/endpoint-plan.js'
import { isPodTerminal } from '../pods/pod-status-predicates.js'

export interface NetworkPolicyInputs {
  readonly policies: Iterable<NetworkPolicy>
  readonly pods: readonly Pod[] // An iterator would not do, because the pods are read twice.
  readonly namespaces: Iterable<Namespace>
  readonly services: Iterable<Service>
  readonly slices: Iterable<EndpointSlice>
}

type PolicyRule = NonNullable<NetworkPolicy['spec']['ingress']>[number] &
  NonNullable<NetworkPolicy['spec']['egress']>[number]
type PolicyPort = NonNullable<PolicyRule['ports']>[number]
type Peers = NonNullable<PolicyRule['from']>

const transportOf = (protocol = 'TCP'): Transport | undefined =>
  protocol === 'TCP' || protocol === 'UDP' ? protocol : undefined
const addressOf = ({ status }: Pod): string => status?.podIP ?? ''

export function planNetworkPolicies(inputs: NetworkPolicyInputs): Firewall {
  // Host-network pods are excluded, because their traffic cannot be distinguished from their node's.
  const pods = inputs.pods.filter(pod => addressOf(pod) !== '' && pod.spec.hostNetwork !== true && !isPodTerminal(pod))
  const namespaceLabels = new Map(
    [...inputs.namespaces].map(({ metadata }) => [metadata.name ?? '', metadata.labels ?? {}])
  )
  const slices = [...inputs.slices]
  const nameServers = slices
    .filter(isClusterDnsSlice)
    .flatMap(({ endpoints }) => (endpoints ?? []).flatMap(({ addresses }) => addresses))
  const allowRules: FirewallRule[] = []
  const isolations: Record<string, { into?: number[]; out?: number[] }> = {}
  for (const { metadata, spec } of inputs.policies) {
    const selector = selectorOf(spec.podSelector)
    const selected = pods.filter(
      pod => pod.metadata.namespace === metadata.namespace && matchesLabels(selector, pod.metadata.labels)
    )
    const isolate = (direction: 'into' | 'out', rules: readonly PolicyRule[]): void => {
      for (const pod of selected) {
        const isolation = isolations[addressOf(pod)] ?? {}
        isolations[addressOf(pod)] = { ...isolation, [direction]: isolation[direction] ?? [] }
      }
      for (const rule of rules) {
        const peers = resolvePeers(
          direction === 'into' ? rule.from : rule.to,
          metadata.namespace ?? '',
          pods,
          namespaceLabels
        )
        const dnsRules =
          direction === 'out' && nameServers.length > 0
            ? dnsRulesOf(rule, metadata.namespace ?? '', namespaceLabels, nameServers)
            : []
        const peerRules = firewallRulesOf(
          rule.ports,
          peers,
          direction === 'into' ? selected : peers.pods,
          direction === 'into'
        )
        for (const { allowed, appliesTo } of [...peerRules, ...dnsRules]) {
          const ruleIndex = allowRules.push(allowed) - 1
          for (const pod of appliesTo ?? selected) isolations[addressOf(pod)]?.[direction]?.push(ruleIndex)
        }
      }
    }
    const types = spec.policyTypes ?? ['Ingress', ...(spec.egress === undefined ? [] : ['Egress'])]
    if (types.includes('Ingress')) isolate('into', spec.ingress ?? [])
    if (types.includes('Egress')) isolate('out', spec.egress ?? [])
  }
  return {
    gates: allowRules,
    pods: isolations satisfies Record<string, Isolation>,
    services: serviceBackendsOf({ ...inputs, slices })
  }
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

const isClusterDnsSlice = ({ metadata }: EndpointSlice): boolean =>
  metadata.namespace === 'kube-system' && metadata.labels?.[managedByLabel] === dnsSliceManager

function dnsRulesOf(
  { to, ports = [] }: PolicyRule,
  namespace: string,
  namespaceLabels: ReadonlyMap<string, Record<string, string>>,
  nameServers: readonly string[]
): ReturnType<typeof firewallRulesOf> {
  const isPortAllowed = ({ name, protocol }: (typeof dnsPorts)[number]): boolean =>
    ports.length === 0 ||
    ports.some(candidate => candidate.port === name && (candidate.protocol ?? 'TCP') === protocol) ||
    ports
      .flatMap(spanOf)
      .some(({ transport, first, last }) => transport === protocol && first <= dnsPort && dnsPort <= last)
  const spans = dnsPorts
    .filter(isPortAllowed)
    .map(({ protocol }) => ({ transport: protocol, first: dnsPort, last: dnsPort }))
  const selectsDns = resolvePeers(to, namespace, [coreDns], namespaceLabels).pods.length > 0
  return selectsDns && spans.length > 0 ? [{ allowed: { peers: nameServers, ports: spans } }] : []
}

interface PeerGroup {
  readonly isAll: boolean
  readonly pods: readonly Pod[]
  readonly blocks: readonly AddressBlock[]
}

function resolvePeers(
  peers: Peers | undefined,
  namespace: string,
  pods: readonly Pod[],
  namespaceLabels: ReadonlyMap<string, Record<string, string>>
): PeerGroup {
  if (peers === undefined || peers.length === 0) return { isAll: true, pods, blocks: [] }
  const blocks = peers.flatMap(({ ipBlock }) =>
    ipBlock?.cidr === undefined ? [] : [{ cidr: ipBlock.cidr, except: ipBlock.except ?? [] }]
  )
  const selectors = peers
    .filter(({ ipBlock }) => ipBlock === undefined)
    .map(({ namespaceSelector, podSelector }) => ({
      inNamespace: namespaceSelector === undefined ? undefined : selectorOf(namespaceSelector),
      pods: selectorOf(podSelector ?? {})
    }))
  const isPeer = ({ metadata }: Pod): boolean =>
    selectors.some(
      candidate =>
        (candidate.inNamespace === undefined
          ? metadata.namespace === namespace
          : matchesLabels(candidate.inNamespace, namespaceLabels.get(metadata.namespace ?? ''))) &&
        matchesLabels(candidate.pods, metadata.labels)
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
  isIngress: boolean
): { readonly allowed: FirewallRule; readonly appliesTo?: readonly Pod[] }[] {
  const peers = isAll ? {} : { peers: pods.map(addressOf), blocks }
  if (ports === undefined || ports.length === 0) return [{ allowed: peers }]
  const spans = ports.flatMap(spanOf)
  const allowRules: { allowed: FirewallRule; appliesTo?: readonly Pod[] }[] =
    spans.length === 0 ? [] : [{ allowed: { ...peers, ports: spans } }]
  for (const { port, protocol } of ports.filter(candidate => typeof candidate.port === 'string')) {
    for (const target of targets) {
      const namedPort = target.spec.containers
        .flatMap(container => container.ports ?? [])
        .find(candidate => candidate.name === port && (candidate.protocol ?? 'TCP') === (protocol ?? 'TCP'))
      const transport = transportOf(protocol)
      if (namedPort === undefined || transport === undefined) continue
      const span = { transport, first: namedPort.containerPort, last: namedPort.containerPort }
      allowRules.push(
        isIngress
          ? { allowed: { ...peers, ports: [span] }, appliesTo: [target] }
          : { allowed: { peers: [addressOf(target)], ports: [span] } }
      )
    }
  }
  return allowRules
}

function spanOf({ port, endPort, protocol }: PolicyPort): PortSpan[] {
  const transport = transportOf(protocol)
  if (transport === undefined || typeof port === 'string') return []
  return [{ transport, first: port ?? 0, last: endPort ?? port ?? 65_535 }]
}

const addressesOf = ({ spec, status }: Service): readonly string[] => [
  ...(spec.clusterIPs ?? [spec.clusterIP ?? '']),
  ...(spec.externalIPs ?? []),
  ...(status?.loadBalancer?.ingress ?? []).flatMap(({ ip, ipMode }) =>
    ip === undefined || ipMode === 'Proxy' ? [] : [ip]
  )
]

/**
 * Maps each Service address and port to its backends. The firewall rejects a connection to a Service if all of its
 * backends are blocked for the client.
 */
function serviceBackendsOf({ services, slices, pods }: NetworkPolicyInputs): Record<string, readonly SocketAddress[]> {
  const byService = Map.groupBy(
    slices,
    slice => `${slice.metadata.namespace}/${slice.metadata.labels?.[serviceNameLabel]}`
  )
  // The firewall identifies pods by their primary IP address.
  const primaryIpByIp = new Map(
    pods.flatMap(pod => (pod.status?.podIPs ?? []).map(({ ip }) => [ip, addressOf(pod)] as const))
  )
  const backendsByAddress: Record<string, readonly SocketAddress[]> = {}
  for (const service of services) {
    const { metadata, spec } = service
    if (spec.type === 'ExternalName' || spec.clusterIP === undefined || spec.clusterIP === 'None') continue
    const serviceSlices = byService.get(`${metadata.namespace}/${metadata.name}`) ?? []
    for (const { name = '', port, protocol = 'TCP' } of spec.ports ?? []) {
      const backends = serviceSlices.flatMap(({ endpoints, ports }) => {
        const target = ports?.find(
          candidate => (candidate.name ?? '') === name && (candidate.protocol ?? 'TCP') === protocol
        )?.port
        return target === undefined
          ? []
          : (endpoints ?? []).flatMap(({ addresses }) =>
              addresses.map(address => ({ address: primaryIpByIp.get(address) ?? address, port: target }))
            )
      })
      for (const address of addressesOf(service)) backendsByAddress[`${protocol} ${address}:${port}`] = backends
    }
  }
  return backendsByAddress
}
