// Sets up the network namespace of a cluster with real containers. Other clusters never load this file.

import { KernelRules, loadRules, setUpNetwork, throwUnsupported } from '../../containers/pod-network/node/index.js'
import {
  type AddressConfig,
  balancerRange,
  hostAlias,
  routedRanges,
  serviceRanges,
  uplinkRange
} from '../../kubernetes/network/index.js'
import type { ClusterConfig } from '../../kubernetes/topology/index.js'
import { allowedPortRules } from './allowed-host-ports.js'

/** Throws an error with advice for the user if this host cannot set up the network. */
export async function openRoutedNetwork(addressing: AddressConfig, config: ClusterConfig): Promise<KernelRules> {
  const { serviceCidr: configuredCidr, allowHostPorts } = config
  const ranges = [
    addressing.routed?.pods ?? routedRanges.pods,
    balancerRange(addressing),
    ...serviceRanges(addressing, configuredCidr)
  ]
  if (allowHostPorts.length > 0) ranges.push(`${hostAlias.address}/32`)
  // The API also listens on the advertised address inside this namespace.
  if (config.advertiseAddress !== undefined) ranges.push(`${config.advertiseAddress}/32`)
  const isLoopback = (range: string): boolean => range.startsWith('127.')
  const rules = new KernelRules(serviceRanges(addressing, configuredCidr))
  const routes = setUpNetwork({
    routed: ranges.filter(range => !isLoopback(range)),
    loopback: ranges.filter(isLoopback),
    uplink: uplinkRange
  })
  await Promise.all([routes, rules.services.open().catch(throwUnsupported)])
  if (allowHostPorts.length > 0) await loadRules(allowedPortRules(allowHostPorts))
  const proxied = [
    '127.0.0.0/8',
    ...serviceRanges(addressing, configuredCidr),
    ...(config.advertiseAddress === undefined ? [] : [config.advertiseAddress])
  ]
  await rules.set({ proxied })
  return rules
}
