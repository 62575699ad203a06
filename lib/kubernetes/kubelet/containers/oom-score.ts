// OomScore: how soon the kernel ends a container's processes if the node has no memory left: /proc/1/oom_score_adj, from -1000 (never) to 1000. Pure.
//
// As upstream (pkg/kubelet/qos/policy.go): who asks for more of the node's memory is ended later.

import type { Container, Pod } from '../../kinds/index.js'
import { quantity, unitValue } from '../../object/index.js'
import { podRequests, storedQuality } from '../../usage/index.js'
import { isSidecar } from '../container-view.js'

const guaranteed = -997
const bestEffort = 1000
const burstableMin = bestEffort + guaranteed
const nodeCritical = 'system-node-critical'

const memoryOf = ({ resources }: Pick<Container, 'resources'>): number => unitValue(quantity(resources?.requests?.memory ?? '0'))

export function oomScore(pod: Pick<Pod, 'spec' | 'status'>, container: Container, nodeBytes: number): number {
  const { spec } = pod
  const quality = storedQuality(pod)
  if (spec.priorityClassName === nodeCritical || quality === 'Guaranteed') return guaranteed
  if (quality === 'BestEffort') return bestEffort
  const spare = sparePerContainer(spec)
  const scoreOf = (bytes: number): number => 1000 - Math.floor((1000 * (bytes + spare)) / nodeBytes)
  const own = scoreOf(memoryOf(container))
  // A sidecar is not ended before those that it is there for.
  const isOther = isSidecar(container) && spec.initContainers?.some(({ name }) => name === container.name) === true
  const score = isOther ? Math.min(own, scoreOf(Math.min(...spec.containers.map(memoryOf)))) : own
  return Math.min(Math.max(score, burstableMin), bestEffort - 1)
}

/** What the pod as a whole asks for and none of its containers is shared by them. */
function sparePerContainer(spec: Pod['spec']): number {
  const whole = memoryOf(spec)
  if (whole === 0) return 0
  const asked = podRequests(spec).get('memory')
  return Math.trunc((whole - (asked === undefined ? 0 : unitValue(asked))) / (spec.containers.length + (spec.initContainers ?? []).length))
}
