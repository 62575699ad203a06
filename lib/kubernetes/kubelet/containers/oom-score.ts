// Computes a container's /proc/1/oom_score_adj, from -1000 (never killed) to 1000. The kernel uses it to choose which
// processes to kill when the node runs out of memory. The functions are pure.
//
// As in upstream (pkg/kubelet/qos/policy.go), a container that requests more of the node's memory is killed later.

import type { Container, Pod } from '../../kinds/index.js'
import { quantity, unitValue } from '../../object/index.js'
import { podRequests, storedQosClass } from '../../usage/index.js'
import { isSidecar } from '../container-state-snapshot.js'

const guaranteed = -997
const bestEffort = 1000
const burstableMin = bestEffort + guaranteed
const nodeCritical = 'system-node-critical'

const memoryOf = ({ resources }: Pick<Container, 'resources'>): number =>
  unitValue(quantity(resources?.requests?.memory ?? '0'))

export function oomScore(pod: Pick<Pod, 'spec' | 'status'>, container: Container, nodeBytes: number): number {
  const { spec } = pod
  const qosClass = storedQosClass(pod)
  if (spec.priorityClassName === nodeCritical || qosClass === 'Guaranteed') return guaranteed
  if (qosClass === 'BestEffort') return bestEffort
  const spare = sparePerContainer(spec)
  const scoreOf = (bytes: number): number => 1000 - Math.floor((1000 * (bytes + spare)) / nodeBytes)
  const containerScore = scoreOf(memoryOf(container))
  // A sidecar must not be killed before the regular containers that it supports.
  const isInitSidecar =
    isSidecar(container) && spec.initContainers?.some(({ name }) => name === container.name) === true
  const score = isInitSidecar
    ? Math.min(containerScore, scoreOf(Math.min(...spec.containers.map(memoryOf))))
    : containerScore
  return Math.min(Math.max(score, burstableMin), bestEffort - 1)
}

/** Returns each container's equal share of the pod-level memory request that exceeds the containers' own requests. */
function sparePerContainer(spec: Pod['spec']): number {
  const podLevelBytes = memoryOf(spec)
  if (podLevelBytes === 0) return 0
  const containerRequests = podRequests(spec).get('memory')
  return Math.trunc(
    (podLevelBytes - (containerRequests === undefined ? 0 : unitValue(containerRequests))) /
      (spec.containers.length + (spec.initContainers ?? []).length)
  )
}
