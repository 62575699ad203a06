// Names the change by which a pod stopped counting for its workload. That change is the cause of its replacement.

import type { Cause } from '../../../runtime/actor/index.js'
import { deletionOf, lastChangeOf } from '../../client/index.js'
import type { Pod } from '../../kinds/index.js'
import { isBeingDeleted } from '../../object/index.js'
import type { Why } from '../reasons.js'
import { isPodActive } from './pod-status-predicates.js'

/** The pod must be terminating or terminal. A pod that is both has usually ended because of its deletion. */
export const endOf = (pod: Pod): Cause => lastChangeOf(pod, isBeingDeleted(pod) ? 'terminating' : 'phase')

/**
 * Returns the causes of a replacement that had to wait until this pod was gone. `pod` is the last version that was
 * seen.
 */
export const removalOf = (pod: Pod): Cause[] => (isPodActive(pod) ? [deletionOf(pod)] : [endOf(pod), deletionOf(pod)])

/** Explains why a workload whose pods must keep running deletes a terminal pod. */
export function explainTerminalPod(pod: Pod): Why {
  const outcome = pod.status?.phase === 'Failed' ? 'failed' : 'exited'
  return { reason: `it had ${outcome} and had to be replaced`, causes: [lastChangeOf(pod, 'phase')] }
}
