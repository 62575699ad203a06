// Each store member's Raft state at one moment. The simulator records it after every turn (lib/store/member/maintenance/raft-details.ts). For a running
// cluster or a file it is inferred from reports and messages, and anything that cannot be inferred is undefined.

import { type ActorRecord, type DetailRecord, type MessageRecord, type RaftWords, readRaftText } from '../../../runtime/trace/index.js'
import type { Chronicle } from '../../cluster-history/index.js'
import { hasLeft } from '../leaders.js'
import { actorIn, byNumber, listed, machineOf } from '../naming.js'
import { type Member, membersAt } from './members.js'

export interface RaftMember {
  readonly address: string
  readonly state: ActorRecord['state']
  /** A `preCandidate` is checking whether the other members would vote for it, and has not incremented its term yet. */
  readonly role: 'leader' | 'candidate' | 'preCandidate' | 'follower' | 'learner' | 'recovering'
  readonly term: number
  /** The leader's address, or empty if the member knows of no leader. */
  readonly leader: string
  /** The member that this one voted for in its current term. It is empty if no vote was cast, and undefined if the vote is unknown. */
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
export interface Vote extends RaftWords {
  readonly message: MessageRecord
}

const votesMax = 200 // Only the most recent election messages are read.
const roundUsMax = 20_000
const campaignUsMax = 400_000 // A candidate that is still campaigning repeats its request within this time.

/**
 * Returns the display name of a member, such as `control-2`. The machine's name is enough, because each machine runs at
 * most one member.
 */
export const memberName = (address: string): string => (actorIn(address) === 'store' ? machineOf(address) : address)

export const memberNames = (addresses: readonly string[]): string => listed(addresses.map(memberName))

export const storesAt = (chronicle: Chronicle, us: number): ActorRecord[] =>
  chronicle.actorsAt(us).filter(({ actor, reason }) => actor === 'store' && !hasLeft(reason))

export function raftMembersAt(chronicle: Chronicle, us: number): RaftMember[] {
  const stores = storesAt(chronicle, us)
  const told = stores.flatMap(store => {
    const detail = chronicle.detailAt(store.address, us)
    return detail === undefined ? [] : [toldOf(store, detail)]
  })
  const votes = told.length === stores.length ? undefined : votesBy(chronicle, us)
  const all = votes === undefined ? told : membersAt(chronicle, us).map(member => inferred(member, votes, us))
  return all.sort((a, b) => byNumber(memberName(a.address), memberName(b.address)))
}

export const raftMemberAt = (chronicle: Chronicle, address: string, us: number): RaftMember | undefined =>
  raftMembersAt(chronicle, us).find(member => member.address === address)

/** Returns the term of a log entry, or undefined if the member has no such entry or its term was not recorded. */
export const termOfEntry = (member: RaftMember | undefined, index: number): number | undefined =>
  member?.details?.terms[member.details.terms.length - 1 - (member.logIndex - index)]

const parsed = new WeakMap<MessageRecord, readonly Vote[]>() // The votes are cached because every frame needs them.

export function votesIn(message: MessageRecord): readonly Vote[] {
  const votes = parsed.get(message) ?? readRaftText(message.text).flatMap(said => (/vote/i.test(said.type) ? [{ ...said, message }] : []))
  parsed.set(message, votes)
  return votes
}

/** Returns the most recent election messages that were sent up to the given time, in order of arrival. */
export const votesBy = (chronicle: Chronicle, us: number): Vote[] => chronicle.votesBefore(us, votesMax).flatMap(votesIn)

export const isQuestion = ({ type }: RaftWords): boolean => type === 'preVote' || type === 'vote'

/**
 * Returns the time at which the candidate sent the first request of this round. In the simulator all requests have the
 * same time, but on real threads they are sent one after another.
 */
export function askedUs(chronicle: Chronicle, { type, term, message: { from, sentUs } }: Vote): number {
  if (chronicle.detailAt(from, sentUs) !== undefined) return sentUs
  const round = votesBy(chronicle, sentUs).filter(said => said.type === type && said.term === term && said.message.from === from)
  return Math.min(sentUs, ...round.map(({ message }) => message.sentUs).filter(us => us > sentUs - roundUsMax))
}

/** Returns the members whose granted votes had reached the candidate by the given time. */
export const supportersOf = (votes: readonly Vote[], { type, term, message }: Vote, us: number): string[] =>
  votes
    .filter(answer => answer.type === `${type}Response` && answer.term === term && answer.fields.granted === true)
    .filter(({ message: { to, sentUs, atUs, isLost } }) => to === message.from && sentUs >= message.sentUs && atUs <= us && isLost !== true)
    .map(answer => answer.message.from)

/** Returns whether all running voters are candidates in the same term. Each has then voted for itself, so none can win. */
export function isSplit(members: readonly RaftMember[]): boolean {
  const voters = members.filter(({ state, role }) => state === 'running' && role !== 'learner')
  return voters.length > 1 && voters.every(({ role, term }) => role === 'candidate' && term === voters[0]?.term)
}

function toldOf({ address, state }: ActorRecord, { facts, timeout }: DetailRecord): RaftMember {
  const { role, term = 0, leader = '', vote = '', votes = '', logIndex = 0, commitIndex = 0, terms = '', isBound } = facts
  const words = (text: unknown): string[] => String(text).split(' ').filter(Boolean)
  return {
    address,
    state,
    role: role as RaftMember['role'],
    term: Number(term),
    leader: String(leader),
    vote: String(vote),
    // Raft counts a candidate's own vote only once it is on disk, but the view shows it as soon as it is cast.
    votes: role === 'candidate' ? [...new Set([address, ...words(votes)])] : words(votes),
    logIndex: Number(logIndex),
    commitIndex: Number(commitIndex),
    details: { terms: words(terms).map(Number), isBound: isBound === true, timeout }
  }
}

function inferred(member: Member, votes: readonly Vote[], us: number): RaftMember {
  const { address, role, term } = member
  const own = votes.filter(({ message }) => message.from === address)
  const cast = own.findLast(said => said.term === term && (said.type === 'vote' || (said.type === 'voteResponse' && said.fields.granted)))
  // A member's published facts do not reveal a campaign. They only say that it has no leader.
  const last = member.leader === '' && role !== 'recovering' ? own.findLast(isQuestion) : undefined
  const isOfTerm = last?.term === (last?.type === 'preVote' ? term + 1 : term)
  const asked = last !== undefined && isOfTerm && us - last.message.sentUs < campaignUsMax ? last : undefined
  return {
    ...member,
    role: asked === undefined ? role : asked.type === 'preVote' ? 'preCandidate' : 'candidate',
    vote: role === 'leader' || cast?.type === 'vote' ? address : cast?.message.to,
    votes: asked === undefined ? [] : [address, ...supportersOf(votes, asked, us)]
  }
}
