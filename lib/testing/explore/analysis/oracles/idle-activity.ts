// Detects an operator that writes in a loop, restarts a pod or deletes an object while the cluster is otherwise idle.
//
// The reference does not cover the idle period, so the state is not compared with it. Occasional work, such as a
// nightly backup, is allowed.

import type { HistoryEntry } from '../../../../kubernetes/apiserver/index.js'
import type { ApiObject } from '../../../../kubernetes/object/index.js'
import { describeWrite } from '../offending-write.js'
import { type Oracle, type StepContext, type Symptom, symptomId } from '../oracle.js'
import type { StoreChange } from '../recorded-run.js'

const dayMs = 86_400_000
/**
 * The writes allowed per object and day. This leaves room for controller-runtime, which resyncs two or three times a
 * day.
 */
const dailyWritesMax = 10
const statusOnlyReason = 'Only the status changes. That costs a write each time, but harms nothing.'

export const idleActivityOracle: Oracle = context => {
  const faultRevision = context.normalized.run.fired?.revision ?? 0
  const { keys = [], fields = [] } = context.normalized.run.schedule ?? {}
  const isScheduled = (object: ApiObject): boolean =>
    [...keys, ...fields].some(text => `${text} `.startsWith(`${context.normalized.names.key(object)} `))
  const changes = context.phase.changes.filter(
    ({ revision, object }) => revision > faultRevision && !belongsToJob(object) && !isScheduled(object)
  )
  return [...findWriteLoops(context, changes), ...findDeletions(context, changes, faultRevision)]
}

/** Jobs and their pods are ignored, because they are meant to be short-lived. */
const belongsToJob = ({ kind, metadata }: ApiObject): boolean =>
  kind === 'Job' || (metadata.ownerReferences ?? []).some(owner => owner.kind === 'Job')

function findWriteLoops({ normalized, phase }: StepContext, changes: readonly StoreChange[]): Symptom[] {
  const writes = new Map<string, HistoryEntry[]>()
  for (const change of changes) {
    const [lifetime, write] = [normalized.lifetimeOf(change.object), normalized.unignoredWriteOf(change)]
    if (lifetime !== undefined && write !== undefined) writes.getOrInsert(lifetime.key, []).push(write)
  }
  const allowed = dailyWritesMax * Math.max(1, Math.round(phase.ms / dayMs))
  return [...writes].flatMap(([key, objectWrites]): Symptom[] => {
    if (objectWrites.length <= allowed) return []
    const nonStatusWrites = objectWrites.filter(({ subresource }) => subresource !== 'status')
    const noteReason = nonStatusWrites.length > allowed ? undefined : statusOnlyReason
    const title = `${noteReason === undefined ? key : `The status of ${key}`} is written in a loop while nothing changes`
    const line = `${key} is written ${objectWrites.length} times in ${Math.ceil(phase.ms / 60_000)} minutes`
    const describeCause = () =>
      describeWrite(normalized, noteReason === undefined ? nonStatusWrites[0] : objectWrites[0])
    return [
      {
        oracle: 'rest',
        id: symptomId('loop', key),
        rank: 'rest',
        title,
        line,
        mayHeal: false,
        excuse: noteReason,
        harm: describeCause
      }
    ]
  })
}

function findDeletions(
  { normalized, phase }: StepContext,
  changes: readonly StoreChange[],
  faultRevision: number
): Symptom[] {
  const earlier = normalized.run.steps.flatMap(step => step.changes).filter(({ revision }) => revision <= faultRevision)
  return changes.flatMap(({ type, object }): Symptom[] => {
    const lifetime = normalized.lifetimeOf(object)
    if (type !== 'deleted' || lifetime === undefined || (lifetime.born?.revision ?? 0) > faultRevision) return []
    const before = earlier.findLast(change => change.object.metadata.uid === object.metadata.uid)?.object
    if (
      lifetime.kind === 'Pod' &&
      ['Succeeded', 'Failed'].includes((before as { status?: { phase?: string } } | undefined)?.status?.phase ?? '')
    )
      return []
    const outcome = !normalized.state(phase).has(lifetime.key)
      ? 'disappears'
      : lifetime.kind === 'Pod'
        ? 'restarts'
        : 'is recreated'
    const title = `${lifetime.key} ${outcome} while nothing changes`
    // If Kubernetes deleted the object, the cause is an earlier write by the operator, such as a change to the pod
    // template.
    const describeCause = () =>
      describeWrite(
        normalized,
        lifetime.deletion ?? changes.map(({ revision }) => normalized.requestAtRevision(revision)).find(Boolean)
      )
    const rank = lifetime.deletion === undefined ? 'dependent' : 'object'
    return [
      {
        oracle: 'rest',
        id: symptomId('lost-at-rest', lifetime.key),
        rank,
        title,
        line: title,
        mayHeal: false,
        harm: describeCause
      }
    ]
  })
}
