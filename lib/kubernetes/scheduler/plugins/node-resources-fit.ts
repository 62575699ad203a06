// The NodeResourcesFit plugin accepts nodes that have enough free resources for the pod's requests. It prefers the
// nodes with the most free resources (LeastAllocated), unless its arguments select another strategy.

import type { ConfigReader } from '../../object/index.js'
import type { NodeAmounts, NodeFacts, NodeInfo } from '../framework/node-info.js'
import type { Plugin, Rejection } from '../framework/plugin.js'
import type { PodInfo } from '../framework/pod-info.js'
import type { Resources } from '../framework/resources.js'
import {
  type AllocationScorer,
  coreResources,
  isExtendedResource,
  leastAllocated,
  mostAllocated,
  parseResourceWeights,
  parseShape,
  type ResourceWeight,
  requestedToCapacityRatio,
  weightedResource
} from './resource-allocation.js'

interface FitArgs {
  readonly rate: AllocationScorer
  /** Whether resources that score 0 are left out of the weighted mean, as in the RequestedToCapacityRatio strategy. */
  readonly skipsZero: boolean
  readonly weights: readonly ResourceWeight[]
  /** Returns true for extended resources that are accounted for outside the scheduler. */
  readonly ignores: (resource: string) => boolean
}

const createPlugin = ({ ignores, ...args }: FitArgs): Plugin => ({
  name: 'NodeResourcesFit',
  isLocal: true,
  weight: 1,
  filter: (pod, { devices }) => {
    const allRequests = withoutIgnored(pod.requests, ignores)
    const hasClasses = devices.classesFor(pod).length > 0
    return {
      filter: node => {
        const requests = hasClasses
          ? withoutDeviceResources(allRequests, devices.classesFor(pod, node.facts))
          : allRequests
        return fits(requests, node) ? undefined : buildRejection(requests, node)
      }
    }
  },
  score: (pod, { devices }) => {
    const score = createScorer(pod, args)
    return {
      score: args.weights.some(({ name }) => isExtendedResource(name))
        ? node => score(devices.counted(pod, node))
        : score
    }
  },
  helpedBy: (event, pod, { devices }) => {
    const classes = devices.classesFor(pod)
    const requests = withoutDeviceResources(withoutIgnored(pod.requests, ignores), classes)
    switch (event.type) {
      case 'devicesUpdated':
        return classes.length > 0
      case 'podGone':
        return true // Even a pod without requests frees one of the node's pod slots.
      case 'podUpdated':
        return isAnyLess(event.pod.requests, event.before.requests)
      case 'nodeAdded':
        return fitsEmptyNode(requests, event.node.facts)
      case 'nodeUpdated': {
        const { allocatable } = event.node.facts
        return (
          fitsEmptyNode(requests, event.node.facts) &&
          (classes.length > 0 || isAnyLess(event.before.allocatable, allocatable))
        )
      }
      default:
        return false
    }
  },
  configured: args => createPlugin(parseArgs(args))
})

export const nodeResourcesFit = createPlugin({
  rate: leastAllocated,
  skipsZero: false,
  weights: coreResources,
  ignores: () => false
})

function parseArgs(args: ConfigReader): FitArgs {
  const resources = args.texts('ignoredResources')
  const groups = args.texts('ignoredResourceGroups')
  const strategy = args.map('scoringStrategy')
  const type =
    strategy.text('type', ['LeastAllocated', 'MostAllocated', 'RequestedToCapacityRatio']) || 'LeastAllocated'
  const weights = parseResourceWeights(strategy, 100)
  const ratio = strategy.map('requestedToCapacityRatio')
  const shape = parseShape(ratio)
  ratio.end()
  strategy.end()
  const isRatio = type === 'RequestedToCapacityRatio'
  if (isRatio && shape.length === 0) ratio.fault('shape', 'needs at least one point')
  const rate = isRatio ? requestedToCapacityRatio(shape) : type === 'MostAllocated' ? mostAllocated : leastAllocated
  const ignores = (name: string): boolean => resources.includes(name) || groups.includes(name.split('/')[0] as string)
  return { rate, skipsZero: isRatio, weights, ignores: resources.length + groups.length === 0 ? () => false : ignores }
}

