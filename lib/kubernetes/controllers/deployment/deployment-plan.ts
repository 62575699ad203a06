// Pure functions that decide the next size of each ReplicaSet of a Deployment. They plan one rollout step at a time,
// and each step is safe on its own.
//
// The rules come from upstream's rolling.go, recreate.go and sync.go. A rolling update never has more than desired +
// maxSurge pods, and removes available pods only while there are more than desired - maxUnavailable. If the Deployment
// is scaled during a rollout, the change is distributed proportionally over its ReplicaSets.

import type { Deployment, ReplicaSet } from '../../kinds/index.js'
import { byCreation, createdMs } from '../pods/pod-status-predicates.js'
import { desiredReplicasOf, maxReplicasOf } from './deployment-annotations.js'
import { resolveRolloutBounds } from './rollout-bounds.js'

export interface ScaleOperation {
  readonly replicaSet: ReplicaSet
  readonly replicas: number
  /**
   * Set if `planScale` has found several active ReplicaSets. It either divides the pods among them, or empties the old
   * ones because the new one is complete.
   */
  readonly rule?: 'proportional' | 'complete'
}

export const sizeOf = (replicaSet: ReplicaSet): number => replicaSet.spec.replicas ?? 1
export const totalSize = (replicaSets: readonly ReplicaSet[]): number =>
  replicaSets.reduce((sum, replicaSet) => sum + sizeOf(replicaSet), 0)
export const totalAvailable = (replicaSets: readonly ReplicaSet[]): number =>
  replicaSets.reduce((sum, replicaSet) => sum + (replicaSet.status?.availableReplicas ?? 0), 0)
export const isActive = (replicaSet: ReplicaSet): boolean => sizeOf(replicaSet) > 0
const desiredSizeOf = (deployment: Deployment): number => deployment.spec.replicas ?? 1

/** Returns the next size of the new ReplicaSet. It grows towards the desired size as far as `maxSurge` allows. */
export function newReplicaSetSize(deployment: Deployment, all: readonly ReplicaSet[], newSize: number): number {
  if (deployment.spec.strategy?.type === 'Recreate') return desiredSizeOf(deployment)
  const surgeCapacity = desiredSizeOf(deployment) + resolveRolloutBounds(deployment).maxSurge - totalSize(all)
  if (surgeCapacity <= 0) return newSize
  return newSize + Math.max(0, Math.min(surgeCapacity, desiredSizeOf(deployment) - newSize))
}

/**
 * Plans the next step of a rolling update. It scales the new ReplicaSet towards the desired size if possible, and
 * otherwise scales the old ones down.
 */
export function planRollingUpdate(
  deployment: Deployment,
  newest: ReplicaSet,
  old: readonly ReplicaSet[]
): ScaleOperation[] {
  const all = [...old, newest]
  const desired = desiredSizeOf(deployment)
  if (sizeOf(newest) > desired) return [{ replicaSet: newest, replicas: desired }]
  const replicas = newReplicaSetSize(deployment, all, sizeOf(newest))
  if (replicas !== sizeOf(newest)) return [{ replicaSet: newest, replicas }]
  return planOldScaleDown(deployment, newest, old)
}

function planOldScaleDown(deployment: Deployment, newest: ReplicaSet, old: readonly ReplicaSet[]): ScaleOperation[] {
  if (totalSize(old) === 0) return []
  const minAvailable = desiredSizeOf(deployment) - resolveRolloutBounds(deployment).maxUnavailable
  const newUnavailable = sizeOf(newest) - (newest.status?.availableReplicas ?? 0)
  const maxScaledDown = totalSize([...old, newest]) - minAvailable - newUnavailable
  if (maxScaledDown <= 0) return []
  const sizes = new Map(old.map(replicaSet => [replicaSet, sizeOf(replicaSet)]))
  const oldestFirst = old.toSorted(byCreation)
  const scaleDown = (replicaSet: ReplicaSet, count: number): void =>
    void sizes.set(replicaSet, (sizes.get(replicaSet) ?? 0) - count)
  // Unavailable pods are removed first. This does not reduce availability, and it keeps unhealthy old pods from
  // blocking the rollout.
  let remaining = maxScaledDown
  for (const replicaSet of oldestFirst) {
    const unhealthy = sizeOf(replicaSet) - (replicaSet.status?.availableReplicas ?? 0)
    const count = Math.min(remaining, Math.max(0, unhealthy))
    scaleDown(replicaSet, count)
    remaining -= count
  }
  remaining = [...old, newest].reduce((sum, replicaSet) => sum + availableAfterScaleDown(replicaSet), 0) - minAvailable
  for (const replicaSet of oldestFirst) {
    const count = Math.max(0, Math.min(remaining, sizes.get(replicaSet) ?? 0))
    scaleDown(replicaSet, count)
    remaining -= count
  }
  return oldestFirst
    .filter(replicaSet => sizes.get(replicaSet) !== sizeOf(replicaSet))
    .map(replicaSet => ({ replicaSet: replicaSet, replicas: sizes.get(replicaSet) as number }))
}

/**
 * Returns the number of available pods, capped at the ReplicaSet's desired size. After a scale-down, a stale status
 * still counts pods that are about to be deleted. Upstream does count those, and so it can remove more pods than
 * `maxUnavailable` allows.
 */
