// The VolumeBinding plugin accepts nodes on which the pod's volumes are accessible, or can be bound or provisioned. It
// prefers the nodes with the most free storage.

import { type ClusterEvent, type Plugin, rejection } from '../framework/plugin.js'
import { bindTimeoutMs } from '../volumes/volume-binder.js'
import { type AllocationRate, allocatedBy, shapeOf } from './resource-allocation.js'

const scoreBy =
  (rate: AllocationRate): NonNullable<Plugin['score']> =>
  ({ pod, claims }, { storage, gates }) => {
    const found = claims.length > 0 && gates.has('StorageCapacityScoring') ? storage.claimsOf(pod) : ''
    if (typeof found === 'string' || found.delayed.length === 0) return undefined
    return {
      score: ({ facts }) => {
        const points = storage.utilization(found, facts).map(([requested, capacity]) => rate(requested, capacity))
        return Math.round(points.reduce((sum, one) => sum + one, 0) / (points.length || 1))
      }
    }
  }

export const volumeBinding: Plugin = {
  name: 'VolumeBinding',
  filter: ({ pod, claims }, { storage }) => {
    if (claims.length === 0) return undefined
    const found = storage.claimsOf(pod)
    if (typeof found === 'string') return { rejected: rejection(found, false) }
    return {
      filter: ({ facts }) => {
        const choice = storage.choose(found, facts)
        return typeof choice === 'string' ? rejection(choice, false) : undefined
      }
    }
  },
  scoreGate: 'StorageCapacityScoring',
  score: scoreBy(
    allocatedBy([
      { utilization: 0, score: 10 },
      { utilization: 100, score: 0 }
    ])
  ),
  helpedBy: (event, { claims }) => isAboutStorage(event, claims) || event.type === 'nodeAdded' || event.type === 'nodeUpdated',
  configured: (args, gates) => {
    args.fixed('bindTimeoutSeconds', [bindTimeoutMs / 1000], 'cannot be changed here')
    const shape = gates.has('StorageCapacityScoring') ? shapeOf(args) : []
    return shape.length === 0 ? volumeBinding : { ...volumeBinding, score: scoreBy(allocatedBy(shape)) }
  }
}

/** A change to a volume or class is relevant to every pod with claims. A change to a claim is relevant only to the pods that use it. */
export const isAboutStorage = (event: ClusterEvent, claims: readonly string[]): boolean =>
  event.type === 'storageUpdated' && (event.claim === undefined || claims.includes(event.claim))
