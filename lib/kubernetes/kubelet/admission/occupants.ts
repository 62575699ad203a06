// Finds the admitted pods that hold what a rejected pod lacks.

import type { Pod } from '../../kinds/index.js'
import { amountOf, type HostPort, hostPorts, podRequests, portsConflict } from '../../scheduler/index.js'

/** The largest users come first, and among equals the pod that was admitted last. */
export function usersOfResource(resource: string, admitted: readonly Pod[]): Pod[] {
  const usageOf = ({ spec }: Pod): number => (resource === 'pods' ? 1 : amountOf(podRequests(spec).requests, resource))
  const users = admitted.map(pod => ({ pod, usage: usageOf(pod) })).filter(({ usage }) => usage > 0)
  users.reverse().sort((a, b) => b.usage - a.usage)
  return users.map(({ pod }) => pod)
}

export const usersOfPorts = (ports: readonly HostPort[], admitted: readonly Pod[]): Pod[] =>
  admitted.filter(pod => hostPorts(pod).some(taken => ports.some(port => portsConflict(port, taken))))
