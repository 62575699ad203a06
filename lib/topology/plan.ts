// Turns a cluster's configuration into a topology: which actor runs in which thread on which machine, with which
// arguments and in which order.
// This file refers to actors by name and imports none. The actor catalog checks at compile time that each actor accepts
// the arguments built here.

import type { RangePlace } from '../io/sockets/index.js'
import type { ControllerOptions } from '../kubernetes/controllers/index.js'
import { choiceOf } from '../kubernetes/gates/index.js'
import { clusterDnsIndex, dnsActor, standInLabel } from '../kubernetes/names/index.js'
import {
  apiserverAddress,
  apiserverName,
  balancerPrefixes,
  dnsAddress,
  nodeAddressIn,
  nodePrefix,
  nodePrefixes,
  rangePlaces,
  realNodesMax,
  serviceAddress,
  serviceRanges,
  simulatedPrefix,
  standInRange
} from '../kubernetes/network/index.js'
import type { Ref } from '../runtime/actor/index.js'
import { familyOf } from '../runtime/std/index.js'
import type { ChildSpec } from '../runtime/supervisor/index.js'
import { type AddedController, controllerMachine } from './controllers.js'
import { dnsArgs, dnsDemand, hasDns, nameServerOf } from './dns.js'
import type { ClusterGround } from './ground.js'
import { addedNode, control, hasNodes, nodeIndexes, nodesMax, wiredNodes, worker, zoneLabel } from './nodes.js'
import type { ClusterShape } from './shape.js'
import { matesOf, shared } from './shared-threads.js'

export type { ChildSpec }

export interface MachinePlan {
  readonly name: string
  /** The machine's zone, if it runs in a simulated cloud. */
  readonly zone?: string
  readonly children: readonly ChildSpec[]
}

export interface ClusterPlan {
  readonly machines: readonly MachinePlan[] // The machines are listed in the order in which they start.
  /** The cluster's address ranges, which must be known before anything listens or dials. */
  readonly places: readonly RangePlace[]
}

/** The type of each actor's start arguments, by its name in the actor catalog. */
export interface PlannedArgs {
  apiserver: ReturnType<typeof apiserverArgs>
  containers: ReturnType<typeof containersArgs>
  'controller-manager': ReturnType<typeof controllerManagerArgs>
  dashboard: ReturnType<typeof dashboardArgs>
  dns: ReturnType<typeof dnsArgs>
  etcd: ReturnType<typeof etcdArgs>
  fabric: ReturnType<typeof fabricArgs>
  'kube-proxy': ReturnType<typeof kubeProxyArgs>
  kubelet: ReturnType<typeof kubeletArgs>
  scheduler: ReturnType<typeof schedulerArgs>
  store: ReturnType<typeof storeArgs>
}

const leaseRenewMsMax = 10_000
/**
 * Limits how many nodes renew their leases at once. With a thousand, many temporary objects would survive the garbage
 * collector's young generation.
 */
const leasesTogetherMax = 100
const monitorPeriodMsMax = 5_000
const upTo = (count: number): number[] => Array.from({ length: count }, (_, index) => index)
const etcdStorage = (index: number, { member }: ClusterGround): string => `${control(index, member)}/etcd-storage`
/** The topology knows an actor's address but not its protocol, so this reference fits any protocol. */
const refTo = (address: string) => address as Ref<never>
const own = (address: string, actor: string, args: unknown): ChildSpec => ({ address, actor, args, thread: address })

export function plan(shape: ClusterShape, ground: ClusterGround): ClusterPlan {
  const controls = Math.max(storesOf(shape).length, shape.apiservers, shape.controllerManagers, shape.schedulers)
  const machines: MachinePlan[] = [
    ...upTo(controls).map(index => ({ name: control(index, ground.member), children: controlPlane(shape, ground, index) })),
    ...nodeIndexes(shape, ground.nodeChanges).map(index => ({
      name: worker(index, ground.member),
      ...(shape.zones.length > 0 && {
        zone: addedNode(ground, index)?.labels[zoneLabel] ?? (shape.zones[index % shape.zones.length] as string)
      }),
      children: workerMachine(shape, ground, index)
    })),
    ...(ground.controllers ?? []).map(controller => controllerPlan(controller, apiserversOf(shape, ground)))
  ]
  return { machines: [...machines, { name: 'root', children: root(shape, ground) }], places: placesOf(shape, ground) }
}

