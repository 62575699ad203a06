// Turns a cluster's configuration into a topology: which actor runs in which thread on which machine, with which
// arguments and in which order.
// This file refers to actors by name and imports none. The actor catalog checks at compile time that each actor accepts
// the arguments built here.

import type { AddressRangeSpec } from '../../io/sockets/index.js'
import type { Ref } from '../../runtime/actor/index.js'
import { familyOf } from '../../runtime/std/index.js'
import type { ChildSpec } from '../../runtime/supervisor/index.js'
import type { ControllerOptions } from '../controllers/index.js'
import { versionedResourceName, withGateDefaults } from '../feature-gates/index.js'
import { managerFlags, pickManagerFlags } from '../manager-flags/index.js'
import { clusterDnsIndex, dnsActor, standInLabel } from '../names/index.js'
import {
  apiserverAddress,
  apiserverClusterAddress,
  balancerPrefixes,
  clusterRanges,
  dnsAddress,
  nodeAddressIn,
  nodePrefix,
  nodePrefixes,
  realNodesMax,
  serviceAddress,
  serviceRanges,
  simulatedPrefix,
  standInRange
} from '../network/index.js'
import type { ClusterConfig } from './cluster-config.js'
import { withCpus } from './cpus.js'
import { dnsArgs, dnsStartMode, hasDns, nameServerOf } from './dns.js'
import { leaderElectionTimingOf } from './leader-election.js'
import { withMetrics } from './metrics-ports.js'
import {
  addedNode,
  controlMachineName,
  hasNodes,
  hasPodNetwork,
  networkedNodeIndexes,
  nodeIndexes,
  nodesMax,
  workerMachineName,
  zoneLabel
} from './nodes.js'
import { restartTimesOf, restartTimingOf } from './restart-timing.js'
import type { ClusterEnvironment } from './settings-provided-by-host.js'
import { inMainThread, mainThread, simulatedShimThread, threadGroupOf, withSharedThread } from './shared-threads.js'
import { storeTimingOf } from './store-timing.js'
import { timingOf } from './timing.js'
import { type AddedController, controllerMachine } from './user-controllers.js'

export type { ChildSpec }

export interface MachineSpec {
  readonly name: string
  /** The machine's zone, if it runs in a simulated cloud. */
  readonly zone?: string
  readonly children: readonly ChildSpec[]
}

export interface ClusterTopology {
  readonly machines: readonly MachineSpec[] // The machines are listed in the order in which they start.
  /** The cluster's address ranges, which must be known before anything listens or dials. */
  readonly addressRanges: readonly AddressRangeSpec[]
}

/** The type of each actor's start arguments, by its name in the actor catalog. */
export interface ActorArgsByName {
  apiserver: ReturnType<typeof apiserverArgs>
  'controller-manager': ReturnType<typeof controllerManagerArgs>
  dashboard: ReturnType<typeof dashboardArgs>
  dns: ReturnType<typeof dnsArgs>
  etcd: ReturnType<typeof etcdArgs>
  fabric: ReturnType<typeof fabricArgs>
  'kube-proxy': ReturnType<typeof kubeProxyArgs>
  kubelet: ReturnType<typeof kubeletArgs>
  scheduler: ReturnType<typeof schedulerArgs>
  shim: ReturnType<typeof shimArgs>
  store: ReturnType<typeof storeArgs>
}

const leaseRenewMsMax = 10_000
/**
 * Limits how many nodes renew their leases at once. With a thousand, many temporary objects would survive the garbage
 * collector's young generation.
 */
const leaseRenewalGroupMax = 100
const eagerRuntimesMax = 32
const monitorPeriodMsMax = 5_000
const upTo = (count: number): number[] => Array.from({ length: count }, (_, index) => index)
const etcdStorage = (index: number, { member }: ClusterEnvironment): string =>
  `${controlMachineName(index, member)}/etcd-storage`
