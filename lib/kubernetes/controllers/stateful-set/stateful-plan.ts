// Pure functions that compute the next steps and the status of a StatefulSet. They follow upstream's
// stateful_set_control.go.
//
// With the OrderedReady policy, pods are created one at a time in ordinal order, each after all its predecessors are
// available. They are deleted in reverse order. With the Parallel policy, pods are created and deleted concurrently.
// With both policies, updates proceed from the highest ordinal down, by default one pod at a time.

import type { Gates } from '../../feature-gates/index.js'
import type { ControllerRevision, Pod, StatefulSet, StatefulSetStatus } from '../../kinds/index.js'
import { type IntOrString, isBeingDeleted } from '../../object/index.js'
import { resolveIntOrPercent } from '../deployment/rollout-bounds.js'
import type { NewPod } from '../pods/pod-control.js'
import { isPodAvailable, isPodReady, isPodTerminal } from '../pods/pod-status-predicates.js'
import {
  buildStatefulPod,
  isInOrdinalRange,
  ordinalOf,
  revisionOf,
  startOrdinalOf,
  withIdentityAndStorage
} from './stateful-pod.js'

export interface StatefulSetSnapshot {
  readonly set: StatefulSet
  readonly pods: readonly Pod[]
  readonly current: ControllerRevision // The revision that was in use before the ongoing update.
  readonly update: ControllerRevision // The revision that the pods should be updated to.
  readonly nowMs: number
  readonly gates?: Gates
}

export type StatefulSetStep =
  | { readonly do: 'create'; readonly pod: NewPod } // Creates the pod's claims, and then the pod.
  | { readonly do: 'delete'; readonly pod: Pod }
  | { readonly do: 'claim'; readonly pod: Pod } // Creates any missing claims of a Pending pod.
  | { readonly do: 'own'; readonly pod: Pod } // Sets the owners of the pod's claims according to the retention policy.
  // Sets the owners of the pod's claims, and corrects the pod's labels and volumes.
  | { readonly do: 'update'; readonly pod: Pod }

/** The checks on PersistentVolumeClaims that the planner needs. */
export interface ClaimChecks {
  /**
   * Returns whether a claim of an earlier pod with this name is still awaiting deletion. The new pod must wait until it
   * is gone.
   */
  hasStaleClaim(name: string): boolean
  hasWrongOwners(pod: Pod): boolean
}

/**
 * Limits the pods that one plan creates, like a ReplicaSet's burst limit. This keeps the plan small even if `replicas`
 * is huge. The new pods trigger the next sync.
 */
const missingPodsMax = 500

/**
 * Maps each zero-based replica index to its pod, in index order. The first `missingPodsMax` indexes without a pod map
 * to undefined.
 */
type ReplicaSlots = ReadonlyMap<number, Pod | undefined>

const noClaims: ClaimChecks = { hasStaleClaim: () => false, hasWrongOwners: () => false }

/**
 * Returns the steps, grouped into phases: create or repair the desired pods, set the claim owners of excess pods,
 * delete excess pods, and delete outdated pods. A phase runs only if all earlier steps succeeded, so a StatefulSet that
 * cannot create or repair a pod deletes no others.
 */
export function planSteps(
  snapshot: StatefulSetSnapshot,
  claims: ClaimChecks = noClaims
): readonly (readonly StatefulSetStep[])[] {
  const { set } = snapshot
  if (isBeingDeleted(set)) return []
  const isOrdered = set.spec.podManagementPolicy !== 'Parallel'
  const { slots, condemned } = assignSlots(snapshot)
  const replicaSteps: StatefulSetStep[] = []
  for (const [index, pod] of slots) {
    const blocks = planReplica(snapshot, replicaSteps, pod, startOrdinalOf(set) + index, claims)
    if (blocks && isOrdered) break
  }
  const isMissingOrUnavailable = (pod: Pod | undefined): boolean => pod === undefined || isUnavailable(snapshot, pod)
  const replicaPhases = isOrdered ? replicaSteps.map(step => [step]) : [replicaSteps]
  if (isOrdered && slots.values().some(pod => isMissingOrUnavailable(pod) || (pod !== undefined && isPodTerminal(pod))))
    return replicaPhases
  const ownerSteps = condemned
    .filter(pod => claims.hasWrongOwners(pod))
    .map((pod): StatefulSetStep => ({ do: 'own', pod }))
  const [highest] = condemned
  if (isOrdered && highest !== undefined) {
    const mustWait = isBeingDeleted(highest) || findScaleDownBlocker(snapshot, condemned) !== undefined
    return [...replicaPhases, ownerSteps, mustWait ? [] : toDeleteSteps([highest])]
  }
  // Terminal pods are already deleted in the first phase.
  const outdated = planUpdate(snapshot, slots).filter(pod => !isPodTerminal(pod))
  return [
    ...replicaPhases,
    ownerSteps,
    toDeleteSteps(condemned.filter(pod => !isBeingDeleted(pod))),
    toDeleteSteps(outdated)
  ]
}

