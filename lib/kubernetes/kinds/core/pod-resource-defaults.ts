// Derives the defaults of pod-level resources from the resources of the pod's containers.

import type { Gates } from '../../feature-gates/index.js'
import { compareQuantities, formatQuantity, parseQuantity, type Quantity } from '../../object/index.js'
import { computeQosClass, podLimits, podRequests } from '../../usage/index.js'
import type { PodSpec, ResourceList, ResourceRequirements } from './pod-spec-interfaces.js'
import { isHugePages } from './pod-spec-validation/resources.js'

/**
 * Completes partially specified pod-level resources. Huge page limits default to the containers' limits. If the pod
 * then has any limit, its requests default to the containers' requests, or else to the pod's limits (upstream's
 * `defaultHugePagePodLimits` and `defaultPodRequests`).
 */
export function defaultPodResources(spec: PodSpec): void {
  const { resources } = spec
  if (resources === undefined) return
  if (hasPodResources(spec)) {
    for (const [name, sum] of podLimits(spec))
      if (isHugePages(name)) resources.limits = withDefault(resources.limits, name, sum)
  }
  if (hasAny(resources.limits)) fillRequests(spec, resources)
}

/**
 * Replaces `defaultPodResources` if PodLevelResourcesFixDefaulting is on. It runs after admission, on create and
 * resize, and also applies to pods that specify only requests. If all containers have a limit, the pod's limit defaults
 * to their sum, or to the pod's request if that is larger.
 */
export function completePodResources(spec: PodSpec): void {
  if (!hasPodResources(spec)) return
  const resources = { ...spec.resources }
  spec.resources = resources
  const sums = podLimits(spec)
  for (const [name, sum] of sums)
    if (isHugePages(name) && resources.requests?.[name] === undefined)
      resources.limits = withDefault(resources.limits, name, sum)
  fillRequests(spec, resources)
  const containers = [...spec.containers, ...(spec.initContainers ?? []), ...(spec.ephemeralContainers ?? [])]
  for (const [name, sum] of sums) {
    if (
      !(isCompute(name) || isHugePages(name)) ||
      containers.some(container => container.resources?.limits?.[name] === undefined)
    )
      continue
    const request = parseQuantity(resources.requests?.[name] ?? '')
    if (request.ok)
      resources.limits = withDefault(
        resources.limits,
        name,
        compareQuantities(request.quantity, sum) > 0 ? request.quantity : sum
      )
  }
}

export const hasPodResources = ({ resources }: PodSpec): boolean =>
  hasAny(resources?.limits) || hasAny(resources?.requests)

/**
 * Without PodLevelResourcesFixKubeletQOSClass, an empty pod-level `resources` makes the pod BestEffort, regardless of
 * what its containers request.
 */
export function qosClassOf(spec: PodSpec, gates: Gates): string {
  if (spec.resources === undefined || hasPodResources(spec) || !gates.has('PodLevelResourcesFixKubeletQOSClass'))
    return computeQosClass(spec)
  return computeQosClass({ containers: spec.containers, initContainers: spec.initContainers ?? [] })
}

function fillRequests(spec: PodSpec, resources: ResourceRequirements): void {
  for (const [name, sum] of podRequests(spec))
    if (isCompute(name)) resources.requests = withDefault(resources.requests, name, sum)
  for (const name in resources.limits) {
    const limit = resources.limits[name] as string
    if (isCompute(name) || isHugePages(name)) resources.requests = { [name]: limit, ...resources.requests }
  }
}

const isCompute = (name: string): boolean => name === 'cpu' || name === 'memory'

function hasAny(list: ResourceList | undefined): boolean {
  for (const _ in list) return true
  return false
}

function withDefault(list: ResourceList | undefined, name: string, amount: Quantity): ResourceList {
  return list !== undefined && Object.hasOwn(list, name) ? list : { ...list, [name]: formatQuantity(amount) }
}