const placesOf = (shape: ClusterShape, ground: ClusterGround): readonly RangePlace[] =>
  rangePlaces(
    ground,
    shape.serviceCidr,
    upTo((wiredNodes(shape, ground).at(-1) ?? -1) + 1).map(index => worker(index, ground.member)),
    shape.apiservers === 1 ? apiHost(ground) : undefined
  )

/** A shorter grace period needs proportionally more frequent checks. */
const nodeTiming = ({ nodeGraceMs }: ClusterShape): Partial<ControllerOptions> => ({
  nodeMonitorGracePeriodMs: nodeGraceMs,
  nodeMonitorPeriodMs: Math.min(monitorPeriodMsMax, nodeGraceMs / 8)
})

const zonesOf = ({ nodes, zones }: ClusterShape): Record<string, string> =>
  Object.fromEntries(upTo(nodes).map(index => [worker(index), zones[index % zones.length] ?? '']))

/** The supervisor of all machines' supervisors. */
export const clusterSupervisor = refTo('root/cluster')
export const supervisorSpec = ({ name, children }: MachinePlan): ChildSpec => ({
  address: `root/${name}`,
  actor: 'supervisor',
  args: { children },
  thread: 'root/main'
})

const storesOf = (shape: ClusterShape): string[] =>
  upTo(shape.etcd === undefined ? shape.stores : 0).map(index => `${control(index, 0)}/store`)
const apiserversOf = (shape: ClusterShape, ground: ClusterGround): Ref<never>[] =>
  upTo(shape.apiservers).map(index => refTo(`${control(index, ground.member)}/apiserver`))

function controlPlane(shape: ClusterShape, ground: ClusterGround, index: number): ChildSpec[] {
  const machine = control(index, ground.member)
  const children: ChildSpec[] = []
  if (index < storesOf(shape).length) {
    const args = storeArgs(shape, ground)
    children.push(own(`${machine}/store`, 'store', args))
    for (const { actor, args: its } of args.beside)
      children.push({ address: `${machine}/${actor}`, actor, args: its, thread: `${machine}/store` })
  }
  // Each API server has its own connection to a real etcd, so a fault in one does not affect the others.
  if (shape.etcd !== undefined && index < shape.apiservers) children.push(own(etcdStorage(index, ground), 'etcd-storage', shape.etcd))
  if (index < shape.apiservers) children.push(own(`${machine}/apiserver`, 'apiserver', apiserverArgs(shape, ground, index)))
  if (index < shape.controllerManagers)
    children.push(own(`${machine}/controller-manager`, 'controller-manager', controllerManagerArgs(shape, ground)))
  if (index < shape.schedulers) children.push(own(`${machine}/scheduler`, 'scheduler', schedulerArgs(shape, ground)))
  const placed = shape.threads === 'one' ? children.map(child => ({ ...child, thread: `${machine}/main` })) : children
  const plugins = index < shape.schedulers ? shape.schedulerPlugins : []
  const apiservers = apiserversOf(shape, ground)
  // A scheduler plugin is user code that may hang, so it always gets its own thread.
  return [...placed, ...plugins.map(({ url }, at) => own(`${machine}/scheduler-plugin-${at}`, `judge:${url}`, { apiservers }))]
}

const storeArgs = (shape: ClusterShape, ground: ClusterGround) => ({
  clusterId: ground.clusterId,
  members: storesOf(shape),
  knownMembers: ground.knownMembers ?? [],
  supervisor: clusterSupervisor,
  beside: shape.etcdPort > 0 ? [{ actor: 'etcd', args: etcdArgs(shape, ground) }] : [],
  leaseReads: ground.hasOneClock === true,
  ...(shape.storeQuotaBytes > 0 && { quotaBytes: shape.storeQuotaBytes }),
  ...(shape.historyMs > 0 && { compactEveryMs: shape.historyMs })
})

/** All etcd API actors get the same arguments. Each derives its store member and port from its machine's name. */
const etcdArgs = ({ etcdPort, etcdInsecure }: ClusterShape, { clusterId, tls }: ClusterGround) => ({
  cluster: clusterId,
  listen: { address: '127.0.0.1', firstPort: etcdPort, ...(etcdInsecure ? {} : { tls }) }
})

/** Whether other kabuki processes may join this cluster. They cannot share Services on this process's loopback addresses. */
export const isShared = ({ etcd, advertiseAddress, serviceCidr }: ClusterShape): boolean =>
  etcd !== undefined && (advertiseAddress !== undefined || serviceCidr !== '')
