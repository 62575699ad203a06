// The `fail-pull` fault simulates a registry outage with no cached images. Running containers are unaffected until they restart.

import type { FaultKind } from '../kind.js'
import { untilOf } from '../words.js'
import { container, containersMeant, containerWarnings, imposeOnPods, type OfContainer, podsRefusal, whomOf } from './pod-options.js'

export const failPull: FaultKind<'fail-pull', OfContainer> = {
  name: 'fail-pull',
  summary: 'make image pulls fail, for existing and future pods',
  takes: 'future pod',
  options: { container },
  refusal: podsRefusal,
  impose: (conditions, aimed) => imposeOnPods(conditions, aimed, { effect: 'pull' }),
  warnings(aimed) {
    const runs = aimed.hit.pods.some(pod => containersMeant(pod, aimed.fault).some(({ isRunning }) => isRunning))
    return [...containerWarnings(aimed), ...(runs ? ['running containers are not affected: roll out or kill the pod to force a pull'] : [])]
  },
  done: aimed => `${whomOf(aimed)} fails to pull ${untilOf(aimed)}${aimed.hit.pods.length === 0 ? '\nthere is no such pod yet' : ''}`,
  sentence: ({ targets: [target] }) => `You make ${target} fail to pull its images`
}