/** An ordered StatefulSet deletes an unavailable excess pod only if no excess pod below it is unavailable too. */
export function findScaleDownBlocker(snapshot: StatefulSetSnapshot, condemned: readonly Pod[]): Pod | undefined {
  const [highest] = condemned
  if (highest === undefined || !isUnavailable(snapshot, highest)) return undefined
  const lowest = condemned.findLast(pod => isUnavailable(snapshot, pod))
  return lowest === highest ? undefined : lowest
}

const toDeleteSteps = (pods: readonly Pod[]): StatefulSetStep[] => pods.map(pod => ({ do: 'delete', pod }))

/**
 * Appends the steps for one replica. Returns true if higher ordinals must wait for it under the OrderedReady policy.
 */
function planReplica(
  snapshot: StatefulSetSnapshot,
  steps: StatefulSetStep[],
  pod: Pod | undefined,
  ordinal: number,
  claims: ClaimChecks
): boolean {
  if (pod === undefined) {
    const newPod = buildStatefulPod(snapshot.set, ordinal, revisionFor(snapshot, ordinal))
    if (!claims.hasStaleClaim(newPod.metadata.name ?? '')) steps.push({ do: 'create', pod: newPod })
    return true
  }
  if (isPodTerminal(pod)) {
    // StatefulSet pods must keep running, so a terminal pod is deleted whatever its exit code. It is recreated once it
    // is gone.
    if (!isBeingDeleted(pod)) steps.push({ do: 'delete', pod })
    return true
  }
  if (pod.status?.phase === 'Pending') steps.push({ do: 'claim', pod })
  const blocks = isUnavailable(snapshot, pod)
  const canUpdate = !blocks || (snapshot.set.spec.podManagementPolicy === 'Parallel' && !isBeingDeleted(pod))
  if (withIdentityAndStorage(pod, snapshot.set) !== pod && canUpdate) steps.push({ do: 'update', pod })
  else if (claims.hasWrongOwners(pod))
    steps.push({ do: canUpdate && pod.status?.phase !== 'Pending' ? 'update' : 'own', pod })
  return blocks
}

/** Returns the pods to delete now, so that they are recreated with the new template. */
function planUpdate(snapshot: StatefulSetSnapshot, slots: ReplicaSlots): readonly Pod[] {
  const { set, update, gates } = snapshot
  if (set.spec.updateStrategy?.type === 'OnDelete') return []
  const { partition = 0, maxUnavailable } = set.spec.updateStrategy?.rollingUpdate ?? {}
  if (maxUnavailable !== undefined || gates?.has('MaxUnavailableStatefulSet'))
    return planMaxUnavailableUpdate(snapshot, slots, partition, maxUnavailable ?? 1)
  for (let index = (set.spec.replicas ?? 1) - 1; index >= partition; index--) {
    const pod = slots.get(index)
    if (pod === undefined) return []
    if (revisionOf(pod) !== update.metadata.name && !isBeingDeleted(pod)) return [pod]
    if (isUnavailable(snapshot, pod)) return []
  }
  return []
}

