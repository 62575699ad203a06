// Computes the total requests and limits of a pod's containers, like k8s.io/component-helpers/resource.

import { addQuantities, compareQuantities, parseQuantity, type Quantity } from '../object/index.js'
import type { PodSpecLike, ResourceAmounts } from './object-fields-affecting-usage.js'

type Sums = Map<string, Quantity>
type Container = PodSpecLike['containers'][number]

/**
 * Returns the sum of the requests of the containers that run concurrently, or the peak during initialization if that is
 * higher.
 */
export const podRequests = (spec: PodSpecLike): ReadonlyMap<string, Quantity> =>
  sumOf(spec, container => container.resources?.requests)

/** Like `podRequests`, but for limits. */
export const podLimits = (spec: PodSpecLike): ReadonlyMap<string, Quantity> =>
  sumOf(spec, container => container.resources?.limits)

/** Pod-level amounts replace the sums over the containers, and the pod's overhead is added. */
export function podTotals(spec: PodSpecLike, kind: 'requests' | 'limits'): ReadonlyMap<string, Quantity> {
  const sums = sumOf(spec, container => container.resources?.[kind])
  for (const name in spec.resources?.[kind]) sums.delete(name)
  add(sums, spec.resources?.[kind])
  for (const name in spec.overhead)
    if (kind === 'requests' || sums.get(name)?.nano) add(sums, { [name]: spec.overhead[name] as string })
  return sums
}

function sumOf(spec: PodSpecLike, listOf: (container: Container) => ResourceAmounts | undefined): Sums {
  const total: Sums = new Map()
  for (const container of spec.containers) add(total, listOf(container))
  const sidecars: Sums = new Map()
  const peak: Sums = new Map()
  for (const container of spec.initContainers ?? []) {
    const containerSums: Sums = new Map()
    add(containerSums, listOf(container))
    if (container.restartPolicy === 'Always') {
      for (const [name, amount] of containerSums) {
        total.set(name, plus(total.get(name), amount))
        sidecars.set(name, plus(sidecars.get(name), amount))
      }
      raiseToMax(peak, sidecars)
    } else {
      for (const [name, amount] of sidecars) containerSums.set(name, plus(containerSums.get(name), amount))
      raiseToMax(peak, containerSums)
    }
  }
  raiseToMax(total, peak)
  return total
}

function add(sums: Sums, list: ResourceAmounts | undefined): void {
  for (const name in list) {
    const parsed = parseQuantity(list[name] as string)
    if (parsed.ok) sums.set(name, plus(sums.get(name), parsed.quantity))
  }
}

const plus = (a: Quantity | undefined, b: Quantity): Quantity => (a === undefined ? b : addQuantities(a, b))

function raiseToMax(sums: Sums, others: Sums): void {
  for (const [name, amount] of others) {
    const current = sums.get(name)
    if (current === undefined || compareQuantities(current, amount) < 0) sums.set(name, amount)
  }
}
