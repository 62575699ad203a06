// Defines the membership of a Raft group and the changes to it. Both are plain data. Snapshots store the membership,
// and the log stores the changes.
//
// A simple change affects one member, so any majorities before and after it overlap (Raft thesis §4.1). A joint change
// affects several members and passes through a joint membership, in which every decision needs a majority of both the
// outgoing and the incoming voters (Raft §6).
//
// - A member is either a voter or a learner, and there is always at least one voter.
// - The name of a removed member is never reused, because it may have voted or acknowledged entries under that name.
// - An outgoing voter remains a member until the joint membership is left.

import { assert } from '../../runtime/std/index.js'

export interface Membership {
  /** In a joint membership, these are the incoming voters. */
  readonly voters: readonly string[]
  /**
   * The voters from before a joint change, who keep voting until the joint membership is left. This is present only
   * while the membership is joint.
   */
  readonly outgoing?: readonly string[]
  /** Outgoing voters that become learners when the joint membership ends, and not sooner (etcd's LearnersNext). */
  readonly learnersNext?: readonly string[]
  /** Learners receive the log but do not count toward any quorum. */
  readonly learners: readonly string[]
  /** The names of former members. */
  readonly removed: readonly string[]
  /** Learners that were voters and lost their data. They become voters again once they have caught up. */
  readonly returning?: readonly string[]
}

/**
 * As a simple change, `demote` is for a voter that has lost its data, and the leader resets its progress. Inside a
 * joint change, it demotes a voter whose data is intact.
 */
export type ChangeKind = 'addVoter' | 'addLearner' | 'promote' | 'demote' | 'remove'

export interface MembershipChange {
  readonly kind: ChangeKind
  readonly member: string
}

/** Changes several distinct members at once. The resulting membership is joint until the leader's `leave` change is applied. */
export interface JointChange {
  readonly kind: 'joint'
  readonly changes: readonly MembershipChange[]
}

/** Ends a joint membership. The leader proposes it automatically (etcd's AutoLeave). */
export interface LeavingChange {
  readonly kind: 'leave'
}

export type ProposedChange = MembershipChange | JointChange
export type DecidedChange = ProposedChange | LeavingChange

export type ChangeMisfit =
  | 'is a member'
  | 'was removed'
  | 'is no member'
  | 'is no learner'
  | 'is no voter'
  | 'is the only voter'
  | 'no voter is left'
  | 'too many were removed'
  | 'is named twice'
  | 'changes nothing'
  | 'changes too much'
  | 'is joint'
  | 'is not joint'

/** The maximum number of removed names that are remembered. To remove more members, create a new group. */
export const removedMax = 10_000
/** The maximum number of members that one joint change can affect. */
export const changesMax = 32

export const foundedBy = (voters: readonly string[]): Membership => ({ voters, learners: [], removed: [] })

export const isVoterOf = ({ voters, outgoing }: Membership, id: string): boolean => voters.includes(id) || outgoing?.includes(id) === true

export const isMember = (membership: Membership, id: string): boolean => isVoterOf(membership, id) || membership.learners.includes(id)

/** Returns the incoming and outgoing voters, without duplicates. */
export function votersOf({ voters, outgoing }: Membership): readonly string[] {
  return outgoing === undefined ? voters : [...voters, ...outgoing.filter(member => !voters.includes(member))]
}

/** Returns the voters, outgoing voters and learners, without duplicates. */
export const membersOf = (membership: Membership): readonly string[] => [...votersOf(membership), ...membership.learners]

/** Returns the reason why the change is invalid for this membership, or undefined if it is valid. */
export function misfitOfChange(membership: Membership, change: DecidedChange): ChangeMisfit | undefined {
  const isJoint = membership.outgoing !== undefined
  if (change.kind === 'leave') return isJoint ? undefined : 'is not joint'
  if (isJoint) return 'is joint'
  return change.kind === 'joint' ? misfitOfJoint(membership, change) : misfitOfSingle(membership, change)
}

function misfitOfJoint(membership: Membership, { changes }: JointChange): ChangeMisfit | undefined {
  if (changes.length === 0) return 'changes nothing'
  if (changes.length > changesMax) return 'changes too much'
  if (new Set(changes.map(({ member }) => member)).size < changes.length) return 'is named twice'
  const { voters, removed } = membership
  for (const { kind, member } of changes) {
    if (kind === 'demote' && !voters.includes(member)) return 'is no voter'
    // Whether a voter remains is checked below, for all the changes together.
    const misfit = misfitOfSingle(membership, { kind, member })
    if (misfit !== undefined && misfit !== 'is the only voter') return misfit
  }
  if (joinedBy(membership, changes).voters.length === 0) return 'no voter is left'
  const going = changes.filter(({ kind }) => kind === 'remove').length
  return removed.length + going > removedMax ? 'too many were removed' : undefined
}

