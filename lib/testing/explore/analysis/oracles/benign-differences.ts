// Recognizes differences that are not bugs, and drops them or turns them into notes. Recovering from a fault may leave
// harmless traces.

import { memoizeByObject } from '../../../../runtime/std/index.js'
import { isExtra, isMissing } from '../differences-from-reference.js'
import { timePlaceholder } from '../name-normalizer.js'
import { isProgressField } from '../normalized-state.js'
import type { StateDifference, StepContext } from '../oracle.js'

/** Objects of these kinds are retained as a record of earlier specs or of finished work. */
const retainedKindPattern = /^(ControllerRevision|Job|PersistentVolumeClaim) /
export const workloadKindPattern = /^(Pod|Deployment|StatefulSet|DaemonSet|ReplicaSet) /
const counterPathPattern = /^\.status\..*(retr(y|ies)|attempt|failure|error|reconcil)[^.]*$/i

/** Returns whether a difference is harmless enough to be dropped without a note. */
export function isBenign(context: StepContext, difference: StateDifference): boolean {
  const { key, path, expected, actual } = difference
  if (context.fault === 'drift' && isClaimOfTransientPod(context, difference)) return true
  if (path === undefined) return isMissing(difference) && isUnneededRetainedObject(context, key)
  if (path === '.metadata.deletionTimestamp') return false
  // An extra timestamp only records a past attempt or failure. A missing timestamp usually matters, because operators
  // leave one unset to mark pending work.
  if (actual === timePlaceholder && expected === undefined) return true
  if (expected === timePlaceholder && actual === undefined)
    return context.unseenStep !== undefined || context.fault === 'drift'
  if (counterPathPattern.test(path) && Number(actual) > Number(expected ?? 0)) return true
  return (
    (path.endsWith('.observedGeneration') && actual === 'current' && expected === 'behind') ||
    isClearedCondition(context, key, path)
  )
}

/**
 * Returns whether the path belongs to a condition that is `False` in one run and absent in the other. An operator may
 * add `Degraded` or `Progressing` only once it has been true.
 */
function isClearedCondition({ differences, normalized, phase }: StepContext, key: string, path: string): boolean {
  const [, condition, list] = /^((.*[cC]onditions\[)[^\]]*\])\./.exec(path) ?? []
  const status = differences.find(candidate => candidate.key === key && candidate.path === `${condition}.status`)
  if (list === undefined || status === undefined || `${status.expected ?? ''}${status.actual ?? ''}` !== 'False')
    return false
  return [...(normalized.state(phase).get(key)?.fields.keys() ?? [])].some(other => other.startsWith(list))
}

export function noteReasonOf(context: StepContext, difference: StateDifference): string | undefined {
  const { key, path, expected, actual } = difference
  const isInformationalStatus = path?.startsWith('.status') === true && !isProgressField(path, actual)
  if (
    (context.fault === 'old-list' || context.fault === 'drift') &&
    isInformationalStatus &&
    Number(actual) > Number(expected ?? 0)
  )
    return 'The fault caused extra work, and the status counts that work.'
  if (context.fault === 'old-list' && key.startsWith('ControllerRevision '))
    return 'The operator rolled back to the stale state that it saw, then forward again. The revisions record that.'
  if (
    context.fault === 'drift' &&
    context.normalized.run.plan?.child?.resource === 'jobs.batch' &&
    isInformationalStatus
  )
    return 'The status reports on a Job that someone else deleted or edited.'
  if (
    context.fault === 'drift' &&
    context.normalized.run.plan?.child?.resource === 'secrets' &&
    isInformationalStatus &&
    path?.includes(']#') &&
    expected === undefined
  )
    return 'The operator had to replace a deleted Secret, and the status may list both versions.'
  if (context.fault === 'overlap' && isInformationalStatus && Number(actual) < Number(expected))
    return 'The next step saved some work, and the status counts that work.'
  if (isSwapInStatus(context.differences)) return 'Numbered members have only swapped their places in the status.'
  if (isClaimOfTransientPod(context, difference))
    return 'The operator briefly acted on stale state, and a StatefulSet keeps the claims of its pods.'
  return isExplainedByUnseenStep(context, difference, isInformationalStatus)
    ? 'The operator missed a step, and the result is the same as in a run without that step.'
    : undefined
}

