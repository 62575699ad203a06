// The IP addresses of the API, the nodes and their pods.

import type { AddressRangeSpec } from '../../io/sockets/index.js'
import { clusterRanges, nodeAddressIn, nodePrefix, nodePrefixes, simulatedPrefix } from '../network/index.js'
import { upTo } from './actor-addresses.js'
import type { ClusterConfig } from './cluster-config.js'
import { networkedNodeIndexes, nodesMax, workerMachineName } from './nodes.js'
import type { ClusterEnvironment } from './settings-provided-by-host.js'

export const apiHost = ({ apiHost = '127.0.0.1' }: ClusterEnvironment): string => apiHost

export const addressRangesOf = (config: ClusterConfig, environment: ClusterEnvironment): readonly AddressRangeSpec[] =>
  clusterRanges(
    environment,
    config.serviceCidr,
    upTo((networkedNodeIndexes(config, environment).at(-1) ?? -1) + 1).map(index =>
      workerMachineName(index, environment.member)
    ),
    config.apiservers === 1 ? apiHost(environment) : undefined
  )

/** The address prefixes of a node and its pods, one for each IP family. */
export function prefixesOf(
  { runtime, loopbackPods, serviceCidr }: ClusterConfig,
  environment: ClusterEnvironment,
  index: number
): readonly string[] {
  const isLoopback =
    runtime !== 'simulated' || (loopbackPods && environment.isAdvertised !== true && index < nodesMax['stand-in'])
  const ipv4Prefix = isLoopback ? nodePrefix(environment, index) : simulatedPrefix(environment.member ?? 0, index)
  return nodePrefixes(serviceCidr, ipv4Prefix, index)
}

export const nodeIp = (config: ClusterConfig, environment: ClusterEnvironment, index: number): string =>
  nodeAddressIn(prefixesOf(config, environment, index)[0] as string)
