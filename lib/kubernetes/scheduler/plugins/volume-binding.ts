// The VolumeBinding plugin accepts nodes on which the pod's volumes are accessible, or can be bound or provisioned. It
// prefers the nodes with the most free storage.

import { type ClusterEvent, type Plugin, rejection } from '../framework/plugin.js'
import { bindTimeoutMs } from '../volumes/volume-binder.js'
import { type AllocationScorer, parseShape, requestedToCapacityRatio } from './resource-allocation.js'

const createScorer =
  (scoreAllocation: AllocationScorer): NonNullable<Plugin['score']> =>
  ({ pod, claims }, { storage, gates }) => {
    const podClaims = claims.length > 0 && gates.has('StorageCapacityScoring') ? storage.claimsOf(pod) : ''
    if (typeof podClaims === 'string' || podClaims.delayed.length === 0) return undefined
    return {
      score: ({ facts }) => {
        const points = storage
          .utilization(podClaims, facts)
          .map(([requested, capacity]) => scoreAllocation(requested, capacity))
        return Math.round(points.reduce((sum, value) => sum + value, 0) / (points.length || 1))
      }
    }
  }

export const volumeBinding: Plugin = {
  name: 'VolumeBinding',
  filter: ({ pod, claims }, { storage }) => {
    if (claims.length === 0) return undefined
    const podClaims = storage.claimsOf(pod)
    if (typeof podClaims === 'string') return { rejected: rejection(podClaims, false) }
    return {
      filter: ({ facts }) => {
        const choice = storage.choose(podClaims, facts)
        return typeof choice === 'string' ? rejection(choice, false) : undefined
      }
    }
  },
  scoreGate: 'StorageCapacityScoring',
  score: createScorer(
    requestedToCapacityRatio([
      { utilization: 0, score: 10 },
      { utilization: 100, score: 0 }
    ])
  ),
  helpedBy: (event, { claims }) =>
    isRelevantStorageEvent(event, claims) || event.type === 'nodeAdded' || event.type === 'nodeUpdated',
  configured: (args, gates) => {
    args.fixed('bindTimeoutSeconds', [bindTimeoutMs / 1000], 'cannot be changed here')
    const shape = gates.has('StorageCapacityScoring') ? parseShape(args) : []
    return shape.length === 0
      ? volumeBinding
      : { ...volumeBinding, score: createScorer(requestedToCapacityRatio(shape)) }
  }
}

/**
 * A change to a volume or class is relevant to every pod with claims. A change to a claim is relevant only to the pods
 * that use it.
 */
export const isRelevantStorageEvent = (event: ClusterEvent, claims: readonly string[]): boolean =>
  event.type === 'storageUpdated' && (event.claim === undefined || claims.includes(event.claim))
