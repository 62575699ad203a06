// The NodeResourcesFit plugin accepts nodes that have enough free resources for the pod's requests. It prefers the
// nodes with the most free resources (LeastAllocated), unless its arguments select another strategy.

import type { Fields } from '../../object/index.js'
import type { NodeAmounts, NodeFacts, NodeInfo } from '../framework/node-info.js'
import type { Plugin, Rejection } from '../framework/plugin.js'
import type { PodInfo } from '../framework/pod-info.js'
import type { Resources } from '../framework/resources.js'
import {
  type AllocationRate,
  allocatedBy,
  coreResources,
  isExtended,
  leastAllocated,
  mostAllocated,
  type NamedWeight,
  shapeOf,
  weighedResource,
  weightsOf
} from './resource-allocation.js'

interface FitArgs {
  readonly rate: AllocationRate
  /** Whether resources that score 0 are left out of the weighted mean, as in the RequestedToCapacityRatio strategy. */
  readonly skipsZero: boolean
  readonly weights: readonly NamedWeight[]
  /** Returns true for extended resources that are accounted for outside the scheduler. */
  readonly ignores: (resource: string) => boolean
}

const fitBy = ({ ignores, ...args }: FitArgs): Plugin => ({
  name: 'NodeResourcesFit',
  isLocal: true,
  weight: 1,
  filter: (pod, { devices }) => {
    const all = counted(pod.requests, ignores)
    const hasClasses = devices.classesFor(pod).length > 0
    return {
      filter: node => {
        const requests = hasClasses ? without(all, devices.classesFor(pod, node.facts)) : all
        return fits(requests, node) ? undefined : insufficient(requests, node)
      }
    }
  },
  score: (pod, { devices }) => {
    const score = scorer(pod, args)
    return { score: args.weights.some(({ name }) => isExtended(name)) ? node => score(devices.counted(pod, node)) : score }
  },
  helpedBy: (event, pod, { devices }) => {
    const classes = devices.classesFor(pod)
    const requests = without(counted(pod.requests, ignores), classes)
    switch (event.type) {
      case 'devicesUpdated':
        return classes.length > 0
      case 'podGone':
        return true // Even a pod without requests frees one of the node's pod slots.
      case 'podUpdated':
        return isLess(event.pod.requests, event.before.requests)
      case 'nodeAdded':
        return fitsEmpty(requests, event.node.facts)
      case 'nodeUpdated': {
        const { allocatable } = event.node.facts
        return fitsEmpty(requests, event.node.facts) && (classes.length > 0 || isLess(event.before.allocatable, allocatable))
      }
      default:
        return false
    }
  },
  configured: args => fitBy(argsOf(args))
})

export const nodeResourcesFit = fitBy({ rate: leastAllocated, skipsZero: false, weights: coreResources, ignores: () => false })

function argsOf(args: Fields): FitArgs {
  const resources = args.texts('ignoredResources')
  const groups = args.texts('ignoredResourceGroups')
  const strategy = args.map('scoringStrategy')
  const type = strategy.text('type', ['LeastAllocated', 'MostAllocated', 'RequestedToCapacityRatio']) || 'LeastAllocated'
  const weights = weightsOf(strategy, 100)
  const ratio = strategy.map('requestedToCapacityRatio')
  const shape = shapeOf(ratio)
  ratio.end()
  strategy.end()
  const isRatio = type === 'RequestedToCapacityRatio'
  if (isRatio && shape.length === 0) ratio.fault('shape', 'needs at least one point')
  const rate = isRatio ? allocatedBy(shape) : type === 'MostAllocated' ? mostAllocated : leastAllocated
  const ignores = (name: string): boolean => resources.includes(name) || groups.includes(name.split('/')[0] as string)
  return { rate, skipsZero: isRatio, weights, ignores: resources.length + groups.length === 0 ? () => false : ignores }
}

/** Removes the resources listed in `classes`, because the DynamicResources plugin accounts for them. */
const without = (requests: Resources, classes: readonly (readonly string[])[]): Resources =>
  counted(requests, name => classes.some(([resource]) => resource === name))

function counted(requests: Resources, ignores: FitArgs['ignores']): Resources {
  if (requests.scalars.size === 0) return requests
  const scalars = new Map([...requests.scalars].filter(([name]) => !ignores(name)))
  return scalars.size === requests.scalars.size ? requests : { ...requests, scalars }
}

/** Whether the node has enough free resources. This runs for every pair of a pod and a node, so it allocates no memory. */
function fits(wanted: Resources, { facts, requested, pods }: NodeInfo): boolean {
  const { allocatable } = facts
  if (pods.size + 1 > allocatable.pods) return false
  if (wanted.milliCpu > 0 && wanted.milliCpu > allocatable.milliCpu - requested.milliCpu) return false
  if (wanted.memory > 0 && wanted.memory > allocatable.memory - requested.memory) return false
  if (wanted.ephemeralStorage > 0 && wanted.ephemeralStorage > allocatable.ephemeralStorage - requested.ephemeralStorage) return false
  if (wanted.scalars.size > 0) {
    for (const [name, amount] of wanted.scalars) {
      if (amount > 0 && amount > (allocatable.scalars.get(name) ?? 0) - (requested.scalars.get(name) ?? 0)) return false
    }
  }
  return true
}

function insufficient(wanted: Resources, { facts, requested, pods }: NodeInfo): Rejection {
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
  check('cpu', wanted.milliCpu, allocatable.milliCpu, requested.milliCpu)
  check('memory', wanted.memory, allocatable.memory, requested.memory)
  check('ephemeral-storage', wanted.ephemeralStorage, allocatable.ephemeralStorage, requested.ephemeralStorage)
  for (const [name, amount] of wanted.scalars) {
    check(name, amount, allocatable.scalars.get(name) ?? 0, requested.scalars.get(name) ?? 0)
  }
  return { reasons, resolvable }
}

function scorer(pod: PodInfo, { rate, skipsZero, weights }: Omit<FitArgs, 'ignores'>): (node: NodeAmounts) => number {
  const resources = weights.map(({ name, weight }) => weighedResource(name, weight))
  return node => {
    let sum = 0
    let all = 0
    for (const resource of resources) {
      const capacity = resource.capacity(pod, node)
      const points = capacity === 0 ? 0 : rate(resource.taken(pod, node), capacity)
      if (capacity === 0 || (skipsZero && points === 0)) continue
      sum += points * resource.weight
      all += resource.weight
    }
    if (all === 0) return 0
    return skipsZero ? Math.round(sum / all) : Math.floor(sum / all)
  }
}

function fitsEmpty(wanted: Resources, { allocatable }: NodeFacts): boolean {
  if (allocatable.pods < 1 || wanted.milliCpu > allocatable.milliCpu || wanted.memory > allocatable.memory) return false
  if (wanted.ephemeralStorage > allocatable.ephemeralStorage) return false
  for (const [name, amount] of wanted.scalars) if (amount > (allocatable.scalars.get(name) ?? 0)) return false
  return true
}

/** Whether any amount of `a` is below that of `b`. */
function isLess(a: Resources, b: Resources): boolean {
  if (a.milliCpu < b.milliCpu || a.memory < b.memory || a.ephemeralStorage < b.ephemeralStorage || a.pods < b.pods) return true
  for (const [name, amount] of b.scalars) if ((a.scalars.get(name) ?? 0) < amount) return true
  return false
}
