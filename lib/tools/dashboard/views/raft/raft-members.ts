// Each store member's Raft state at one moment. The simulator records it after every turn
// (lib/store/member/maintenance/describe-raft-for-dashboard.ts). For a running cluster or a file it is inferred from
// reports and messages, and anything that cannot be inferred is undefined.

import type { ClusterHistory } from '../../../../observability/history/cluster/index.js'
import {
  actorNameOf,
  formatNameList,
  isRemovalReason,
  machineOf
} from '../../../../observability/history/story/index.js'
import {
  type ActorRecord,
  type DetailRecord,
  type MessageRecord,
  parseRaftSummary,
  type RaftMessageSummary
} from '../../../../runtime/trace/index.js'
import { compareNatural } from '../formatting.js'
import { type InferredMember, inferMembersAt } from './inferred-members.js'

export interface RaftMember {
  readonly address: string
  readonly state: ActorRecord['state']
  /** A `preCandidate` is checking whether the other members would vote for it, and has not incremented its term yet. */
  readonly role: 'leader' | 'candidate' | 'preCandidate' | 'follower' | 'learner' | 'recovering'
  readonly term: number
  /** The leader's address, or empty if the member knows of no leader. */
  readonly leader: string
  /**
   * The member that this one voted for in its current term. It is empty if no vote was cast, and undefined if the vote
   * is unknown.
   */
  readonly vote: string | undefined
  /** The members that have granted their vote in this member's current campaign, including itself. */
  readonly votes: readonly string[]
  readonly logIndex: number
  readonly commitIndex: number
  /** This is absent if the data source does not record these details. */
  readonly details?: {
    /** The terms of the last entries, up to `logIndex`. */
    readonly terms: readonly number[]
    /** Whether the member heard from its leader so recently that it ignores vote requests. */
    readonly isBound: boolean
    readonly timeout: DetailRecord['timeout']
  }
}

/** A request or response of a vote or pre-vote. */
export interface VoteMessage extends RaftMessageSummary {
  readonly message: MessageRecord
}

const votesMax = 200 // Only the most recent election messages are read.
const roundUsMax = 20_000
const campaignUsMax = 400_000 // A candidate that is still campaigning repeats its request within this time.

/**
 * Returns the display name of a member, such as `control-2`. The machine's name is enough, because each machine runs at
 * most one member.
 */
export const memberName = (address: string): string => (actorNameOf(address) === 'store' ? machineOf(address) : address)

export const memberNames = (addresses: readonly string[]): string => formatNameList(addresses.map(memberName))

export const storesAt = (history: ClusterHistory, us: number): ActorRecord[] =>
  history.actorsAt(us).filter(({ actor, reason }) => actor === 'store' && !isRemovalReason(reason))

export function raftMembersAt(history: ClusterHistory, us: number): RaftMember[] {
  const stores = storesAt(history, us)
  const recorded = stores.flatMap(store => {
    const detail = history.detailAt(store.address, us)
    return detail === undefined ? [] : [memberFromDetails(store, detail)]
  })
  const votes = recorded.length === stores.length ? undefined : votesSentUntil(history, us)
  const all =
    votes === undefined ? recorded : inferMembersAt(history, us).map(member => withInferredVotes(member, votes, us))
  return all.sort((a, b) => compareNatural(memberName(a.address), memberName(b.address)))
}

export const raftMemberAt = (history: ClusterHistory, address: string, us: number): RaftMember | undefined =>
  raftMembersAt(history, us).find(member => member.address === address)

/** Returns the term of a log entry, or undefined if the member has no such entry or its term was not recorded. */
export const termOfEntry = (member: RaftMember | undefined, index: number): number | undefined =>
  member?.details?.terms[member.details.terms.length - 1 - (member.logIndex - index)]

// The votes are cached because every frame needs them.
const parsedVotesCache = new WeakMap<MessageRecord, readonly VoteMessage[]>()

export function votesIn(message: MessageRecord): readonly VoteMessage[] {
  return parsedVotesCache.getOrInsertComputed(message, () =>
    parseRaftSummary(message.text).flatMap(vote => (/vote/i.test(vote.type) ? [{ ...vote, message }] : []))
  )
}

