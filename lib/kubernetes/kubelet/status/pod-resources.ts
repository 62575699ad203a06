// Computes the pod-level resources in a pod's status. It does no I/O.

import type { PodSpec, PodStatus, ResourceList } from '../../kinds/index.js'
import { formatQuantity } from '../../object/index.js'
import { podTotals } from '../../usage/index.js'

/**
 * `spec` must contain the allocated resources. For a running pod, upstream reads the values from the cgroup, which has
 * only CPU and memory, and has a limit only if the pod or each of its containers sets one. Resources that are set at
 * pod level are always reported.
 */
export function setPodResources(status: PodStatus, spec: PodSpec): void {
  const isLimited = (name: string): boolean =>
    spec.containers
      .concat(spec.initContainers ?? [])
      .every(container => (container.resources?.limits?.[name] ?? '0') !== '0')
  status.resources = {}
  for (const kind of ['limits', 'requests'] as const) {
    const totals = podTotals(spec, kind)
    if (totals.size === 0) continue
    const all: ResourceList = {}
    for (const [name, amount] of totals) {
      const text = formatQuantity(amount)
      all[name] = text
      const isInCgroup = (name === 'cpu' || name === 'memory') && (kind === 'requests' || isLimited(name))
      if (isInCgroup || status.phase !== 'Running' || spec.resources?.[kind]?.[name] !== undefined)
        status.resources[kind] = { ...status.resources[kind], [name]: text }
    }
    if (kind === 'requests') status.allocatedResources = all
  }
}