/** The topology knows an actor's address but not its protocol, so this reference fits any protocol. */
const refTo = (address: string) => address as Ref<never>
const inOwnThread = (address: string, actor: string, args: unknown): ChildSpec => ({
  address,
  actor,
  args,
  thread: address
})
/**
 * A candidate in an election needs a new identity at each restart, an API server warms up, and a kubelet
 * looks for its containers.
 */
const countingRestarts = (address: string, actor: string, args: unknown): ChildSpec => ({
  ...inOwnThread(address, actor, args),
  countsRestarts: true
})

export function buildTopology(config: ClusterConfig, environment: ClusterEnvironment): ClusterTopology {
  const controlMachineCount = Math.max(
    storesOf(config).length,
    config.apiservers,
    config.controllerManagers,
    config.schedulers
  )
  const machines: MachineSpec[] = [
    ...upTo(controlMachineCount).map(index => ({
      name: controlMachineName(index, environment.member),
      children: withCpus(config, environment, controlPlaneActors(config, environment, index)).map(child =>
        withMetrics(config, environment, child)
      )
    })),
    ...nodeIndexes(config, environment.nodeChanges).map(index => ({
      name: workerMachineName(index, environment.member),
      ...(config.zones.length > 0 && {
        zone: addedNode(environment, index)?.labels[zoneLabel] ?? (config.zones[index % config.zones.length] as string)
      }),
      children: workerActors(config, environment, index)
    })),
    ...(environment.controllers ?? []).map(controller => controllerMachineSpec(config, environment, controller))
  ]
  const place = (child: ChildSpec): ChildSpec => ({
    ...(environment.usesMainThread ? inMainThread(child) : child),
    restartTiming: restartTimingOf(config, child.actor)
  })
  const placed = machines.map(each => ({ ...each, children: each.children.map(place) }))
  return {
    machines: [...placed, { name: 'root', children: rootActors(config, environment) }],
    addressRanges: addressRangesOf(config, environment)
  }
}

const addressRangesOf = (config: ClusterConfig, environment: ClusterEnvironment): readonly AddressRangeSpec[] =>
  clusterRanges(
    environment,
    config.serviceCidr,
    upTo((networkedNodeIndexes(config, environment).at(-1) ?? -1) + 1).map(index =>
      workerMachineName(index, environment.member)
    ),
    config.apiservers === 1 ? apiHost(environment) : undefined
  )

/** A shorter grace period needs proportionally more frequent checks. */
const nodeTiming = ({ nodeGraceMs }: ClusterConfig): Partial<ControllerOptions> => ({
  nodeMonitorGracePeriodMs: nodeGraceMs,
  nodeMonitorPeriodMs: Math.min(monitorPeriodMsMax, nodeGraceMs / 8)
})

const zonesOf = ({ nodes, zones }: ClusterConfig): Record<string, string> =>
  Object.fromEntries(upTo(nodes).map(index => [workerMachineName(index), zones[index % zones.length] ?? '']))

/** The supervisor of all machines' supervisors. */
export const clusterSupervisor = refTo('root/cluster')
export const supervisorSpec = ({ name, children }: MachineSpec): ChildSpec => ({
  address: `root/${name}`,
  actor: 'supervisor',
  args: { children },
  thread: mainThread
})

const storesOf = (config: ClusterConfig): string[] =>
  upTo(config.etcd === undefined ? config.stores : 0).map(index => `${controlMachineName(index, 0)}/store`)
const apiserversOf = (config: ClusterConfig, environment: ClusterEnvironment): Ref<never>[] =>
  upTo(config.apiservers).map(index => refTo(`${controlMachineName(index, environment.member)}/apiserver`))

/** As in a kubeadm cluster, a component on a control machine prefers the API server of that machine. */
function localApiserverFirst(config: ClusterConfig, environment: ClusterEnvironment, index: number): Ref<never>[] {
  const all = apiserversOf(config, environment)
  const first = index % all.length
  return [...all.slice(first), ...all.slice(0, first)]
}

