// Detects a deleted or edited child that is not restored. Many operators never intend to restore children, so this is a finding only if the
// operator watches them and a restart restores this one.

import { isMissing } from '../differences.js'
import type { Oracle } from '../oracle.js'
import { resourceOf } from '../requests.js'
import { isBenign } from './benign.js'

export const drift: Oracle = context => {
  const { reading, step, isStepOfFault, differences } = context
  const child = reading.run.plan?.child
  if (child === undefined || !isStepOfFault) return []
  const isDeleted = child.how === 'delete'
  const end = ` ${child.namespace && `${child.namespace}/`}${child.name}`
  const isLeft = (one: (typeof differences)[number]): boolean =>
    one.key.endsWith(end) && (isDeleted ? isMissing(one) : one.path === `.${child.path?.join('.')}`)
  const left = differences.find(one => isLeft(one) && !isBenign(context, one))
  if (left === undefined) return []
  const made = reading.run.steps.flatMap(({ requests }) => requests).filter(({ changes }) => changes.some(({ type }) => type === 'created'))
  const watchesChildren = made.some(request => step.watched.includes(resourceOf(request)))
  const knowsHow = step.restart?.changes.some(
    ({ revision, object }) => reading.writerOf(revision) && reading.names.key(object) === left.key
  )
  const isMeant = watchesChildren && knowsHow === true
  const title = `The operator does not restore a child that someone else ${isDeleted ? 'deleted' : 'edited'}`
  const line = `${left.key} is not ${isDeleted ? 'recreated' : `reverted at ${left.path}`}`
  const excuse = isMeant ? undefined : 'This may be intended: it does not watch its children, or a restart does not restore it either.'
  return [{ oracle: 'state', id: isDeleted ? 'not-restored' : 'not-reverted', rank: 'deaf', title, line, mayHeal: true, excuse }]
}
