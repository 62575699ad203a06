// Looks up why a kubelet and the API disagree about a pod.

import type { MissingContainerCause } from '../../../runtime/trace/index.js'
import { stops } from './fault-spans.js'
import { type History, isRemoval, isWrite, type Recorded } from './history.js'
import { type CauseSource, describeGap, type Found, type Lookup, periodBefore } from './lookup.js'
import { isRevival, lastRestoreOf, lastUndone } from './restores.js'

export const startedEarlier = 'It started before the record began. A restart of the cluster stops all containers.'

/** The container has stopped with its machine, or its pod has ended and the kubelet has read an earlier state. */
export function findMissingContainer(source: CauseSource, cause: MissingContainerCause, effect: Recorded): Lookup {
  const { history } = source
  const pod = 'object' in effect.entry ? effect.entry.object : ''
  const period = periodBefore(effect, cause.withinMs)
  const kill = history.faults
    .during(period)
    .find(span => span.effect === 'down' && stops(span, cause.address) && span.fromMs >= period.fromMs)
  const found = [...findUndoneEnd(history, pod, effect), ...(kill === undefined ? [] : [{ record: kill.fault }])]
  if (found.length > 0) return found
  const last = history.changesOf(pod).findLast(change => isWrite(change) && change.position < effect.position)
  if (last !== undefined && isRemoval(last)) return [{ record: last }]
  return period.fromMs < (history.sinceMs ?? 0) ? startedEarlier : describeGap(source, effect, 'why it had stopped')
}

/** Returns the end of a pod and the restore that undid it, unless the pod's status has been corrected since. */
function findUndoneEnd(history: History, pod: string, effect: Recorded): Found[] {
  const restore = lastRestoreOf(history, pod, effect.position)
  if (restore === undefined) return []
  const isCorrected = history
    .changesOf(pod)
    .filter(isWrite)
    .filter(({ position }) => position > restore.position && position < effect.position)
    .some(({ entry }) => entry.changes.includes('restarts'))
  if (isCorrected) return []
  const end = lastUndone(restore, ['terminating']) ?? lastUndone(restore, ['deleted', 'phase'])
  if (end !== undefined) return [{ record: end }, { record: restore }]
  return isRevival(restore) ? [{ record: restore }] : []
}

/** Returns the creation and the removal of each of these pods that a restore has removed from the store. */
export function findForgottenPods(history: History, pods: readonly string[], effect: Recorded): Found[] {
  return pods.flatMap(pod => {
    const restore = lastRestoreOf(history, pod, effect.position)
    if (restore === undefined || !isRemoval(restore)) return []
    const isRecreation = (change: Recorded): boolean =>
      isWrite(change) && change.position > restore.position && change.position < effect.position
    if (history.changesOf(pod).some(isRecreation)) return []
    const creation = lastUndone(restore, ['created'])
    return [...(creation === undefined ? [] : [{ record: creation }]), { record: restore }]
  })
}
