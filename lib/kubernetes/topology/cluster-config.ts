// Defines the options that decide what a cluster consists of, and their defaults.

import type { EtcdStorageArgs } from '../../store/etcd-storage/index.js'
import type { ApiserverSettings, StaticToken } from '../apiserver/index.js'
import { type BooleanSettings, defaultVersion, type KubernetesVersion } from '../feature-gates/index.js'
import { type GivenManagerFlags, mapManagerFlags } from '../manager-flags/index.js'
import type { ProxyMode } from '../proxy/index.js'
import type { UserPlugin } from '../scheduler/index.js'
import type { NodeSpec } from './nodes.js'
import type { NodePool } from './pools.js'
import type { TimingName } from './timing.js'
import type { ModuleImage } from './user-images.js'

export interface ClusterConfig extends GivenManagerFlags {
  readonly kubernetesVersion: KubernetesVersion
  /** `quick` lifts the rate limits, and shortens timeouts and back-offs. An option that sets one value overrides it. */
  readonly timing: TimingName
  /** The size of the pool `worker`, which a cluster has unless it has `pools` or `exportedNodes`. */
  readonly nodes: number
  /** Groups of nodes that are alike, by name. One with the name of an exported pool changes that pool. */
  readonly pools?: Readonly<Record<string, NodePool>> | undefined
  /** The nodes of a real cluster. Their Node objects must be in the store when their kubelets start. */
  readonly exportedNodes?: readonly NodeSpec[] | undefined
  /** The resources of each initial node that differ from the default, such as `{ cpu: '32' }`. */
  readonly nodeCapacity?: Readonly<Record<string, string>> | undefined
  /**
   * The zones of a simulated cloud, over which the nodes are spread in order. If the list is empty, there is no cloud.
   */
  readonly zones: readonly string[]
  /** The cores of each control plane machine. cpus.ts resolves its default. */
  readonly cpus?: number | undefined
  readonly stores: number
  /** A real etcd that replaces the built-in store. */
  readonly etcd: EtcdStorageArgs | undefined
  readonly apiservers: number
  readonly controllerManagers: number
  /** Names in the syntax of kube-controller-manager's `--controllers`: `*`, `name` or `-name`. */
  readonly controllers: readonly string[]
  readonly schedulers: number
  /** The `--leader-elect-lease-duration` of controller managers and schedulers. The default is 15 s. */
  readonly leaderElectLeaseDurationMs?: number | undefined
  /** Their `--leader-elect-renew-deadline`. The default is 10 s. */
  readonly leaderElectRenewDeadlineMs?: number | undefined
  /** A valid KubeSchedulerConfiguration as plain data. Undefined selects upstream's defaults. */
  readonly schedulerConfiguration: unknown
  /** JS modules that filter or score nodes. */
  readonly schedulerPlugins: readonly UserPlugin[]
  /** The runtime for pods without a RuntimeClass. Nodes with `runc` also have the stand-in runtime. */
  readonly runtime: 'stand-in' | 'simulated' | 'runc'
  readonly unknownImages: 'fail' | 'simulate'
  /**
   * With the simulated runtime, gives pods addresses in 127.0.0.0/8, so that a program that dials a pod stays on this
   * machine. Otherwise, and from the 255th node on, pods get addresses in 10.0.0.0/8, which has room for thousands of
   * nodes.
   */
  readonly loopbackPods: boolean
  /** Extra cluster time that a pod takes to start and a container takes to stop. */
  readonly podDelayMs: number
  /** JS modules that run as images. */
  readonly images: readonly ModuleImage[]
  /** Directories of the host that every node has, as `HOST:NODE` or `HOST:NODE:ro`. They need the runtime `runc`. */
  readonly mounts: readonly string[]
  /**
   * The class of claims that name none. `faulty` needs the runtime `runc`. If undefined, an existing cluster keeps its
   * default.
   */
  readonly defaultStorageClass?: 'standard' | 'faulty' | undefined
  /** A directory of static pod manifests. The pods run on every node. */
  readonly podManifests: string | undefined
  /** A URL that returns a Pod or PodList. The pods run on every node. */
  readonly manifestUrl: string | undefined
  /** Headers for `manifestUrl`, as `name:value`. */
  readonly manifestUrlHeaders: readonly string[]
  /** Where CSI and device drivers find the kubelets. Each kubelet has a subdirectory named after its node. */
  readonly kubeletRoot: string | undefined
  /** How long, in cluster time, a node can be unresponsive before it becomes NotReady. */
  readonly nodeGraceMs: number
  /** The store's size limit. 0 means 2 GiB, or as much as fits in memory. */
  readonly storeQuotaBytes: number
  /** Whether a store member asks if it could win before it starts an election, as with etcd's `--pre-vote`. */
  readonly preVote: boolean
  /** etcd's `--heartbeat-interval`. store-timing.ts resolves its default. */
  readonly heartbeatIntervalMs?: number | undefined
  /** etcd's `--election-timeout`. */
  readonly electionTimeoutMs?: number | undefined
  /** Each thread's memory budget. 0 means enough for a full store. */
  readonly threadMemoryBytes: number
  /** How long each store member keeps its history, unless it grows too large. 0 selects the store's default. */
  readonly historyMs: number
  /** Store members serve etcd's API on consecutive ports starting with this one. 0 turns this off. */
  readonly etcdPort: number
  /** Serves etcd's API without TLS, to every user of this machine. */
  readonly etcdInsecure: boolean
  /** The control plane's components serve metrics on ports from this one upwards. 0 turns this off. */
  readonly metricsPort: number
  /** Static tokens, as in `--token-auth-file`. */
  readonly listedTokens: readonly StaticToken[]
  /** Admission plugins to enable that are off by default. */
  readonly admissionPlugins: readonly string[]
  readonly proxyMode: ProxyMode
  readonly disabledAdmissionPlugins: readonly string[]
  readonly settings: ApiserverSettings
  /** Kubernetes feature gates, such as `{ ImageVolume: true }`. */
  readonly featureGates: BooleanSettings
  /** API versions to enable or disable, such as `{ 'api/beta': true }`. */
  readonly runtimeConfig: BooleanSettings
  /** Allows every request that is not explicitly denied, even from users without a role. */
  readonly allowsAll: boolean
  /**
   * The address range for Services: `10.96.0.0/16`, `fd00:10:96::/112`, or both separated by a comma. '' selects
   * loopback addresses that only this cluster uses. The ranges set the cluster's IP families and their order.
   */
  readonly serviceCidr: string
  /** The local address at which other machines reach the API. If undefined, the cluster listens only on loopback. */
  readonly advertiseAddress: string | undefined
  /** TCP ports of this machine's 127.0.0.1 that pods can reach as `host.kabuki.internal`. */
  readonly allowHostPorts: readonly number[]
  /**
   * With `one`, the control plane components of each machine share a thread. They start faster and use less memory, but
   * do less in parallel.
   */
  readonly threads: 'each' | 'one'
  /**
   * With `one`, the first eight nodes' kubelets and kube-proxies share a thread. This saves memory, but a hang stops
   * them all.
   */
  readonly nodeThreads: 'each' | 'one'
  /**
   * With `each`, every controller has its own thread instead of its manager's. Controllers then run in parallel, and
   * use more memory.
   */
  readonly controllerThreads: 'each' | 'one'
}

