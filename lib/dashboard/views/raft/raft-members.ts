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
  /** A `preCandidate` asks whether the others would vote for it, and is still in the old term. */
  readonly role: 'leader' | 'candidate' | 'preCandidate' | 'follower' | 'learner' | 'recovering'
  readonly term: number
  /** Empty: it knows of none. */
  readonly leader: string
  /** Whom it voted for in its term. Empty: nobody. Undefined: not known. */
  readonly vote: string | undefined
  /** Who said yes to the campaign that it is in, itself too. */
  readonly votes: readonly string[]
  readonly logIndex: number
  readonly commitIndex: number
  /** Absent: the source does not tell them. */
  readonly details?: {
    /** The terms of the last entries, up to `logIndex`. */
    readonly terms: readonly number[]
    /** It heard its leader so lately that it answers no candidate. */
    readonly isBound: boolean
    readonly timeout: DetailRecord['timeout']
  }
}

/** One question or answer of an election. */
export interface Vote extends RaftWords {
  readonly message: MessageRecord
}

const votesMax = 200 // Only the most recent election messages are read.
const roundUsMax = 20_000
const campaignUsMax = 400_000 // A candidate asks again sooner.

/** `control-2`, since of each machine one store is a member. */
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

/** Undefined: it has no such entry, or its term is not told. */
export const termOfEntry = (member: RaftMember | undefined, index: number): number | undefined =>
  member?.details?.terms[member.details.terms.length - 1 - (member.logIndex - index)]

const parsed = new WeakMap<MessageRecord, readonly Vote[]>() // They are asked for with every picture.

export function votesIn(message: MessageRecord): readonly Vote[] {
  const votes = parsed.get(message) ?? readRaftText(message.text).flatMap(said => (/vote/i.test(said.type) ? [{ ...said, message }] : []))
  parsed.set(message, votes)
  return votes
}

/** The last that were sent by then, in the order of their arrival. */
export const votesBy = (chronicle: Chronicle, us: number): Vote[] => chronicle.votesBefore(us, votesMax).flatMap(votesIn)

export const isQuestion = ({ type }: RaftWords): boolean => type === 'preVote' || type === 'vote'

/** When the candidate began to ask. In the simulator it asks all at one moment, on threads one after the other. */
export function askedUs(chronicle: Chronicle, { type, term, message: { from, sentUs } }: Vote): number {
  if (chronicle.detailAt(from, sentUs) !== undefined) return sentUs
  const round = votesBy(chronicle, sentUs).filter(said => said.type === type && said.term === term && said.message.from === from)
  return Math.min(sentUs, ...round.map(({ message }) => message.sentUs).filter(us => us > sentUs - roundUsMax))
}

/** The answers with a yes that had reached the candidate by then. */
export const supportersOf = (votes: readonly Vote[], { type, term, message }: Vote, us: number): string[] =>
  votes
    .filter(answer => answer.type === `${type}Response` && answer.term === term && answer.fields.granted === true)
    .filter(({ message: { to, sentUs, atUs, isLost } }) => to === message.from && sentUs >= message.sentUs && atUs <= us && isLost !== true)
    .map(answer => answer.message.from)

/** All members that run are candidates in one term: each has voted for itself, and nobody is left to decide. */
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
    // Raft counts a candidate's own vote once it is on disk; it has been cast before.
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
  // A member shows a campaign only as having no leader.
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
