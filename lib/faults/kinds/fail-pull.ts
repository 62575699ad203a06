// The `fail-pull` fault simulates a registry outage with no cached images. Running containers are unaffected until they
// restart.

import type { FaultKind } from '../fault-kind-definition.js'
import { formatUntil } from '../message-formatting.js'
import {
  addPodConditions,
  type ContainerFilter,
  container,
  containerMisses,
  describePodTargets,
  podsRejection,
  selectedContainers
} from './pod-faults.js'

export const failPull: FaultKind<'fail-pull', ContainerFilter> = {
  name: 'fail-pull',
  summary: 'make image pulls fail, for existing and future pods',
  targetType: 'future pod',
  options: { container },
  rejection: podsRejection,
  addConditions: (conditions, resolved) => addPodConditions(conditions, resolved, { effect: 'pull' }),
  actsOnlyOnStart: () => true,
  misses: containerMisses,
  warnings(resolved) {
    const isAnyRunning = resolved.hit.pods.some(pod =>
      selectedContainers(pod, resolved.fault).some(({ isRunning }) => isRunning)
    )
    return isAnyRunning ? ['running containers are not affected: roll out or kill the pod to force a pull'] : []
  },
  resultMessage: resolved =>
    `${describePodTargets(resolved)} fails to pull ${formatUntil(resolved)}${resolved.hit.pods.length === 0 ? '\nthere is no such pod yet' : ''}`,
  sentence: ({ targets: [target] }) => `You make ${target} fail to pull its images`
}
