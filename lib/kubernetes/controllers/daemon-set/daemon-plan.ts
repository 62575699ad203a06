// Pure functions that decide on which nodes a DaemonSet creates pods, which pods it deletes, and what its status is.
// They follow upstream's daemon_controller.go and update.go.

import type { DaemonSet, DaemonSetStatus, Node, Pod } from '../../kinds/index.js'
import { isBeingDeleted } from '../../object/index.js'
import { resolveIntOrPercent } from '../deployment/rollout-bounds.js'
import { byCreation, isPodAvailable, isPodReady, isPodTerminal } from '../pods/pod-status-predicates.js'
import { checkNodeEligibility, hashLabel, isUpdated, targetNodeOf } from './daemon-pod.js'

export interface DaemonSetSnapshot {
  readonly set: DaemonSet
  readonly nodes: readonly Node[]
  readonly pods: readonly Pod[]
  readonly hash: string // The hash of the newest template.
  readonly nowMs: number
}

interface DaemonSetUpdate {
  readonly create: readonly string[] // The names of the nodes that need a new pod.
  readonly remove: readonly Pod[]
}

export interface DaemonSetPlan extends DaemonSetUpdate {
  /** The pods that are deleted because their node has another pod, whatever their template is. */
  readonly duplicates: ReadonlySet<Pod>
  /** The pods that are deleted because they failed or exited. Daemon pods are expected to keep running. */
  readonly terminated: readonly Pod[]
}

/**
 * Plans one pod for every eligible node, and the deletion of all excess pods. `mayReplace` returns whether the backoff
 * for replacing a failed pod has expired.
 */
export function planDaemonPods(snapshot: DaemonSetSnapshot, mayReplace: (pod: Pod) => boolean): DaemonSetPlan {
  const { set, nodes } = snapshot
  const create: string[] = []
  const remove: Pod[] = []
  const terminated: Pod[] = []
  const duplicates = new Set<Pod>()
  const byNode = podsByNode(snapshot)
  for (const node of nodes) {
    const name = node.metadata.name ?? ''
    const { shouldRun, shouldContinueRunning } = checkNodeEligibility(node, set)
    const podsOnNode = byNode.get(name)
    if (!shouldContinueRunning) {
      remove.push(...(podsOnNode ?? []).filter(pod => !isBeingDeleted(pod)))
      continue
    }
    if (podsOnNode === undefined) {
      if (shouldRun) create.push(name)
      continue
    }
    const alive = podsOnNode.filter(pod => !isBeingDeleted(pod))
    terminated.push(
      ...alive.filter(pod => isPodTerminal(pod) && (pod.status?.phase === 'Succeeded' || mayReplace(pod)))
    )
    const running = alive.filter(pod => !isPodTerminal(pod)).sort(scheduledFirst)
    const isSurging = resolveMaxSurge(set, 1) !== 0
    if (isSurging && running.length === 0 && shouldRun) create.push(name)
    if (running.length < 2) continue
    const { surplus, replaced } = isSurging ? excessSurgePods(snapshot, running) : { surplus: running.slice(1) }
    for (const pod of surplus) duplicates.add(pod)
    remove.push(...surplus)
    if (replaced !== undefined) remove.push(replaced)
  }
  // No other controller deletes unscheduled pods whose target node no longer exists.
  const names = new Set(nodes.map(({ metadata }) => metadata.name))
  for (const [name, pods] of byNode)
    if (!names.has(name)) remove.push(...pods.filter(({ spec }) => (spec.nodeName ?? '') === ''))
  return { create, remove: [...remove, ...terminated], terminated, duplicates }
}

/**
 * Returns the pods to delete on one node when surging is enabled. An old pod stays next to a new pod only while the old
 * one is ready and the new one is not yet available.
 */
function excessSurgePods(
  snapshot: DaemonSetSnapshot,
  running: readonly Pod[]
): { readonly surplus: readonly Pod[]; readonly replaced?: Pod } {
  const isNew = ({ metadata }: Pod): boolean => metadata.labels?.[hashLabel] === snapshot.hash
  const newest = running.find(isNew)
  const oldest = running.find(pod => !isNew(pod))
  const surplus = running.filter(pod => pod !== newest && pod !== oldest)
  if (newest === undefined || oldest === undefined) return { surplus }
  return isPodReady(oldest) && !isAvailable(snapshot, newest) ? { surplus } : { surplus, replaced: oldest }
}

/** Plans the next step of a rolling update. Call this only when `planDaemonPods` has nothing to do. */
export function planDaemonUpdate(snapshot: DaemonSetSnapshot): DaemonSetUpdate {
  const { set, nodes } = snapshot
  if (set.spec.updateStrategy?.type !== 'RollingUpdate') return { create: [], remove: [] }
  const desired = nodes.filter(node => checkNodeEligibility(node, set).shouldRun)
  const byNode = podsByNode(snapshot)
  for (const { metadata } of desired) byNode.getOrInsert(metadata.name ?? '', [])
  const { maxUnavailable = 0 } = set.spec.updateStrategy.rollingUpdate ?? {}
  const maxSurge = resolveMaxSurge(set, desired.length)
  const nodePods = [...byNode].map(([name, pods]) => ({ name, ...classifyNodePods(snapshot, pods) }))
  const unavailableLimit = resolveIntOrPercent(maxUnavailable, desired.length, Math.ceil)
  return maxSurge === 0
    ? planReplacement(snapshot, nodePods, Math.max(1, unavailableLimit))
    : planSurge(snapshot, nodePods, maxSurge, desired)
}

interface NodePods {
  readonly name: string
  readonly newPod?: Pod | undefined
  readonly oldPod?: Pod | undefined
  /**
   * The node has more than one old pod or more than one new pod. The extra pods must be deleted before the node is
   * updated.
   */
  readonly hasExcessPods: boolean
}

