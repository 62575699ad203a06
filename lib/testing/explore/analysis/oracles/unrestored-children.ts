// Detects a deleted or edited child that is not restored. Many operators never intend to restore children. So this is a
// finding only if the operator claims to repair this child, and a restart restores it.

import { isMissing } from '../differences-from-reference.js'
import type { Oracle } from '../oracle.js'
import { symptomId } from '../oracle.js'
import { qualifiedResourceOf } from '../request-classification.js'
import { isBenign } from './benign-differences.js'

export const driftOracle: Oracle = context => {
  const { normalized, step, isFaultStep, differences } = context
  const child = normalized.run.plan?.child
  if (child === undefined || !isFaultStep) return []
  const isDeleted = child.how === 'delete'
  const keySuffix = ` ${child.namespace && `${child.namespace}/`}${child.name}`
  const isUnrestored = (difference: (typeof differences)[number]): boolean =>
    difference.key.endsWith(keySuffix) &&
    (isDeleted ? isMissing(difference) : difference.path === `.${child.path?.join('.')}`)
  const unrestored = differences.find(difference => isUnrestored(difference) && !isBenign(context, difference))
  if (unrestored === undefined) return []
  const creations = normalized.run.steps
    .flatMap(({ requests }) => requests)
    .filter(({ changes }) => changes.some(({ type }) => type === 'created'))
  const watchesChildren = creations.some(request => step.watched.includes(qualifiedResourceOf(request)))
  const isRestoredByRestart = step.restart?.changes.some(
    ({ revision, object }) => normalized.requestAtRevision(revision) && normalized.names.key(object) === unrestored.key
  )
  const isRestorable = watchesChildren && isRestoredByRestart === true
  // What the operator creates before any step, such as a lock, is not a child of the user's objects.
  const isChild = !normalized.state(normalized.run.steps[0] ?? step).has(unrestored.key)
  const isOwned = normalized.state(step).get(unrestored.key)?.objects[0]?.metadata.ownerReferences !== undefined
  const isClaimed = isChild && (isDeleted || (isOwned && step.watched.includes(child.resource)))
  const title = `The operator does not restore a child that someone else ${isDeleted ? 'deleted' : 'edited'}`
  const line = `${unrestored.key} is not ${isDeleted ? 'recreated' : `reverted at ${unrestored.path}`}`
  const unclaimedReason = isClaimed
    ? undefined
    : 'The operator does not claim to repair it: it is no child that the operator owns and watches.'
  const noteReason = isRestorable
    ? unclaimedReason
    : 'This may be intended: it does not watch its children, or a restart does not restore it either.'
  const category = isDeleted ? 'not-restored' : 'not-reverted'
  // Each kind of child needs its own watch.
  const id = symptomId(category, child.resource)
  return [{ oracle: 'state', id, rank: 'deaf', title, line, mayHeal: true, excuse: noteReason, difference: unrestored }]
}
