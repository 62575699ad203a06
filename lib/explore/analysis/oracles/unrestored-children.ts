// Detects a deleted or edited child that is not restored. Many operators never intend to restore children. So this is a
// finding only if the operator watches at least one kind that it creates, and a restart restores this child.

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
    difference.key.endsWith(keySuffix) && (isDeleted ? isMissing(difference) : difference.path === `.${child.path?.join('.')}`)
  const unrestored = differences.find(difference => isUnrestored(difference) && !isBenign(context, difference))
  if (unrestored === undefined) return []
  const creations = normalized.run.steps
    .flatMap(({ requests }) => requests)
    .filter(({ changes }) => changes.some(({ type }) => type === 'created'))
  const watchesChildren = creations.some(request => step.watched.includes(qualifiedResourceOf(request)))
  const isRestoredByRestart = step.restart?.changes.some(
    ({ revision, object }) => normalized.requestAtRevision(revision) && normalized.names.key(object) === unrestored.key
  )
  const isRestoreIntended = watchesChildren && isRestoredByRestart === true
  const title = `The operator does not restore a child that someone else ${isDeleted ? 'deleted' : 'edited'}`
  const line = `${unrestored.key} is not ${isDeleted ? 'recreated' : `reverted at ${unrestored.path}`}`
  const noteReason = isRestoreIntended
    ? undefined
    : 'This may be intended: it does not watch its children, or a restart does not restore it either.'
  const category = isDeleted ? 'not-restored' : 'not-reverted'
  // Each kind of child needs its own watch.
  const ids = { id: symptomId(category, child.resource), formerIds: [category] }
  return [{ oracle: 'state', ...ids, rank: 'deaf', title, line, mayHeal: true, excuse: noteReason, difference: unrestored }]
}