export const defaultClusterConfig: ClusterConfig = {
  kubernetesVersion: defaultVersion,
  timing: 'kubernetes',
  nodes: 3,
  pools: undefined,
  exportedNodes: undefined,
  nodeCapacity: undefined,
  zones: [],
  cpus: undefined,
  stores: 3,
  etcd: undefined,
  apiservers: 1,
  controllerManagers: 1,
  controllers: ['*'],
  ...mapManagerFlags(() => undefined),
  schedulers: 1,
  leaderElectLeaseDurationMs: undefined,
  leaderElectRenewDeadlineMs: undefined,
  schedulerConfiguration: undefined,
  schedulerPlugins: [],
  runtime: 'stand-in',
  unknownImages: 'fail',
  loopbackPods: false,
  podDelayMs: 0,
  images: [],
  mounts: [],
  defaultStorageClass: undefined,
  podManifests: undefined,
  manifestUrl: undefined,
  manifestUrlHeaders: [],
  kubeletRoot: undefined,
  nodeGraceMs: 50_000,
  storeQuotaBytes: 0,
  preVote: true,
  heartbeatIntervalMs: undefined,
  electionTimeoutMs: undefined,
  threadMemoryBytes: 0,
  historyMs: 0,
  etcdPort: 0,
  etcdInsecure: false,
  metricsPort: 0,
  listedTokens: [],
  admissionPlugins: [],
  proxyMode: 'iptables',
  disabledAdmissionPlugins: [],
  settings: {},
  featureGates: {},
  runtimeConfig: {},
  allowsAll: false,
  serviceCidr: '',
  advertiseAddress: undefined,
  allowHostPorts: [],
  threads: 'each',
  nodeThreads: 'each',
  controllerThreads: 'one'
}

/**
 * Whether other kabuki processes may join this cluster. That needs an external etcd, and Services that are not on this
 * process's own loopback addresses.
 */
export const isSharedCluster = ({ etcd, advertiseAddress, serviceCidr }: ClusterConfig): boolean =>
  etcd !== undefined && (advertiseAddress !== undefined || serviceCidr !== '')

/** Whether other kabuki processes or the kubelets of other machines may join this cluster. */
export const isJoinableCluster = (config: ClusterConfig): boolean =>
  config.advertiseAddress !== undefined || isSharedCluster(config)