function classifyNodePods({ set, hash }: DaemonSetSnapshot, pods: readonly Pod[]): Omit<NodePods, 'name'> {
  const alive = pods.filter(pod => !isBeingDeleted(pod))
  const updated = alive.filter(pod => isUpdated(pod, set, hash))
  const old = alive.filter(pod => !updated.includes(pod))
  return { newPod: updated[0], oldPod: old[0], hasExcessPods: updated.length > 1 || old.length > 1 }
}

function planReplacement(
  snapshot: DaemonSetSnapshot,
  nodePods: readonly NodePods[],
  maxUnavailable: number
): DaemonSetUpdate {
  let unavailable = 0
  const unavailableOldPods: Pod[] = []
  const candidates: Pod[] = []
  for (const { newPod, oldPod, hasExcessPods } of nodePods) {
    if (hasExcessPods || (newPod === undefined) === (oldPod === undefined)) unavailable++
    else if (newPod !== undefined) unavailable += Number(!isAvailable(snapshot, newPod))
    else if (oldPod !== undefined && isAvailable(snapshot, oldPod)) candidates.push(oldPod)
    else if (oldPod !== undefined) {
      unavailable++
      unavailableOldPods.push(oldPod)
    }
  }
  return {
    create: [],
    remove: [...unavailableOldPods, ...candidates.slice(0, Math.max(0, maxUnavailable - unavailable))]
  }
}

function planSurge(
  snapshot: DaemonSetSnapshot,
  nodePods: readonly NodePods[],
  maxSurge: number,
  desired: readonly Node[]
): DaemonSetUpdate {
  const desiredNodeNames = new Set(desired.map(({ metadata }) => metadata.name))
  const create: string[] = []
  const candidates: string[] = []
  const remove: Pod[] = []
  const misplaced: Pod[] = []
  let surging = 0
  let available = 0
  for (const { name, newPod, oldPod, hasExcessPods } of nodePods) {
    if (hasExcessPods) {
      surging++
      continue
    }
    const counted = oldPod ?? newPod
    if (counted !== undefined && isAvailable(snapshot, counted)) available++
    if (oldPod === undefined) continue
    if (newPod !== undefined) {
      if (isAvailable(snapshot, newPod)) remove.push(oldPod)
      else surging++
    } else if (isAvailable(snapshot, oldPod)) {
      if (desiredNodeNames.has(name)) candidates.push(name)
      else misplaced.push(oldPod)
    } else if (desiredNodeNames.has(name)) create.push(name)
    else remove.push(oldPod)
  }
  // An old pod on a node that is no longer eligible is kept until enough pods are available on other nodes.
  remove.push(...misplaced.slice(0, Math.max(0, available - desired.length)))
  return { create: [...create, ...candidates.slice(0, Math.max(0, maxSurge - surging))], remove }
}

export function calculateDaemonSetStatus(
  snapshot: DaemonSetSnapshot,
  collisionCount: number | undefined
): DaemonSetStatus {
  const { set, nodes, hash } = snapshot
  const byNode = podsByNode(snapshot)
  const status = {
    desiredNumberScheduled: 0,
    currentNumberScheduled: 0,
    numberMisscheduled: 0,
    numberReady: 0,
    updatedNumberScheduled: 0,
    numberAvailable: 0
  }
  for (const node of nodes) {
    const [pod] = (byNode.get(node.metadata.name ?? '') ?? []).sort(scheduledFirst)
    if (!checkNodeEligibility(node, set).shouldRun) {
      if (pod !== undefined) status.numberMisscheduled++
      continue
    }
    status.desiredNumberScheduled++
    if (pod === undefined) continue
    status.currentNumberScheduled++
    status.numberReady += Number(isPodReady(pod))
    status.numberAvailable += Number(isAvailable(snapshot, pod))
    status.updatedNumberScheduled += Number(isUpdated(pod, set, hash))
  }
  const { updatedNumberScheduled, numberAvailable, ...requiredFields } = status
  const numberUnavailable = status.desiredNumberScheduled - numberAvailable
  const observedGeneration = set.metadata.generation
  const optionalFields = {
    updatedNumberScheduled,
    numberAvailable,
    numberUnavailable,
    observedGeneration,
    collisionCount
  }
  // Upstream omits these fields when they are zero (`omitempty`).
  return {
    ...requiredFields,
    ...Object.fromEntries(Object.entries(optionalFields).filter(([, value]) => (value ?? 0) !== 0))
  }
}

function podsByNode({ pods }: DaemonSetSnapshot): Map<string, Pod[]> {
  const byNode = new Map<string, Pod[]>()
  for (const pod of pods) {
    const name = targetNodeOf(pod)
    // Terminal pods that are already being deleted are ignored.
    if (name === undefined || (isPodTerminal(pod) && isBeingDeleted(pod))) continue
    byNode.getOrInsert(name, []).push(pod)
  }
  return byNode
}

const resolveMaxSurge = ({ spec }: DaemonSet, nodes: number): number =>
  spec.updateStrategy?.type === 'RollingUpdate'
    ? resolveIntOrPercent(spec.updateStrategy.rollingUpdate?.maxSurge ?? 0, nodes, Math.ceil)
    : 0

const isAvailable = ({ set, nowMs }: DaemonSetSnapshot, pod: Pod): boolean =>
  isPodAvailable(pod, set.spec.minReadySeconds ?? 0, nowMs)

const scheduledFirst = (a: Pod, b: Pod): number =>
  Number((b.spec.nodeName ?? '') !== '') - Number((a.spec.nodeName ?? '') !== '') || byCreation(a, b)
