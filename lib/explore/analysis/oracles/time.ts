// Detects an operator that writes in a loop, restarts a pod or deletes an object while the cluster is otherwise idle.
//
// The reference does not cover the idle period, so the state is not compared with it. Occasional work, such as a
// nightly backup, is allowed.

import type { HistoryEntry } from '../../../kubernetes/apiserver/index.js'
import type { ApiObject } from '../../../kubernetes/object/index.js'
import { addTo } from '../../../runtime/std/index.js'
import { didIt } from '../harm.js'
import { idOf, type Oracle, type StepContext, type Symptom } from '../oracle.js'
import type { Change } from '../run.js'

const dayMs = 86_400_000
/** The writes allowed per object and day. This leaves room for controller-runtime, which resyncs two or three times a day. */
const dailyWritesMax = 10
const heartbeat = 'Only the status changes. That costs a write each time, but harms nothing.'

export const atRest: Oracle = context => {
  const since = context.reading.run.fired?.revision ?? 0
  const changes = context.phase.changes.filter(({ revision, object }) => revision > since && !isOfJob(object))
  return [...loops(context, changes), ...losses(context, changes, since)]
}

/** Jobs and their pods are ignored, because they are meant to be short-lived. */
const isOfJob = ({ kind, metadata }: ApiObject): boolean =>
  kind === 'Job' || (metadata.ownerReferences ?? []).some(owner => owner.kind === 'Job')

function loops({ reading, phase }: StepContext, changes: readonly Change[]): Symptom[] {
  const writes = new Map<string, HistoryEntry[]>()
  for (const { object, revision } of changes) {
    const [life, write] = [reading.lifeOf(object), reading.writerOf(revision)]
    if (life !== undefined && write !== undefined) addTo(writes, life.key, write)
  }
  const allowed = dailyWritesMax * Math.max(1, Math.round(phase.ms / dayMs))
  return [...writes].flatMap(([key, all]): Symptom[] => {
    if (all.length <= allowed) return []
    const others = all.filter(({ subresource }) => subresource !== 'status')
    const excuse = others.length > allowed ? undefined : heartbeat
    const title = `${excuse === undefined ? key : `The status of ${key}`} is written in a loop while nothing changes`
    const line = `${key} is written ${all.length} times in ${Math.ceil(phase.ms / 60_000)} minutes`
    const harm = () => didIt(reading, excuse === undefined ? others[0] : all[0])
    return [{ oracle: 'rest', id: idOf('loop', key), rank: 'rest', title, line, mayHeal: false, excuse, harm }]
  })
}

function losses({ reading, phase }: StepContext, changes: readonly Change[], since: number): Symptom[] {
  const earlier = reading.run.steps.flatMap(step => step.changes).filter(({ revision }) => revision <= since)
  return changes.flatMap(({ type, object }): Symptom[] => {
    const life = reading.lifeOf(object)
    if (type !== 'deleted' || life === undefined || (life.born?.revision ?? 0) > since) return []
    const before = earlier.findLast(change => change.object.metadata.uid === object.metadata.uid)?.object
    if (
      life.kind === 'Pod' &&
      ['Succeeded', 'Failed'].includes((before as { status?: { phase?: string } } | undefined)?.status?.phase ?? '')
    )
      return []
    const what = !reading.state(phase).has(life.key) ? 'disappears' : life.kind === 'Pod' ? 'restarts' : 'is recreated'
    const title = `${life.key} ${what} while nothing changes`
    // If Kubernetes deleted the object, the cause is an earlier write by the operator, such as a change to the pod template.
    const harm = () => didIt(reading, life.deletion ?? changes.map(({ revision }) => reading.writerOf(revision)).find(Boolean))
    const rank = life.deletion === undefined ? 'dependent' : 'object'
    return [{ oracle: 'rest', id: idOf('lost-at-rest', life.key), rank, title, line: title, mayHeal: false, harm }]
  })
}