function controlPlaneActors(config: ClusterConfig, environment: ClusterEnvironment, index: number): ChildSpec[] {
  const machine = controlMachineName(index, environment.member)
  const children: ChildSpec[] = []
  if (index < storesOf(config).length) {
    const args = storeArgs(config, environment)
    children.push(inOwnThread(`${machine}/store`, 'store', args))
    for (const { actor, args: actorArgs } of args.beside)
      children.push({ address: `${machine}/${actor}`, actor, args: actorArgs, thread: `${machine}/store` })
  }
  // Each API server has its own connection to a real etcd, so a fault in one does not affect the others.
  if (config.etcd !== undefined && index < config.apiservers)
    children.push(inOwnThread(etcdStorage(index, environment), 'etcd-storage', config.etcd))
  if (index < config.apiservers)
    children.push(countingRestarts(`${machine}/apiserver`, 'apiserver', apiserverArgs(config, environment, index)))
  if (index < config.controllerManagers)
    children.push(
      countingRestarts(
        `${machine}/controller-manager`,
        'controller-manager',
        controllerManagerArgs(config, environment, index)
      )
    )
  if (index < config.schedulers)
    children.push(countingRestarts(`${machine}/scheduler`, 'scheduler', schedulerArgs(config, environment, index)))
  const placed = config.threads === 'one' ? children.map(child => ({ ...child, thread: `${machine}/main` })) : children
  const plugins = index < config.schedulers ? config.schedulerPlugins : []
  const apiservers = apiserversOf(config, environment)
  // A scheduler plugin is user code that may hang, so it always gets its own thread.
  return [
    ...placed,
    ...plugins.map(({ url }, at) =>
      inOwnThread(`${machine}/scheduler-plugin-${at}`, `scheduler-plugin:${url}`, { apiservers })
    )
  ]
}

const storeArgs = (config: ClusterConfig, environment: ClusterEnvironment) => ({
  clusterId: environment.clusterId,
  members: storesOf(config),
  knownMembers: environment.knownMembers ?? [],
  supervisor: clusterSupervisor,
  restartTiming: restartTimingOf(config, 'store'),
  beside: config.etcdPort > 0 ? [{ actor: 'etcd', args: etcdArgs(config, environment) }] : [],
  ...(config.storeQuotaBytes > 0 && { quotaBytes: config.storeQuotaBytes }),
  ...(!config.preVote && { raft: { preVote: false } }),
  ...timingOf(config).store,
  ...storeTimingOf(config),
  ...(config.historyMs > 0 && { compactEveryMs: config.historyMs })
})

/** All etcd API actors get the same arguments. Each derives its store member and port from its machine's name. */
function etcdArgs(config: ClusterConfig, { clusterId, tls }: ClusterEnvironment) {
  return {
    cluster: clusterId,
    electionTimeoutMs: storeTimingOf(config).electionTimeoutMs,
    listen: { address: '127.0.0.1', firstPort: config.etcdPort, ...(config.etcdInsecure ? {} : { tls }) }
  }
}

/**
 * Whether other kabuki processes may join this cluster. That needs an external etcd, and Services that are not on this
 * process's own loopback addresses.
 */
export const isSharedCluster = ({ etcd, advertiseAddress, serviceCidr }: ClusterConfig): boolean =>
  etcd !== undefined && (advertiseAddress !== undefined || serviceCidr !== '')
/** Adds this process's unique start ID if a process on another machine could be using the same member names. */
const startIdOf = ({ etcd }: ClusterConfig, { isAdvertised, startId }: ClusterEnvironment) =>
  etcd !== undefined && isAdvertised === true && startId !== undefined ? { startId } : {}

function electionOf(config: ClusterConfig) {
  const election = leaderElectionTimingOf(config)
  return election !== undefined && { election }
}

