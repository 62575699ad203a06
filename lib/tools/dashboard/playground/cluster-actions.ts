// Performs a user's actions in a simulated cluster, whether that is the playground's or an experiment's.

import type { Fault } from '../../../faults/index.js'
import type { FaultOutcome, SimulatedCluster } from '../../../faults/sim/index.js'
import type { ObjectRecorder } from '../../../observability/history/cluster/index.js'
import type { PendingResult } from '../../../runtime/sim/index.js'
import {
  type Action,
  describeObjectKey,
  entryOfAction,
  entryOfFailure,
  isFault,
  isRaftAction,
  type ObjectAction,
  type RaftAction
} from '../actions/index.js'
import { type ActionResult, performObjectAction } from '../manifests/index.js'
import { rejectedAction } from './interactive-simulation-base.js'
import type { RaftActionRunner } from './raft-action-runner.js'

export interface ActionTarget {
  readonly cluster: SimulatedCluster
  /** These two must have observed the cluster from its start. */
  readonly objects: ObjectRecorder
  readonly raft: RaftActionRunner
  inject(fault: Fault): PendingResult<FaultOutcome>
}

const author = 'root/main'

export function performInCluster(action: Action, target: ActionTarget): PendingResult<ActionResult> {
  if (isRaftAction(action)) return performRaftAction(action, target)
  return isFault(action) ? target.inject(action) : changeObjects(action, target)
}

function performRaftAction(action: RaftAction, { cluster, raft }: ActionTarget): PendingResult<ActionResult> {
  const result = raft.perform(action, cluster)
  const { world } = cluster
  if (result.ok) world.record(author, entryOfAction(action, world.timeline.nowUs))
  return { done: true, value: result }
}

function changeObjects(action: ObjectAction, { cluster, objects }: ActionTarget): PendingResult<ActionResult> {
  const { timeline, cluster: clock } = cluster.world
  const object = 'key' in action ? objects.referenceOf(action.key) : undefined
  if ('key' in action && object === undefined)
    return rejectedAction(`${describeObjectKey(action.key)} no longer exists.`)
  const entry = entryOfAction(action, timeline.nowUs)
  cluster.world.record(author, entry)
  return cluster.ask(function* (api) {
    const result = yield* performObjectAction(api, action, object, clock.readAt(timeline.nowUs))
    if (!result.ok) cluster.world.record(author, entryOfFailure(entry, result.text))
    return result
  })
}