/** Adds this process's unique start ID if a process on another machine could be using the same member names. */
const startIdOf = ({ etcd }: ClusterShape, { isAdvertised, startId }: ClusterGround) =>
  etcd !== undefined && isAdvertised === true && startId !== undefined ? { startId } : {}

function controllerManagerArgs(shape: ClusterShape, ground: ClusterGround) {
  const hasFabric = shape.runtime !== 'simulated' && hasNodes(shape, ground)
  // The cluster can have pods without local nodes, because the leading controller manager also manages the nodes on other machines.
  const hasPods = hasNodes(shape, ground) || ground.isAdvertised === true || isShared(shape)
  const options: Partial<ControllerOptions> = {
    ...nodeTiming(shape),
    gates: choiceOf(shape),
    nodeRangeFamilies: hasPods ? shape.serviceCidr.split(',').map(familyOf) : [], // A cluster without nodes has no pod network.
    ...(hasFabric && { fabric: refTo('root/fabric') }),
    ...((hasFabric || isShared(shape)) && { balancerPrefixes: balancerPrefixes(ground, shape.serviceCidr) }),
    ...(isShared(shape) && { isShared: true }),
    ...(ground.isAdvertised === true && { nodeRangesMax: realNodesMax }),
    rootCaPem: ground.rootCaPem ?? ground.tls.clientCaPem,
    ...(shape.zones.length > 0 && { cloud: { zones: zonesOf(shape) } }),
    ...(ground.isAdvertised && { isAdvertised: true }),
    ...(ground.authority && { authority: ground.authority })
  }
  const threads = ground.hasThreads === true && shape.controllerThreads === 'each' && { controllerThreads: shape.controllerThreads }
  return { apiservers: apiserversOf(shape, ground), controllers: shape.controllers, options, ...threads, ...startIdOf(shape, ground) }
}

const schedulerArgs = (shape: ClusterShape, ground: ClusterGround) => ({
  apiservers: apiserversOf(shape, ground),
  gates: choiceOf(shape),
  ...startIdOf(shape, ground),
  ...(shape.schedulerConfiguration !== undefined && { configuration: shape.schedulerConfiguration }),
  ...(shape.schedulerPlugins.length > 0 && { plugins: shape.schedulerPlugins })
})

const apiHost = ({ apiHost = '127.0.0.1' }: ClusterGround): string => apiHost

/**
 * A single apiserver listens directly on the address that clients use. If there are several, each has its own address
 * and the fabric forwards connections to them.
 */
function apiserverArgs(shape: ClusterShape, ground: ClusterGround, index: number) {
  const address = shape.apiservers === 1 ? apiHost(ground) : apiserverAddress(ground, index)
  const isRouted = ground.routed?.pods !== undefined
  return {
    stores: (shape.etcd === undefined ? storesOf(shape) : [etcdStorage(index, ground)]).map(refTo),
    ...(shape.etcd === undefined ? { supervisor: clusterSupervisor } : {}),
    listen: { address, port: ground.apiPort, tls: ground.tls },
    advertised: shape.advertiseAddress ?? (isRouted ? apiserverAddress(ground, index) : apiserverName(shape.serviceCidr, address, index)),
    isRouted,
    ...(isShared(shape) && { isShared: true }),
    ...(shape.advertiseAddress !== undefined && { network: { isListening: shape.apiservers === 1, member: ground.member ?? 0 } }),
    ranges: { serviceCidrs: serviceRanges(ground, shape.serviceCidr), nodePortFirst: 30000, nodePortLast: 32767 },
    hasNodes: hasNodes(shape, ground),
    ...(shape.runtime === 'runc' && { runtimeClasses: ['runc', 'stand-in'] }),
    ...(ground.rootCaPem !== undefined && { rootCaPem: ground.rootCaPem }),
    ...(ground.kubelets && {
      kubeletClient: { ...ground.kubelets.client, caPem: ground.tls.clientCaPem, isAdvertised: shape.advertiseAddress !== undefined }
    }),
    ...(ground.frontProxy && { frontProxy: ground.frontProxy }),
    ...(ground.controlSocket !== undefined && { controlSocket: ground.controlSocket }),
    ...(ground.history !== undefined && { history: refTo(ground.history) }),
    ...(hasDns(shape, ground) && { nameServer: nameServerOf(shape, ground) }),
    listedTokens: shape.listedTokens,
    admissionPlugins: ground.isAdvertised ? [...shape.admissionPlugins, 'StandIns'] : shape.admissionPlugins,
    disabledAdmissionPlugins: shape.disabledAdmissionPlugins,
    settings: { ...settingsOf(shape), ...(ground.isAdvertised && { bootstrapTokens: true }) },
    gates: choiceOf(shape),
    allowsAll: shape.allowsAll,
    signingKeyPem: ground.signingKeyPem,
    issuers: ground.issuers
  }
}