/** Returns the most recent election messages that were sent up to the given time, in order of arrival. */
export const votesSentUntil = (history: ClusterHistory, us: number): VoteMessage[] =>
  history.votesBefore(us, votesMax).flatMap(votesIn)

export const isVoteRequest = ({ type }: RaftMessageSummary): boolean => type === 'preVote' || type === 'vote'

/**
 * Returns the time at which the candidate sent the first request of this round. In the simulator all requests have the
 * same time, but on real threads they are sent one after another.
 */
export function roundStartUs(history: ClusterHistory, { type, term, message: { from, sentUs } }: VoteMessage): number {
  if (history.detailAt(from, sentUs) !== undefined) return sentUs
  const round = votesSentUntil(history, sentUs).filter(
    vote => vote.type === type && vote.term === term && vote.message.from === from
  )
  return Math.min(sentUs, ...round.map(({ message }) => message.sentUs).filter(us => us > sentUs - roundUsMax))
}

/** Returns the members whose granted votes had reached the candidate by the given time. */
export const supportersOf = (
  votes: readonly VoteMessage[],
  { type, term, message }: VoteMessage,
  us: number
): string[] =>
  votes
    .filter(
      response => response.type === `${type}Response` && response.term === term && response.fields.granted === true
    )
    .filter(
      ({ message: { to, sentUs, atUs, isLost } }) =>
        to === message.from && sentUs >= message.sentUs && atUs <= us && isLost !== true
    )
    .map(response => response.message.from)

/**
 * Returns whether there are at least two running voters, and all are candidates in the same term. Each has then voted
 * for itself, so none can win.
 */
export function isSplitVote(members: readonly RaftMember[]): boolean {
  const voters = members.filter(({ state, role }) => state === 'running' && role !== 'learner')
  return voters.length > 1 && voters.every(({ role, term }) => role === 'candidate' && term === voters[0]?.term)
}

function memberFromDetails({ address, state }: ActorRecord, { facts, timeout }: DetailRecord): RaftMember {
  const {
    role,
    term = 0,
    leader = '',
    vote = '',
    votes = '',
    logIndex = 0,
    commitIndex = 0,
    terms = '',
    isBound
  } = facts
  const splitTokens = (text: unknown): string[] => String(text).split(' ').filter(Boolean)
  return {
    address,
    state,
    role: role as RaftMember['role'],
    term: Number(term),
    leader: String(leader),
    vote: String(vote),
    // Raft counts a candidate's own vote only once it is on disk, but the view shows it as soon as it is cast.
    votes: role === 'candidate' ? [...new Set([address, ...splitTokens(votes)])] : splitTokens(votes),
    logIndex: Number(logIndex),
    commitIndex: Number(commitIndex),
    details: { terms: splitTokens(terms).map(Number), isBound: isBound === true, timeout }
  }
}

function withInferredVotes(member: InferredMember, votes: readonly VoteMessage[], us: number): RaftMember {
  const { address, role, term } = member
  const sentVotes = votes.filter(({ message }) => message.from === address)
  const castVote = sentVotes.findLast(
    vote => vote.term === term && (vote.type === 'vote' || (vote.type === 'voteResponse' && vote.fields.granted))
  )
  // A member's published facts do not reveal a campaign. They only say that it has no leader.
  const lastRequest = member.leader === '' && role !== 'recovering' ? sentVotes.findLast(isVoteRequest) : undefined
  const isCurrentTerm = lastRequest?.term === (lastRequest?.type === 'preVote' ? term + 1 : term)
  const activeRequest =
    lastRequest !== undefined && isCurrentTerm && us - lastRequest.message.sentUs < campaignUsMax
      ? lastRequest
      : undefined
  return {
    ...member,
    role: activeRequest === undefined ? role : activeRequest.type === 'preVote' ? 'preCandidate' : 'candidate',
    vote: role === 'leader' || castVote?.type === 'vote' ? address : castVote?.message.to,
    votes: activeRequest === undefined ? [] : [address, ...supportersOf(votes, activeRequest, us)]
  }
}