function controllerManagerArgs(config: ClusterConfig, environment: ClusterEnvironment, index: number) {
  const hasFabric = hasPodNetwork(config, environment) && hasNodes(config, environment)
  // The cluster can have pods without local nodes, because the leading controller manager also manages the nodes on
  // other machines.
  const hasPods = hasNodes(config, environment) || environment.isAdvertised === true || isSharedCluster(config)
  const options: Partial<ControllerOptions> = {
    ...timingOf(config).controllers,
    ...nodeTiming(config),
    // A burst has no effect without a rate, so it brings back the one that quick timing lifts.
    ...(config.kubeApiBurst !== undefined && { kubeApiQps: managerFlags.kubeApiQps.default }),
    ...pickManagerFlags(config),
    gates: withGateDefaults(config),
    // A cluster without nodes has no pod network.
    nodeRangeFamilies: hasPods ? config.serviceCidr.split(',').map(familyOf) : [],
    ...(hasFabric && { fabric: refTo('root/fabric') }),
    ...((hasFabric || isSharedCluster(config)) && {
      balancerPrefixes: balancerPrefixes(environment, config.serviceCidr)
    }),
    ...(isSharedCluster(config) && { isShared: true }),
    ...(environment.isAdvertised === true && { nodeRangesMax: realNodesMax }),
    rootCaPem: environment.rootCaPem ?? environment.tls.clientCaPem,
    ...(config.zones.length > 0 && { cloud: { zones: zonesOf(config) } }),
    ...(environment.isAdvertised && { isAdvertised: true }),
    ...(environment.authority && { authority: environment.authority })
  }
  const threads = environment.hasThreads === true &&
    config.controllerThreads === 'each' && { controllerThreads: config.controllerThreads }
  return {
    apiservers: localApiserverFirst(config, environment, index),
    controllers: config.controllers,
    options,
    ...threads,
    ...electionOf(config),
    ...startIdOf(config, environment)
  }
}

const schedulerArgs = (config: ClusterConfig, environment: ClusterEnvironment, index: number) => ({
  apiservers: localApiserverFirst(config, environment, index),
  client: timingOf(config).client,
  gates: withGateDefaults(config),
  ...startIdOf(config, environment),
  ...electionOf(config),
  ...(config.schedulerConfiguration !== undefined && { configuration: config.schedulerConfiguration }),
  ...(config.schedulerPlugins.length > 0 && { plugins: config.schedulerPlugins })
})

const apiHost = ({ apiHost = '127.0.0.1' }: ClusterEnvironment): string => apiHost

/**
 * A single apiserver listens directly on the address that clients use. If there are several, each has its own address
 * and the fabric forwards connections to them.
 */
function apiserverArgs(config: ClusterConfig, environment: ClusterEnvironment, index: number) {
  const addressOf = (at: number): string =>
    config.apiservers === 1 ? apiHost(environment) : apiserverAddress(environment, at)
  const isRouted = environment.routed?.pods !== undefined
  const advertisedOf = (at: number): string =>
    config.advertiseAddress ??
    (isRouted ? apiserverAddress(environment, at) : apiserverClusterAddress(config.serviceCidr, addressOf(at), at))
  return {
    stores: (config.etcd === undefined ? storesOf(config) : [etcdStorage(index, environment)]).map(refTo),
    ...(config.etcd === undefined ? { supervisor: clusterSupervisor } : {}),
    storeTiming: { electionTimeoutMs: storeTimingOf(config).electionTimeoutMs, ...timingOf(config).storeClient },
    warmUpMs: restartTimesOf(config).apiserverWarmUpMs,
    listen: { address: addressOf(index), port: environment.apiPort, tls: environment.tls },
    advertised: advertisedOf(index),
    ...(config.apiservers > 1 && { replicas: upTo(config.apiservers).map(advertisedOf) }),
    isRouted,
    ...(isSharedCluster(config) && { isShared: true }),
    ...(config.advertiseAddress !== undefined && {
      network: { isListening: config.apiservers === 1, member: environment.member ?? 0 }
    }),
    ranges: { serviceCidrs: serviceRanges(environment, config.serviceCidr), nodePortFirst: 30000, nodePortLast: 32767 },
    hasNodes: hasNodes(config, environment),
    storageClasses: { hasFaulty: config.runtime === 'runc', defaultName: config.defaultStorageClass },
    ...(config.runtime === 'runc' && { runtimeClasses: ['runc', 'stand-in'] }),
    ...(environment.rootCaPem !== undefined && { rootCaPem: environment.rootCaPem }),
    ...(environment.kubelets && {
      kubeletClient: {
        ...environment.kubelets.client,
        caPem: environment.tls.clientCaPem,
        isAdvertised: config.advertiseAddress !== undefined
      }
    }),
    ...(environment.frontProxy && { frontProxy: environment.frontProxy }),
    ...(environment.controlSocket !== undefined && { controlSocket: environment.controlSocket }),
    ...(environment.history !== undefined && { history: refTo(environment.history) }),
    ...(hasDns(config, environment) && { nameServer: nameServerOf(config, environment) }),
    listedTokens: config.listedTokens,
    admissionPlugins: environment.isAdvertised ? [...config.admissionPlugins, 'StandIns'] : config.admissionPlugins,
    disabledAdmissionPlugins: config.disabledAdmissionPlugins,
    settings: { ...settingsOf(config), ...(environment.isAdvertised && { bootstrapTokens: true }) },
    gates: withGateDefaults(config),
    allowsAll: config.allowsAll,
    signingKeyPem: environment.signingKeyPem,
    issuers: environment.issuers
  }
}

