// Decides which actors start only when they are needed, and which are told how often they have restarted.

import type { ChildSpec } from '../../runtime/supervisor/index.js'
import type { ClusterConfig } from './cluster-config.js'
import type { ClusterNode } from './nodes.js'
import type { ClusterEnvironment } from './settings-provided-by-host.js'
import { threadGroupOf } from './threads.js'

const eagerRuntimesMax = 32

export const startingOnDemand = (child: ChildSpec): ChildSpec => ({ ...child, onDemand: true })

/**
 * A candidate in an election needs a new identity at each restart, an API server warms up, and a kubelet
 * looks for its containers.
 */
export const countingRestarts = (child: ChildSpec): ChildSpec => ({ ...child, countsRestarts: true })

/** Starting the runtimes of a thousand simulated nodes would add a third to the start of their cluster. */
export const hasRuntimeOnDemand = (
  config: ClusterConfig,
  environment: ClusterEnvironment,
  node: ClusterNode
): boolean =>
  config.runtime !== 'simulated' ||
  ((node.configured?.position ?? 0) >= eagerRuntimesMax && threadGroupOf(config, environment, node) !== undefined)

/**
 * The DNS server starts on demand unless there can be real pods. Their lookups bypass the fabric, and so could not
 * trigger its start. In the simulator, an early start costs no thread.
 */
export const hasDnsOnDemand = ({ runtime }: ClusterConfig, environment: ClusterEnvironment): boolean =>
  runtime !== 'runc' && environment.isAdvertised !== true && environment.hasSimulatedSockets !== true