function settingsOf({ settings, schedulerConfiguration }: ClusterShape): ClusterShape['settings'] {
  const { leaderElection } = (schedulerConfiguration ?? {}) as { readonly leaderElection?: { readonly resourceName?: string } | null }
  return leaderElection?.resourceName ? { ...settings, schedulerLease: leaderElection.resourceName } : settings
}

/** The address prefixes of a node and its pods, one for each IP family. */
function prefixesOf({ runtime, loopbackPods, serviceCidr }: ClusterShape, ground: ClusterGround, index: number): readonly string[] {
  const isLoopback = runtime !== 'simulated' || (loopbackPods && ground.isAdvertised !== true && index < nodesMax['stand-in'])
  const four = isLoopback ? nodePrefix(ground, index) : simulatedPrefix(ground.member ?? 0, index)
  return nodePrefixes(serviceCidr, four, index)
}

const nodeIp = (shape: ClusterShape, ground: ClusterGround, index: number): string =>
  nodeAddressIn(prefixesOf(shape, ground, index)[0] as string)

function workerMachine(shape: ClusterShape, ground: ClusterGround, index: number): ChildSpec[] {
  const machine = worker(index, ground.member)
  const mates = matesOf(shape, ground, index)
  const kubelet = shared(own(`${machine}/kubelet`, 'kubelet', kubeletArgs(shape, ground, index)), mates)
  if (shape.runtime === 'simulated') return [kubelet]
  return [
    kubelet,
    { ...own(`${machine}/containers`, 'containers', containersArgs(shape)), onDemand: true },
    ...(shape.runtime === 'runc' ? [{ ...own(`${machine}/runc`, 'runc', {}), onDemand: true as const }] : []),
    shared(own(`${machine}/kube-proxy`, 'kube-proxy', kubeProxyArgs(shape, ground, index)), mates)
  ]
}

const containersArgs = ({ images }: ClusterShape) => ({ modules: images, dns: dnsStart })

function kubeletArgs(shape: ClusterShape, ground: ClusterGround, index: number) {
  const machine = worker(index, ground.member)
  const [podPrefix = '', twinPrefix] = prefixesOf(shape, ground, index)
  const mates = matesOf(shape, ground, index)
  // A kubelet renews its lease several times per grace period, as it does upstream.
  const leaseRenewMs = Math.min(leaseRenewMsMax, shape.nodeGraceMs / 4)
  const added = addedNode(ground, index)
  return {
    node: machine,
    ...(added && { labels: added.labels, taints: added.taints, capacity: added.capacity }),
    ...(ground.isAdvertised && { labels: { ...added?.labels, [standInLabel]: 'true' } }),
    podPrefix,
    twinPrefix,
    ...(shape.allowHostPorts.length > 0 && { hasHostAlias: true }),
    clusterDns: serviceAddress(ground, shape.serviceCidr, clusterDnsIndex),
    ...(shape.runtime === 'runc' && { nodeDns: dnsAddress(ground, shape.serviceCidr) }),
    apiservers: apiserversOf(shape, ground),
    runtime: shape.runtime,
    ...(ground.runc !== undefined && { runc: ground.runc }),
    ...(ground.mounts !== undefined && { mounts: ground.mounts }),
    ...(shape.podDelayMs > 0 && { podDelayMs: shape.podDelayMs }),
    images: shape.images,
    unknownImages: shape.unknownImages === 'fail' ? ('refuse' as const) : ('simulate' as const),
    supervisor: `root/${machine}`,
    ...(shape.zones.length > 0 && { isOfCloud: true }),
    gates: choiceOf(shape),
    ...(shape.podManifests !== undefined && { manifests: shape.podManifests }),
    ...(shape.manifestUrl !== undefined && { manifestUrl: { url: shape.manifestUrl, headers: shape.manifestUrlHeaders } }),
    ...(shape.kubeletRoot !== undefined && { root: `${shape.kubeletRoot}/${machine}` }),
    ...(ground.kubelets !== undefined &&
      shape.runtime !== 'simulated' && { tls: { ...ground.kubelets.server, clientCaPem: ground.tls.clientCaPem } }),
    leaseRenewMs,
    // Groups of nodes renew their leases in turn.
    ...(mates !== undefined && {
      togetherAtMs: Math.round((leaseRenewMs * (index - ((index - mates.first) % leasesTogetherMax))) / shape.nodes)
    })
  }
}

