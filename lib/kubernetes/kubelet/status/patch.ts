// StatusPatch: the strategic merge patch that takes a pod's status from one state to another. Pure.
//
// Only what changed is in it, so that what others write meanwhile (their conditions, nominatedNodeName) stays.

import type { PodStatus } from '../../kinds/index.js'
import { type Condition, deepEqual } from '../../object/index.js'

const mergedByIp = new Set(['podIPs', 'hostIPs'])

/** Undefined: nothing to change. */
export function statusPatch(old: PodStatus, next: PodStatus): Record<string, unknown> | undefined {
  const patch: Record<string, unknown> = {}
  const before = old as Record<string, unknown>
  const after = next as Record<string, unknown>
  for (const name in before) if (name !== 'conditions' && before[name] !== undefined && after[name] === undefined) patch[name] = null
  for (const name in after) {
    if (name === 'conditions' || after[name] === undefined || deepEqual(before[name], after[name])) continue
    // These lists merge by key: replaced whole, an address of before does not stay.
    if (mergedByIp.has(name) && before[name] !== undefined) patch[name] = [{ $patch: 'replace' }, ...(after[name] as unknown[])]
    else if (name === 'resources' || name === 'allocatedResources') patch[name] = withNulls(after[name] as object, before[name] ?? {})
    else patch[name] = after[name]
  }
  const conditions = changedConditions(old.conditions ?? [], next.conditions ?? [])
  if (conditions.length > 0) patch.conditions = conditions
  return Object.keys(patch).length === 0 ? undefined : patch
}

/** Conditions that go when they are over. Those of others are left alone, though what is written may not know them yet. */
const passes = (type: string): boolean => type === 'PodResizePending' || type === 'PodResizeInProgress'

// Merged by type: a field that is gone has to be said to be.
function changedConditions(old: readonly Condition[], next: readonly Condition[]): object[] {
  const changed: object[] = []
  for (const condition of next) {
    const before = old.find(({ type }) => type === condition.type)
    if (before === undefined) changed.push(condition)
    else if (!deepEqual(before, condition)) changed.push(withNulls(condition, before))
  }
  for (const { type } of old) if (passes(type) && next.every(one => one.type !== type)) changed.push({ $patch: 'delete', type })
  return changed
}

function withNulls(now: object, before: object): object {
  const item: Record<string, unknown> = { ...now }
  for (const [name, was] of Object.entries(before)) {
    const is = item[name] ?? null
    item[name] = is !== null && typeof is === 'object' ? withNulls(is, was ?? {}) : is
  }
  return item
}