function settingsOf({ settings, schedulerConfiguration }: ClusterConfig): ClusterConfig['settings'] {
  const { leaderElection } = (schedulerConfiguration ?? {}) as {
    readonly leaderElection?: { readonly resourceName?: string } | null
  }
  return leaderElection?.resourceName ? { ...settings, schedulerLease: leaderElection.resourceName } : settings
}

/** The address prefixes of a node and its pods, one for each IP family. */
function prefixesOf(
  { runtime, loopbackPods, serviceCidr }: ClusterConfig,
  environment: ClusterEnvironment,
  index: number
): readonly string[] {
  const isLoopback =
    runtime !== 'simulated' || (loopbackPods && environment.isAdvertised !== true && index < nodesMax['stand-in'])
  const ipv4Prefix = isLoopback ? nodePrefix(environment, index) : simulatedPrefix(environment.member ?? 0, index)
  return nodePrefixes(serviceCidr, ipv4Prefix, index)
}

const nodeIp = (config: ClusterConfig, environment: ClusterEnvironment, index: number): string =>
  nodeAddressIn(prefixesOf(config, environment, index)[0] as string)

function workerActors(config: ClusterConfig, environment: ClusterEnvironment, index: number): ChildSpec[] {
  const machine = workerMachineName(index, environment.member)
  const threadGroup = threadGroupOf(config, environment, index)
  const kubelet = withSharedThread(
    countingRestarts(`${machine}/kubelet`, 'kubelet', kubeletArgs(config, environment, index)),
    threadGroup
  )
  const isOnDemand = hasRuntimeOnDemand(config, environment, index)
  const runtimes = runtimeActors(config, environment, machine).map(child =>
    isOnDemand ? { ...child, onDemand: true as const } : child
  )
  if (!hasPodNetwork(config, environment)) return [kubelet, ...runtimes]
  const kubeProxy = withSharedThread(
    inOwnThread(`${machine}/kube-proxy`, 'kube-proxy', kubeProxyArgs(config, environment, index)),
    threadGroup
  )
  return [kubelet, ...runtimes, kubeProxy]
}

/** A runtime only relays messages, so it shares the thread of its shim. A fault can still hit it alone. */
function runtimeActors(config: ClusterConfig, environment: ClusterEnvironment, machine: string): ChildSpec[] {
  const isSimulated = config.runtime === 'simulated'
  const address = `${machine}/shim`
  const thread = isSimulated ? simulatedShimThread(environment, address) : address
  const runtime = { address: `${machine}/containers`, actor: 'containers', args: {}, thread }
  if (isSimulated) return [{ address, actor: 'simulated-shim', args: {}, thread }, runtime]
  const runc = config.runtime === 'runc' ? [inOwnThread(`${machine}/runc`, 'runc', {})] : []
  return [inOwnThread(address, 'shim', shimArgs(config)), runtime, ...runc]
}

