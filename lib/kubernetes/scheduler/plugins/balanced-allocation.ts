// The NodeResourcesBalancedAllocation plugin prefers nodes whose resources would be evenly utilized after adding the
// pod. It compares CPU and memory, unless its arguments list other resources.

import type { NodeAmounts } from '../framework/node-info.js'
import { type Plugin, scoreMax } from '../framework/plugin.js'
import { noResources, type Resources } from '../framework/resources.js'
import { amountOf, coreResources, isExtendedResource, parseResourceWeights } from './resource-allocation.js'

const zeroResources = noResources()

const createPlugin = (resources: readonly string[]): Plugin => ({
  name: 'NodeResourcesBalancedAllocation',
  isLocal: true,
  weight: 1,
  // Pods without requests are not scored, because they would all go to the same node (kubernetes/kubernetes#129138).
  score: (pod, { devices, gates }) => {
    const { requests } = pod
    if (resources.every(name => amountOf(requests, name) === 0)) return undefined
    const scoredResources = resources.filter(name => !isExtendedResource(name) || amountOf(requests, name) > 0)
    const balance = (added: Resources, node: NodeAmounts): number =>
      Math.floor((1 - standardDeviation(usedFractionsOf(added, node, scoredResources))) * scoreMax)
    // When scoring by improvement, a node whose balance the pod does not change gets 75% of the maximum score.
    const score = gates.has('BalancedAllocationByImprovement')
      ? (node: NodeAmounts) => Math.floor((1.5 * scoreMax + balance(requests, node) - balance(zeroResources, node)) / 2)
      : (node: NodeAmounts) => balance(requests, node)
    return { score: scoredResources.some(isExtendedResource) ? node => score(devices.counted(pod, node)) : score }
  },
  configured: args => createPlugin(parseResourceWeights(args, 1).map(({ name }) => name))
})

export const balancedAllocation = createPlugin(coreResources.map(({ name }) => name))

function usedFractionsOf(
  requests: Resources,
  { facts, requested }: NodeAmounts,
  resources: readonly string[]
): number[] {
  const fractions: number[] = []
  for (const name of resources) {
    const capacity = amountOf(facts.allocatable, name)
    if (capacity > 0) fractions.push(Math.min(1, (amountOf(requested, name) + amountOf(requests, name)) / capacity))
  }
  return fractions
}

/** Returns 0 for a single resource, because there is nothing to balance. */
function standardDeviation(fractions: readonly number[]): number {
  if (fractions.length < 2) return 0
  if (fractions.length === 2) return Math.abs((fractions[0] as number) - (fractions[1] as number)) / 2
  const mean = fractions.reduce((sum, fraction) => sum + fraction, 0) / fractions.length
  return Math.sqrt(fractions.reduce((sum, fraction) => sum + (fraction - mean) ** 2, 0) / fractions.length)
}