const availableAfterScaleDown = (replicaSet: ReplicaSet): number =>
  Math.min(sizeOf(replicaSet), replicaSet.status?.availableReplicas ?? 0)

/** Returns whether the Deployment's replica count differs from the count recorded on any of its active ReplicaSets. */
export function isScalingEvent(deployment: Deployment, all: readonly ReplicaSet[]): boolean {
  return all.some(
    replicaSet =>
      isActive(replicaSet) && (desiredReplicasOf(replicaSet) ?? desiredSizeOf(deployment)) !== desiredSizeOf(deployment)
  )
}

/** Plans the ReplicaSet sizes for a Deployment that was scaled or is paused. */
export function planScale(
  deployment: Deployment,
  newest: ReplicaSet | undefined,
  old: readonly ReplicaSet[]
): ScaleOperation[] {
  const desired = desiredSizeOf(deployment)
  const single = activeOrLatest(newest, old)
  if (single !== undefined) return sizeOf(single) === desired ? [] : [{ replicaSet: single, replicas: desired }]
  if (isSaturated(deployment, newest))
    return old.filter(isActive).map(replicaSet => ({ replicaSet, replicas: 0, rule: 'complete' }))
  if (deployment.spec.strategy?.type === 'Recreate') return []
  return planProportionally(deployment, [...old, ...(newest === undefined ? [] : [newest])].filter(isActive))
}

function planProportionally(deployment: Deployment, active: readonly ReplicaSet[]): ScaleOperation[] {
  const desired = desiredSizeOf(deployment)
  const allowed = desired > 0 ? desired + resolveRolloutBounds(deployment).maxSurge : 0
  const toAdd = allowed - totalSize(active)
  // The largest ReplicaSets come first. Ties go to the newer one when scaling up, and to the older one when scaling
  // down.
  const bySize = (a: ReplicaSet, b: ReplicaSet): number =>
    sizeOf(b) - sizeOf(a) || (toAdd > 0 ? byCreation(b, a) : byCreation(a, b))
  const sorted = active.toSorted(bySize)
  let added = 0
  const sizes = sorted.map(replicaSet => {
    const share = toAdd === 0 ? 0 : limitedProportionalChange(replicaSet, deployment, toAdd, added)
    added += share
    return sizeOf(replicaSet) + share
  })
  if (toAdd !== 0 && sizes.length > 0) sizes[0] = Math.max(0, (sizes[0] as number) + toAdd - added)
  return sorted.map((replicaSet, index) => ({ replicaSet, replicas: sizes[index] as number, rule: 'proportional' }))
}

function limitedProportionalChange(
  replicaSet: ReplicaSet,
  deployment: Deployment,
  toAdd: number,
  added: number
): number {
  if (sizeOf(replicaSet) === 0 || toAdd === added) return 0
  const share = proportionalChange(replicaSet, deployment)
  return toAdd > 0 ? Math.min(share, toAdd - added) : Math.max(share, toAdd - added)
}

function proportionalChange(replicaSet: ReplicaSet, deployment: Deployment): number {
  const desired = desiredSizeOf(deployment)
  if (desired === 0) return -sizeOf(replicaSet)
  const previousMaxReplicas = maxReplicasOf(replicaSet) || (deployment.status?.replicas ?? 0)
  if (previousMaxReplicas === 0) return 0
  const size = (sizeOf(replicaSet) * (desired + resolveRolloutBounds(deployment).maxSurge)) / previousMaxReplicas
  return Math.floor(size + 0.5) - sizeOf(replicaSet)
}

/** Returns the only active ReplicaSet, or the latest one if none is active. Returns undefined if several are active. */
function activeOrLatest(newest: ReplicaSet | undefined, old: readonly ReplicaSet[]): ReplicaSet | undefined {
  const active = [...old, ...(newest === undefined ? [] : [newest])].filter(isActive)
  if (active.length > 1) return undefined
  return active[0] ?? newest ?? old.toSorted((a, b) => createdMs(b) - createdMs(a))[0]
}

function isSaturated(deployment: Deployment, newest: ReplicaSet | undefined): boolean {
  const desired = desiredSizeOf(deployment)
  return (
    newest !== undefined &&
    sizeOf(newest) === desired &&
    desiredReplicasOf(newest) === desired &&
    newest.status?.availableReplicas === desired
  )
}

/**
 * Returns the old ReplicaSets that exceed the revision history limit, lowest revision first. It skips any that still
 * have pods or whose status is out of date.
 */
export function planCleanup(
  deployment: Deployment,
  old: readonly ReplicaSet[],
  revision: (replicaSet: ReplicaSet) => bigint
): ReplicaSet[] {
  const limit = deployment.spec.revisionHistoryLimit
  if (limit === undefined) return []
  const alive = old.filter(({ metadata }) => metadata.deletionTimestamp === undefined)
  const surplus = alive.length - limit
  if (surplus <= 0) return []
  return alive
    .toSorted((a, b) => Number(revision(a) - revision(b)) || byCreation(a, b))
    .slice(0, surplus)
    .filter(({ spec, status, metadata }) => {
      const idle = (status?.replicas ?? 0) === 0 && (spec.replicas ?? 1) === 0
      return idle && (metadata.generation ?? 0) <= (status?.observedGeneration ?? 0)
    })
}
