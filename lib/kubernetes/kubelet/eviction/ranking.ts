// Pure functions that rank pods for eviction and format the eviction message, following upstream
// (pkg/kubelet/eviction/helpers.go). Pods that use more than they requested come first. Ties are ordered by priority,
// and then by the size of the excess.

import type { Container, Pod } from '../../kinds/index.js'
import {
  compareQuantities,
  formatQuantity,
  fromUnits,
  type Quantity,
  quantity,
  subtractQuantities
} from '../../object/index.js'
import { podRequests } from '../../usage/index.js'
import type { EvictionThreshold, ResourceAmounts, Shortfall } from './thresholds.js'

export interface PodConsumption {
  readonly pod: Pod
  readonly used: ResourceAmounts
  /** The usage of each container, keyed by name. */
  readonly containers: ReadonlyMap<string, Pick<ResourceAmounts, 'memory' | 'disk'>>
}

const zero = quantity('0')

/** Sorts the pods in the order in which they should be evicted. */
export function rankForEviction(
  pods: readonly PodConsumption[],
  threshold: EvictionThreshold
): readonly PodConsumption[] {
  const scored = pods.map(consumption => {
    const used = fromUnits(consumption.used[threshold.name], threshold.format)
    // Pods cannot request PIDs, so upstream compares their process counts directly.
    const requested = podRequests(consumption.pod.spec).get(threshold.resource) ?? zero
    return { consumption, excess: subtractQuantities(used, requested), priority: consumption.pod.spec.priority ?? 0 }
  })
  const exceeds = ({ excess }: { readonly excess: Quantity }): number =>
    threshold.name !== 'pids' && excess.nano > 0n ? 0 : 1
  scored.sort((a, b) => exceeds(a) - exceeds(b) || a.priority - b.priority || compareQuantities(b.excess, a.excess))
  return scored.map(({ consumption }) => consumption)
}

export function evictionMessage(
  { pod, containers, used }: PodConsumption,
  { threshold, minimumFree, available }: Shortfall
): string {
  const { resource } = threshold
  const parts = [
    `The node was low on resource: ${resource}. Threshold quantity: ${formatQuantity(minimumFree)}, available: ${formatQuantity(available)}. `
  ]
  const addConsumer = (consumer: string, amount: number, request: Quantity): void => {
    const quantityUsed = fromUnits(amount, 'BinarySI')
    if (compareQuantities(quantityUsed, request) <= 0) return
    const [usedText, requestText] = [formatQuantity(quantityUsed), formatQuantity(request)]
    parts.push(`${consumer} was using ${usedText}, request is ${requestText}, has larger consumption of ${resource}. `)
  }
  const { name: starved } = threshold
  if (starved === 'pids') return parts.join('')
  const podLevelRequest =
    starved === 'disk' ? undefined : (pod.spec.resources as Container['resources'])?.requests?.memory
  if (podLevelRequest !== undefined) addConsumer(`Pod ${pod.metadata.name}`, used.memory, quantity(podLevelRequest))
  for (const { name, resources } of [...pod.spec.containers, ...(pod.spec.initContainers ?? [])]) {
    const use = containers.get(name)
    if (use !== undefined)
      addConsumer(`Container ${name}`, use[starved], quantity(resources?.requests?.[resource] ?? '0'))
  }
  return parts.join('')
}