function kubeProxyArgs(shape: ClusterShape, ground: ClusterGround, index: number) {
  const own = nodeIp(shape, ground, index)
  return {
    node: worker(index, ground.member),
    nodeAddresses: ground.manyLoopbacks ? ['127.0.0.1', own] : ['127.0.0.1'],
    apiservers: apiserversOf(shape, ground),
    fabric: refTo('root/fabric'),
    address: own,
    mode: shape.proxyMode,
    ...(ground.routed?.pods !== undefined && { podRange: ground.routed.pods })
  }
}

/** A controller gets its own machine, so that it can be cut off alone. */
function controllerPlan({ name, url, watched }: AddedController, apiservers: readonly Ref<never>[]): MachinePlan {
  const machine = controllerMachine(name)
  return { name: machine, children: [own(`${machine}/reconciler`, `reconciler:${url}`, { apiservers, watched })] }
}

/** Returns the actors of the root machine, which cannot fail: the network fabric, the DNS server and the dashboard. */
function root(shape: ClusterShape, ground: ClusterGround): ChildSpec[] {
  const { page } = ground
  const hasWire = hasDns(shape, ground) || (shape.runtime !== 'simulated' && shape.apiservers > 1)
  const dns = { ...own(dnsActor, 'dns', dnsArgs(shape, ground, apiserversOf(shape, ground))), ...dnsDemand(shape, ground) }
  return [
    ...(hasWire || page !== undefined ? [own('root/fabric', 'fabric', fabricArgs(shape, ground))] : []),
    ...(hasDns(shape, ground) ? [dns] : []),
    ...(page === undefined ? [] : [{ ...own(dashboard, 'dashboard', dashboardArgs(shape, ground, page)), onDemand: true as const }])
  ]
}

export const dashboard = refTo('root/dashboard')
export const rootSupervisor = refTo('root/root')
const dnsStart = { actor: refTo(dnsActor), supervisor: rootSupervisor }

function dashboardArgs(shape: ClusterShape, ground: ClusterGround, { token, controlSocket, client }: NonNullable<ClusterGround['page']>) {
  const count = (number: number, noun: string): string => `${number} ${noun}${number === 1 ? '' : 's'}`
  const stores = storesOf(shape)
  return {
    token,
    title: `kabuki up: ${count(shape.nodes, 'node')}, ${shape.etcd === undefined ? count(stores.length, 'store') : 'stored in etcd'}`,
    controlSocket,
    stores: (shape.etcd === undefined ? stores : upTo(shape.apiservers).map(index => etcdStorage(index, ground))).map(refTo),
    ...(shape.etcd === undefined ? { supervisor: clusterSupervisor } : {}),
    apiservers: apiserversOf(shape, ground),
    ...(client && {
      api: {
        address: apiHost(ground),
        port: ground.apiPort,
        trust: { serverName: 'kubernetes.default', caPem: ground.rootCaPem ?? ground.tls.clientCaPem, client }
      }
    })
  }
}

function fabricArgs(shape: ClusterShape, ground: ClusterGround) {
  return {
    proxyMode: shape.proxyMode,
    nodes: wiredNodes(shape, ground).map(index => ({
      proxy: refTo(`${worker(index, ground.member)}/kube-proxy`),
      prefix: prefixesOf(shape, ground, index)[0] as string
    })),
    ...(shape.apiservers === 1 ? {} : { api: apiListeners(shape, ground) }),
    ...(ground.isAdvertised === true && shape.runtime !== 'runc' && { exposed: standInRange(ground.member ?? 0) }),
    ...(hasDns(shape, ground) && { dns: { ...dnsStart, address: dnsAddress(ground, shape.serviceCidr) } }),
    ...(ground.page && { page: { listen: { address: '127.0.0.1', port: ground.page.port }, dashboard, supervisor: rootSupervisor } })
  }
}

function apiListeners(shape: ClusterShape, ground: ClusterGround) {
  const port = ground.apiPort
  return {
    listen: { address: '127.0.0.1', port },
    ...(shape.advertiseAddress !== undefined && { advertised: { address: shape.advertiseAddress, port } }),
    apiservers: upTo(shape.apiservers).map(index => ({
      actor: refTo(`${control(index, ground.member)}/apiserver`),
      at: { address: apiserverAddress(ground, index), port }
    }))
  }
}
