// Decides which actors start only when they are needed, and which are told how often they have restarted.

import type { ChildSpec } from '../../runtime/supervisor/index.js'
import type { ClusterConfig } from './cluster-config.js'
import type { ClusterEnvironment } from './settings-provided-by-host.js'

export const startingOnDemand = (child: ChildSpec): ChildSpec => ({ ...child, onDemand: true })

/**
 * A candidate in an election needs a new identity at each restart, an API server warms up, and a kubelet
 * looks for its containers.
 */
export const countingRestarts = (child: ChildSpec): ChildSpec => ({ ...child, countsRestarts: true })

/** A runtime that runs programs needs a thread of its own. */
export const hasRuntimeOnDemand = ({ runtime }: ClusterConfig): boolean => runtime !== 'simulated'

/**
 * The DNS server starts on demand unless there can be real pods. Their lookups bypass the fabric, and so could not
 * trigger its start. In the simulator, an early start costs no thread.
 */
export const hasDnsOnDemand = ({ runtime }: ClusterConfig, environment: ClusterEnvironment): boolean =>
  runtime !== 'runc' && environment.isAdvertised !== true && environment.hasSimulatedSockets !== true
