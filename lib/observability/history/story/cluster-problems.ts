// Lists a cluster's problems at one moment, as `kabuki status` would have reported them.

import type { Problem } from '../../../kubernetes/health/index.js'
import {
  type ComponentState,
  healthOf,
  missingLeaderProblems,
  problemsOf,
  quorumSubject,
  selectProblems,
  worstHealthOf
} from '../../../kubernetes/health/index.js'
import { findCondition } from '../../../kubernetes/object/index.js'
import type { TracedObject } from '../../../runtime/trace/index.js'
import type { ClusterHistory } from '../cluster/index.js'
import { isRemovalReason } from './leaders.js'
import { isOutsideCluster, machineOf } from './wording.js'

// These are re-exported here because an index file that refers to another index makes the bundler include all of it,
// even the scheduler (see build/dashboard/bypass-index-modules.ts).
export { healthOf, quorumSubject, selectProblems, worstHealthOf }

/** An election takes less time than this, and so does the start of a component. */
const leaderlessUsMax = 3_000_000

/** A component that has lacked a leader for a while is a serious problem, and no longer one that is about to pass. */
export function problemsAt(history: ClusterHistory, us: number): Problem[] {
  const wasLeaderless = (component: string): boolean =>
    missingLeaderProblems(history.actorsAt(us - leaderlessUsMax), component).length > 0
  return reportedProblemsAt(history, us).map(problem =>
    problem.kind === 'leader' && wasLeaderless(problem.subject) ? { ...problem, level: 'bad' } : problem
  )
}

function reportedProblemsAt(history: ClusterHistory, us: number): Problem[] {
  const actors = history
    .actorsAt(us)
    .filter(({ address, actor }) => actor === 'fabric' || actor === 'dns' || !isOutsideCluster(machineOf(address)))
  const removedMachines = new Set(
    actors.flatMap(({ address, reason }) => (isRemovalReason(reason) ? [machineOf(address)] : []))
  )
  const isRemoved = ({ address, actor }: ComponentState): boolean =>
    (actor === 'store' || actor === 'etcd') && removedMachines.has(machineOf(address))
  const { cuts, slowMs } = history.networkAt(us)
  return problemsOf({
    components: actors.filter(component => !isRemovalReason(component.reason) && !isRemoved(component)),
    cuts,
    slowMs,
    objects: history.objectRecordsAt(us)
  })
}

export const isNodeReady = ({ status }: TracedObject): boolean =>
  Array.isArray(status?.conditions) && findCondition(status.conditions, 'Ready')?.status === 'True'
