// Pure functions that rank pods for eviction and format the eviction message, following upstream
// (pkg/kubelet/eviction/helpers.go). Pods that use more than they requested come first. Ties are ordered by priority,
// and then by the size of the excess.

import type { Container, Pod } from '../../kinds/index.js'
import { compareQuantities, formatQuantity, fromUnits, type Quantity, quantity, subtractQuantities } from '../../object/index.js'
import { podRequests } from '../../usage/index.js'
import type { Amounts, Shortfall, Threshold } from './thresholds.js'

export interface PodConsumption {
  readonly pod: Pod
  readonly used: Amounts
  /** The usage of each container, keyed by name. */
  readonly containers: ReadonlyMap<string, Pick<Amounts, 'memory' | 'disk'>>
}

const zero = quantity('0')

/** Sorts the pods in the order in which they should be evicted. */
export function ranked(pods: readonly PodConsumption[], of: Threshold): readonly PodConsumption[] {
  const judged = pods.map(one => {
    const used = fromUnits(one.used[of.name], of.format)
    // Pods cannot request PIDs, so upstream compares their process counts directly.
    const requested = podRequests(one.pod.spec).get(of.resource) ?? zero
    return { one, excess: subtractQuantities(used, requested), priority: one.pod.spec.priority ?? 0 }
  })
  const exceeds = ({ excess }: { readonly excess: Quantity }): number => (of.name !== 'pids' && excess.nano > 0n ? 0 : 1)
  judged.sort((a, b) => exceeds(a) - exceeds(b) || a.priority - b.priority || compareQuantities(b.excess, a.excess))
  return judged.map(({ one }) => one)
}

export function evictionText({ pod, containers, used }: PodConsumption, { of, least, available }: Shortfall): string {
  const { resource } = of
  const parts = [
    `The node was low on resource: ${resource}. Threshold quantity: ${formatQuantity(least)}, available: ${formatQuantity(available)}. `
  ]
  const tell = (who: string, amount: number, request: Quantity): void => {
    const quantityUsed = fromUnits(amount, 'BinarySI')
    if (compareQuantities(quantityUsed, request) <= 0) return
    const [usedText, requestText] = [formatQuantity(quantityUsed), formatQuantity(request)]
    parts.push(`${who} was using ${usedText}, request is ${requestText}, has larger consumption of ${resource}. `)
  }
  const { name: starved } = of
  if (starved === 'pids') return parts.join('')
  const whole = starved === 'disk' ? undefined : (pod.spec.resources as Container['resources'])?.requests?.memory
  if (whole !== undefined) tell(`Pod ${pod.metadata.name}`, used.memory, quantity(whole))
  for (const { name, resources } of [...pod.spec.containers, ...(pod.spec.initContainers ?? [])]) {
    const use = containers.get(name)
    if (use !== undefined) tell(`Container ${name}`, use[starved], quantity(resources?.requests?.[resource] ?? '0'))
  }
  return parts.join('')
}
