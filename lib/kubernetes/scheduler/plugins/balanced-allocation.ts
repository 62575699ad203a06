// The NodeResourcesBalancedAllocation plugin prefers nodes whose resources would be evenly utilized after adding the
// pod. It compares CPU and memory, unless its arguments list other resources.

import type { NodeAmounts } from '../framework/node-info.js'
import { type Plugin, scoreMax } from '../framework/plugin.js'
import { noResources, type Resources } from '../framework/resources.js'
import { amountOf, coreResources, isExtended, weightsOf } from './resource-allocation.js'

const nothing = noResources()

const balanceOf = (resources: readonly string[]): Plugin => ({
  name: 'NodeResourcesBalancedAllocation',
  isLocal: true,
  weight: 1,
  // Pods without requests are not scored, because they would all go to the same node (kubernetes/kubernetes#129138).
  score: (pod, { devices, gates }) => {
    const { requests } = pod
    if (resources.every(name => amountOf(requests, name) === 0)) return undefined
    const counted = resources.filter(name => !isExtended(name) || amountOf(requests, name) > 0)
    const balance = (added: Resources, node: NodeAmounts): number => Math.floor((1 - deviation(sharesOf(added, node, counted))) * scoreMax)
    // When scoring by improvement, a node whose balance the pod does not change gets 75% of the maximum score.
    const score = gates.has('BalancedAllocationByImprovement')
      ? (node: NodeAmounts) => Math.floor((1.5 * scoreMax + balance(requests, node) - balance(nothing, node)) / 2)
      : (node: NodeAmounts) => balance(requests, node)
    return { score: counted.some(isExtended) ? node => score(devices.counted(pod, node)) : score }
  },
  configured: args => balanceOf(weightsOf(args, 1).map(({ name }) => name))
})

export const balancedAllocation = balanceOf(coreResources.map(({ name }) => name))

function sharesOf(requests: Resources, { facts, requested }: NodeAmounts, resources: readonly string[]): number[] {
  const shares: number[] = []
  for (const name of resources) {
    const capacity = amountOf(facts.allocatable, name)
    if (capacity > 0) shares.push(Math.min(1, (amountOf(requested, name) + amountOf(requests, name)) / capacity))
  }
  return shares
}

/** Returns 0 for a single resource, because there is nothing to balance. */
function deviation(shares: readonly number[]): number {
  if (shares.length < 2) return 0
  if (shares.length === 2) return Math.abs((shares[0] as number) - (shares[1] as number)) / 2
  const mean = shares.reduce((sum, share) => sum + share, 0) / shares.length
  return Math.sqrt(shares.reduce((sum, share) => sum + (share - mean) ** 2, 0) / shares.length)
}
