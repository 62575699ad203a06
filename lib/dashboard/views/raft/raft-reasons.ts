// Explains why a member started an election, denied a vote or became leader. Messages do not carry these reasons, so they are derived by
// applying Raft's rules (lib/store/raft/election.ts) to the member's state at that moment.

import type { MessageRecord, RaftWords } from '../../../runtime/trace/index.js'
import type { Chronicle } from '../../cluster-history/index.js'
import { duration } from '../naming.js'
import { askedUs, isQuestion, memberName, memberNames, raftMemberAt, supportersOf, votesBy } from './raft-members.js'

/** The reason for a denied vote, both as a short label for the message and as a clause that ends a sentence about the voter. */
export interface Refusal {
  readonly word: string
  readonly why: string
}

const handedUsMax = 20_000 // A forced timeout takes effect within this time, because it waits only for the member's disk.
/** This is shorter than an election timeout. The first member campaigns at startup without waiting for its timer. */
const startUsMax = 400_000
const hintUsMax = 120_000 // A member starts an election within this time after its connection to the leader closes.

/** Derives the reason for a denied vote from the request and from the voter's state at the time of its response. */
export function refusalOf(chronicle: Chronicle, { from, to, sentUs }: MessageRecord, answer: RaftWords): Refusal {
  const question = votesBy(chronicle, sentUs).findLast(
    ({ type, message }) => `${type}Response` === answer.type && message.from === to && message.to === from && message.atUs <= sentUs
  )
  const voter = raftMemberAt(chronicle, from, sentUs)
  const unknown = { word: 'no', why: 'the reason was not recorded' }
  if (question === undefined || voter === undefined) return unknown
  const { term, vote = '', leader, logIndex, details } = voter
  if (answer.term > question.term) return { word: `no, this is term ${answer.term}`, why: `it is already in term ${answer.term}` }
  if (term === question.term && vote !== '' && vote !== to) {
    const other = memberName(vote)
    const why = `it already voted for ${vote === from ? 'itself' : other} in term ${term}`
    return { word: `no, I voted for ${vote === from ? 'myself' : other}`, why }
  }
  if (term === question.term && leader !== '')
    return { word: 'no, we have a leader', why: `${memberName(leader)} is the leader of term ${term}` }
  const { lastIndex, lastTerm } = question.fields
  const ownTerm = details?.terms.at(-1)
  if (ownTerm !== undefined && ownTerm > Number(lastTerm))
    return {
      word: 'no, your log is older',
      why: `its own last entry is from term ${ownTerm}, and the candidate's is from term ${lastTerm}`
    }
  if (logIndex <= Number(lastIndex)) return unknown
  return { word: 'no, your log is shorter', why: `its own log ends at entry ${logIndex}, and the candidate's ends at ${lastIndex}` }
}

/**
 * Explains why the member started a pre-vote at the given time. `text` is a sentence without its full stop. `brief` is
 * a clause for the explanation of why the member is the leader.
 */
export function causeOf(chronicle: Chronicle, address: string, us: number): { readonly text: string; readonly brief: string } {
  const name = memberName(address)
  const isForced = chronicle
    .eventsBetween(us - handedUsMax, us)
    .some(event => event.what === 'deed' && event.deed === 'timeout' && event.targets.includes(address))
  if (isForced) return { text: `${name} times out because you forced it to`, brief: 'you forced it to time out' }
  const states = chronicle.actorStates(address)
  const led = states.findLastIndex(({ atUs, facts }) => atUs <= us && (facts.leader ?? '') !== '')
  const lostUs = states[led + 1]?.atUs ?? us
  const bornUs = states.findLast(({ atUs, facts }) => atUs <= us && facts.role === 'recovering')?.atUs ?? Number.NEGATIVE_INFINITY
  const hasTried = votesBy(chronicle, us - 1).some(
    said => isQuestion(said) && said.message.from === address && said.message.sentUs >= Math.max(lostUs, bornUs)
  )
  if (hasTried)
    return { text: `No leader was elected, and ${name}'s timer expires again`, brief: 'an election failed, its timer expired again' }
  if (us - bornUs < startUsMax && bornUs >= (states[led]?.atUs ?? 0))
    return { text: `${name} has just started and has no leader, so it starts an election`, brief: 'it asked for votes first' }
  const leader = bornUs > (states[led]?.atUs ?? 0) ? address : String(states[led]?.facts.leader ?? address)
  if (leader === address) return { text: `${name} has no leader, and its timer expires`, brief: 'its timer expired' }
  const old = memberName(leader)
  if (chronicle.messagesBetween(us - hintUsMax, us).some(({ kind, from, to }) => kind === 'down' && from === leader && to === address))
    return { text: `${name} saw its connection to ${old} close, so it times out early`, brief: `${old} died, it asked for votes in time` }
  const timeout = chronicle.detailAt(address, us - 1)?.timeout
  const length = timeout === undefined ? '' : ` of ${duration(timeout.untilUs - timeout.sinceUs)}`
  return { text: `${name}'s timer${length} expires with no message from ${old}`, brief: `${old} went silent, its own timer expired` }
}

/**
 * Explains why the member is the leader, for example "control-0 went silent, its own timer expired, and control-1 voted
 * for it". Returns an empty string if the election was not recorded.
 */
export function whyLeads(chronicle: Chronicle, address: string, term: number, us: number): string {
  const votes = votesBy(chronicle, us)
  const asked = (type: string) => votes.findLast(said => said.type === type && said.term === term && said.message.from === address)
  const [preVote, vote] = [asked('preVote'), asked('vote')]
  const supporters = vote === undefined ? [] : supportersOf(votes, vote, us)
  if (supporters.length === 0) return ''
  const voted = `${memberNames(supporters)} voted for it`
  if (vote?.fields.force === true) return `the previous leader transferred leadership to it, and ${voted}`
  return preVote === undefined ? voted : `${causeOf(chronicle, address, askedUs(chronicle, preVote)).brief}, and ${voted}`
}
