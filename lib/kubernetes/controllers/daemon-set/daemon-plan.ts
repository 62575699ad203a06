// Pure functions that decide on which nodes a DaemonSet creates pods, which pods it deletes, and what its status is.
// They follow upstream's daemon_controller.go and update.go.

import { addTo } from '../../../runtime/std/index.js'
import type { DaemonSet, DaemonSetStatus, Node, Pod } from '../../kinds/index.js'
import { isBeingDeleted } from '../../object/index.js'
import { scaled } from '../deployment/rollout-bounds.js'
import { byCreation, isPodAvailable, isPodReady, isPodTerminal } from '../pods/pod-state.js'
import { fitnessOf, hashLabel, isUpdated, nodeOf } from './daemon-pod.js'

export interface DaemonView {
  readonly set: DaemonSet
  readonly nodes: readonly Node[]
  readonly pods: readonly Pod[]
  readonly hash: string // The hash of the newest template.
  readonly nowMs: number
}

export interface DaemonSteps {
  readonly create: readonly string[] // The names of the nodes that need a new pod.
  readonly remove: readonly Pod[]
  readonly over: readonly Pod[] // The pods that are deleted because they failed or exited. Daemon pods are expected to keep running.
}

/**
 * Plans one pod for every eligible node, and the deletion of all excess pods. `mayReplace` returns whether the backoff
 * for replacing a failed pod has expired.
 */
export function planDaemons(view: DaemonView, mayReplace: (pod: Pod) => boolean): DaemonSteps {
  const { set, nodes } = view
  const create: string[] = []
  const remove: Pod[] = []
  const over: Pod[] = []
  const byNode = podsByNode(view)
  for (const node of nodes) {
    const name = node.metadata.name ?? ''
    const { shouldRun, mayStay } = fitnessOf(node, set)
    const there = byNode.get(name)
    if (!mayStay) {
      remove.push(...(there ?? []).filter(pod => !isBeingDeleted(pod)))
      continue
    }
    if (there === undefined) {
      if (shouldRun) create.push(name)
      continue
    }
    const alive = there.filter(pod => !isBeingDeleted(pod))
    over.push(...alive.filter(pod => isPodTerminal(pod) && (pod.status?.phase === 'Succeeded' || mayReplace(pod))))
    const running = alive.filter(pod => !isPodTerminal(pod)).sort(scheduledFirst)
    if (surgeOf(set, 1) === 0) remove.push(...running.slice(1))
    else if (running.length === 0 && shouldRun) create.push(name)
    else remove.push(...surplusOfSurge(view, running))
  }
  // No other controller deletes unscheduled pods whose target node no longer exists.
  const names = new Set(nodes.map(({ metadata }) => metadata.name))
  for (const [name, pods] of byNode) if (!names.has(name)) remove.push(...pods.filter(({ spec }) => (spec.nodeName ?? '') === ''))
  return { create, remove: [...remove, ...over], over }
}

/**
 * Returns the pods to delete on one node when surging is enabled. An old pod stays next to a new pod only while the old
 * one is ready and the new one is not yet available.
 */
function surplusOfSurge(view: DaemonView, running: readonly Pod[]): readonly Pod[] {
  const isNew = ({ metadata }: Pod): boolean => metadata.labels?.[hashLabel] === view.hash
  const newest = running.find(isNew)
  const oldest = running.find(pod => !isNew(pod))
  const surplus = running.filter(pod => pod !== newest && pod !== oldest)
  if (newest === undefined || oldest === undefined) return surplus
  return isPodReady(oldest) && !isAvailable(view, newest) ? surplus : [...surplus, oldest]
}

/** Plans the next step of a rolling update. Call this only when `planDaemons` has nothing to do. */
export function planDaemonUpdate(view: DaemonView): Omit<DaemonSteps, 'over'> {
  const { set, nodes } = view
  if (set.spec.updateStrategy?.type !== 'RollingUpdate') return { create: [], remove: [] }
  const desired = nodes.filter(node => fitnessOf(node, set).shouldRun)
  const byNode = podsByNode(view)
  for (const { metadata } of desired) if (!byNode.has(metadata.name ?? '')) byNode.set(metadata.name ?? '', [])
  const { maxUnavailable = 0 } = set.spec.updateStrategy.rollingUpdate ?? {}
  const maxSurge = surgeOf(set, desired.length)
  const places = [...byNode].map(([name, pods]) => ({ name, ...placeOf(view, pods) }))
  const bound = scaled(maxUnavailable, desired.length, Math.ceil)
  return maxSurge === 0 ? planReplacement(view, places, Math.max(1, bound)) : planSurge(view, places, maxSurge, desired)
}

