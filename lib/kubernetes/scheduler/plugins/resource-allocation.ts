// Scores a node by how much of each resource would be allocated after adding a pod. This corresponds to upstream's
// `resourceAllocationScorer` and its strategies.

import type { ConfigReader } from '../../object/index.js'
import type { NodeAmounts } from '../framework/node-info.js'
import { scoreMax } from '../framework/plugin.js'
import type { PodInfo } from '../framework/pod-info.js'
import type { Resources } from '../framework/resources.js'

/** A node resource and its weight in the score. */
export interface WeightedResource {
  readonly weight: number
  /** Returns the allocatable amount, or 0 if the resource is not scored for this pod and node. */
  capacity(pod: PodInfo, node: NodeAmounts): number
  /**
   * Returns the amount requested on the node, including by this pod. For CPU and memory, this includes the defaults
   * assumed for containers without requests.
   */
  allocated(pod: PodInfo, node: NodeAmounts): number
}

/** Returns a score from 0 to `scoreMax` for one resource. */
export type AllocationScorer = (allocated: number, capacity: number) => number

export const leastAllocated: AllocationScorer = (allocated, capacity) =>
  allocated > capacity ? 0 : Math.floor(((capacity - allocated) * scoreMax) / capacity)

export const mostAllocated: AllocationScorer = (allocated, capacity) =>
  Math.floor((Math.min(allocated, capacity) * scoreMax) / capacity)

interface ShapePoint {
  readonly utilization: number // 0 to 100.
  readonly score: number // 0 to 10.
}

/** Parses the `shape` field of a plugin's arguments. */
export function parseShape(args: ConfigReader): ShapePoint[] {
  const shape = args.maps('shape').map(fields => {
    const point = {
      utilization: fields.whole('utilization', 0, { min: 0, max: 100 }),
      score: fields.whole('score', 0, { min: 0, max: 10 })
    }
    fields.end()
    return point
  })
  if (shape.some(({ utilization }, i) => utilization <= (shape[i - 1]?.utilization ?? -1)))
    args.fault('shape', 'must be sorted by utilization')
  return shape
}

/** Returns a scorer that interpolates linearly between the points of the shape. */
export function requestedToCapacityRatio(shape: readonly ShapePoint[]): AllocationScorer {
  const points = shape.map(({ utilization, score }) => ({ at: utilization, score: score * 10 }))
  return (allocated, capacity) => {
    const used = allocated > capacity ? 100 : Math.trunc((allocated * 100) / capacity)
    const next = points.findIndex(({ at }) => used <= at)
    if (next <= 0) return (next === 0 ? points[0] : points.at(-1))?.score ?? 0
    const [from, to] = [
      points[next - 1] as { at: number; score: number },
      points[next] as { at: number; score: number }
    ]
    return from.score + Math.trunc(((to.score - from.score) * (used - from.at)) / (to.at - from.at))
  }
}

export function weightedResource(name: string, weight: number): WeightedResource {
  switch (name) {
    case 'cpu':
      return {
        weight,
        capacity: (_pod, { facts }) => facts.allocatable.milliCpu,
        allocated: (pod, node) => node.nonZeroMilliCpu + pod.nonZeroMilliCpu
      }
    case 'memory':
      return {
        weight,
        capacity: (_pod, { facts }) => facts.allocatable.memory,
        allocated: (pod, node) => node.nonZeroMemory + pod.nonZeroMemory
      }
    default:
      return {
        weight,
        // An extended resource does not affect the score of a pod that does not request it.
        capacity: ({ requests }, { facts }) =>
          isExtendedResource(name) && amountOf(requests, name) === 0 ? 0 : amountOf(facts.allocatable, name),
        allocated: ({ requests }, { requested }) => amountOf(requested, name) + amountOf(requests, name)
      }
  }
}

export const isExtendedResource = (resource: string): boolean =>
  !['cpu', 'memory', 'ephemeral-storage'].includes(resource)

export function amountOf(resources: Resources, name: string): number {
  switch (name) {
    case 'cpu':
      return resources.milliCpu
    case 'memory':
      return resources.memory
    case 'ephemeral-storage':
      return resources.ephemeralStorage
    default:
      return resources.scalars.get(name) ?? 0
  }
}

export interface ResourceWeight {
  readonly name: string
  readonly weight: number
}

export const coreResources: readonly ResourceWeight[] = [
  { name: 'cpu', weight: 1 },
  { name: 'memory', weight: 1 }
]

/** Parses the `resources` field of a plugin's arguments. The default is CPU and memory. */
export function parseResourceWeights(args: ConfigReader, weightMax: number): readonly ResourceWeight[] {
  const found = args.maps('resources').map(fields => {
    const name = fields.text('name')
    if (name === '') fields.fault('name', 'is missing')
    const weight = fields.whole('weight', 1, { min: 0, max: weightMax }) || 1
    fields.end()
    return { name, weight }
  })
  return found.length === 0 ? coreResources : found
}
