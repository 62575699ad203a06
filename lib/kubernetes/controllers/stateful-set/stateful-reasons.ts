// Says why a StatefulSet creates or deletes a pod, and what it is waiting for.

import { formatCount } from '../../../runtime/std/index.js'
import { deletionOf, type Hold, lastChangeOf, nameInSentence, resources } from '../../client/index.js'
import type { Pod, StatefulSet } from '../../kinds/index.js'
import { type ApiObject, isBeingDeleted, type ObjectMeta } from '../../object/index.js'
import { explainTerminalPod, removalOf } from '../pods/pod-departures.js'
import { describeAwaitedPod } from '../pods/pod-holds.js'
import { isPodTerminal } from '../pods/pod-status-predicates.js'
import { type Failure, holdOfFailedRequest, objectOf, type Why } from '../reasons.js'
import { assignSlots, findScaleDownBlocker, isUnavailable, type StatefulSetSnapshot } from './stateful-plan.js'
import { isInOrdinalRange, ordinalOf, revisionOf, startOrdinalOf } from './stateful-pod.js'

const describeWish = (set: StatefulSet): string =>
  `${nameInSentence(set)} wanted ${formatCount(set.spec.replicas ?? 1, 'replica')}`

/** Remembers which replicas of one StatefulSet have had a pod, in order to tell a replacement from a new replica. */
export class Predecessors {
  /** For each ordinal, the last version of its pod that was seen. */
  readonly #pods = new Map<number | undefined, Pod>()
  /** The number of replicas that had pods before this controller started. */
  #inheritedCount: number

  constructor({ status }: StatefulSet) {
    this.#inheritedCount = status?.replicas ?? 0
  }

