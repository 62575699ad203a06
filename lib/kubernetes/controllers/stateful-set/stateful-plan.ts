// Stateful plan: the next steps of a StatefulSet, and what its status says. Pure. Upstream's stateful_set_control.go.
//
// OrderedReady: one step at a time. Pods come in the order of their ordinals, each when all before it are available, and go in the opposite one.
// Parallel: pods come and go at once. Updates go from the highest ordinal down, one pod at a time, in both.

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
  readonly current: ControllerRevision // What it had before the update that goes on.
  readonly update: ControllerRevision // What it should have.
  readonly nowMs: number
  readonly gates?: Gates
}

export type Step =
  | { readonly do: 'create'; readonly pod: NewPod } // Its claims first.
  | { readonly do: 'delete'; readonly pod: Pod }
  | { readonly do: 'claim'; readonly pod: Pod } // It waits to run: perhaps a claim is missing.
  | { readonly do: 'own'; readonly pod: Pod } // Its claims get the owners that the retention policy asks for.
  | { readonly do: 'update'; readonly pod: Pod } // The same, and the pod gets its labels and volumes.

/** What the plan needs to know of the claims of pods. */
export interface ClaimFacts {
  /** Whether the pod of that name has to wait: a claim of the one before still goes. */
  isHeld(name: string): boolean
  hasWrongOwners(pod: Pod): boolean
}

/** As a ReplicaSet's burst. A plan is as large as the pods that there are, however many are wished for: those it makes bring the next. */
const missingMax = 500

/** The pods by their place, from 0 and in order, with the first places that have none. */
type Places = ReadonlyMap<number, Pod | undefined>

const noClaims: ClaimFacts = { isHeld: () => false, hasWrongOwners: () => false }

/**
 * The steps in their phases: pods that should be there, claims of pods that go, pods that go, the update. A phase begins only if no step before
 * it failed: a set that cannot make or mend a pod takes no other away.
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
  const updated = planUpdate(view, places).filter(pod => !isPodTerminal(pod)) // Those are deleted in the first phase.
  return [...first, owning, deletions(condemned.filter(pod => !isBeingDeleted(pod))), deletions(updated)]
}

const deletions = (pods: readonly Pod[]): Step[] => pods.map(pod => ({ do: 'delete', pod }))

/** True: those after it have to wait. */
function planReplica(view: StatefulView, steps: Step[], pod: Pod | undefined, ordinal: number, claims: ClaimFacts): boolean {
  if (pod === undefined) {
    const made = statefulPod(view.set, ordinal, revisionFor(view, ordinal))
    if (!claims.isHeld(made.metadata.name ?? '')) steps.push({ do: 'create', pod: made })
    return true
  }
  if (isPodTerminal(pod)) {
    // Whatever its exit code: a pod of a StatefulSet is there to stay. The next one comes when it is gone.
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

/** The pods that go now, to come back with the new template. */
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

/** Several at a time, from the highest ordinal down, as long as no more are unavailable than may be. */
function planWideUpdate(view: StatefulView, places: Places, from: number, maxUnavailable: IntOrString): readonly Pod[] {
  const { replicas = 1 } = view.set.spec
  const gone = replicas - [...places.values()].filter(pod => pod !== undefined && !isUnavailable(view, pod)).length
  const room = Math.max(0, Math.max(1, scaled(maxUnavailable, replicas, Math.floor)) - gone)
  const isOld = (pod: Pod | undefined): pod is Pod =>
    pod !== undefined && revisionOf(pod) !== view.update.metadata.name && !isBeingDeleted(pod)
  const old = [...places].flatMap(([index, pod]) => (index >= from && isOld(pod) ? [pod] : [])).reverse()
  if (!view.gates?.has('StatefulSetReplacesUnavailable')) return old.slice(0, room)
  // Replacing an unavailable pod takes nothing away. Only a Parallel set gets here with such pods.
  return [...old.filter(pod => isUnavailable(view, pod)), ...old.filter(pod => !isUnavailable(view, pod)).slice(0, room)]
}

/** Below the partition, and where an update has not come yet, a lost pod comes back as it was. */
function revisionFor({ set, pods, current, update }: StatefulView, ordinal: number): ControllerRevision {
  const { type, rollingUpdate } = set.spec.updateStrategy ?? {}
  if (type !== 'RollingUpdate') return update
  const kept = rollingUpdate?.partition ?? pods.filter(pod => !isBeingDeleted(pod) && revisionOf(pod) === current.metadata.name).length
  return ordinal < startOf(set) + kept ? current : update
}

/** `condemned`: the pods without a place, the highest ordinal first. */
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