/** Starting the runtimes of a thousand simulated nodes would add a third to the start of their cluster. */
const hasRuntimeOnDemand = (config: ClusterConfig, environment: ClusterEnvironment, index: number): boolean =>
  config.runtime !== 'simulated' ||
  (index >= eagerRuntimesMax && threadGroupOf(config, environment, index) !== undefined)

const shimArgs = ({ images }: ClusterConfig) => ({ modules: images, dns: dnsStart })

function kubeletArgs(config: ClusterConfig, environment: ClusterEnvironment, index: number) {
  const machine = workerMachineName(index, environment.member)
  const [podPrefix = '', twinPrefix] = prefixesOf(config, environment, index)
  const threadGroup = threadGroupOf(config, environment, index)
  // A kubelet renews its lease several times per grace period, as it does upstream.
  const leaseRenewMs = Math.min(leaseRenewMsMax, config.nodeGraceMs / 4)
  const added = addedNode(environment, index)
  return {
    node: machine,
    ...(config.nodeCapacity && { capacity: config.nodeCapacity }),
    ...(environment.listenAfterMs !== undefined && { listenAfterMs: environment.listenAfterMs }),
    ...(added && { labels: added.labels, taints: added.taints, capacity: added.capacity }),
    ...(environment.isAdvertised && { labels: { ...added?.labels, [standInLabel]: 'true' } }),
    podPrefix,
    twinPrefix,
    ...(config.allowHostPorts.length > 0 && { hasHostAlias: true }),
    clusterDns: serviceAddress(environment, config.serviceCidr, clusterDnsIndex),
    ...(config.runtime === 'runc' && { nodeDns: dnsAddress(environment, config.serviceCidr) }),
    apiservers: apiserversOf(config, environment),
    runtime: config.runtime,
    hasRuntimeOnDemand: hasRuntimeOnDemand(config, environment, index),
    ...(environment.runc !== undefined && { runc: environment.runc }),
    ...(environment.mounts !== undefined && { mounts: environment.mounts }),
    ...(config.podDelayMs > 0 && { podDelayMs: config.podDelayMs }),
    images: config.images,
    ...(environment.runsMocks && config.runtime === 'stand-in' && { runsMocks: true }),
    unknownImages: config.unknownImages === 'fail' ? ('refuse' as const) : ('simulate' as const),
    supervisor: `root/${machine}`,
    ...(config.zones.length > 0 && { isOfCloud: true }),
    gates: withGateDefaults(config),
    ...(config.podManifests !== undefined && { manifests: config.podManifests }),
    ...(config.manifestUrl !== undefined && {
      manifestUrl: { url: config.manifestUrl, headers: config.manifestUrlHeaders }
    }),
    ...(config.kubeletRoot !== undefined && { root: `${config.kubeletRoot}/${machine}` }),
    ...(environment.kubelets !== undefined &&
      config.runtime !== 'simulated' && {
        tls: { ...environment.kubelets.server, clientCaPem: environment.tls.clientCaPem }
      }),
    clientTiming: timingOf(config).client,
    timing: timingOf(config).kubelet,
    leaseRenewMs,
    // Groups of nodes renew their leases in turn.
    ...(threadGroup !== undefined && {
      togetherAtMs: Math.round(
        (leaseRenewMs * (index - ((index - threadGroup.first) % leaseRenewalGroupMax))) / config.nodes
      )
    })
  }
}

function kubeProxyArgs(config: ClusterConfig, environment: ClusterEnvironment, index: number) {
  const ownAddress = nodeIp(config, environment, index)
  return {
    node: workerMachineName(index, environment.member),
    nodeAddresses: ['127.0.0.1', ownAddress],
    apiservers: apiserversOf(config, environment),
    fabric: refTo('root/fabric'),
    address: ownAddress,
    mode: config.proxyMode,
    clientTiming: timingOf(config).client,
    timing: timingOf(config).proxy,
    gates: withGateDefaults(config),
    ...(environment.routed?.pods !== undefined && { podRange: environment.routed.pods })
  }
}

