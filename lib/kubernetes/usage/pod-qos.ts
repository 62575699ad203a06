// Computes a pod's quality of service (QoS) class, which decides which pods are evicted first when a node runs low on
// resources (pkg/apis/core/helper/qos).

import { compareQuantities, parseQuantity, type Quantity } from '../object/index.js'
import type { PodLike, PodSpecLike, ResourceAmounts } from './object-fields-affecting-usage.js'

export type QosClass = 'Guaranteed' | 'Burstable' | 'BestEffort'

/**
 * A pod is Guaranteed if every container has CPU and memory limits that equal its requests. It is BestEffort if no
 * container has a request or limit for either. Pod-level resources, if set, replace those of the containers.
 */
export function computeQosClass(spec: PodSpecLike): QosClass {
  const requirements =
    spec.resources === undefined
      ? [...spec.containers, ...(spec.initContainers ?? [])].map(container => container.resources)
      : [spec.resources]
  const parsedRequirements = requirements.map(resources => ({
    requests: parseCpuAndMemory(resources?.requests),
    limits: parseCpuAndMemory(resources?.limits)
  }))
  if (parsedRequirements.every(({ requests, limits }) => requests.size === 0 && limits.size === 0)) return 'BestEffort'
  const guaranteed = parsedRequirements.every(({ requests, limits }) =>
    ['cpu', 'memory'].every(name => {
      const limit = limits.get(name)
      const request = requests.get(name) ?? limit
      return limit !== undefined && request !== undefined && compareQuantities(request, limit) === 0
    })
  )
  return guaranteed ? 'Guaranteed' : 'Burstable'
}

/**
 * The effect of pod-level resources depends on the gates at the pod's creation, so a stored pod that has them is
 * classed by its status.
 */
export const storedQosClass = ({ spec, status }: Pick<PodLike, 'spec' | 'status'>): string =>
  (spec.resources && status?.qosClass) || computeQosClass(spec)

function parseCpuAndMemory(resources: ResourceAmounts | undefined): Map<string, Quantity> {
  const found = new Map<string, Quantity>()
  for (const name of ['cpu', 'memory']) {
    const parsed = parseQuantity(resources?.[name] ?? '')
    if (parsed.ok && parsed.quantity.nano > 0n) found.set(name, parsed.quantity)
  }
  return found
}