  observe(set: StatefulSet, pods: readonly Pod[]): void {
    for (const pod of pods) this.add(set, pod)
    for (const [ordinal, pod] of this.#pods) if (!isInOrdinalRange(pod, set)) this.#pods.delete(ordinal)
    this.#inheritedCount = Math.min(this.#inheritedCount, set.spec.replicas ?? 1)
  }

  add(set: StatefulSet, pod: Pod): void {
    this.#pods.set(ordinalOf(pod, set), pod)
  }

  explainCreation(set: StatefulSet, metadata: ObjectMeta): Why {
    const ordinal = ordinalOf({ metadata } as Pod, set) ?? 0
    const predecessor = this.#pods.get(ordinal)
    const reason = 'the previous pod with this name was gone'
    if (predecessor !== undefined) return { reason, causes: removalOf(predecessor) }
    if (ordinal - startOrdinalOf(set) < this.#inheritedCount)
      return { reason, causes: [deletionOf(objectOf(resources.pods, metadata))] }
    return { reason: describeWish(set), causes: [lastChangeOf(set, 'replicas', 'firstOrdinal')] }
  }
}

export function explainDeletion(set: StatefulSet, pod: Pod): Why {
  if (!isInOrdinalRange(pod, set)) {
    const start = startOrdinalOf(set)
    const reason = start === 0 ? describeWish(set) : `${describeWish(set)}, starting at ordinal ${start}`
    return { reason, causes: [lastChangeOf(set, 'replicas', 'firstOrdinal')] }
  }
  if (isPodTerminal(pod)) return explainTerminalPod(pod)
  // The second cause is the same write as the first, unless the update was held back at first.
  const causes = [lastChangeOf(set, 'template'), lastChangeOf(set, 'template', 'updateStrategy')]
  return { reason: `it had an old pod template of ${nameInSentence(set)}`, causes }
}

/**
 * Explains why a claim gets the pod as its owner. For any other owner, the change that queued the StatefulSet is the
 * cause.
 */
export function explainClaimOwner(set: StatefulSet, pod: Pod): Why {
  if (isInOrdinalRange(pod, set) || set.spec.persistentVolumeClaimRetentionPolicy?.whenScaled !== 'Delete') return {}
  return {
    reason: `${nameInSentence(set)} was scaled down, and its retention policy was whenScaled: Delete`,
    causes: [lastChangeOf(set, 'replicas', 'firstOrdinal')]
  }
}

export const holdOfFailedCreation = (podName: string, failure: Failure, waitsFor: readonly ApiObject[] = []): Hold => ({
  ...holdOfFailedRequest(`cannot create pod ${podName}`, failure),
  waitsFor
})

/** `findStaleClaim` returns the claim of an earlier pod with this name that has yet to be deleted. */
export function holdOfStatefulSet(
  snapshot: StatefulSetSnapshot,
  findStaleClaim: (podName: string) => ApiObject | undefined
): Hold | undefined {
  const { set } = snapshot
  if (isBeingDeleted(set)) return undefined
  const { slots, condemned } = assignSlots(snapshot)
  for (const [index, pod] of slots) {
    if (pod !== undefined && !isUnavailable(snapshot, pod)) continue
    if (pod !== undefined) return holdOfUnavailablePod(snapshot, pod)
    const name = `${set.metadata.name}-${startOrdinalOf(set) + index}`
    const claim = findStaleClaim(name)
    if (claim !== undefined)
      return { text: `does not create pod ${name} until the old ${nameInSentence(claim)} is gone`, waitsFor: [claim] }
    if (set.spec.podManagementPolicy !== 'Parallel') return undefined
  }
  const leaving = condemned.find(isBeingDeleted)
  if (leaving !== undefined) return { text: `waits until ${describeAwaitedPod(leaving)}`, waitsFor: [leaving] }
  const blocker = set.spec.podManagementPolicy === 'Parallel' ? undefined : findScaleDownBlocker(snapshot, condemned)
  if (blocker !== undefined)
    return {
      text: `does not scale {} down until ${describeAwaitedPod(blocker, set.spec.minReadySeconds)}`,
      waitsFor: [blocker]
    }
  return holdOfUpdate(snapshot)
}

function holdOfUnavailablePod({ set, current, update }: StatefulSetSnapshot, pod: Pod): Hold {
  const awaited = describeAwaitedPod(pod, set.spec.minReadySeconds)
  if (set.spec.podManagementPolicy === 'Parallel') return { text: `waits until ${awaited}`, waitsFor: [pod] }
  const text = `does not go on with {} until ${awaited}`
  // Upstream documents this as a forced rollback: reverting the template does not replace a pod that never became
  // ready.
  const isAbandoned = ![current, update].some(({ metadata }) => metadata.name === revisionOf(pod))
  if (!isAbandoned || isBeingDeleted(pod) || isPodTerminal(pod)) return { text, waitsFor: [pod] }
  const partition = set.spec.updateStrategy?.rollingUpdate?.partition ?? 0
  const isHeldBack = (ordinalOf(pod, set) ?? 0) - startOrdinalOf(set) < partition
  const outcome = isHeldBack ? 'is replaced' : 'gets the present one'
  return {
    text: `${text}. That pod has an earlier template, and ${outcome} only if you delete it`,
    waitsFor: [pod]
  }
}

function holdOfUpdate({ set, pods, update }: StatefulSetSnapshot): Hold | undefined {
  const outdated = pods.filter(pod => revisionOf(pod) !== update.metadata.name && isInOrdinalRange(pod, set))
  if (outdated.length === 0) return undefined
  const { type, rollingUpdate } = set.spec.updateStrategy ?? {}
  if (type === 'OnDelete')
    return { text: 'updates a pod of {} only when you delete it, because the update strategy is OnDelete' }
  const partition = rollingUpdate?.partition ?? 0
  if (outdated.some(pod => (ordinalOf(pod, set) ?? 0) - startOrdinalOf(set) >= partition)) return undefined
  return {
    text: `does not update the pods of {} below its partition of ${partition}`,
    causes: [lastChangeOf(set, 'updateStrategy')]
  }
}
