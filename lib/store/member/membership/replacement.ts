// Plans the next step in replacing several members at once (Raft §6), so that the store never tolerates fewer failures
// than before. The plan depends only on the current state, so any client can repeat the request to any leader until it
// is done.
//
// First, one change adds all new members as learners. Once each has nearly the whole log, one joint change promotes
// them and removes the old members, which keep voting until joint consensus ends.
//
// A step is only taken if a majority of the resulting voters responds, and so does every member that it promotes.
// Nothing keeps another client from changing the membership between two steps.

import { type Rejection, reject } from '../../../runtime/actor/index.js'
import {
  type ChangeKind,
  isMember,
  isVoterOf,
  type Membership,
  type MembershipChange,
  majority,
  type ProposedChange
} from '../../raft/index.js'
import { isInSync, type LeaderView } from './member-health-seen-by-leader.js'
import { validateAddress } from './safety-checks.js'

export interface Replacement {
  /** The addresses to add. Those that are already voters need no further step. */
  readonly add: readonly string[]
  /** The addresses to remove. Those that were already removed need no further step. */
  readonly remove: readonly string[]
}

/** In the step `learning`, new members are catching up. In `joint`, both the old and the new members vote. */
export type ReplacementStep = 'learning' | 'joint' | 'replaced'

export interface ReplacementPlan {
  /** The step that the replacement has reached once `change`, if there is one, is applied. */
  readonly step: ReplacementStep
  readonly change?: ProposedChange
}

/** etcd recommends no more than seven members. */
export const replacedMax = 7
/**
 * A learner is promoted only if it lacks at most this many entries, because later commits may have to wait until the
 * new voters have caught up.
 */
const lagEntriesMax = 1000

const isReady = (view: LeaderView, address: string): boolean =>
  isInSync(view, address) && view.matchIndex(address) >= view.saved - lagEntriesMax

export function planReplacement(replacement: Replacement, view: LeaderView): ReplacementPlan | Rejection {
  const rejection = validateReplacement(replacement, view.membership)
  if (rejection !== undefined) return rejection
  const { membership } = view
  if (membership.outgoing !== undefined) return { step: 'joint' }
  const newcomers = replacement.add.filter(address => !isMember(membership, address))
  const learners = replacement.add.filter(address => membership.learners.includes(address))
  const leaving = replacement.remove.filter(address => isMember(membership, address))
  if (newcomers.length > 0) return planLearners(newcomers, leaving, view)
  if (learners.length === 0 && leaving.length === 0) return { step: 'replaced' }
  if (learners.some(learner => !isReady(view, learner))) return { step: 'learning' }
  return planJointChange(learners, leaving, view)
}

function validateReplacement({ add, remove }: Replacement, membership: Membership): Rejection | undefined {
  const addresses = [...add, ...remove]
  if (addresses.length === 0) return reject('invalid', 'nobody is to come, and nobody to go')
  if (add.length > replacedMax || remove.length > replacedMax)
    return reject('invalid', `at most ${replacedMax} come at once, or go`)
  const duplicate = addresses.find((address, at) => addresses.indexOf(address) < at)
  if (duplicate !== undefined) return reject('invalid', `${duplicate} is named twice`)
  for (const address of add) {
    const rejection = validateAddress(address)
    if (rejection !== undefined) return rejection
    if (membership.removed.includes(address))
      return reject('member exists', `${address} was removed, and an address is used once: name another`)
  }
  const unknown = remove.find(address => !isMember(membership, address) && !membership.removed.includes(address))
  return unknown === undefined ? undefined : reject('member not found', `etcdserver: member not found: ${unknown}`)
}

/**
 * Learners do not affect the majority, but they add load on the leader. So all voters that stay must be healthy first.
 */
function planLearners(
  newcomers: readonly string[],
  leaving: readonly string[],
  { membership, isHealthy }: LeaderView
): ReplacementPlan | Rejection {
  const { voters, learners } = membership
  if (learners.length + newcomers.length > replacedMax)
    return reject('too many learners', `etcdserver: too many learner members in cluster: ${learners.join(' ')}`)
  const unresponsive = voters.filter(voter => !isHealthy(voter))
  const staying = unresponsive.filter(voter => !leaving.includes(voter))
  if (staying.length > 0 || voters.length - unresponsive.length < majority(voters.length))
    return rejectAsUnhealthy(unresponsive)
  return { step: 'learning', change: combineChanges(newcomers.map(member => ({ kind: 'addLearner', member }))) }
}

function planJointChange(
  learners: readonly string[],
  leaving: readonly string[],
  { membership, isHealthy }: LeaderView
): ReplacementPlan | Rejection {
  const after = [...membership.voters.filter(voter => !leaving.includes(voter)), ...learners]
  if (after.length === 0) return reject('not enough started members', 'nobody would be left who votes')
  const unresponsive = after.filter(voter => !isHealthy(voter))
  if (
    learners.some(learner => unresponsive.includes(learner)) ||
    after.length - unresponsive.length < majority(after.length)
  )
    return rejectAsUnhealthy(unresponsive)
  const changesOf = (kind: ChangeKind, members: readonly string[]): MembershipChange[] =>
    members.map(member => ({ kind, member }))
  const change = combineChanges([...changesOf('promote', learners), ...changesOf('remove', leaving)])
  return { step: change.kind === 'joint' ? 'joint' : 'replaced', change }
}

function combineChanges(changes: readonly MembershipChange[]): ProposedChange {
  const [first, ...others] = changes
  return first !== undefined && others.length === 0 ? first : { kind: 'joint', changes }
}

const rejectAsUnhealthy = (unresponsive: readonly string[]): Rejection =>
  reject(
    'unhealthy',
    `etcdserver: unhealthy cluster: ${unresponsive.join(' ')} ${unresponsive.length === 1 ? 'does' : 'do'} not answer`
  )

/** Lists the new members that are still learners, with their progress. */
export const listLearnerProgress = (
  { add }: Replacement,
  view: LeaderView
): { address: string; has: number; of: number }[] =>
  add
    .filter(address => !isVoterOf(view.membership, address))
    .map(address => ({ address, has: view.matchIndex(address), of: view.saved }))
