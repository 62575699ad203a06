// Pure functions that compute the next steps and the status of a StatefulSet. They follow upstream's
// stateful_set_control.go.
//
// With the OrderedReady policy, pods are created one at a time in ordinal order, each after all its predecessors are
// available. They are deleted in reverse order. With the Parallel policy, pods are created and deleted concurrently.
// With both policies, updates proceed from the highest ordinal down, by default one pod at a time.

import type { Gates } from '../../gates/index.js'
import type { ControllerRevision, Pod, StatefulSet, StatefulSetStatus } from '../../kinds/index.js'
import { type IntOrString, isBeingDeleted } from '../../object/index.js'
import { scaled } from '../deployment/rollout-bounds.js'
import type { NewPod } from '../pods/pod-control.js'
import { isPodAvailable, isPodReady, isPodTerminal } from '../pods/pod-state.js'
import { conformed, isInRange, ordinalOf, revisionOf, startOf, statefulPod } from './stateful-pod.js'

export interface StatefulView {
  readonly set: StatefulSet
  readonly pods: readonly Pod[]
  readonly current: ControllerRevision // The revision that was in use before the ongoing update.
  readonly update: ControllerRevision // The revision that the pods should be updated to.
  readonly nowMs: number
  readonly gates?: Gates
}

export type Step =
  | { readonly do: 'create'; readonly pod: NewPod } // Creates the pod's claims, and then the pod.
  | { readonly do: 'delete'; readonly pod: Pod }
  | { readonly do: 'claim'; readonly pod: Pod } // Creates any missing claims of a Pending pod.
  | { readonly do: 'own'; readonly pod: Pod } // Sets the owners of the pod's claims according to the retention policy.
  | { readonly do: 'update'; readonly pod: Pod } // Sets the owners of the pod's claims, and corrects the pod's labels and volumes.

/** The checks on PersistentVolumeClaims that the planner needs. */
export interface ClaimFacts {
  /** Returns whether a claim of an earlier pod with this name is still awaiting deletion. The new pod must wait until it is gone. */
  isHeld(name: string): boolean
  hasWrongOwners(pod: Pod): boolean
}

/**
 * Limits the pods that one plan creates, like a ReplicaSet's burst limit. This keeps the plan small even if `replicas`
 * is huge. The new pods trigger the next sync.
 */
const missingMax = 500

/** Maps each zero-based replica index to its pod, in index order. The first `missingMax` indexes without a pod map to undefined. */
type Places = ReadonlyMap<number, Pod | undefined>

const noClaims: ClaimFacts = { isHeld: () => false, hasWrongOwners: () => false }

/**
 * Returns the steps, grouped into phases: create or repair the desired pods, set the claim owners of excess pods,
 * delete excess pods, and delete outdated pods. A phase runs only if all earlier steps succeeded, so a StatefulSet that
 * cannot create or repair a pod deletes no others.
 */
export function planSteps(view: StatefulView, claims: ClaimFacts = noClaims): readonly (readonly Step[])[] {
  const { set } = view
  if (isBeingDeleted(set)) return []
  const isOrdered = set.spec.podManagementPolicy !== 'Parallel'
  const { places, condemned } = placesOf(view)
  const keeping: Step[] = []
  for (const [index, pod] of places) {
    const blocks = planReplica(view, keeping, pod, startOf(set) + index, claims)
    if (blocks && isOrdered) break
  }
  const isGone = (pod: Pod | undefined): boolean => pod === undefined || isUnavailable(view, pod)
  const first = isOrdered ? keeping.map(step => [step]) : [keeping]
  if (isOrdered && [...places.values()].some(pod => isGone(pod) || (pod !== undefined && isPodTerminal(pod)))) return first
  const owning = condemned.filter(pod => claims.hasWrongOwners(pod)).map((pod): Step => ({ do: 'own', pod }))
  const [highest] = condemned
  if (isOrdered && highest !== undefined) {
    const waits = isBeingDeleted(highest) || (isGone(highest) && highest !== condemned.findLast(isGone))
    return [...first, owning, waits ? [] : deletions([highest])]
  }
  const updated = planUpdate(view, places).filter(pod => !isPodTerminal(pod)) // Terminal pods are already deleted in the first phase.
  return [...first, owning, deletions(condemned.filter(pod => !isBeingDeleted(pod))), deletions(updated)]
}

const deletions = (pods: readonly Pod[]): Step[] => pods.map(pod => ({ do: 'delete', pod }))

/** Appends the steps for one replica. Returns true if higher ordinals must wait for it under the OrderedReady policy. */
function planReplica(view: StatefulView, steps: Step[], pod: Pod | undefined, ordinal: number, claims: ClaimFacts): boolean {
  if (pod === undefined) {
    const made = statefulPod(view.set, ordinal, revisionFor(view, ordinal))
    if (!claims.isHeld(made.metadata.name ?? '')) steps.push({ do: 'create', pod: made })
    return true
  }
  if (isPodTerminal(pod)) {
    // StatefulSet pods must keep running, so a terminal pod is deleted whatever its exit code. It is recreated once it is gone.
    if (!isBeingDeleted(pod)) steps.push({ do: 'delete', pod })
    return true
  }
  if (pod.status?.phase === 'Pending') steps.push({ do: 'claim', pod })
  const blocks = isUnavailable(view, pod)
  const isSettled = !blocks || (view.set.spec.podManagementPolicy === 'Parallel' && !isBeingDeleted(pod))
  if (conformed(pod, view.set) !== pod && isSettled) steps.push({ do: 'update', pod })
  else if (claims.hasWrongOwners(pod)) steps.push({ do: isSettled && pod.status?.phase !== 'Pending' ? 'update' : 'own', pod })
  return blocks
}

