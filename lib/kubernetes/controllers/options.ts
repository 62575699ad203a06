// The settings of the controllers, which correspond to the flags of kube-controller-manager. Durations are in
// milliseconds on the cluster clock.

import type { Firewall } from '../../io/sockets/index.js'
import type { Ref } from '../../runtime/actor/index.js'
import type { IpFamily } from '../../runtime/std/index.js'
import { type ClientTiming, type RateLimit, retryLimitDefault, type SharedInformersProtocol } from '../client/index.js'
import type { GateConfig } from '../feature-gates/index.js'
import { type ManagerFlagValues, mapManagerFlags } from '../manager-flags/index.js'
import type { RouterProtocol, RouteTable } from '../network/index.js'

/** The messages with which controllers configure the cluster's network. */
export interface ControllerNetworkProtocol {
  fence(firewall: Firewall): void
  route(table: RouteTable): ReturnType<RouterProtocol['route']>
}

export interface ControllerOptions extends ManagerFlagValues {
  readonly gates?: GateConfig
  /** The manager whose informers and connection the controller shares. A user's controller has its own. */
  readonly manager?: Ref<SharedInformersProtocol>
  readonly nodeMonitorPeriodMs: number
  readonly nodeMonitorGracePeriodMs: number
  readonly nodeStartupGracePeriodMs: number
  readonly nodeRangesMax: number // The maximum number of node CIDRs, which follows from the size of --cluster-cidr.
  /** The IP families of --cluster-cidr, if --allocate-node-cidrs is set. If the list is empty, nodes get no CIDRs. */
  readonly nodeRangeFamilies: readonly IpFamily[]
  readonly client: Partial<Omit<ClientTiming, keyof RateLimit>>
  /** The limit that the retries of all keys of a work queue share. */
  readonly retryLimit: RateLimit
  /** How long a change of a terminating namespace waits, so that every API server stops admitting objects to it. */
  readonly namespaceDelayMs: number
  /** Limits the first wait for a namespace's remaining objects. */
  readonly namespaceRecheckMsMax: number
  /** How long the Job controller collects the changes of a Job's pods. */
  readonly jobBatchMs: number
  /** How long a change of an EndpointSlice waits, and a first failure to write one. */
  readonly sliceDelayMs: number
  /** How long the volume binder waits after a failure. Upstream leaves that to its periodic resync. */
  readonly binderRetryMs: number
  readonly terminatedPodsMax: number // Corresponds to --terminated-pod-gc-threshold.
  readonly podGcPeriodMs: number
  readonly orphanQuarantineMs: number // How long a pod's node must be missing before the pod is deleted.
  readonly endpointsPerSliceMax: number // Corresponds to --max-endpoints-per-slice.
  readonly rootCaPem: string // The content of --root-ca-file. If it is empty, no root CA is published.
  /**
   * The CA that signs certificates (--cluster-signing-cert-file and --cluster-signing-key-file). If it is absent, no
   * certificates are issued.
   */
  readonly authority?: { readonly certPem: string; readonly keyPem: string }
  /** Whether the cluster may span several processes, each with its own fabric. */
  readonly isShared?: boolean
  /** The network fabric. It is absent if containers are simulated. */
  readonly fabric?: Ref<ControllerNetworkProtocol>
  /**
   * Whether external machines can join. A node that does not have one of kabuki's node names is then treated as a real
   * node.
   */
  readonly isAdvertised?: boolean
  /** The zone of each machine, if the cluster has a cloud provider. */
  readonly cloud?: { readonly zones: Readonly<Record<string, string>> }
  /**
   * Address prefixes for load balancers, one per IP family: `127.9.255`, `fd00:10:244:ff::`. If empty, there are no
   * load balancers.
   */
  readonly balancerPrefixes: readonly string[]
  /** When the controller manager took its Lease, on the cluster's clock. The manager sets this for each controller. */
  readonly leadingSinceMs?: number
}

export const controllerDefaults: ControllerOptions = {
  ...mapManagerFlags(flag => flag.default),
  balancerPrefixes: [],
  nodeMonitorPeriodMs: 5_000,
  nodeMonitorGracePeriodMs: 50_000, // This is the default since Kubernetes 1.32.
  nodeStartupGracePeriodMs: 60_000,
  nodeRangeFamilies: [],
  nodeRangesMax: 256,
  client: {},
  retryLimit: retryLimitDefault,
  namespaceDelayMs: 5_000,
  namespaceRecheckMsMax: Number.POSITIVE_INFINITY,
  jobBatchMs: 1_000,
  sliceDelayMs: 1_000,
  binderRetryMs: 15_000,
  terminatedPodsMax: 12_500,
  podGcPeriodMs: 20_000,
  orphanQuarantineMs: 40_000,
  endpointsPerSliceMax: 100,
  rootCaPem: ''
}

/** Fills in the defaults, and applies the controller's own factors to its rate limit. */
export function optionsFor(
  { rateFactors = { qps: 1, burst: 1 } }: { readonly rateFactors?: RateLimit },
  given: Partial<ControllerOptions> | undefined
): ControllerOptions {
  const options = { ...controllerDefaults, ...given }
  const { kubeApiQps, kubeApiBurst } = options
  return { ...options, kubeApiQps: kubeApiQps * rateFactors.qps, kubeApiBurst: kubeApiBurst * rateFactors.burst }
}
