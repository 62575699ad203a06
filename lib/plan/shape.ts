// Shape: the options that decide what a cluster consists of, and their defaults.

import type { ModuleImage } from '../containers/images/index.js'
import type { ApiserverSettings, ListedToken } from '../kubernetes/apiserver/index.js'
import { defaultVersion, type KubernetesVersion, type Switches } from '../kubernetes/gates/index.js'
import type { ProxyMode } from '../kubernetes/proxy/index.js'
import type { UserPlugin } from '../kubernetes/scheduler/index.js'
import type { EtcdStorageArgs } from '../store/etcd-storage/index.js'

export interface ClusterShape {
  readonly kubernetesVersion: KubernetesVersion
  readonly nodes: number
  /** The zones of a simulated cloud; nodes are spread over them in order. Empty: there is no cloud. */
  readonly zones: readonly string[]
  readonly stores: number
  /** A real etcd instead: then there are no stores. */
  readonly etcd: EtcdStorageArgs | undefined
  readonly apiservers: number
  readonly controllerManagers: number
  /** Names, as kube-controller-manager's `--controllers` has them: `*`, a name, or one with `-` before it. */
  readonly controllers: readonly string[]
  readonly schedulers: number
  /** A KubeSchedulerConfiguration as plain data, without faults; undefined: upstream's defaults. */
  readonly schedulerConfiguration: unknown
  /** JS modules of the user's that have a say in where pods go. */
  readonly schedulerPlugins: readonly UserPlugin[]
  /** What runs a pod that names no RuntimeClass. Nodes with `runc` have the stand-in runtime as well. */
  readonly runtime: 'stand-in' | 'simulated' | 'runc'
  readonly unknownImages: 'fail' | 'simulate'
  /**
   * Under the simulated runtime, pods have addresses of 127.0.0.0/8 as under the other, so that a program that dials a pod stays on this machine.
   * Otherwise, and from the 255th node on, they have addresses of 10.0.0.0/8, which has room for thousands of nodes.
   */
  readonly loopbackPods: boolean
  /** How long a pod takes to start, and a container to stop, on top of what they really take; cluster clock. */
  readonly podDelayMs: number
  /** JS modules of the user's that run as images. */
  readonly images: readonly ModuleImage[]
  /** A directory of the user's: the pods that its files say run on every node. */
  readonly podManifests: string | undefined
  /** A URL that answers with a pod or a PodList, which run on every node. */
  readonly manifestUrl: string | undefined
  /** Sent along to it, as `name:value`. */
  readonly manifestUrlHeaders: readonly string[]
  /** Where drivers of devices find the kubelets: each has a directory there, called as its node. */
  readonly kubeletRoot: string | undefined
  /** How long a node may be silent before it counts as NotReady; cluster clock. */
  readonly nodeGraceMs: number
  /** How much the store may hold. 0: 2 GiB, or as much as the memory has room for. */
  readonly storeQuotaBytes: number
  /** The memory budget of each thread. 0: enough for a full store. */
  readonly threadMemoryBytes: number
  /** For how long each store keeps what happened, unless it is too much; 0: the store's default. */
  readonly historyMs: number
  /** Each store member answers etcd's API, the first on this port, the others on those after it. 0: none does. */
  readonly etcdPort: number
  /** etcd's API is served in plain text, to everybody on this machine. */
  readonly etcdInsecure: boolean
  /** Users who show a token that stands in a file of the user's. */
  readonly listedTokens: readonly ListedToken[]
  /** Admission plugins that are off by default, to be turned on. */
  readonly admissionPlugins: readonly string[]
  readonly proxyMode: ProxyMode
  readonly disabledAdmissionPlugins: readonly string[]
  readonly settings: ApiserverSettings
  /** Upstream's features, on or off: `{ ImageVolume: true }`. */
  readonly featureGates: Switches
  /** Upstream's versions of API groups: `{ 'api/beta': true }`. */
  readonly runtimeConfig: Switches
  /** Whoever has no role may do everything that is not denied. */
  readonly allowsAll: boolean
  /**
   * Where Services get their addresses: `10.96.0.0/16`, `fd00:10:96::/112`, or both with a comma; '': loopback addresses that the cluster has to
   * itself. The cluster has these IP families, in this order.
   */
  readonly serviceCidr: string
  /** The address of this machine at which the API is served to other machines. Undefined: nothing listens beyond loopback. */
  readonly advertiseAddress: string | undefined
  /** `one`: the control plane shares a thread. It starts sooner, takes less memory, and does less at once. */
  readonly threads: 'each' | 'one'
  /** `one`: the kubelets and kube-proxies of the first eight nodes share a thread. It takes less memory, and they all end if one hangs. */
  readonly nodeThreads: 'each' | 'one'
}

export const defaultShape: ClusterShape = {
  kubernetesVersion: defaultVersion,
  nodes: 3,
  zones: [],
  stores: 3,
  etcd: undefined,
  apiservers: 1,
  controllerManagers: 1,
  controllers: ['*'],
  schedulers: 1,
  schedulerConfiguration: undefined,
  schedulerPlugins: [],
  runtime: 'stand-in',
  unknownImages: 'fail',
  loopbackPods: false,
  podDelayMs: 0,
  images: [],
  podManifests: undefined,
  manifestUrl: undefined,
  manifestUrlHeaders: [],
  kubeletRoot: undefined,
  nodeGraceMs: 50_000,
  storeQuotaBytes: 0,
  threadMemoryBytes: 0,
  historyMs: 0,
  etcdPort: 0,
  etcdInsecure: false,
  listedTokens: [],
  admissionPlugins: [],
  proxyMode: 'userspace',
  disabledAdmissionPlugins: [],
  settings: {},
  featureGates: {},
  runtimeConfig: {},
  allowsAll: false,
  serviceCidr: '',
  advertiseAddress: undefined,
  threads: 'each',
  nodeThreads: 'each'
}
