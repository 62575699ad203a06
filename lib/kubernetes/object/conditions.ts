// Functions for an object's status conditions, of which there is one per type.
//
// `lastTransitionTime` changes only when the status does. The functions never modify the lists that they are given.

import type { Condition } from './api-object.js'
import { formatTime } from './timestamp.js'

export const findCondition = (conditions: readonly Condition[] | undefined, type: string): Condition | undefined =>
  conditions?.find(condition => condition.type === type)

export const isConditionTrue = (conditions: readonly Condition[] | undefined, type: string): boolean =>
  findCondition(conditions, type)?.status === 'True'

/** Returns the list with the condition set, or the same list if nothing would change. */
export function setCondition(
  conditions: readonly Condition[] | undefined,
  condition: Condition,
  nowMs: number
): readonly Condition[] {
  const old = findCondition(conditions, condition.type)
  const changed = old === undefined || old.status !== condition.status
  const lastTransitionTime = changed ? (condition.lastTransitionTime ?? formatTime(nowMs)) : old.lastTransitionTime
  const next: Condition = { ...old, ...condition, ...(lastTransitionTime === undefined ? {} : { lastTransitionTime }) }
  if (
    old !== undefined &&
    Object.keys(next).every(name => next[name as keyof Condition] === old[name as keyof Condition])
  ) {
    return conditions ?? []
  }
  if (old === undefined) return [...(conditions ?? []), next]
  return (conditions ?? []).map(existing => (existing.type === condition.type ? next : existing))
}

export const removeCondition = (conditions: readonly Condition[] | undefined, type: string): Condition[] =>
  (conditions ?? []).filter(condition => condition.type !== type)