/** An operator that serves one member at a time may begin with any of them. */
const isSwapInStatus = memoizeByObject((differences: readonly StateDifference[]): boolean => {
  const valuesOf = (side: 'expected' | 'actual'): string =>
    JSON.stringify(differences.map(item => [item.key, item.path?.replace(/\b\d+\b/g, 'N'), item[side]]).sort())
  return (
    differences.every(({ path }) => path?.startsWith('.status.') && !path.includes('#')) &&
    valuesOf('expected') === valuesOf('actual')
  )
})

function isExplainedByUnseenStep(
  context: StepContext,
  { key, path, actual }: StateDifference,
  isInformationalStatus: boolean
): boolean {
  const { controlState, unseenStep, normalized } = context
  // Missing a deletion does not justify a difference, because a recreated object is a new object even if it looks the
  // same.
  if (controlState === undefined || unseenStep === undefined || unseenStep.role === 'delete') return false
  const controlGroup = controlState.get(key)
  if (
    path === undefined
      ? actual !== String(controlGroup?.objects.length ?? 0)
      : controlGroup === undefined || actual !== controlGroup.fields.get(path)
  )
    return false
  // If the unseen step only created objects, the operator cannot distinguish this run from one in which the next step
  // created them.
  if (
    !unseenStep.changes.some(
      ({ object }) =>
        normalized.lifetimeOf(object) !== undefined && normalized.lifetimeOf(object)?.born?.phase !== unseenStep
    )
  )
    return true
  // Running workloads and their configuration must depend only on the latest spec, so they may not differ.
  return path === undefined
    ? !workloadKindPattern.test(key) || isOwnedByJob(context, key)
    : isInformationalStatus || /\.metadata\.(annotations|labels)\./.test(path)
}

/**
 * Returns whether the difference is an extra PersistentVolumeClaim that Kubernetes created for a pod that existed only
 * because of the fault.
 */
function isClaimOfTransientPod({ normalized, phase, step, fault }: StepContext, difference: StateDifference): boolean {
  if (!isExtra(difference) || !difference.key.startsWith('PersistentVolumeClaim ')) return false
  const lifetimes =
    normalized
      .state(phase)
      .get(difference.key)
      ?.objects.map(object => normalized.lifetimeOf(object)) ?? []
  const isCreatedAfterFault = lifetimes.every(
    lifetime =>
      lifetime?.creation === undefined && (lifetime?.born?.revision ?? 0) > (normalized.run.fired?.revision ?? 0)
  )
  return (
    isCreatedAfterFault &&
    (fault === 'old-list' ||
      fault === 'drift' ||
      ((fault === 'late' || fault === 'lose-late') && step.role === 'delete'))
  )
}

/**
 * Returns whether a missing object is only a record of past work, such as a Job. Either the reference created it in a
 * step that this operator never saw, or a `drift` fault deleted it after use.
 */
function isUnneededRetainedObject(context: StepContext, key: string): boolean {
  if (!retainedKindPattern.test(key) && !isOwnedByJob(context, key)) return false
  const drifted = context.normalized.run.plan?.child?.resource ?? ''
  if (context.fault === 'drift')
    return /^(jobs|controllerrevisions)\./.test(drifted) && !key.startsWith('PersistentVolumeClaim ')
  const [{ normalized, state }] = context.expected.samples
  const unseenStep = normalized.run.steps.find(({ name }) => name === context.unseenStep?.name)
  const objects = state.get(key)?.objects ?? []
  return unseenStep !== undefined && objects.some(object => normalized.lifetimeOf(object)?.born?.phase === unseenStep)
}

const isOwnedByJob = ({ expected }: StepContext, key: string): boolean =>
  expected.samples[0].state.get(key)?.objects[0]?.metadata.ownerReferences?.some(({ kind }) => kind === 'Job') === true