function misfitOfSingle(membership: Membership, { kind, member }: MembershipChange): ChangeMisfit | undefined {
  const { voters, learners, removed } = membership
  const isLast = voters.length === 1 && voters[0] === member
  switch (kind) {
    case 'addVoter':
    case 'addLearner':
      if (isMember(membership, member)) return 'is a member'
      return removed.includes(member) ? 'was removed' : undefined
    case 'promote':
      if (!isMember(membership, member)) return 'is no member'
      return learners.includes(member) ? undefined : 'is no learner'
    case 'demote':
      if (!isMember(membership, member)) return 'is no member'
      return isLast ? 'is the only voter' : undefined
    case 'remove':
      if (!isMember(membership, member)) return 'is no member'
      if (isLast) return 'is the only voter'
      return removed.length >= removedMax ? 'too many were removed' : undefined
  }
}

/** Returns the membership that results from a change, which must be valid. Members are listed in the order in which they were added. */
export function changedBy(membership: Membership, change: DecidedChange): Membership {
  const misfit = misfitOfChange(membership, change)
  assert(misfit === undefined, 'a change fits the membership it was proposed on', { change: JSON.stringify(change), misfit: misfit ?? '' })
  switch (change.kind) {
    case 'joint':
      return joinedBy(membership, change.changes)
    case 'leave':
      return left(membership)
    default:
      return changedBySingle(membership, change)
  }
}

/**
 * Current voters keep their vote until the joint membership is left. Learners do not affect quorums, so they are added
 * and removed immediately.
 */
function joinedBy(membership: Membership, changes: readonly MembershipChange[]): Membership {
  const of = (...kinds: ChangeKind[]): string[] => changes.filter(({ kind }) => kinds.includes(kind)).map(({ member }) => member)
  const [coming, going, next, learning] = [of('addVoter', 'promote'), of('remove'), of('demote'), of('addLearner')]
  const { voters: outgoing, removed, returning = [] } = membership
  const voters = [...outgoing.filter(voter => !going.includes(voter) && !next.includes(voter)), ...coming]
  const learners = [...membership.learners.filter(learner => !going.includes(learner) && !coming.includes(learner)), ...learning]
  return tidy({
    voters,
    learners,
    removed: [...removed, ...going.filter(member => !outgoing.includes(member))],
    returning: returning.filter(member => learners.includes(member)),
    outgoing,
    learnersNext: next
  })
}

function left({ outgoing = [], learnersNext = [], ...membership }: Membership): Membership {
  const { voters, learners, removed } = membership
  const gone = outgoing.filter(member => !voters.includes(member) && !learnersNext.includes(member))
  return { ...membership, learners: [...learners, ...learnersNext], removed: [...removed, ...gone] }
}

/** Omits empty optional lists. Memberships are compared and serialized directly, so they need a canonical form. */
function tidy({ returning = [], learnersNext = [], ...membership }: Membership): Membership {
  return {
    ...membership,
    ...(returning.length === 0 ? {} : { returning }),
    ...(learnersNext.length === 0 ? {} : { learnersNext })
  }
}

function changedBySingle(membership: Membership, change: MembershipChange): Membership {
  const { kind, member } = change
  const { returning = [], ...others } = membership
  const still = returning.filter(other => other !== member)
  if (kind === 'demote' && (membership.voters.includes(member) || returning.includes(member))) still.push(member)
  const next = shifted(others, change)
  return still.length === 0 ? next : { ...next, returning: still }
}

function shifted(membership: Membership, { kind, member }: MembershipChange): Membership {
  const voters = membership.voters.filter(other => other !== member)
  const learners = membership.learners.filter(other => other !== member)
  switch (kind) {
    case 'addVoter':
    case 'promote':
      return { ...membership, voters: [...voters, member], learners }
    case 'addLearner':
    case 'demote':
      return { ...membership, voters, learners: [...learners, member] }
    case 'remove':
      return { voters, learners, removed: [...membership.removed, member] }
  }
}

const singleKinds: ReadonlySet<string> = new Set<ChangeKind>(['addVoter', 'addLearner', 'promote', 'demote', 'remove'])
const single = ({ kind, member }: MembershipChange): MembershipChange => ({ kind, member })
const several = ({ kind, changes }: JointChange): JointChange => ({ kind, changes: changes.map(single) })

/** Encodes the data of a `config` entry. `context` is opaque to Raft and is returned when the change is applied. */
export function encodeChange(change: DecidedChange, context: string): Uint8Array {
  return new TextEncoder().encode(JSON.stringify({ ...plain(change), context }))
}

/** Drops extra fields and fixes the field order, because the result is serialized into the log. */
function plain(change: DecidedChange): DecidedChange {
  switch (change.kind) {
    case 'leave':
      return { kind: 'leave' }
    case 'joint':
      return several(change)
    default:
      assert(singleKinds.has(change.kind), 'a change is of a kind that this program knows', { kind: change.kind })
      return single(change)
  }
}

export function decodeChange(data: Uint8Array): { readonly change: DecidedChange; readonly context: string } {
  const { context, ...change } = JSON.parse(new TextDecoder().decode(data)) as DecidedChange & { context: string }
  return { change: plain(change), context }
}
