// ControllerOptions: what can be set of the controllers; kube-controller-manager's flags, in milliseconds of the cluster's clock.

import type { Firewall } from '../../io/sockets/index.js'
import type { Ref } from '../../runtime/actor/index.js'
import type { IpFamily } from '../../runtime/std/index.js'
import type { GateChoice } from '../gates/index.js'
import type { RouterProtocol, RouteTable } from '../network/index.js'

/** What the cluster's network does for controllers. */
export interface Network {
  fence(firewall: Firewall): void
  route(table: RouteTable): ReturnType<RouterProtocol['route']>
}

export interface ControllerOptions {
  readonly gates?: GateChoice
  readonly nodeMonitorPeriodMs: number
  readonly nodeMonitorGracePeriodMs: number
  readonly nodeStartupGracePeriodMs: number
  readonly nodeRangesMax: number // As the size of --cluster-cidr decides it.
  readonly nodeRangeFamilies: readonly IpFamily[] // --allocate-node-cidrs, and of which families --cluster-cidr has ranges; none: nodes get none.
  readonly nodeEvictionPerSecond: number // --node-eviction-rate: nodes whose pods may be evicted, by zone.
  readonly secondaryNodeEvictionPerSecond: number // In a zone that is partly down and large.
  readonly largeClusterNodes: number // --large-cluster-size-threshold
  readonly unhealthyZoneFraction: number // --unhealthy-zone-threshold
  readonly terminatedPodsMax: number // --terminated-pod-gc-threshold
  readonly podGcPeriodMs: number
  readonly orphanQuarantineMs: number // How long a pod's node must be missing before the pod is deleted.
  readonly endpointsPerSliceMax: number // --max-endpoints-per-slice
  readonly rootCaPem: string // --root-ca-file; '': it is not published.
  /** By which certificates are made: --cluster-signing-cert-file and --cluster-signing-key-file. Absent: none are. */
  readonly authority?: { readonly certPem: string; readonly keyPem: string }
  /** Several processes may be this cluster, each with a fabric of its own. */
  readonly isShared?: boolean
  /** Absent where containers are simulated. */
  readonly fabric?: Ref<Network>
  /** Other machines can join: a node that has none of kabuki's names is a real one. */
  readonly isAdvertised?: boolean
  /** The zone of each machine, if a cloud runs them. */
  readonly cloud?: { readonly zones: Readonly<Record<string, string>> }
  /** Address prefixes for load balancers, one per IP family: `127.9.255`, `fd00:10:244:ff::`. If empty, there are no load balancers. */
  readonly balancerPrefixes: readonly string[]
}

export const controllerDefaults: ControllerOptions = {
  balancerPrefixes: [],
  nodeMonitorPeriodMs: 5_000,
  nodeMonitorGracePeriodMs: 50_000, // Since Kubernetes 1.32.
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
