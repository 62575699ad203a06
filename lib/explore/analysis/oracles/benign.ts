// Recognizes differences that are not bugs, and drops them or turns them into notes. Recovering from a fault may leave harmless traces.

import { isExtra, isMissing } from '../differences.js'
import { time } from '../names.js'
import type { Difference, StepContext } from '../oracle.js'
import { isVital } from '../state.js'

/** Objects of these kinds are retained as a record of earlier specs or of finished work. */
const records = /^(ControllerRevision|Job|PersistentVolumeClaim) /
const workloads = /^(Pod|Deployment|StatefulSet|DaemonSet|ReplicaSet) /
const tallies = /^\.status\..*(retr(y|ies)|attempt|failure|error|reconcil)[^.]*$/i

/** Returns whether a difference is harmless enough to be dropped without a note. */
export function isBenign(context: StepContext, difference: Difference): boolean {
  const { key, path, expected, actual } = difference
  if (context.fault === 'drift' && isClaimOfPassingPod(context, difference)) return true
  if (path === undefined) return isMissing(difference) && isRecordOfWhatWasSpared(context, key)
  if (path === '.metadata.deletionTimestamp') return false
  // An extra timestamp only records a past attempt or failure. A missing timestamp usually matters, because operators
  // leave one unset to mark pending work.
  if (actual === time && expected === undefined) return true
  if (expected === time && actual === undefined) return context.unseen !== undefined || context.fault === 'drift'
  if (tallies.test(path) && /^\d+$/.test(actual ?? '')) return true
  return (path.endsWith('.observedGeneration') && actual === 'current' && expected === 'behind') || isOfPassedCondition(context, key, path)
}

/**
 * Returns whether the path belongs to a condition that is `False` in one run and absent in the other. An operator may
 * add `Degraded` or `Progressing` only once it has been true.
 */
function isOfPassedCondition({ differences, reading, phase }: StepContext, key: string, path: string): boolean {
  const [, condition, list] = /^((.*[cC]onditions\[)[^\]]*\])\./.exec(path) ?? []
  const status = differences.find(one => one.key === key && one.path === `${condition}.status`)
  if (list === undefined || status === undefined || `${status.expected ?? ''}${status.actual ?? ''}` !== 'False') return false
  return [...(reading.state(phase).get(key)?.fields.keys() ?? [])].some(other => other.startsWith(list))
}

export function excuseOf(context: StepContext, difference: Difference): string | undefined {
  const { key, path, expected, actual } = difference
  const isSoftStatus = path?.startsWith('.status') === true && !isVital(path, actual)
  if ((context.fault === 'old-list' || context.fault === 'drift') && isSoftStatus && Number(actual) > Number(expected ?? 0))
    return 'The fault caused extra work, and the status counts that work.'
  if (context.fault === 'old-list' && key.startsWith('ControllerRevision '))
    return 'The operator rolled back to the stale state that it saw, then forward again. The revisions record that.'
  if (context.fault === 'drift' && context.reading.run.plan?.child?.resource === 'jobs.batch' && isSoftStatus)
    return 'The status reports on a Job that someone else deleted or edited.'
  if (isClaimOfPassingPod(context, difference))
    return 'The operator briefly acted on stale state, and a StatefulSet keeps the claims of its pods.'
  return isOfShorterWay(context, difference, isSoftStatus)
    ? 'The operator missed a step, and the result is the same as in a run without that step.'
    : undefined
}

function isOfShorterWay(context: StepContext, { key, path, actual }: Difference, isSoftStatus: boolean): boolean {
  const { shorter, unseen, reading } = context
  // Missing a deletion does not justify a difference, because a recreated object is a new object even if it looks the same.
  if (shorter === undefined || unseen === undefined || unseen.role === 'delete') return false
  const other = shorter.get(key)
  if (path === undefined ? actual !== String(other?.objects.length ?? 0) : other === undefined || actual !== other.fields.get(path))
    return false
  // If the unseen step only created objects, the operator cannot tell that they were not created by the next step.
  if (!unseen.changes.some(({ object }) => reading.lifeOf(object) !== undefined && reading.lifeOf(object)?.born?.phase !== unseen))
    return true
  // Running workloads and their configuration must depend only on the latest spec, so they may not differ.
  return path === undefined
    ? !workloads.test(key) || isOfJob(context, key)
    : isSoftStatus || /\.metadata\.(annotations|labels)\./.test(path)
}

/**
 * Returns whether the difference is an extra PersistentVolumeClaim that Kubernetes created for a pod that existed only
 * because of the fault.
 */
function isClaimOfPassingPod({ reading, phase, step, fault }: StepContext, difference: Difference): boolean {
  if (!isExtra(difference) || !difference.key.startsWith('PersistentVolumeClaim ')) return false
  const lives =
    reading
      .state(phase)
      .get(difference.key)
      ?.objects.map(object => reading.lifeOf(object)) ?? []
  const isSince = lives.every(life => life?.creation === undefined && (life?.born?.revision ?? 0) > (reading.run.fired?.revision ?? 0))
  return isSince && (fault === 'old-list' || fault === 'drift' || ((fault === 'late' || fault === 'lose-late') && step.role === 'delete'))
}

/**
 * Returns whether a missing object is only a record of past work, such as a Job. Either the reference created it in a
 * step that this operator never saw, or a `drift` fault deleted it after use.
 */
function isRecordOfWhatWasSpared(context: StepContext, key: string): boolean {
  if (!records.test(key) && !isOfJob(context, key)) return false
  if (context.fault === 'drift') return !key.startsWith('PersistentVolumeClaim ')
  const [{ reading, state }] = context.expected.samples
  const unseen = reading.run.steps.find(({ name }) => name === context.unseen?.name)
  const objects = state.get(key)?.objects ?? []
  return unseen !== undefined && objects.some(object => reading.lifeOf(object)?.born?.phase === unseen)
}

const isOfJob = ({ expected }: StepContext, key: string): boolean =>
  expected.samples[0].state.get(key)?.objects[0]?.metadata.ownerReferences?.some(({ kind }) => kind === 'Job') === true
