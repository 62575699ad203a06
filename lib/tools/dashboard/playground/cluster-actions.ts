// Performs a user's actions in a simulated cluster, whether that is the playground's or an experiment's.

import type { Fault } from '../../../faults/index.js'
import type { FaultOutcome, SimulatedCluster } from '../../../faults/sim/index.js'
import type { ObjectRecorder } from '../../../observability/history/cluster/index.js'
import type { PendingResult } from '../../../runtime/sim/index.js'
import type { TraceRecord } from '../../../runtime/trace/index.js'
import {
  type Action,
  describeAction,
  describeObjectKey,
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
  record(record: TraceRecord): void
}

export function performInCluster(action: Action, target: ActionTarget): PendingResult<ActionResult> {
  if (isRaftAction(action)) return performRaftAction(action, target)
  return isFault(action) ? target.inject(action) : changeObjects(action, target)
}

function performRaftAction(action: RaftAction, { cluster, raft, record }: ActionTarget): PendingResult<ActionResult> {
  const result = raft.perform(action, cluster)
  const atUs = cluster.world.timeline.nowUs
  const text = describeAction(action)
  if (result.ok) record({ what: 'deed', atUs, deed: action.action, text, targets: action.targets, isHarm: true })
  return { done: true, value: result }
}

function changeObjects(action: ObjectAction, { cluster, objects, record }: ActionTarget): PendingResult<ActionResult> {
  const { timeline, cluster: clock } = cluster.world
  const object = 'key' in action ? objects.referenceOf(action.key) : undefined
  if ('key' in action && object === undefined)
    return rejectedAction(`${describeObjectKey(action.key)} no longer exists.`)
  const targets = 'key' in action ? [action.key] : []
  const text = describeAction(action)
  record({ what: 'deed', atUs: timeline.nowUs, deed: action.action, text, targets, isHarm: false })
  return cluster.ask(api => performObjectAction(api, action, object, clock.readAt(timeline.nowUs)))
}