/** Removes the resources listed in `classes`, because the DynamicResources plugin accounts for them. */
const withoutDeviceResources = (requests: Resources, classes: readonly (readonly string[])[]): Resources =>
  withoutIgnored(requests, name => classes.some(([resource]) => resource === name))

function withoutIgnored(requests: Resources, ignores: FitArgs['ignores']): Resources {
  if (requests.scalars.size === 0) return requests
  const scalars = new Map([...requests.scalars].filter(([name]) => !ignores(name)))
  return scalars.size === requests.scalars.size ? requests : { ...requests, scalars }
}

/**
 * Whether the node has enough free resources. This runs for every pair of a pod and a node, so it allocates no memory.
 */
function fits(requests: Resources, { facts, requested, pods }: NodeInfo): boolean {
  const { allocatable } = facts
  if (pods.size + 1 > allocatable.pods) return false
  if (requests.milliCpu > 0 && requests.milliCpu > allocatable.milliCpu - requested.milliCpu) return false
  if (requests.memory > 0 && requests.memory > allocatable.memory - requested.memory) return false
  if (
    requests.ephemeralStorage > 0 &&
    requests.ephemeralStorage > allocatable.ephemeralStorage - requested.ephemeralStorage
  )
    return false
  if (requests.scalars.size > 0) {
    for (const [name, amount] of requests.scalars) {
      if (amount > 0 && amount > (allocatable.scalars.get(name) ?? 0) - (requested.scalars.get(name) ?? 0)) return false
    }
  }
  return true
}

function buildRejection(requests: Resources, { facts, requested, pods }: NodeInfo): Rejection {
  const { allocatable } = facts
  const reasons: string[] = []
  let resolvable = true
  const check = (name: string, amount: number, total: number, used: number): void => {
    if (amount === 0 || amount <= total - used) return
    reasons.push(`Insufficient ${name}`)
    // Preemption cannot help if the request exceeds the node's total.
    if (amount > total) resolvable = false
  }
  if (pods.size + 1 > allocatable.pods) reasons.push('Too many pods')
  check('cpu', requests.milliCpu, allocatable.milliCpu, requested.milliCpu)
  check('memory', requests.memory, allocatable.memory, requested.memory)
  check('ephemeral-storage', requests.ephemeralStorage, allocatable.ephemeralStorage, requested.ephemeralStorage)
  for (const [name, amount] of requests.scalars) {
    check(name, amount, allocatable.scalars.get(name) ?? 0, requested.scalars.get(name) ?? 0)
  }
  return { reasons, resolvable }
}

function createScorer(
  pod: PodInfo,
  { rate, skipsZero, weights }: Omit<FitArgs, 'ignores'>
): (node: NodeAmounts) => number {
  const resources = weights.map(({ name, weight }) => weightedResource(name, weight))
  return node => {
    let sum = 0
    let totalWeight = 0
    for (const resource of resources) {
      const capacity = resource.capacity(pod, node)
      const points = capacity === 0 ? 0 : rate(resource.allocated(pod, node), capacity)
      if (capacity === 0 || (skipsZero && points === 0)) continue
      sum += points * resource.weight
      totalWeight += resource.weight
    }
    if (totalWeight === 0) return 0
    return skipsZero ? Math.round(sum / totalWeight) : Math.floor(sum / totalWeight)
  }
}

function fitsEmptyNode(requests: Resources, { allocatable }: NodeFacts): boolean {
  if (allocatable.pods < 1 || requests.milliCpu > allocatable.milliCpu || requests.memory > allocatable.memory)
    return false
  if (requests.ephemeralStorage > allocatable.ephemeralStorage) return false
  for (const [name, amount] of requests.scalars) if (amount > (allocatable.scalars.get(name) ?? 0)) return false
  return true
}

/** Whether any amount of `a` is below that of `b`. */
function isAnyLess(a: Resources, b: Resources): boolean {
  if (a.milliCpu < b.milliCpu || a.memory < b.memory || a.ephemeralStorage < b.ephemeralStorage || a.pods < b.pods)
    return true
  for (const [name, amount] of b.scalars) if ((a.scalars.get(name) ?? 0) < amount) return true
  return false
}
