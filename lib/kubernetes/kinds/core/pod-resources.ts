// Pod resources: what a pod's own resources are, given those of its containers.

import { formatQuantity, type Quantity } from '../../object/index.js'
import { podLimits, podRequests } from '../../usage/index.js'
import { isHugePages } from './pod-rules/resources.js'
import type { PodSpec, ResourceList } from './pod-spec.js'

/**
 * Pod-level resources that say some of it have the rest filled in: requests from what the containers ask for, else from the limits;
 * limits of huge pages from the containers' (defaultPodRequests, defaultHugePagePodLimits).
 */
export function defaultPodResources(spec: PodSpec): void {
  const { resources } = spec
  if (resources === undefined) return
  const isStated = hasAny(resources.limits) || hasAny(resources.requests)
  if (isStated) {
    for (const [name, sum] of podLimits(spec)) if (isHugePages(name)) resources.limits = filled(resources.limits, name, sum)
  }
  if (!hasAny(resources.limits)) return
  for (const [name, sum] of podRequests(spec)) if (isCompute(name)) resources.requests = filled(resources.requests, name, sum)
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

function filled(list: ResourceList | undefined, name: string, amount: Quantity): ResourceList {
  return list !== undefined && Object.hasOwn(list, name) ? list : { ...list, [name]: formatQuantity(amount) }
}
