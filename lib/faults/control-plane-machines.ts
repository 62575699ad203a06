// Describes how a control plane machine is stopped in order. Its components get SIGTERM at the same moment, as static
// pods of one priority do in a graceful node shutdown.

import type { ShutdownGrace } from '../kubernetes/kubelet/index.js'
import { machineOf } from '../runtime/actor/index.js'
import type { FaultTopology } from './targets/topology.js'

export const controlPlaneRoles = ['store', 'apiserver', 'controller-manager', 'scheduler']

/** kubeadm gives the static pods the class `system-node-critical`. */
const staticPodPriority = 2_000_001_000

/** Returns the addresses of the components that get SIGTERM. A node has none, and neither has any other machine. */
export function controlPlaneOn(machine: string, { machines, parts }: FaultTopology): string[] {
  if (machines.some(({ name, isNode }) => name === machine && isNode)) return []
  const components = parts.filter(
    ({ address, role }) => machineOf(address) === machine && controlPlaneRoles.includes(role)
  )
  return components.filter(({ standing }) => standing !== 'removed').map(({ address }) => address)
}

/** As on a node, pods below the lowest listed priority get its grace period. */
export function controlPlaneGraceSeconds(graces: readonly ShutdownGrace[]): number {
  const sorted = graces.toSorted((a, b) => a.priority - b.priority)
  const grace = sorted.findLast(({ priority }) => priority <= staticPodPriority) ?? sorted[0]
  return grace?.seconds ?? 0
}
