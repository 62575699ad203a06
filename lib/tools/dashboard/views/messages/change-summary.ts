// Describes in a few words what one write changed in an object. The text is empty if nothing notable changed.

import { getOwn } from '../../../../runtime/std/index.js'
import type { TracedObject } from '../../../../runtime/trace/index.js'

type ChangeSummarizer = (before: TracedObject | undefined, after: TracedObject) => string

interface Condition {
  readonly type: string
  readonly status: string
}

const isConditionTrue = (object: TracedObject | undefined, type: string): boolean =>
  ((object?.status?.conditions ?? []) as readonly Condition[]).some(
    condition => condition.type === type && condition.status === 'True'
  )

const summarizePod: ChangeSummarizer = (before, after) => {
  const { phase } = after.status ?? {}
  if (after.metadata.deletionTimestamp !== undefined && before?.metadata.deletionTimestamp === undefined)
    return 'terminating'
  if (isConditionTrue(after, 'Ready') !== isConditionTrue(before, 'Ready'))
    return isConditionTrue(after, 'Ready') ? 'running and ready' : 'no longer ready'
  return typeof phase === 'string' && phase !== before?.status?.phase && phase !== 'Pending' ? phase : ''
}

const summarizeNode: ChangeSummarizer = (before, after) =>
  before === undefined || isConditionTrue(before, 'Ready') === isConditionTrue(after, 'Ready')
    ? ''
    : isConditionTrue(after, 'Ready')
      ? 'ready'
      : 'not ready'

const replicaSummarizer = (field: string): ChangeSummarizer => {
  const count = (object: TracedObject | undefined): number => Number(object?.status?.[field] ?? 0)
  return (before, after) =>
    count(before) === count(after) ? '' : `${count(after)} of ${after.spec?.replicas ?? 1} are ready`
}

const summarizers: Readonly<Record<string, ChangeSummarizer>> = {
  Pod: summarizePod,
  Node: summarizeNode,
  Deployment: replicaSummarizer('availableReplicas'),
  ReplicaSet: replicaSummarizer('readyReplicas')
}

export const summarizeChange: ChangeSummarizer = (before, after) =>
  getOwn(summarizers, after.kind)?.(before, after) ?? ''