/** Returns the pods to delete now, so that they are recreated with the new template. */
function planUpdate(view: StatefulView, places: Places): readonly Pod[] {
  const { set, update, gates } = view
  if (set.spec.updateStrategy?.type === 'OnDelete') return []
  const { partition: from = 0, maxUnavailable } = set.spec.updateStrategy?.rollingUpdate ?? {}
  if (maxUnavailable !== undefined || gates?.has('MaxUnavailableStatefulSet'))
    return planWideUpdate(view, places, from, maxUnavailable ?? 1)
  for (let index = (set.spec.replicas ?? 1) - 1; index >= from; index--) {
    const pod = places.get(index)
    if (pod === undefined) return []
    if (revisionOf(pod) !== update.metadata.name && !isBeingDeleted(pod)) return [pod]
    if (isUnavailable(view, pod)) return []
  }
  return []
}

/** Selects as many outdated pods as `maxUnavailable` allows, from the highest ordinal down. */
function planWideUpdate(view: StatefulView, places: Places, from: number, maxUnavailable: IntOrString): readonly Pod[] {
  const { replicas = 1 } = view.set.spec
  const gone = replicas - [...places.values()].filter(pod => pod !== undefined && !isUnavailable(view, pod)).length
  const room = Math.max(0, Math.max(1, scaled(maxUnavailable, replicas, Math.floor)) - gone)
  const isOld = (pod: Pod | undefined): pod is Pod =>
    pod !== undefined && revisionOf(pod) !== view.update.metadata.name && !isBeingDeleted(pod)
  const old = [...places].flatMap(([index, pod]) => (index >= from && isOld(pod) ? [pod] : [])).reverse()
  if (!view.gates?.has('StatefulSetReplacesUnavailable')) return old.slice(0, room)
  // Replacing an unavailable pod does not reduce availability. Only a Parallel StatefulSet reaches this point with such pods.
  return [...old.filter(pod => isUnavailable(view, pod)), ...old.filter(pod => !isUnavailable(view, pod)).slice(0, room)]
}

/**
 * Returns the revision for a new pod. An ordinal that is below the partition, or that the update has not reached yet,
 * keeps the current revision.
 */
function revisionFor({ set, pods, current, update }: StatefulView, ordinal: number): ControllerRevision {
  const { type, rollingUpdate } = set.spec.updateStrategy ?? {}
  if (type !== 'RollingUpdate') return update
  const kept = rollingUpdate?.partition ?? pods.filter(pod => !isBeingDeleted(pod) && revisionOf(pod) === current.metadata.name).length
  return ordinal < startOf(set) + kept ? current : update
}

/** Assigns the pods to replica indexes. `condemned` holds the pods outside the desired ordinal range, highest ordinal first. */
function placesOf({ set, pods }: StatefulView): { readonly places: Places; readonly condemned: readonly Pod[] } {
  const found = new Map<number, Pod | undefined>()
  const condemned: Pod[] = []
  for (const pod of pods) {
    if (isInRange(pod, set)) found.set((ordinalOf(pod, set) as number) - startOf(set), pod)
    else condemned.push(pod)
  }
  const placesMax = Math.min(set.spec.replicas ?? 1, found.size + missingMax)
  for (let index = 0; found.size < placesMax; index++) found.set(index, found.get(index))
  const places = new Map([...found].sort(([a], [b]) => a - b))
  return { places, condemned: condemned.sort((a, b) => (ordinalOf(b, set) ?? 0) - (ordinalOf(a, set) ?? 0)) }
}

const isUnavailable = ({ set, nowMs }: StatefulView, pod: Pod): boolean =>
  isBeingDeleted(pod) || !isPodAvailable(pod, set.spec.minReadySeconds ?? 0, nowMs)

export function statefulStatus(
  { set, pods, current, update, nowMs, gates }: StatefulView,
  collisionCount: number | undefined
): StatefulSetStatus {
  const minReadySeconds = set.spec.minReadySeconds ?? 0
  const ready = pods.filter(pod => pod.status?.phase === 'Running' && isPodReady(pod))
  const ofRevision = ({ metadata }: ControllerRevision): number =>
    pods.filter(pod => !isBeingDeleted(pod) && revisionOf(pod) === metadata.name).length
  const status = {
    replicas: pods.length,
    readyReplicas: ready.length,
    availableReplicas: ready.filter(pod => isPodAvailable(pod, minReadySeconds, nowMs)).length,
    currentReplicas: ofRevision(current),
    updatedReplicas: ofRevision(update),
    currentRevision: current.metadata.name ?? '',
    updateRevision: update.metadata.name ?? '',
    collisionCount: collisionCount ?? 0,
    observedGeneration: set.metadata.generation ?? 0
  }
  const { replicas = 1, updateStrategy } = set.spec
  const counts = [status.updatedReplicas, status.readyReplicas, status.replicas]
  if (
    (updateStrategy?.type === 'RollingUpdate' || gates?.has('StatefulSetCompletesOnDelete')) &&
    counts.every(count => count === replicas)
  ) {
    return { ...status, currentReplicas: status.updatedReplicas, currentRevision: status.updateRevision }
  }
  return status
}
