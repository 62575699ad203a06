// Shrinks an auth history to a small part that still violates the same guarantee. Changes to users and roles that the
// violation does not involve are dropped, which makes the history `partial`. The other changes up to the violation
// stay, because the responses that they explain would otherwise look wrong. Any other operation may be dropped, unless
// the violation cites it.

import { minimizeSubset } from '../minimize-failing-history.js'
import { checkAuth } from './check-auth.js'
import { describeAuthOperation } from './format.js'
import type { AuthHistory, AuthOperation } from './history.js'

const checksMax = 400

export function shrinkAuth(
  history: AuthHistory,
  { guarantee, excerpt }: { readonly guarantee: string; readonly excerpt: string }
): AuthHistory {
  let checksRemaining = checksMax
  const stillViolates = (subset: AuthHistory): boolean =>
    checksRemaining-- > 0 && checkAuth(subset).violations.some(found => found.guarantee === guarantee)
  const inExcerpt = history.operations.filter(operation => excerpt.includes(describeAuthOperation(operation)))
  const [first] = inExcerpt
  if (first === undefined) return history
  const untilUs = inExcerpt.reduce((max, { returnedUs }) => Math.max(max, returnedUs), 0)
  const invoked = history.operations.filter(({ invokedUs }) => invokedUs <= untilUs)
  const candidates = [keepRelatedChanges(history, invoked, inExcerpt), { ...history, operations: invoked }, history]
  const base = candidates.find(stillViolates)
  if (base === undefined) return history
  const isDroppable = (operation: AuthOperation): boolean =>
    operation.kind !== 'change' && !inExcerpt.includes(operation)
  const keepOnly = (retained: readonly AuthOperation[]): AuthHistory => ({
    ...base,
    operations: base.operations.filter(other => !isDroppable(other) || retained.includes(other))
  })
  return keepOnly(minimizeSubset(base.operations.filter(isDroppable), retained => stillViolates(keepOnly(retained))))
}

/**
 * Keeps only the changes that enable or disable auth, or that affect root, a user in the violation, or a role that one
 * of these users ever had. Operations other than changes all stay.
 */
function keepRelatedChanges(
  history: AuthHistory,
  invoked: readonly AuthOperation[],
  inExcerpt: readonly AuthOperation[]
): AuthHistory {
  const users = new Set(['root'])
  const roles = new Set<string>()
  for (const operation of inExcerpt) {
    if (operation.caller?.user !== undefined) users.add(operation.caller.user)
    if (operation.kind === 'login') users.add(operation.name)
  }
  for (const other of invoked)
    if (other.kind === 'change' && 'user' in other.change && users.has(other.change.user)) roles.add(other.change.role)
  const isKept = (operation: AuthOperation): boolean => {
    if (operation.kind !== 'change') return true
    const { change } = operation
    if (change.type === 'enable' || change.type === 'disable') return true
    if ('user' in change) return users.has(change.user)
    if (change.type === 'grantPermission' || change.type === 'revokePermission') return roles.has(change.role)
    return change.type === 'addRole' || change.type === 'deleteRole' ? roles.has(change.name) : users.has(change.name)
  }
  return { ...history, operations: invoked.filter(isKept), partial: true }
}
