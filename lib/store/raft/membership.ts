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

/**
 * Changes several distinct members at once. The resulting membership is joint until the leader's `leave` change is
 * applied.
 */
export interface JointChange {
  readonly kind: 'joint'
  readonly changes: readonly MembershipChange[]
}

/** Ends a joint membership. The leader proposes it automatically (etcd's AutoLeave). */
export interface LeaveJointChange {
  readonly kind: 'leave'
}

export type ProposedChange = MembershipChange | JointChange
export type ConfigChange = ProposedChange | LeaveJointChange

export type MembershipChangeError =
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
export const jointChangesMax = 32

export const initialMembership = (voters: readonly string[]): Membership => ({ voters, learners: [], removed: [] })

export const isVoterOf = ({ voters, outgoing }: Membership, id: string): boolean =>
  voters.includes(id) || outgoing?.includes(id) === true

export const isMember = (membership: Membership, id: string): boolean =>
  isVoterOf(membership, id) || membership.learners.includes(id)

/** Returns the incoming and outgoing voters, without duplicates. */
export function votersOf({ voters, outgoing }: Membership): readonly string[] {
  return outgoing === undefined ? voters : [...voters, ...outgoing.filter(member => !voters.includes(member))]
}

/** Returns the voters, outgoing voters and learners, without duplicates. */
export const membersOf = (membership: Membership): readonly string[] => [
  ...votersOf(membership),
  ...membership.learners
]

/** Returns the reason why the change is invalid for this membership, or undefined if it is valid. */
export function validateMembershipChange(
  membership: Membership,
  change: ConfigChange
): MembershipChangeError | undefined {
  const isJoint = membership.outgoing !== undefined
  if (change.kind === 'leave') return isJoint ? undefined : 'is not joint'
  if (isJoint) return 'is joint'
  return change.kind === 'joint' ? validateJointChange(membership, change) : validateSingleChange(membership, change)
}

function validateJointChange(membership: Membership, { changes }: JointChange): MembershipChangeError | undefined {
  if (changes.length === 0) return 'changes nothing'
  if (changes.length > jointChangesMax) return 'changes too much'
  if (new Set(changes.map(({ member }) => member)).size < changes.length) return 'is named twice'
  const { voters, removed } = membership
  for (const { kind, member } of changes) {
    if (kind === 'demote' && !voters.includes(member)) return 'is no voter'
    // Whether a voter remains is checked below, for all the changes together.
    const error = validateSingleChange(membership, { kind, member })
    if (error !== undefined && error !== 'is the only voter') return error
  }
  if (enterJoint(membership, changes).voters.length === 0) return 'no voter is left'
  const removalCount = changes.filter(({ kind }) => kind === 'remove').length
  return removed.length + removalCount > removedMax ? 'too many were removed' : undefined
}

function validateSingleChange(
  membership: Membership,
  { kind, member }: MembershipChange
): MembershipChangeError | undefined {
  const { voters, learners, removed } = membership
  const isOnlyVoter = voters.length === 1 && voters[0] === member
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
      return isOnlyVoter ? 'is the only voter' : undefined
    case 'remove':
      if (!isMember(membership, member)) return 'is no member'
      if (isOnlyVoter) return 'is the only voter'
      return removed.length >= removedMax ? 'too many were removed' : undefined
  }
}

/**
 * Returns the membership that results from a change, which must be valid. Members are listed in the order in which they
 * were added.
 */
export function membershipAfter(membership: Membership, change: ConfigChange): Membership {
  const error = validateMembershipChange(membership, change)
  assert(error === undefined, 'a change fits the membership it was proposed on', {
    change: JSON.stringify(change),
    misfit: error ?? ''
  })
  switch (change.kind) {
    case 'joint':
      return enterJoint(membership, change.changes)
    case 'leave':
      return leaveJoint(membership)
    default:
      return applySingleChange(membership, change)
  }
}

/**
 * Current voters keep their vote until the joint membership is left. Learners do not affect quorums, so they are added
 * and removed immediately.
 */
function enterJoint(membership: Membership, changes: readonly MembershipChange[]): Membership {
  const membersWith = (...kinds: ChangeKind[]): string[] =>
    changes.filter(({ kind }) => kinds.includes(kind)).map(({ member }) => member)
  const [newVoters, removals, demotions, newLearners] = [
    membersWith('addVoter', 'promote'),
    membersWith('remove'),
    membersWith('demote'),
    membersWith('addLearner')
  ]
  const { voters: outgoing, removed, returning = [] } = membership
  const voters = [...outgoing.filter(voter => !removals.includes(voter) && !demotions.includes(voter)), ...newVoters]
  const learners = [
    ...membership.learners.filter(learner => !removals.includes(learner) && !newVoters.includes(learner)),
    ...newLearners
  ]
  return omitEmptyLists({
    voters,
    learners,
    removed: [...removed, ...removals.filter(member => !outgoing.includes(member))],
    returning: returning.filter(member => learners.includes(member)),
    outgoing,
    learnersNext: demotions
  })
}

function leaveJoint({ outgoing = [], learnersNext = [], ...membership }: Membership): Membership {
  const { voters, learners, removed } = membership
  const departed = outgoing.filter(member => !voters.includes(member) && !learnersNext.includes(member))
  return { ...membership, learners: [...learners, ...learnersNext], removed: [...removed, ...departed] }
}

/** Omits empty optional lists. Memberships are compared and serialized directly, so they need a canonical form. */
function omitEmptyLists({ returning = [], learnersNext = [], ...membership }: Membership): Membership {
  return {
    ...membership,
    ...(returning.length === 0 ? {} : { returning }),
    ...(learnersNext.length === 0 ? {} : { learnersNext })
  }
}

function applySingleChange(membership: Membership, change: MembershipChange): Membership {
  const { kind, member } = change
  const { returning = [], ...others } = membership
  const stillReturning = returning.filter(other => other !== member)
  if (kind === 'demote' && (membership.voters.includes(member) || returning.includes(member)))
    stillReturning.push(member)
  const next = moveMember(others, change)
  return stillReturning.length === 0 ? next : { ...next, returning: stillReturning }
}

function moveMember(membership: Membership, { kind, member }: MembershipChange): Membership {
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
const normalizeSingleChange = ({ kind, member }: MembershipChange): MembershipChange => ({ kind, member })
const normalizeJointChange = ({ kind, changes }: JointChange): JointChange => ({
  kind,
  changes: changes.map(normalizeSingleChange)
})

/** Encodes the data of a `config` entry. `context` is opaque to Raft and is returned when the change is applied. */
export function encodeChange(change: ConfigChange, context: string): Uint8Array {
  return new TextEncoder().encode(JSON.stringify({ ...normalizeChange(change), context }))
}

/** Drops extra fields and fixes the field order, because the result is serialized into the log. */
function normalizeChange(change: ConfigChange): ConfigChange {
  switch (change.kind) {
    case 'leave':
      return { kind: 'leave' }
    case 'joint':
      return normalizeJointChange(change)
    default:
      assert(singleKinds.has(change.kind), 'a change is of a kind that this program knows', { kind: change.kind })
      return normalizeSingleChange(change)
  }
}

export function decodeChange(data: Uint8Array): { readonly change: ConfigChange; readonly context: string } {
  const { context, ...change } = JSON.parse(new TextDecoder().decode(data)) as ConfigChange & { context: string }
  return { change: normalizeChange(change), context }
}
