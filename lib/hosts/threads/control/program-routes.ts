// Tells the relay of an isolated program what a name resolves to, and where a connection may go. No traffic passes
// through here.
//
// Each request reads the API, so nothing is watched or cached. That also works with simulated nodes, which have no DNS
// server.

import type { KubeletProtocol } from '../../../../actors/catalog.js'
import type { DnsQuestion, DnsResponse } from '../../../io/dns/index.js'
import { cidrContains, type SocketAddress } from '../../../io/sockets/index.js'
import type { EndpointSlice, Pod, Service } from '../../../kubernetes/kinds/index.js'
import { resolveClusterName, serviceNameLabel, serviceOf, shouldForward } from '../../../kubernetes/proxy/index.js'
import type { ActorArgsByName } from '../../../kubernetes/topology/index.js'
import type { Ref } from '../../../runtime/actor/index.js'
import { formatIp, ipAt, parseIpRange } from '../../../runtime/std/index.js'
import type { ClusterActors } from '../read-only-cluster-views.js'
import { callApi, requireSuccess } from '../root-api-client.js'

export interface ProgramAddresses {
  /** The IPv4 ranges of Services and pods. */
  readonly ranges: readonly string[]
  /** The parts of `ranges` in which something may listen. */
  readonly servedRanges: readonly string[]
  /** The address of the Service `kubernetes`. */
  readonly apiService: string
  /** A process in the cluster's network namespace, if it has its own. */
  readonly networkPid?: number
}

/** A route without a reason or a listener is an ordinary failure, such as a pod that does not listen yet. */
export interface ProgramRoute {
  readonly target: string
  readonly reason?: 'isolated' | 'simulated' | undefined
  /** Where the destination is really served. */
  readonly listener?: SocketAddress | undefined
}

export interface ProgramLookup {
  readonly response: DnsResponse
  /** The name that could not be resolved because it is outside the cluster. */
  readonly blockedName?: string
}

interface LookupParams {
  readonly question: DnsQuestion
  readonly namespace: string
}

const callTimeoutMs = 2_000
const discovery = '/apis/discovery.k8s.io/v1'

export function handleRelayRequest(cluster: ClusterActors, method: string, params: unknown): unknown {
  if (method === 'programAddresses') return addressesOf(cluster)
  return method === 'programRoute'
    ? findRoute(cluster, params as SocketAddress)
    : lookUp(cluster, params as LookupParams)
}

function addressesOf({ topology, config }: ClusterActors): ProgramAddresses {
  const argsOf = <Name extends keyof ActorArgsByName>(name: Name) =>
    topology.machines.flatMap(({ children }) =>
      children.filter(({ actor }) => actor === name).map(({ args }) => args as ActorArgsByName[Name])
    )
  const isIpv4 = (range: string): boolean => range.includes('.') && !range.includes(':')
  const services = argsOf('apiserver')[0]?.ranges?.serviceCidrs ?? []
  // Nodes that are added later use the same /16.
  const prefixes = argsOf('kubelet').flatMap(({ podPrefix, twinPrefix = '' }) => [podPrefix, twinPrefix])
  const pods = prefixes.filter(isIpv4).map(prefix => `${prefix.split('.', 2).join('.')}.0.0/16`)
  const ranges = [...new Set([...services.filter(isIpv4), ...pods])]
  const primary = parseIpRange(services[0] ?? '')
  const apiService = primary === undefined ? '' : formatIp(ipAt(primary, 1))
  const servedRanges = config.runtime === 'simulated' ? [apiService].filter(isIpv4) : ranges
  return { ranges, servedRanges, apiService, ...(config.runtime === 'runc' && { networkPid: process.pid }) }
}

async function list<T>(cluster: ClusterActors, path: string): Promise<readonly T[]> {
  return requireSuccess(await callApi<{ items: readonly T[] }>(cluster, 'GET', path), `cannot read ${path}`).items ?? []
}

async function lookUp(cluster: ClusterActors, { question, namespace }: LookupParams): Promise<ProgramLookup> {
  const [services, slices] = await Promise.all([
    list<Service>(cluster, '/api/v1/services'),
    list<EndpointSlice>(cluster, `${discovery}/endpointslices`)
  ])
  const service = (key: string) => services.find(({ metadata }) => `${metadata.namespace}/${metadata.name}` === key)
  const response = resolveClusterName(question, {
    service,
    slices: key => slices.filter(slice => serviceOf(slice).includes(key)),
    services: () => services
  })
  // Resolvers ask for AAAA together with A, and reverse lookups often fail in real clusters too.
  if (question.type === 'AAAA' || question.type === 'PTR' || !shouldForward(question, response)) return { response }
  const alias = response.records.at(-1)
  if (alias?.type === 'CNAME') return { response, blockedName: alias.target }
  // After the search path, a resolver tries the short name of a missing Service or pod unchanged, such as `web.shop` or
  // `web-0.web`.
  const name = question.name.toLowerCase()
  const last = name.slice(name.lastIndexOf('.') + 1)
  const isShortName =
    [name, 'svc', 'pod'].includes(last) ||
    service(`${namespace}/${last}`) !== undefined ||
    (await callApi(cluster, 'GET', `/api/v1/namespaces/${encodeURIComponent(last)}`)).status === 200
  return isShortName ? { response } : { response, blockedName: name }
}

