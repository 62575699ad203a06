// The read-only views of a running cluster that its request handlers take. A handler that needs more declares it in its
// own file.

import type { ClusterConfig, ClusterTopology } from '../../kubernetes/topology/index.js'
import type { ClusterRuntime } from './cluster-runtime.js'
import type { Membership } from './members/membership.js'

/** The state that is needed to find and call the cluster's actors. */
export interface ClusterActors {
  readonly runtime: ClusterRuntime
  readonly config: ClusterConfig
  /** Which actors run where. This changes when nodes are added or removed. */
  readonly topology: ClusterTopology
  readonly isStopping: boolean
}

export interface ClusterInfo extends ClusterActors {
  readonly id: string
  readonly dataDir: string
  readonly kubeconfig: string
  readonly apiUrl: string
  /** The API's URL for other machines, if it is advertised. */
  readonly advertisedUrl: string | undefined
  /** The dashboard's URL, if there is one. Anyone who knows it has full control of the cluster. */
  readonly dashboardUrl: string | undefined
  /** The endpoints and prefix of the external etcd. Empty if the cluster has its own store. */
  readonly keptIn: string
  /** This process's membership in a cluster on an external etcd, and its number there. */
  readonly membership: Membership | undefined
  readonly member: number
}
