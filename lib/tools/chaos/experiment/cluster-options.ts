// The options of `startCluster`, as an experiment's `cluster` accepts them. The build fails if an option has no row
// here.

import { mapManagerFlags } from '../../../kubernetes/manager-flags/index.js'
import { isMap } from '../../../kubernetes/object/index.js'
import {
  cpusRange,
  electionTimeoutRangeMs,
  heartbeatIntervalRangeMs,
  leaderElectionRangeMs,
  nodesMax,
  timingNames
} from '../../../kubernetes/topology/index.js'

export interface ClusterOption {
  /**
   * The type of the value, or an array of the allowed strings. Anything beyond the type is validated as for
   * `startCluster`.
   */
  readonly type: 'flag' | 'number' | 'text' | 'list' | 'paths' | 'map' | 'version' | 'pools' | Range | readonly string[]
  /**
   * How the simulator supports the option. If this is absent, the simulator rejects the option.
   * - `validated`: it is supported once the CLI has validated it, which a browser cannot do.
   * - `only`: just this one value is supported.
   */
  readonly simulator?: 'always' | 'validated' | { readonly only: string }
  /**
   * Describes how the option gives access outside the cluster. Such an option needs the consent of the person who runs
   * the file.
   */
  readonly hostAccess?: string | ((value: unknown) => string | undefined)
}

export interface Range {
  readonly min: number
  readonly max: number
  readonly isFractional?: true
}

const nonNegativeRange = { min: 0, max: Number.MAX_SAFE_INTEGER }
const portRange = { min: 0, max: 65_535 }
const threads = { type: ['each', 'one'], simulator: 'always' } as const
const [usesHostFiles, runsHostCode, opensHostPort] = [
  'uses files of this machine',
  'runs code on this machine',
  'opens a port on this machine'
]
const [connectsOutside, admitsLocalUsers] = [
  'connects to an outside address',
  'lets other users of this machine into the cluster'
]

export const clusterOptions = {
  kubernetesVersion: { type: 'version', simulator: 'always' },
  timing: { type: timingNames, simulator: 'always' },
  nodes: { type: { min: 0, max: nodesMax.simulated }, simulator: 'always' },
  pools: { type: 'pools', simulator: 'always' },
  from: { type: 'paths', simulator: 'always' },
  nodeCapacity: { type: 'map', simulator: 'validated' },
  zones: { type: 'list', simulator: 'always' },
  cpus: { type: cpusRange, simulator: 'always' },
  stores: { type: { min: 1, max: 7 }, simulator: 'always' },
  apiservers: { type: { min: 1, max: 3 }, simulator: 'always' },
  controllerManagers: { type: { min: 0, max: 3 }, simulator: 'always' },
  ...mapManagerFlags(({ description: _, default: _default, ...type }) => ({ type, simulator: 'always' as const })),
  schedulers: { type: { min: 0, max: 3 }, simulator: 'always' },
  leaderElectLeaseDurationMs: { type: leaderElectionRangeMs, simulator: 'always' },
  leaderElectRenewDeadlineMs: { type: leaderElectionRangeMs, simulator: 'always' },
  nodeGraceMs: { type: { min: 1_000, max: 3_600_000 }, simulator: 'always' },
  podDelayMs: { type: nonNegativeRange, simulator: 'always' },
  historyMs: { type: nonNegativeRange, simulator: 'always' },
  preVote: { type: 'flag', simulator: 'always' },
  heartbeatIntervalMs: { type: heartbeatIntervalRangeMs, simulator: 'always' },
  electionTimeoutMs: { type: electionTimeoutRangeMs, simulator: 'always' },
  proxyMode: { type: ['userspace', 'iptables', 'ipvs-rr', 'ipvs-lc', 'ipvs-dh', 'ipvs-sh'], simulator: 'always' },
  seed: { type: { min: 0, max: 2 ** 32 - 1 }, simulator: 'always' },
  threads,
  nodeThreads: { ...threads, simulator: { only: 'each' } },
  controllerThreads: { ...threads, simulator: { only: 'one' } },
  runtime: { type: ['stand-in', 'simulated', 'runc'], simulator: { only: 'simulated' } },
  unknownImages: { type: ['fail', 'simulate'], simulator: { only: 'simulate' } },
  controllers: { type: 'list', simulator: 'validated' },
  featureGates: { type: 'map', simulator: 'validated' },
  runtimeConfig: { type: 'map', simulator: 'validated' },
  admissionPlugins: { type: 'list', simulator: 'validated' },
  disabledAdmissionPlugins: { type: 'list', simulator: 'validated' },
  storeQuotaBytes: { type: nonNegativeRange, simulator: 'always' },
  schedulerConfiguration: {
    type: 'map',
    simulator: 'validated',
    hostAccess: value => (isMap(value) && value.extenders !== undefined ? connectsOutside : undefined)
  },
  defaultStorageClass: { type: ['standard', 'faulty'] },
  serviceCidr: { type: 'text' },
  loopbackPods: { type: 'flag' },
  threadMemoryBytes: { type: nonNegativeRange },
  timeScale: { type: 'number' },
  crds: { type: 'paths' },
  manifestUrlHeaders: { type: 'list' },
  mounts: { type: 'list', hostAccess: usesHostFiles },
  podManifests: { type: 'text', hostAccess: usesHostFiles },
  kubeletRoot: { type: 'text', hostAccess: usesHostFiles },
  dataDir: { type: 'text', hostAccess: usesHostFiles },
  images: { type: 'list', hostAccess: runsHostCode },
  schedulerPlugins: { type: 'list', hostAccess: runsHostCode },
  port: { type: portRange, hostAccess: opensHostPort },
  pagePort: { type: portRange, hostAccess: opensHostPort },
  etcdPort: { type: portRange, hostAccess: opensHostPort },
  metricsPort: { type: portRange, hostAccess: opensHostPort },
  advertiseAddress: { type: 'text', hostAccess: 'opens the cluster to other machines' },
  allowHostPorts: { type: 'list', hostAccess: 'lets pods reach ports of this machine' },
  etcd: { type: 'map', hostAccess: connectsOutside },
  manifestUrl: { type: 'text', hostAccess: connectsOutside },
  etcdInsecure: { type: 'flag', hostAccess: admitsLocalUsers },
  allowsAll: { type: 'flag', hostAccess: admitsLocalUsers },
  listedTokens: { type: 'list', hostAccess: admitsLocalUsers },
  settings: { type: 'map', hostAccess: 'can name files and outside addresses' },
  flags: { type: 'list', hostAccess: 'can name files and outside addresses' }
} as const satisfies Readonly<Record<string, ClusterOption>>

export type ClusterOptionName = keyof typeof clusterOptions

/** Every option in milliseconds can also be written with a unit, under its name without `Ms`. */
export const durationRangesMs: Readonly<Record<string, Range>> = Object.fromEntries(
  Object.entries(clusterOptions)
    .filter(([name]) => name.endsWith('Ms'))
    .map(([name, { type }]) => [name.replace(/Ms$/, ''), type as Range])
)
