// The holds that several workload controllers publish.

import type { Hold } from '../../client/index.js'
import type { Pod } from '../../kinds/index.js'
import { isBeingDeleted } from '../../object/index.js'
import { holdOfFailedRequest } from '../reasons.js'
import type { PodControlFailure } from './pod-control.js'
import { isPodReady, isPodTerminal } from './pod-status-predicates.js'

export const holdOfFailure = (failure: PodControlFailure): Hold =>
  holdOfFailedRequest(failure.reason === 'FailedCreate' ? 'cannot create pods for {}' : 'cannot go on with {}', failure)

/** Says what has to happen to a pod that is not available, as in `pod web-0 is ready`. */
export function describeAwaitedPod(pod: Pod, minReadySeconds = 0): string {
  const { name } = pod.metadata
  if (isBeingDeleted(pod) || isPodTerminal(pod)) return `pod ${name} is gone`
  return isPodReady(pod)
    ? `pod ${name} has been ready for ${minReadySeconds} s (minReadySeconds)`
    : `pod ${name} is ready`
}
