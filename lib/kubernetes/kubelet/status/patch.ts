// Pure functions that merge a kubelet's status of a pod into the stored one, and compute the patch between the two.
//
// The patch contains only the changes, so it preserves concurrent writes by other components.

import type { PodStatus } from '../../kinds/index.js'
import { type Condition, deepEqual } from '../../object/index.js'
import { isTerminal } from './phase.js'

const mergedByIp = new Set(['podIPs', 'hostIPs'])

const kubeletConditionTypes = new Set([
  'PodReadyToStartContainers',
  'Initialized',
  'Ready',
  'ContainersReady',
  'PodScheduled',
  'AllContainersRestarting',
  'PodResizePending',
  'PodResizeInProgress'
])
const isByKubelet = ({ type, reason }: Condition): boolean =>
  kubeletConditionTypes.has(type) || (type === 'DisruptionTarget' && reason === 'TerminationByKubelet')

const fieldsOfOthers = ['nominatedNodeName', 'resourceClaimStatuses', 'extendedResourceClaimStatus'] as const
const outcomeFields = ['phase', 'reason', 'message'] as const

/** Returns the kubelet's status with what other components own of the stored one. A terminal phase never changes. */
export function mergeStatus(stored: PodStatus, own: PodStatus): PodStatus {
  const ownConditions = own.conditions?.filter(isByKubelet) ?? []
  const isKept = ({ type }: Condition): boolean =>
    !isTransient(type) && ownConditions.every(condition => condition.type !== type)
  const conditions = ownConditions.concat(stored.conditions?.filter(isKept) ?? [])
  const merged: Record<string, unknown> = { ...own, conditions }
  for (const name of fieldsOfOthers) merged[name] = stored[name]
  if (isTerminal({ status: stored })) for (const name of outcomeFields) merged[name] = stored[name]
  return merged
}

/** Returns undefined if nothing changed. */
export function statusPatch(old: PodStatus, next: PodStatus): Record<string, unknown> | undefined {
  const patch: Record<string, unknown> = {}
  const before = old as Record<string, unknown>
  const after = next as Record<string, unknown>
  for (const name in before)
    if (name !== 'conditions' && before[name] !== undefined && after[name] === undefined) patch[name] = null
  for (const name in after) {
    if (name === 'conditions' || after[name] === undefined || deepEqual(before[name], after[name])) continue
    // These lists merge by key, so they must be replaced explicitly to remove old addresses.
    if (mergedByIp.has(name) && before[name] !== undefined)
      patch[name] = [{ $patch: 'replace' }, ...(after[name] as unknown[])]
    else if (name === 'resources' || name === 'allocatedResources')
      patch[name] = withNulls(after[name] as object, before[name] ?? {})
    else patch[name] = after[name]
  }
  const conditions = changedConditions(old.conditions ?? [], next.conditions ?? [])
  if (conditions.length > 0) patch.conditions = conditions
  return Object.keys(patch).length === 0 ? undefined : patch
}

/**
 * These conditions are deleted when they no longer apply. Other missing conditions are left alone, because another
 * component may have just added them.
 */
const isTransient = (type: string): boolean => type === 'PodResizePending' || type === 'PodResizeInProgress'

// Conditions merge by type, so a removed field must be set to null explicitly.
function changedConditions(old: readonly Condition[], next: readonly Condition[]): object[] {
  const changed: object[] = []
  for (const condition of next) {
    const before = old.find(({ type }) => type === condition.type)
    if (before === undefined) changed.push(condition)
    else if (!deepEqual(before, condition)) changed.push(withNulls(condition, before))
  }
  for (const { type } of old)
    if (isTransient(type) && next.every(condition => condition.type !== type)) changed.push({ $patch: 'delete', type })
  return changed
}

function withNulls(after: object, before: object): object {
  const item: Record<string, unknown> = { ...after }
  for (const [name, oldValue] of Object.entries(before)) {
    const newValue = item[name] ?? null
    item[name] = newValue !== null && typeof newValue === 'object' ? withNulls(newValue, oldValue ?? {}) : newValue
  }
  return item
}
