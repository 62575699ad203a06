// Represents pod requests and node capacity as plain numbers, so that the hot loops never parse a quantity.
//
// As in upstream's `framework.Resource`, CPU is in millicores and everything else is in whole units (bytes or items).
// Amounts above 2^53 are approximate.

import type { Container, PodSpec, ResourceList, ResourceRequirements } from '../../kinds/index.js'
import { milliValue, parseQuantity, unitValue } from '../../object/index.js'

export interface Resources {
  milliCpu: number
  memory: number
  ephemeralStorage: number
  pods: number
  /**
   * Extended resources and huge pages, by name. The map is replaced, never changed: nearly all pods and nodes share the
   * empty one.
   */
  scalars: ReadonlyMap<string, number>
}

/**
 * The requests that scoring assumes for a container that specifies none, so that such pods do not all go to one node
 * (upstream's non-zero requests).
 */
const unspecifiedMilliCpu = 100
const unspecifiedMemory = 200 * 1024 * 1024

const noScalars: ReadonlyMap<string, number> = new Map()

export const noResources = (): Resources => ({
  milliCpu: 0,
  memory: 0,
  ephemeralStorage: 0,
  pods: 0,
  scalars: noScalars
})

/** Parses a quantity into the scheduler's unit for that resource. An invalid quantity counts as 0. */
function parseAmount(name: string, text: string): number {
  const parsed = parseQuantity(text)
  if (!parsed.ok) return 0
  return name === 'cpu' ? milliValue(parsed.quantity) : unitValue(parsed.quantity)
}

export function resourcesOf(list: ResourceList | undefined): Resources {
  const resources = noResources()
  if (list === undefined) return resources
  for (const name of Object.keys(list)) setResource(resources, name, parseAmount(name, list[name] as string))
  return resources
}

export function addResources(to: Resources, other: Resources, sign: 1 | -1): void {
  to.milliCpu += sign * other.milliCpu
  to.memory += sign * other.memory
  to.ephemeralStorage += sign * other.ephemeralStorage
  if (other.scalars.size === 0) return
  for (const [name, amount] of other.scalars) setResource(to, name, (to.scalars.get(name) ?? 0) + sign * amount)
}

export interface PodRequests {
  readonly requests: Resources
  /** The requests used for scoring, which assume defaults for containers without a CPU or memory request. */
  readonly nonZeroMilliCpu: number
  readonly nonZeroMemory: number
}

/**
 * Returns the resources that a pod occupies on a node, like upstream's `PodRequests`. This is the sum of its containers
 * and sidecars, or its largest init container if that is greater. Pod-level requests replace this value where they are
 * set. The pod's overhead is added last.
 */
export function podRequests(spec: PodSpec): PodRequests {
  const requests = aggregate(spec, requestOf)
  const nonZero = aggregate(spec, nonZeroRequestOf)
  applyPodLevelRequests(requests, spec.resources)
  applyPodLevelRequests(nonZero, spec.resources)
  const overhead = resourcesOf(spec.overhead)
  addResources(requests, overhead, 1)
  addResources(nonZero, overhead, 1)
  return { requests, nonZeroMilliCpu: nonZero.milliCpu, nonZeroMemory: nonZero.memory }
}

function aggregate(spec: PodSpec, request: (container: Container) => Resources): Resources {
  const total = noResources()
  for (const container of spec.containers) addResources(total, request(container), 1)
  if (spec.initContainers === undefined) return total
  // A sidecar holds its resources for the pod's lifetime. A regular init container needs its resources in addition to
  // those of the sidecars that started before it.
  const sidecars = noResources()
  const peak = noResources()
  for (const container of spec.initContainers) {
    const containerRequests = request(container)
    if (container.restartPolicy === 'Always') {
      addResources(total, containerRequests, 1)
      addResources(sidecars, containerRequests, 1)
      raiseToMax(peak, sidecars)
    } else {
      const duringInit = noResources()
      addResources(duringInit, sidecars, 1)
      addResources(duringInit, containerRequests, 1)
      raiseToMax(peak, duringInit)
    }
  }
  raiseToMax(total, peak)
  return total
}

const requestOf = (container: Container): Resources => resourcesOf(container.resources?.requests)

function nonZeroRequestOf(container: Container): Resources {
  const requests = container.resources?.requests
  const resources = resourcesOf(requests)
  // The defaults apply only to missing requests. An explicit zero is respected.
  if (requests?.cpu === undefined) resources.milliCpu = unspecifiedMilliCpu
  if (requests?.memory === undefined) resources.memory = unspecifiedMemory
  return resources
}

/** Replaces the containers' total with the pod-level requests for CPU, memory and huge pages, where they are set. */
function applyPodLevelRequests(total: Resources, podLevel: ResourceRequirements | undefined): void {
  const requests = podLevel?.requests
  if (requests === undefined) return
  for (const name of Object.keys(requests)) {
    if (name === 'cpu' || name === 'memory' || name.startsWith('hugepages-')) {
      setResource(total, name, parseAmount(name, requests[name] as string))
    }
  }
}

function setResource(resources: Resources, name: string, amount: number): void {
  switch (name) {
    case 'cpu':
      resources.milliCpu = amount
      break
    case 'memory':
      resources.memory = amount
      break
    case 'ephemeral-storage':
      resources.ephemeralStorage = amount
      break
    case 'pods':
      resources.pods = amount
      break
    default:
      resources.scalars = new Map(resources.scalars).set(name, amount)
  }
}

function raiseToMax(to: Resources, other: Resources): void {
  to.milliCpu = Math.max(to.milliCpu, other.milliCpu)
  to.memory = Math.max(to.memory, other.memory)
  to.ephemeralStorage = Math.max(to.ephemeralStorage, other.ephemeralStorage)
  for (const [name, amount] of other.scalars) setResource(to, name, Math.max(to.scalars.get(name) ?? 0, amount))
}
