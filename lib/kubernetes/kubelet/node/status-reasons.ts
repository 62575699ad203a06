// Says why a kubelet changes the status of its node. The reason rests on the conditions that the write changes.

import { type Attribution, type Cause, unattributed } from '../../../runtime/actor/index.js'
import type { Node } from '../../kinds/index.js'
import { findCondition } from '../../object/index.js'
import type { NodeProblem } from '../eviction/node-pressure.js'

/**
 * `node` is the stored version, and `problems` are those that the new status reports. `runtimeCauses` is empty unless
 * it reports that a container runtime is down.
 */
export function attributeNodeStatus(
  { status }: Node,
  problems: readonly NodeProblem[],
  runtimeCauses: readonly Cause[],
  causesOf: (problem: NodeProblem) => readonly Cause[]
): Attribution {
  const statusOf = (type: string): string | undefined => findCondition(status?.conditions, type)?.status
  if (problems.includes('shutdown')) return { reason: 'the machine was shutting down', causes: causesOf('shutdown') }
  if (runtimeCauses.length > 0) return { reason: 'its container runtime did not respond', causes: runtimeCauses }
  if (statusOf('Ready') === 'Unknown')
    return { reason: 'it was running and saw that the node was marked unreachable', causes: [] }
  const added = problems.filter(problem => statusOf(problem) !== 'True')
  if (added.length === 0) return unattributed
  return { reason: 'an eviction threshold had been reached', causes: added.flatMap(causesOf) }
}
