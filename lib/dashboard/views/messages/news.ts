// Describes in a few words what one write changed in an object. The text is empty if nothing notable changed.

import { getOwn } from '../../../runtime/std/index.js'
import type { TracedObject } from '../../../runtime/trace/index.js'

type News = (before: TracedObject | undefined, after: TracedObject) => string

interface Condition {
  readonly type: string
  readonly status: string
}

const isTrue = (object: TracedObject | undefined, type: string): boolean =>
  ((object?.status?.conditions ?? []) as readonly Condition[]).some(condition => condition.type === type && condition.status === 'True')

const ofPod: News = (before, after) => {
  const { phase } = after.status ?? {}
  if (after.metadata.deletionTimestamp !== undefined && before?.metadata.deletionTimestamp === undefined) return 'terminating'
  if (isTrue(after, 'Ready') !== isTrue(before, 'Ready')) return isTrue(after, 'Ready') ? 'running and ready' : 'no longer ready'
  return typeof phase === 'string' && phase !== before?.status?.phase && phase !== 'Pending' ? phase : ''
}

const ofNode: News = (before, after) =>
  before === undefined || isTrue(before, 'Ready') === isTrue(after, 'Ready') ? '' : isTrue(after, 'Ready') ? 'ready' : 'not ready'

const replicasOf = (field: string): News => {
  const count = (object: TracedObject | undefined): number => Number(object?.status?.[field] ?? 0)
  return (before, after) => (count(before) === count(after) ? '' : `${count(after)} of ${after.spec?.replicas ?? 1} are ready`)
}

const kinds: Readonly<Record<string, News>> = {
  Pod: ofPod,
  Node: ofNode,
  Deployment: replicasOf('availableReplicas'),
  ReplicaSet: replicasOf('readyReplicas')
}

export const newsOf: News = (before, after) => getOwn(kinds, after.kind)?.(before, after) ?? ''
