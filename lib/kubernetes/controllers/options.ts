// The settings of the controllers, which correspond to the flags of kube-controller-manager. Durations are in
// milliseconds on the cluster clock.

import type { Firewall } from '../../io/sockets/index.js'
import type { Ref } from '../../runtime/actor/index.js'
import type { IpFamily } from '../../runtime/std/index.js'
import type { GateConfig } from '../feature-gates/index.js'
import type { RouterProtocol, RouteTable } from '../network/index.js'

/** The messages with which controllers configure the cluster's network. */
export interface ControllerNetworkProtocol {
  fence(firewall: Firewall): void
  route(table: RouteTable): ReturnType<RouterProtocol['route']>
}

export interface ControllerOptions {
  readonly gates?: GateConfig
  readonly nodeMonitorPeriodMs: number
  readonly nodeMonitorGracePeriodMs: number
  readonly nodeStartupGracePeriodMs: number
  readonly nodeRangesMax: number // The maximum number of node CIDRs, which follows from the size of --cluster-cidr.
  /** The IP families of --cluster-cidr, if --allocate-node-cidrs is set. If the list is empty, nodes get no CIDRs. */
  readonly nodeRangeFamilies: readonly IpFamily[]
  /** The number of nodes per second and zone whose pods may be evicted (--node-eviction-rate). */
  readonly nodeEvictionPerSecond: number
  readonly secondaryNodeEvictionPerSecond: number // The eviction rate in a large zone that is partly down.
  readonly largeClusterNodes: number // Corresponds to --large-cluster-size-threshold.
  readonly unhealthyZoneFraction: number // Corresponds to --unhealthy-zone-threshold.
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
  /** Whether the manager took over from an earlier leader. The manager sets this. */
  readonly isFailover?: boolean
}

export const controllerDefaults: ControllerOptions = {
  balancerPrefixes: [],
  nodeMonitorPeriodMs: 5_000,
  nodeMonitorGracePeriodMs: 50_000, // This is the default since Kubernetes 1.32.
  nodeStartupGracePeriodMs: 60_000,
  nodeRangeFamilies: [],
  nodeRangesMax: 256,
  nodeEvictionPerSecond: 0.1,
  secondaryNodeEvictionPerSecond: 0.01,
  largeClusterNodes: 50,
  unhealthyZoneFraction: 0.55,
  terminatedPodsMax: 12_500,
  podGcPeriodMs: 20_000,
  orphanQuarantineMs: 40_000,
  endpointsPerSliceMax: 100,
  rootCaPem: ''
}
