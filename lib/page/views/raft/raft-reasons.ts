// Raft reasons: why a member stood, why it said no, and why it leads. No message says so: the reasons are Raft's rules
// (lib/store/raft/election.ts), applied to what the member knew at that moment.

import type { MessageRecord, RaftWords } from '../../../runtime/trace/index.js'
import type { Chronicle } from '../../chronicle/index.js'
import { duration } from '../naming.js'
import { askedUs, isQuestion, memberName, memberNames, raftMemberAt, supportersOf, votesBy } from './raft-members.js'

/** As a few words on the message, and as the end of a sentence about the member that sent it. */
export interface Refusal {
  readonly word: string
  readonly why: string
}

const handedUsMax = 20_000 // An action waits for the member's disk at most.
const startUsMax = 400_000 // Sooner than a timer: the first of the members does not wait for one when it starts.
const hintUsMax = 120_000 // So soon after a closed connection a member stands.

/** What the question was, and the voter's state when it answered, give the reason. */
export function refusalOf(chronicle: Chronicle, { from, to, sentUs }: MessageRecord, answer: RaftWords): Refusal {
  const question = votesBy(chronicle, sentUs).findLast(
    ({ type, message }) => `${type}Response` === answer.type && message.from === to && message.to === from && message.atUs <= sentUs
  )
  const voter = raftMemberAt(chronicle, from, sentUs)
  const unknown = { word: 'no', why: 'the reason was not recorded' }
  if (question === undefined || voter === undefined) return unknown
  const { term, vote = '', leader, logIndex, details } = voter
  if (answer.term > question.term) return { word: `no, this is term ${answer.term}`, why: `it is in term ${answer.term} already` }
  if (term === question.term && vote !== '' && vote !== to) {
    const other = memberName(vote)
    const why = `it has one vote in term ${term}, and gave it to ${vote === from ? 'itself' : other}`
    return { word: `no, I voted for ${vote === from ? 'myself' : other}`, why }
  }
  if (term === question.term && leader !== '') return { word: 'no, we have a leader', why: `${memberName(leader)} leads term ${term}` }
  const { lastIndex, lastTerm } = question.fields
  const ownTerm = details?.terms.at(-1)
  if (ownTerm !== undefined && ownTerm > Number(lastTerm))
    return { word: 'no, your log is older', why: `its own last entry is of term ${ownTerm}, the candidate's of term ${lastTerm}` }
  if (logIndex <= Number(lastIndex)) return unknown
  return { word: 'no, your log is shorter', why: `its own log goes to ${logIndex}, the candidate's only to ${lastIndex}` }
}

/** Why that member began to ask for pre-votes then: as a sentence without its full stop, and as the reason for which it leads. */
export function causeOf(chronicle: Chronicle, address: string, us: number): { readonly text: string; readonly brief: string } {
  const name = memberName(address)
  const isForced = chronicle
    .eventsBetween(us - handedUsMax, us)
    .some(event => event.what === 'deed' && event.deed === 'timeout' && event.targets.includes(address))
  if (isForced) return { text: `${name} times out because you said so`, brief: 'you made it time out' }
  const states = chronicle.actorStates(address)
  const led = states.findLastIndex(({ atUs, facts }) => atUs <= us && (facts.leader ?? '') !== '')
  const lostUs = states[led + 1]?.atUs ?? us
  const bornUs = states.findLast(({ atUs, facts }) => atUs <= us && facts.role === 'recovering')?.atUs ?? Number.NEGATIVE_INFINITY
  const hasTried = votesBy(chronicle, us - 1).some(
    said => isQuestion(said) && said.message.from === address && said.message.sentUs >= Math.max(lostUs, bornUs)
  )
  if (hasTried)
    return { text: `The last try brought no leader, and ${name}'s timer runs out again`, brief: 'a try failed, its timer ran out again' }
  if (us - bornUs < startUsMax && bornUs >= (states[led]?.atUs ?? 0))
    return { text: `${name} has just started and knows of no leader, so it stands at once`, brief: 'it was the first to ask' }
  const leader = bornUs > (states[led]?.atUs ?? 0) ? address : String(states[led]?.facts.leader ?? address)
  if (leader === address) return { text: `${name} knows of no leader, and its timer runs out`, brief: 'its timer ran out' }
  const old = memberName(leader)
  if (chronicle.messagesBetween(us - hintUsMax, us).some(({ kind, from, to }) => kind === 'down' && from === leader && to === address))
    return { text: `${name} saw its connection to ${old} close, so it cuts its timer short`, brief: `${old} died, it asked in time` }
  const timeout = chronicle.detailAt(address, us - 1)?.timeout
  const length = timeout === undefined ? '' : ` of ${duration(timeout.untilUs - timeout.sinceUs)}`
  return { text: `${name}'s timer${length} runs out with no word from ${old}`, brief: `${old} fell silent, its own timer ran out` }
}

/** `control-0 fell silent, its own timer ran out, and control-1 voted for it`. Empty: the election was not recorded. */
export function whyLeads(chronicle: Chronicle, address: string, term: number, us: number): string {
  const votes = votesBy(chronicle, us)
  const asked = (type: string) => votes.findLast(said => said.type === type && said.term === term && said.message.from === address)
  const [preVote, vote] = [asked('preVote'), asked('vote')]
  const supporters = vote === undefined ? [] : supportersOf(votes, vote, us)
  if (supporters.length === 0) return ''
  const voted = `${memberNames(supporters)} voted for it`
  if (vote?.fields.force === true) return `the last leader handed over to it, and ${voted}`
  return preVote === undefined ? voted : `${causeOf(chronicle, address, askedUs(chronicle, preVote)).brief}, and ${voted}`
}
