// Network: which addresses a cluster has beside those that it has claimed, and who routes them.

import type { KernelRules } from '../containers/pod-network/node/index.js'
import { hasOwnNetwork } from '../io/network/index.js'
import { type AddressGround, apiserverAddress, routedFault, routedRanges, serviceAddress } from '../kubernetes/network/index.js'
import type { ClusterShape } from '../plan/index.js'
import type { ClusterFacts } from './data-dir.js'
import type { StoredCluster } from './stored-cluster.js'

const hasRealPods = ({ runtime }: ClusterShape): boolean => runtime === 'runc'

/** Services keep their addresses for life, so the runtime of the first start decides which they get. */
export const withServiceRange = (stored: StoredCluster, shape: ClusterShape): StoredCluster =>
  stored.facts.isNew === true ? { ...stored, facts: { ...stored.facts, hasRoutedServices: hasRealPods(shape) || undefined } } : stored

export function routedOf({ hasRoutedServices }: ClusterFacts, shape: ClusterShape): AddressGround['routed'] {
  const services = hasRoutedServices === true ? { services: routedRanges.services } : undefined
  return hasRealPods(shape) ? { ...services, pods: routedRanges.pods } : services
}

/** At which pods find the API. */
export function apiAddressesOf(ground: AddressGround, shape: ClusterShape): readonly string[] {
  const endpoints = Array.from({ length: hasRealPods(shape) ? shape.apiservers : 0 }, (_, index) => apiserverAddress(ground, index))
  return [serviceAddress(ground, shape.serviceCidr, 1), ...endpoints]
}

/** Undefined: loopback is all that it needs. Throws an Error that says what to do. */
export async function openNetwork(ground: AddressGround, shape: ClusterShape): Promise<KernelRules | undefined> {
  if (!hasRealPods(shape)) return undefined
  const fault = routedFault(shape.serviceCidr)
  if (fault !== undefined) throw new Error(fault)
  // The routes and rules of the host are not ours to change.
  if (!hasOwnNetwork()) throw new Error('real containers need a process of their own: use `kabuki up --runtime runc`, or startCluster')
  return (await import('./routed-network.js')).openRoutedNetwork(ground, shape.serviceCidr, shape.apiservers)
}