/** Selects as many outdated pods as `maxUnavailable` allows, from the highest ordinal down. */
function planMaxUnavailableUpdate(
  snapshot: StatefulSetSnapshot,
  slots: ReplicaSlots,
  partition: number,
  maxUnavailable: IntOrString
): readonly Pod[] {
  const { replicas = 1 } = snapshot.set.spec
  const unavailableCount =
    replicas - [...slots.values()].filter(pod => pod !== undefined && !isUnavailable(snapshot, pod)).length
  const deletionBudget = Math.max(
    0,
    Math.max(1, resolveIntOrPercent(maxUnavailable, replicas, Math.floor)) - unavailableCount
  )
  const isOld = (pod: Pod | undefined): pod is Pod =>
    pod !== undefined && revisionOf(pod) !== snapshot.update.metadata.name && !isBeingDeleted(pod)
  const old = [...slots].flatMap(([index, pod]) => (index >= partition && isOld(pod) ? [pod] : [])).reverse()
  if (!snapshot.gates?.has('StatefulSetReplacesUnavailable')) return old.slice(0, deletionBudget)
  // Replacing an unavailable pod does not reduce availability. Only a Parallel StatefulSet reaches this point with such
  // pods.
  return [
    ...old.filter(pod => isUnavailable(snapshot, pod)),
    ...old.filter(pod => !isUnavailable(snapshot, pod)).slice(0, deletionBudget)
  ]
}

/**
 * Returns the revision for a new pod. With the RollingUpdate strategy, an ordinal below the partition keeps the current
 * revision. If no partition is set, the ordinals that the update has not reached yet keep it.
 */
function revisionFor({ set, pods, current, update }: StatefulSetSnapshot, ordinal: number): ControllerRevision {
  const { type, rollingUpdate } = set.spec.updateStrategy ?? {}
  if (type !== 'RollingUpdate') return update
  const currentRevisionCount =
    rollingUpdate?.partition ??
    pods.filter(pod => !isBeingDeleted(pod) && revisionOf(pod) === current.metadata.name).length
  return ordinal < startOrdinalOf(set) + currentRevisionCount ? current : update
}

/**
 * Assigns the pods to replica indexes. `condemned` holds the pods outside the desired ordinal range, highest ordinal
 * first.
 */
export function assignSlots({ set, pods }: StatefulSetSnapshot): {
  readonly slots: ReplicaSlots
  readonly condemned: readonly Pod[]
} {
  const podsBySlot = new Map<number, Pod | undefined>()
  const condemned: Pod[] = []
  for (const pod of pods) {
    if (isInOrdinalRange(pod, set)) podsBySlot.set((ordinalOf(pod, set) as number) - startOrdinalOf(set), pod)
    else condemned.push(pod)
  }
  const slotsMax = Math.min(set.spec.replicas ?? 1, podsBySlot.size + missingPodsMax)
  for (let index = 0; podsBySlot.size < slotsMax; index++) podsBySlot.set(index, podsBySlot.get(index))
  const slots = new Map([...podsBySlot].sort(([a], [b]) => a - b))
  return { slots, condemned: condemned.sort((a, b) => (ordinalOf(b, set) ?? 0) - (ordinalOf(a, set) ?? 0)) }
}

export const isUnavailable = ({ set, nowMs }: StatefulSetSnapshot, pod: Pod): boolean =>
  isBeingDeleted(pod) || !isPodAvailable(pod, set.spec.minReadySeconds ?? 0, nowMs)

export function calculateStatefulSetStatus(
  { set, pods, current, update, nowMs, gates }: StatefulSetSnapshot,
  collisionCount: number | undefined
): StatefulSetStatus {
  const minReadySeconds = set.spec.minReadySeconds ?? 0
  const ready = pods.filter(pod => pod.status?.phase === 'Running' && isPodReady(pod))
  const countAtRevision = ({ metadata }: ControllerRevision): number =>
    pods.filter(pod => !isBeingDeleted(pod) && revisionOf(pod) === metadata.name).length
  const status = {
    replicas: pods.length,
    readyReplicas: ready.length,
    availableReplicas: ready.filter(pod => isPodAvailable(pod, minReadySeconds, nowMs)).length,
    currentReplicas: countAtRevision(current),
    updatedReplicas: countAtRevision(update),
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