async function findRoute(cluster: ClusterActors, destination: SocketAddress): Promise<ProgramRoute> {
  const { address, port } = destination
  const unnamed = `${address}:${port}`
  if (!addressesOf(cluster).ranges.some(range => cidrContains(range, address)))
    return { target: unnamed, reason: 'isolated' }
  // If the API is down, the destination has no name and is not reached.
  const found = await findDestination(cluster, destination).catch(() => undefined)
  const target = found?.target ?? unnamed
  if (cluster.config.runtime === 'simulated') return { target, reason: 'simulated' }
  if (found === undefined || found.reason !== undefined) return found ?? { target }
  const { addresses } = cluster.runtime
  // Only the kernel knows where real pods listen. In the host's network, an unrecorded port may belong to any program.
  return { target, listener: addresses.wayTo('TCP', address, port) ?? (addresses.isRouted ? destination : undefined) }
}

async function findDestination(
  cluster: ClusterActors,
  { address, port }: SocketAddress
): Promise<ProgramRoute | undefined> {
  const targetOf = ({ metadata }: Pod | Service): string => `${metadata.name}.${metadata.namespace}:${port}`
  const service = (await list<Service>(cluster, '/api/v1/services')).find(({ spec }) =>
    spec.clusterIPs?.includes(address)
  )
  if (service !== undefined) return { target: targetOf(service), reason: await whyUnreachable(cluster, service, port) }
  const pod = await findPod(cluster, address)
  return (
    pod && { target: `pod ${targetOf(pod)}`, reason: (await isSimulated(cluster, pod, port)) ? 'simulated' : undefined }
  )
}

async function whyUnreachable(
  cluster: ClusterActors,
  { metadata, spec }: Service,
  servicePort: number
): Promise<ProgramRoute['reason']> {
  const served = spec.ports?.find(({ port, protocol }) => port === servicePort && protocol === 'TCP')
  if (served === undefined) return undefined
  const path = `${discovery}/namespaces/${metadata.namespace}/endpointslices?labelSelector=${serviceNameLabel}=${metadata.name}`
  const backends = (await list<EndpointSlice>(cluster, path)).flatMap(({ addressType, endpoints, ports }) => {
    const port = ports?.find(({ name = '' }) => name === (served.name ?? ''))?.port
    return addressType !== 'IPv4' || port === undefined
      ? []
      : (endpoints ?? []).map(({ addresses: [address = ''] }) => ({ address, port }))
  })
  // A Service must not become a way out of the cluster.
  if (backends.some(({ address }) => cluster.runtime.addresses.machineOf(address) === undefined)) return 'isolated'
  for (const { address, port } of backends) {
    const pod = await findPod(cluster, address)
    if (pod === undefined || !(await isSimulated(cluster, pod, port))) return undefined
  }
  return backends.length > 0 ? 'simulated' : undefined
}

/** A finished pod keeps its address in its status, although another pod may have it by now. */
async function findPod(cluster: ClusterActors, address: string): Promise<Pod | undefined> {
  return (
    await list<Pod>(
      cluster,
      `/api/v1/pods?fieldSelector=status.podIP=${address},status.phase!=Succeeded,status.phase!=Failed`
    )
  )[0]
}

/** Whether the container that declares the port is simulated. If none declares it, all must be. */
async function isSimulated({ runtime }: ClusterActors, { metadata, spec }: Pod, port: number): Promise<boolean> {
  const owner = [...spec.containers, ...(spec.initContainers ?? [])].find(({ ports }) =>
    ports?.some(one => one.containerPort === port)
  )
  const images = (owner === undefined ? spec.containers : [owner]).map(({ image = '' }) => image)
  const query = { namespace: metadata.namespace ?? '', name: metadata.name ?? '', images }
  const reply = await runtime.call(
    `${spec.nodeName}/kubelet` as Ref<KubeletProtocol>,
    callTimeoutMs,
    'areImagesSimulated',
    query
  )
  return reply.ok && reply.value
}
