// The IP addresses of the API, the nodes and their pods.

import type { AddressRangeSpec } from '../../io/sockets/index.js'
import {
  clusterRanges,
  machineRanges,
  nodeAddressIn,
  nodePrefix,
  nodePrefixes,
  simulatedPrefix
} from '../network/index.js'
import { upTo } from './actor-addresses.js'
import type { ClusterConfig } from './cluster-config.js'
import { controlMachineName } from './machine-names.js'
import { type ClusterNode, hasPodNetwork, nodesMax } from './nodes.js'
import type { ClusterEnvironment } from './settings-provided-by-host.js'

export const apiHost = ({ apiHost = '127.0.0.1' }: ClusterEnvironment): string => apiHost

/** Returns the name of the node in each address range of the pod network, or '' if no node has it. */
function namesByRange(config: ClusterConfig, environment: ClusterEnvironment, nodes: readonly ClusterNode[]): string[] {
  if (!hasPodNetwork(config, environment)) return []
  const names = new Map(nodes.map(({ index, name }) => [index, name]))
  return upTo((nodes.at(-1)?.index ?? -1) + 1).map(index => names.get(index) ?? '')
}

export const addressRangesOf = (
  config: ClusterConfig,
  environment: ClusterEnvironment,
  nodes: readonly ClusterNode[]
): readonly AddressRangeSpec[] =>
  clusterRanges(
    environment,
    config.serviceCidr,
    namesByRange(config, environment, nodes),
    config.apiservers === 1 ? apiHost(environment) : undefined
  )

export function machineRangesOf(
  config: ClusterConfig,
  environment: ClusterEnvironment,
  nodes: readonly ClusterNode[]
): Readonly<Record<string, string>> {
  const controls = upTo(config.apiservers).map(index => controlMachineName(index, environment.member))
  return machineRanges(environment, controls, namesByRange(config, environment, nodes))
}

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
