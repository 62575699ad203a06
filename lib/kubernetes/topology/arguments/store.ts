// Builds the arguments of a store member, and of the actor that serves etcd's API beside it.

import { clusterSupervisor, storesOf } from '../actor-addresses.js'
import type { ClusterConfig } from '../cluster-config.js'
import { restartTimingOf } from '../restart-timing.js'
import type { ClusterEnvironment } from '../settings-provided-by-host.js'
import { storeTimingOf } from '../store-timing.js'
import { timingOf } from '../timing.js'

export const storeArgs = (config: ClusterConfig, environment: ClusterEnvironment) => ({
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
export function etcdArgs(config: ClusterConfig, { clusterId, tls }: ClusterEnvironment) {
  return {
    cluster: clusterId,
    electionTimeoutMs: storeTimingOf(config).electionTimeoutMs,
    listen: { address: '127.0.0.1', firstPort: config.etcdPort, ...(config.etcdInsecure ? {} : { tls }) }
  }
}
