// Chooses a cluster's addresses other than its loopback ranges, and how they are routed.

import type { KernelRules } from '../../containers/pod-network/node/index.js'
import { type AddressTable, hasOwnNetwork, listenOnHost } from '../../io/network/index.js'
import { cidrContains } from '../../io/sockets/index.js'
import {
  type AddressConfig,
  apiserverAddress,
  routedRanges,
  serviceAddress,
  standInRange,
  uplinkRange,
  validateAdvertisedAddress,
  validateRoutedServiceRange
} from '../../kubernetes/network/index.js'
import type { ClusterConfig } from '../../kubernetes/topology/index.js'
import type { ClusterFacts } from './data-dir.js'
import { canListen } from './free-port.js'
import { setClientAddressTable } from './namespaces/index.js'
import type { StoredCluster } from './read-cluster-metadata.js'

const hasRealPods = ({ runtime }: ClusterConfig): boolean => runtime === 'runc'

/**
 * A Service never changes its address, so the first start of a cluster decides which range is used. Throws if the
 * current options conflict with that choice.
 */
export function withServiceRange(stored: StoredCluster, config: ClusterConfig): StoredCluster {
  const { facts } = stored
  const isAdvertised = config.advertiseAddress !== undefined
  if (facts.isNew === true)
    return { ...stored, facts: { ...facts, hasRoutedServices: hasRealPods(config) || isAdvertised || undefined } }
  if (!isAdvertised || facts.hasRoutedServices === true || config.serviceCidr !== '') return stored
  throw new Error(
    'the Services in this data directory have permanent loopback addresses, which other machines cannot reach: start it without --advertise-address, or choose another --data-dir'
  )
}

const isOpenToAll = ({ allowsAll, settings }: ClusterConfig): boolean =>
  (allowsAll || settings.authorizers?.some(({ type }) => type === 'AlwaysAllow') === true) &&
  settings.authentication?.anonymity?.isAllowed !== false

/** Throws an error with advice for the user if the API cannot be served on the advertised address. */
export async function checkAdvertised(config: ClusterConfig, port: number): Promise<void> {
  const { advertiseAddress: address, serviceCidr } = config
  if (address === undefined) return
  const advertiseError = (reason: string): Error => new Error(`--advertise-address ${address}: ${reason}`)
  const problem = validateAdvertisedAddress(address, (serviceCidr || routedRanges.services).split(','))
  if (problem !== undefined) throw advertiseError(problem)
  if (hasRealPods(config) && cidrContains(uplinkRange, address))
    throw advertiseError(`it is in ${uplinkRange}, which --runtime runc reserves: give an address of another network`)
  if (isOpenToAll(config))
    throw advertiseError(
      'AlwaysAllow would give everybody on the network all rights: leave it out, or add --anonymous-auth=false'
    )
  if (!(await canListen(address, 0, true)))
    throw advertiseError('this machine does not have that address: `ip -brief address` lists those that it has')
  if (!(await canListen(address, port, true)))
    throw advertiseError(`its port ${port} is taken: free it, or choose another with --port`)
}

/**
 * With real containers, the API listens in the cluster's namespace. The outer process relays other machines to it until
 * the cluster exits.
 */
export async function relayAdvertised(
  { advertiseAddress: address }: ClusterConfig,
  port: number,
  addresses: AddressTable
): Promise<void> {
  if (address === undefined || !hasOwnNetwork()) return
  setClientAddressTable(addresses)
  await listenOnHost({ transport: 'TCP', places: [{ address, port }], target: { address, port }, isAdvertised: true })
}

export function routedRangesOf({ hasRoutedServices }: ClusterFacts, config: ClusterConfig): AddressConfig['routed'] {
  const services = hasRoutedServices === true ? { services: routedRanges.services } : undefined
  // With an advertised address, the usual pod range is left to the external nodes.
  const pods = config.advertiseAddress === undefined ? routedRanges.pods : standInRange(0)
  return hasRealPods(config) ? { ...services, pods } : services
}

/** Returns the addresses at which pods reach the API. */
export function apiAddressesOf(addressing: AddressConfig, config: ClusterConfig): readonly string[] {
  const endpoints = Array.from({ length: hasRealPods(config) ? config.apiservers : 0 }, (_, index) =>
    apiserverAddress(addressing, index)
  )
  return [
    serviceAddress(addressing, config.serviceCidr, 1),
    ...endpoints,
    ...(config.advertiseAddress === undefined ? [] : [config.advertiseAddress])
  ]
}

/** Sets up routing for real containers. Returns undefined if the cluster only needs loopback addresses. */
export async function openNetwork(addressing: AddressConfig, config: ClusterConfig): Promise<KernelRules | undefined> {
  if (!hasRealPods(config)) return undefined
  const problem = validateRoutedServiceRange(config.serviceCidr)
  if (problem !== undefined) throw new Error(problem)
  // We must not change the host's routes and firewall rules, so this needs a separate network namespace.
  if (!hasOwnNetwork())
    throw new Error('real containers need a process of their own: use `kabuki up --runtime runc`, or startCluster')
  return (await import('./set-up-network-namespace.js')).openRoutedNetwork(addressing, config)
}