/** A controller gets its own machine, so that it can be cut off alone. */
function controllerMachineSpec(
  config: ClusterConfig,
  environment: ClusterEnvironment,
  { name, url, watched }: AddedController
): MachineSpec {
  const args = { apiservers: apiserversOf(config, environment), watched, options: timingOf(config).controllers }
  const machine = controllerMachine(name)
  return {
    name: machine,
    children: [inOwnThread(`${machine}/reconciler`, `reconciler:${url}`, args)]
  }
}

/** Returns the actors of the root machine, which cannot fail: the network fabric, the DNS server and the dashboard. */
function rootActors(config: ClusterConfig, environment: ClusterEnvironment): ChildSpec[] {
  const { page } = environment
  const needsFabric = hasDns(config, environment) || (config.runtime !== 'simulated' && config.apiservers > 1)
  const dns = {
    ...inOwnThread(dnsActor, 'dns', dnsArgs(config, environment, apiserversOf(config, environment))),
    ...dnsStartMode(config, environment)
  }
  return [
    ...(needsFabric || page !== undefined
      ? [inOwnThread('root/fabric', 'fabric', fabricArgs(config, environment))]
      : []),
    ...(hasDns(config, environment) ? [dns] : []),
    ...(page === undefined
      ? []
      : [{ ...inOwnThread(dashboard, 'dashboard', dashboardArgs(config, environment, page)), onDemand: true as const }])
  ]
}

export const dashboard = refTo('root/dashboard')
export const rootSupervisor = refTo('root/root')
const dnsStart = { actor: refTo(dnsActor), supervisor: rootSupervisor }

function dashboardArgs(
  config: ClusterConfig,
  environment: ClusterEnvironment,
  { token, controlSocket, client }: NonNullable<ClusterEnvironment['page']>
) {
  const count = (number: number, noun: string): string => `${number} ${noun}${number === 1 ? '' : 's'}`
  const stores = storesOf(config)
  return {
    token,
    title: `kabuki up: ${count(config.nodes, 'node')}, ${config.etcd === undefined ? count(stores.length, 'store') : 'stored in etcd'}`,
    controlSocket,
    schemas: versionedResourceName(config.kubernetesVersion, 'schemas.json'),
    stores: (config.etcd === undefined
      ? stores
      : upTo(config.apiservers).map(index => etcdStorage(index, environment))
    ).map(refTo),
    ...(config.etcd === undefined ? { supervisor: clusterSupervisor } : {}),
    apiservers: apiserversOf(config, environment),
    ...(client && {
      api: {
        address: apiHost(environment),
        port: environment.apiPort,
        trust: { serverName: 'kubernetes.default', caPem: environment.rootCaPem ?? environment.tls.clientCaPem, client }
      }
    })
  }
}

function fabricArgs(config: ClusterConfig, environment: ClusterEnvironment) {
  return {
    proxyMode: config.proxyMode,
    nodes: networkedNodeIndexes(config, environment).map(index => ({
      proxy: refTo(`${workerMachineName(index, environment.member)}/kube-proxy`),
      prefix: prefixesOf(config, environment, index)[0] as string
    })),
    ...(config.apiservers === 1 ? {} : { api: apiListeners(config, environment) }),
    ...(environment.isAdvertised === true &&
      config.runtime !== 'runc' && { exposed: standInRange(environment.member ?? 0) }),
    ...(hasDns(config, environment) && { dns: { ...dnsStart, address: dnsAddress(environment, config.serviceCidr) } }),
    ...(environment.page && {
      page: { listen: { address: '127.0.0.1', port: environment.page.port }, dashboard, supervisor: rootSupervisor }
    })
  }
}

function apiListeners(config: ClusterConfig, environment: ClusterEnvironment) {
  const port = environment.apiPort
  return {
    listen: { address: '127.0.0.1', port },
    ...(config.advertiseAddress !== undefined && { advertised: { address: config.advertiseAddress, port } }),
    apiservers: upTo(config.apiservers).map(index => ({
      actor: refTo(`${controlMachineName(index, environment.member)}/apiserver`),
      at: { address: apiserverAddress(environment, index), port }
    }))
  }
}
