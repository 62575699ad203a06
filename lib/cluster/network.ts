// Chooses a cluster's addresses other than its loopback ranges, and how they are routed.

import type { KernelRules } from '../containers/pod-network/node/index.js'
import { type AddressTable, hasOwnNetwork, listenOnHost } from '../io/network/index.js'
import { contains } from '../io/sockets/index.js'
import {
  type AddressGround,
  advertisedFault,
  apiserverAddress,
  routedFault,
  routedRanges,
  serviceAddress,
  standInRange,
  uplinkRange
} from '../kubernetes/network/index.js'
import type { ClusterShape } from '../topology/index.js'
import type { ClusterFacts } from './data-dir.js'
import { canListen } from './free-port.js'
import { lendAddresses } from './namespaces/index.js'
import type { StoredCluster } from './stored-cluster.js'

const hasRealPods = ({ runtime }: ClusterShape): boolean => runtime === 'runc'

/**
 * A Service never changes its address, so the first start of a cluster decides which range is used. Throws if the
 * current options conflict with that choice.
 */
export function withServiceRange(stored: StoredCluster, shape: ClusterShape): StoredCluster {
  const { facts } = stored
  const isAdvertised = shape.advertiseAddress !== undefined
  if (facts.isNew === true) return { ...stored, facts: { ...facts, hasRoutedServices: hasRealPods(shape) || isAdvertised || undefined } }
  if (!isAdvertised || facts.hasRoutedServices === true || shape.serviceCidr !== '') return stored
  throw new Error(
    'the Services in this data directory have permanent loopback addresses, which other machines cannot reach: start it without --advertise-address, or choose another --data-dir'
  )
}

const isOpenToAll = ({ allowsAll, settings }: ClusterShape): boolean =>
  (allowsAll || settings.authorizers?.some(({ type }) => type === 'AlwaysAllow') === true) &&
  settings.authentication?.anonymity?.isAllowed !== false

/** Throws an error with advice for the user if the API cannot be served on the advertised address. */
export async function checkAdvertised(shape: ClusterShape, port: number): Promise<void> {
  const { advertiseAddress: address, serviceCidr } = shape
  if (address === undefined) return
  const refused = (why: string): Error => new Error(`--advertise-address ${address}: ${why}`)
  const fault = advertisedFault(address, (serviceCidr || routedRanges.services).split(','))
  if (fault !== undefined) throw refused(fault)
  if (hasRealPods(shape) && contains(uplinkRange, address))
    throw refused(`it is in ${uplinkRange}, which --runtime runc reserves: give an address of another network`)
  if (isOpenToAll(shape))
    throw refused('AlwaysAllow would give everybody on the network all rights: leave it out, or add --anonymous-auth=false')
  if (!(await canListen(address, 0, true)))
    throw refused('this machine does not have that address: `ip -brief address` lists those that it has')
  if (!(await canListen(address, port, true))) throw refused(`its port ${port} is taken: free it, or choose another with --port`)
}

/** With real containers, the API listens in the cluster's namespace. The outer process relays other machines to it until the cluster exits. */
export async function relayAdvertised({ advertiseAddress: address }: ClusterShape, port: number, addresses: AddressTable): Promise<void> {
  if (address === undefined || !hasOwnNetwork()) return
  lendAddresses(addresses)
  await listenOnHost({ transport: 'TCP', places: [{ address, port }], target: { address, port }, isAdvertised: true })
}

export function routedOf({ hasRoutedServices }: ClusterFacts, shape: ClusterShape): AddressGround['routed'] {
  const services = hasRoutedServices === true ? { services: routedRanges.services } : undefined
  // With an advertised address, the usual pod range is left to the external nodes.
  const pods = shape.advertiseAddress === undefined ? routedRanges.pods : standInRange(0)
  return hasRealPods(shape) ? { ...services, pods } : services
}

/** Returns the addresses at which pods reach the API. */
export function apiAddressesOf(ground: AddressGround, shape: ClusterShape): readonly string[] {
  const endpoints = Array.from({ length: hasRealPods(shape) ? shape.apiservers : 0 }, (_, index) => apiserverAddress(ground, index))
  return [
    serviceAddress(ground, shape.serviceCidr, 1),
    ...endpoints,
    ...(shape.advertiseAddress === undefined ? [] : [shape.advertiseAddress])
  ]
}

/** Sets up routing for real containers. Returns undefined if the cluster only needs loopback addresses. */
export async function openNetwork(ground: AddressGround, shape: ClusterShape): Promise<KernelRules | undefined> {
  if (!hasRealPods(shape)) return undefined
  const fault = routedFault(shape.serviceCidr)
  if (fault !== undefined) throw new Error(fault)
  // We must not change the host's routes and firewall rules, so this needs a separate network namespace.
  if (!hasOwnNetwork()) throw new Error('real containers need a process of their own: use `kabuki up --runtime runc`, or startCluster')
  return (await import('./routed-network.js')).openRoutedNetwork(ground, shape)
}
