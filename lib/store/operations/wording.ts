// Words the operations on the store: their sentences in the history, their progress and their errors.

import type { Failure } from '../../runtime/actor/index.js'
import type { Replacement, StoreReplacement } from '../member/index.js'
import { formatStoreOperation, type RestoreSummary } from './operation.js'
import type { OperationSummary } from './operation-history.js'

/** An operation on one member whose address is known. */
export interface MemberChange {
  readonly action: 'add' | 'promote' | 'remove' | 'move-leader'
  readonly address: string
  readonly isLearner?: boolean
}

export function summarizeChange({ action, address, isLearner }: MemberChange): OperationSummary {
  const texts = {
    add: `You add ${address} to the members${isLearner === true ? ' as a learner' : ''}`,
    promote: `You promote ${address} to a voter`,
    remove: `You remove ${address} from the members`,
    'move-leader': `You move the leadership to ${address}`
  }
  return { action, text: texts[action], targets: [address] }
}

export function summarizeReplacement(replacement: Replacement): OperationSummary {
  return {
    action: 'replace',
    text: describeReplacement(replacement),
    targets: [...replacement.remove, ...replacement.add]
  }
}

function describeReplacement({ add, remove }: Replacement): string {
  const added = add.join(' and ')
  const removed = remove.join(' and ')
  if (add.length === 0) return `You remove ${removed || 'nobody'} from the members`
  return remove.length === 0 ? `You add ${added} to the members` : `You replace ${removed} with ${added}`
}

export function describeProgress({ step, learning, members }: StoreReplacement): string {
  if (step === 'learning')
    return `catching up: ${learning.map(({ address, has, of }) => `${address} has ${has} of ${of} entries`).join(', ')}`
  const leaving = members.filter(({ isLeaving }) => isLeaving === true).map(({ address }) => address)
  const change = leaving.length === 0 ? 'new members are joining' : `leaving: ${leaving.join(', ')}`
  return `${change}; old and new members vote together`
}

export const adviceToResume = (replacement: Replacement): string =>
  `Progress is saved; to continue, run \`kabuki ${formatStoreOperation({ action: 'replace', ...replacement })}\``

const changeHints: Readonly<Record<string, string>> = {
  'member not found': '; `kabuki store members` lists them',
  'too many learners': '; promote or remove the existing one'
}

const replacementHints: Readonly<Record<string, string>> = {
  unhealthy: ': heal the members that do not respond, or remove them (--remove)',
  'member exists': ' (--add)',
  'member not found': ': `kabuki store members` lists them',
  'too many learners': ': remove a learner with `kabuki store remove`, or include it in --add'
}

export const describeFailure = ({ code, detail }: Failure): string => `${code}: ${detail}${changeHints[code] ?? ''}`

export const describeReplacementFailure = ({ code, detail }: Failure): string =>
  `${code}: ${detail}${replacementHints[code] ?? ''}`

/** This is the bump that etcd's documentation suggests. */
const bumpStep = 1_000_000_000

/** Returns undefined if the restore has made the clients list again, or has changed nothing. */
export function describeStaleCaches({
  backupRevision,
  revision,
  previousRevision
}: RestoreSummary): string | undefined {
  if (previousRevision === undefined || revision > previousRevision) return undefined
  if (revision === previousRevision && revision === backupRevision) return undefined
  const bump = (Math.round((previousRevision - backupRevision) / bumpStep) + 1) * bumpStep
  const change = revision < previousRevision ? 'went back' : 'did not rise'
  const advice =
    revision === backupRevision
      ? `To make them list again, restore with --bump-revision ${bump}\nand --mark-compacted.`
      : `The bump was too small: restore again with --bump-revision ${bump}.`
  return `The revision ${change}, so caches keep what the restore has removed.\n${advice}`
}