interface Place {
  readonly name: string
  readonly newest?: Pod | undefined
  readonly old?: Pod | undefined
  /** The node has more than one old pod or more than one new pod. The extra pods must be deleted before the node is updated. */
  readonly isCrowded: boolean
}

function placeOf({ set, hash }: DaemonView, pods: readonly Pod[]): Omit<Place, 'name'> {
  const alive = pods.filter(pod => !isBeingDeleted(pod))
  const updated = alive.filter(pod => isUpdated(pod, set, hash))
  const old = alive.filter(pod => !updated.includes(pod))
  return { newest: updated[0], old: old[0], isCrowded: updated.length > 1 || old.length > 1 }
}

function planReplacement(view: DaemonView, places: readonly Place[], maxUnavailable: number): Omit<DaemonSteps, 'over'> {
  let unavailable = 0
  const broken: Pod[] = []
  const candidates: Pod[] = []
  for (const { newest, old, isCrowded } of places) {
    if (isCrowded || (newest === undefined) === (old === undefined)) unavailable++
    else if (newest !== undefined) unavailable += Number(!isAvailable(view, newest))
    else if (old !== undefined && isAvailable(view, old)) candidates.push(old)
    else if (old !== undefined) {
      unavailable++
      broken.push(old)
    }
  }
  return { create: [], remove: [...broken, ...candidates.slice(0, Math.max(0, maxUnavailable - unavailable))] }
}

function planSurge(view: DaemonView, places: readonly Place[], maxSurge: number, desired: readonly Node[]): Omit<DaemonSteps, 'over'> {
  const fits = new Set(desired.map(({ metadata }) => metadata.name))
  const create: string[] = []
  const candidates: string[] = []
  const remove: Pod[] = []
  const misplaced: Pod[] = []
  let surging = 0
  let available = 0
  for (const { name, newest, old, isCrowded } of places) {
    if (isCrowded) {
      surging++
      continue
    }
    const counted = old ?? newest
    if (counted !== undefined && isAvailable(view, counted)) available++
    if (old === undefined) continue
    if (newest !== undefined) {
      if (isAvailable(view, newest)) remove.push(old)
      else surging++
    } else if (isAvailable(view, old)) {
      if (fits.has(name)) candidates.push(name)
      else misplaced.push(old)
    } else if (fits.has(name)) create.push(name)
    else remove.push(old)
  }
  // An old pod on a node that is no longer eligible is kept until enough pods are available on other nodes.
  remove.push(...misplaced.slice(0, Math.max(0, available - desired.length)))
  return { create: [...create, ...candidates.slice(0, Math.max(0, maxSurge - surging))], remove }
}

export function daemonStatus(view: DaemonView, collisionCount: number | undefined): DaemonSetStatus {
  const { set, nodes, hash } = view
  const byNode = podsByNode(view)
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
    if (!fitnessOf(node, set).shouldRun) {
      if (pod !== undefined) status.numberMisscheduled++
      continue
    }
    status.desiredNumberScheduled++
    if (pod === undefined) continue
    status.currentNumberScheduled++
    status.numberReady += Number(isPodReady(pod))
    status.numberAvailable += Number(isAvailable(view, pod))
    status.updatedNumberScheduled += Number(isUpdated(pod, set, hash))
  }
  const { updatedNumberScheduled, numberAvailable, ...always } = status
  const numberUnavailable = status.desiredNumberScheduled - numberAvailable
  const observedGeneration = set.metadata.generation
  const optional = { updatedNumberScheduled, numberAvailable, numberUnavailable, observedGeneration, collisionCount }
  // Upstream omits these fields when they are zero (`omitempty`).
  return { ...always, ...Object.fromEntries(Object.entries(optional).filter(([, value]) => (value ?? 0) !== 0)) }
}

function podsByNode({ pods }: DaemonView): Map<string, Pod[]> {
  const byNode = new Map<string, Pod[]>()
  for (const pod of pods) {
    const name = nodeOf(pod)
    // Terminal pods that are already being deleted are ignored.
    if (name === undefined || (isPodTerminal(pod) && isBeingDeleted(pod))) continue
    addTo(byNode, name, pod)
  }
  return byNode
}

const surgeOf = ({ spec }: DaemonSet, nodes: number): number =>
  spec.updateStrategy?.type === 'RollingUpdate' ? scaled(spec.updateStrategy.rollingUpdate?.maxSurge ?? 0, nodes, Math.ceil) : 0

const isAvailable = ({ set, nowMs }: DaemonView, pod: Pod): boolean => isPodAvailable(pod, set.spec.minReadySeconds ?? 0, nowMs)

const scheduledFirst = (a: Pod, b: Pod): number =>
  Number((b.spec.nodeName ?? '') !== '') - Number((a.spec.nodeName ?? '') !== '') || byCreation(a, b)
