// Computes the total requests and limits of a pod's containers, like k8s.io/component-helpers/resource.

import { addQuantities, compareQuantities, parseQuantity, type Quantity } from '../object/index.js'
import type { Amounts, PodShape } from './pod-shape.js'

type Sums = Map<string, Quantity>
type Container = PodShape['containers'][number]

/** Returns the sum of the requests of the containers that run concurrently, or the peak during initialization if that is higher. */
export const podRequests = (spec: PodShape): ReadonlyMap<string, Quantity> => sumOf(spec, container => container.resources?.requests)

/** Like `podRequests`, but for limits. */
export const podLimits = (spec: PodShape): ReadonlyMap<string, Quantity> => sumOf(spec, container => container.resources?.limits)

/** Pod-level amounts replace the sums over the containers, and the pod's overhead is added. */
export function podTotals(spec: PodShape, kind: 'requests' | 'limits'): ReadonlyMap<string, Quantity> {
  const sums = sumOf(spec, container => container.resources?.[kind])
  for (const name in spec.resources?.[kind]) sums.delete(name)
  add(sums, spec.resources?.[kind])
  for (const name in spec.overhead) if (kind === 'requests' || sums.get(name)?.nano) add(sums, { [name]: spec.overhead[name] as string })
  return sums
}

function sumOf(spec: PodShape, listOf: (container: Container) => Amounts | undefined): Sums {
  const side: Sums = new Map()
  for (const container of spec.containers) add(side, listOf(container))
  const sidecars: Sums = new Map()
  const peak: Sums = new Map()
  for (const container of spec.initContainers ?? []) {
    const own: Sums = new Map()
    add(own, listOf(container))
    if (container.restartPolicy === 'Always') {
      for (const [name, amount] of own) {
        side.set(name, plus(side.get(name), amount))
        sidecars.set(name, plus(sidecars.get(name), amount))
      }
      raise(peak, sidecars)
    } else {
      for (const [name, amount] of sidecars) own.set(name, plus(own.get(name), amount))
      raise(peak, own)
    }
  }
  raise(side, peak)
  return side
}

function add(sums: Sums, list: Amounts | undefined): void {
  for (const name in list) {
    const parsed = parseQuantity(list[name] as string)
    if (parsed.ok) sums.set(name, plus(sums.get(name), parsed.quantity))
  }
}

const plus = (a: Quantity | undefined, b: Quantity): Quantity => (a === undefined ? b : addQuantities(a, b))

function raise(sums: Sums, others: Sums): void {
  for (const [name, amount] of others) {
    const own = sums.get(name)
    if (own === undefined || compareQuantities(own, amount) < 0) sums.set(name, amount)
  }
}
