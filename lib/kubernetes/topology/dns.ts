// Decides whether a cluster has a DNS server, and where it listens.

import type { Ref } from '../../runtime/actor/index.js'
import { dnsAddress } from '../network/index.js'
import type { ClusterConfig } from './cluster-config.js'
import { hasNodes, hasPodNetwork } from './nodes.js'
import type { ClusterEnvironment } from './settings-provided-by-host.js'
import { timingOf } from './timing.js'

/**
 * A cluster has a DNS server if any pod can look up a name, whether on a built-in node or on a node that may join
 * later.
 */
export const hasDns = (config: ClusterConfig, environment: ClusterEnvironment): boolean =>
  environment.isAdvertised === true || (hasPodNetwork(config, environment) && hasNodes(config, environment))

export const dnsArgs = (
  { serviceCidr, allowHostPorts, timing }: ClusterConfig,
  environment: ClusterEnvironment,
  apiservers: readonly Ref<never>[]
) => ({
  apiservers,
  clientTiming: timingOf({ timing }).client,
  ...(allowHostPorts.length > 0 && { hasHostAlias: true }),
  listen: { address: dnsAddress(environment, serviceCidr), port: 53 }
})

/** Returns the address that API servers publish as the endpoint of `kube-dns`. */
export const nameServerOf = ({ serviceCidr, advertiseAddress }: ClusterConfig, environment: ClusterEnvironment) => ({
  address: dnsAddress(environment, serviceCidr),
  member: environment.member ?? 0,
  ...(advertiseAddress !== undefined && { advertised: advertiseAddress })
})
