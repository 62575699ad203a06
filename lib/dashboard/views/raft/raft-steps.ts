// Splits the store's activity into steps, each with a sentence that explains it.
//
// A message is a step while it is in flight, where the user can see and drop it. A change in a member's state is a step when it happens. No
// two steps have the same time. Steps in the last few milliseconds may still change, because a message is recorded only when it arrives.

import type { ActorRecord, MessageRecord } from '../../../runtime/trace/index.js'
import type { Chronicle } from '../../cluster-history/index.js'
import { duration } from '../naming.js'
import {
  askedUs,
  isQuestion,
  isSplit,
  memberName,
  memberNames,
  raftMemberAt,
  raftMembersAt,
  storesAt,
  supportersOf,
  type Vote,
  votesBy,
  votesIn
} from './raft-members.js'
import { causeOf } from './raft-reasons.js'
import { sayingOf } from './raft-sayings.js'
import { droppedUs } from './ring.js'

export interface RaftStep {
  readonly atUs: number
  readonly text: string
  /** Whether the step is a heartbeat or part of ordinary log replication. */
  readonly isRoutine: boolean
  /** The ID of the message that the step describes. */
  readonly message?: number
}

/**
 * `message` includes every step, and `election` skips the routine ones. Delivered heartbeat responses are never steps,
 * because they add no information.
 */
export type Grain = 'message' | 'election'

/** An event that may become a step. Its text is computed lazily, and an empty text means that the event is not a step. */
type Occasion = Omit<RaftStep, 'text'> & { readonly text: () => string }

const firstSpanUs = 20_000
const wayShare = 0.4 // A message's step is this far into its flight. The last part may be a wait in the mailbox.
const wayUsMax = 2_000
const apartUs = 8 // Messages that are sent together are spread over this many microseconds, so that each one gets its own step.
const saveUsMax = 20_000 // The longest delay before a member publishes that it is the leader, or responds to a vote request.
const captionUsMax = 5_000_000
const votesMax = 2_000

/** Returns the last step at or before the given time. */
export const stepAt = (chronicle: Chronicle, us: number, grain: Grain = 'message'): RaftStep | undefined =>
  stepBeside(chronicle, Math.floor(us) + 1, -1, grain)

/** The sentence under the ring. An old step would read as if it were happening now, so its age replaces it. */
export function captionOf(step: RaftStep | undefined, us: number): string {
  if (step === undefined) return ''
  return us - step.atUs <= captionUsMax
    ? step.text
    : `No member has voted, stopped or started in the last ${duration(Math.floor((us - step.atUs) / 1e6) * 1e6)}.`
}

/** Returns the first step after the given time if `direction` is 1, or the last step before it if `direction` is -1. */
export function stepBeside(chronicle: Chronicle, us: number, direction: 1 | -1, grain: Grain = 'message'): RaftStep | undefined {
  const { sinceUs, untilUs } = chronicle
  let nearUs = direction > 0 ? Math.floor(us) + 1 : Math.ceil(us) - 1
  for (let spanUs = firstSpanUs; direction > 0 ? nearUs <= untilUs : nearUs >= sinceUs; spanUs *= 4) {
    const farUs = nearUs + direction * spanUs
    const [fromUs, toUs] = [Math.min(nearUs, farUs), Math.max(nearUs, farUs)]
    const occasions = occasionsIn(chronicle, fromUs, toUs, grain).filter(({ atUs }) => fromUs <= atUs && atUs <= toUs)
    const first = occasions.sort((a, b) => direction * (a.atUs - b.atUs)).find(({ text }) => text() !== '')
    if (first !== undefined) return stepOf(occasions.filter(({ atUs, text }) => atUs === first.atUs && text() !== ''))
    nearUs = farUs + direction
  }
  return undefined
}

function stepOf(together: readonly Occasion[]): RaftStep {
  return {
    ...(together[0] as Occasion),
    text: [...new Set(together.map(({ text }) => text()))].join(' '),
    isRoutine: together.every(({ isRoutine }) => isRoutine)
  }
}

/** Returns all potential steps between the two times. The result may also include some outside that range. */
function occasionsIn(chronicle: Chronicle, fromUs: number, toUs: number, grain: Grain): Occasion[] {
  const messages =
    grain === 'election'
      ? chronicle.votesBefore(toUs, votesMax).filter(({ atUs }) => atUs >= fromUs - wayUsMax)
      : chronicle.messagesBetween(fromUs - wayUsMax, toUs).filter(({ type }) => type === 'raft')
  const stores = storesAt(chronicle, toUs).map(({ address }) => address)
  return [
    ...stores.flatMap(address => ofStates(chronicle, address, fromUs, toUs + saveUsMax)),
    ...(grain === 'election' ? [] : stores.flatMap(address => ofCommits(chronicle, address, fromUs, toUs))),
    ...messages.flatMap(message => ofMessage(chronicle, message))
  ]
}

// Messages ----------------------------------------------------------------------------------------------------

function ofMessage(chronicle: Chronicle, message: MessageRecord): Occasion[] {
  const { id, from, to, sentUs, atUs, isLost } = message
  if (/^heartbeatResponse[^;]*$/.test(message.text) && isLost !== true) return []
  const votes = votesIn(message)
  const about = { isRoutine: votes.length === 0, message: id }
  const aboutUs = sentUs + Math.max(apartUs, Math.min(wayUsMax - apartUs, Math.floor((atUs - sentUs) * wayShare)))
  const wayUs = aboutUs - (aboutUs % apartUs) + (id % apartUs)
  const dropUs = droppedUs(chronicle, message)
  const told = (): string => `${sayingOf(chronicle, message).sentence}${dropUs === undefined ? fateOf(chronicle, message) : ''}`
  const occasions: Occasion[] = dropUs !== undefined && dropUs <= wayUs ? [] : [{ ...about, atUs: wayUs, text: told }]
  if (dropUs !== undefined) {
    const text = (): string =>
      `You drop “${sayingOf(chronicle, message).word}”. ${memberName(to)} never receives it, and ${memberName(from)} is not notified.`
    occasions.push({ ...about, isRoutine: false, atUs: dropUs, text })
  }
  return [...occasions, ...votes.flatMap(vote => ofVote(chronicle, vote))]
}

/** Returns steps that explain why an election message was sent and, if no response shows it, how it affects the receiver. */
function ofVote(chronicle: Chronicle, said: Vote): Occasion[] {
  const { message } = said
  const { from, atUs, isLost } = message
  const sentUs = isQuestion(said) ? askedUs(chronicle, said) : message.sentUs
  const occasions: Occasion[] = []
  const sender = { isRoutine: false, atUs: sentUs }
  if (said.type === 'preVote') occasions.push({ ...sender, text: () => `${causeOf(chronicle, from, sentUs).text}.` })
  if (said.type === 'vote') {
    const why = said.fields.force === true ? 'was told to take over' : 'knows that a majority would vote for it'
    occasions.push({ ...sender, text: () => `${memberName(from)} ${why}. It starts term ${said.term} and votes for itself.` })
  }
  if (isLost === true) return occasions
  const heard = isQuestion(said) ? () => silenceAfter(chronicle, message, said.term) : () => splitAfter(chronicle, message, said.type)
  return [...occasions, { isRoutine: false, atUs, text: heard }]
}

function fateOf(chronicle: Chronicle, { to, atUs, isLost }: MessageRecord): string {
  if (isLost !== true) return ''
  return chronicle.actorAt(to, atUs)?.state === 'down' ? ` But ${memberName(to)} is down.` : ' But the network loses it.'
}

/**
 * Explains why a vote request got no response. A member that is in contact with a leader ignores such requests (Raft
 * thesis, section 9.6).
 */
function silenceAfter(chronicle: Chronicle, { from, to, atUs }: MessageRecord, term: number): string {
  const voter = raftMemberAt(chronicle, to, atUs)
  if (voter === undefined || voter.leader === '' || term <= voter.term) return ''
  const isAnswer = ({ message }: { readonly message: MessageRecord }): boolean =>
    message.from === to && message.to === from && message.sentUs >= atUs
  const isSilent = voter.details?.isBound ?? (chronicle.untilUs > atUs + saveUsMax && !votesBy(chronicle, atUs + saveUsMax).some(isAnswer))
  if (!isSilent) return ''
  const why =
    voter.leader === to
      ? 'it is the leader, and a majority still responds to it'
      : `it heard from ${memberName(voter.leader)} too recently to support an election`
  return `${memberName(to)} does not respond to ${memberName(from)}: ${why}.`
}

function splitAfter(chronicle: Chronicle, { to, atUs }: MessageRecord, type: string): string {
  const members = raftMembersAt(chronicle, atUs)
  if (type !== 'voteResponse' || !isSplit(members)) return ''
  const needed = Math.floor(members.filter(({ role }) => role !== 'learner').length / 2) + 1
  return `The vote is split: ${memberName(to)} has only its own vote and needs ${needed}. It waits for a new random timeout.`
}

// Members -----------------------------------------------------------------------------------------------------

function ofStates(chronicle: Chronicle, address: string, fromUs: number, toUs: number): Occasion[] {
  const name = memberName(address)
  return chronicle.actorStates(address).flatMap((now, at, states): Occasion[] => {
    const before = states[at - 1]
    if (before === undefined || now.atUs < fromUs || now.atUs > toUs) return []
    const led = before.facts.role === 'leader'
    if (now.state !== before.state) return [{ isRoutine: false, atUs: now.atUs, text: () => `${name} ${fateIn(before, now)}` }]
    if (led === (now.facts.role === 'leader')) return []
    // A member publishes its role only after saving to disk, so the exact time of the change comes from its detail records.
    const isAs = ({ facts }: Pick<ActorRecord, 'facts'>): boolean => facts.term === now.facts.term && (facts.role === 'leader') !== led
    const atUs = chronicle.detailsBetween(address, now.atUs - saveUsMax, now.atUs + saveUsMax).find(isAs)?.atUs ?? now.atUs
    const why =
      now.facts.term === before.facts.term ? 'no majority responded within an election timeout' : `it has seen term ${now.facts.term}`
    return [
      {
        isRoutine: false,
        atUs,
        text: () => (led ? `${name} steps down: ${why}.` : victoryOf(chronicle, address, Number(now.facts.term), atUs))
      }
    ]
  })
}

function fateIn(before: ActorRecord, now: ActorRecord): string {
  const silence = before.facts.role === 'leader' ? ' Its heartbeats stop, so the other members no longer reset their timers.' : ''
  if (now.state === 'down') return `goes down.${silence}`
  if (now.state === 'paused') return `is paused.${silence}`
  return before.state === 'paused'
    ? 'resumes, unaware of what happened while it was paused.'
    : 'starts and reads its term, vote and log from disk.'
}

function victoryOf(chronicle: Chronicle, address: string, term: number, us: number): string {
  const votes = votesBy(chronicle, us)
  const asked = votes.findLast(said => said.type === 'vote' && said.term === term && said.message.from === address)
  const supporters = asked === undefined ? [] : supportersOf(votes, asked, us)
  const name = memberName(address)
  if (supporters.length === 0) return `${name} becomes the leader of term ${term}.`
  const all = raftMembersAt(chronicle, us).filter(({ role }) => role !== 'learner').length
  return `${name} becomes the leader of term ${term}: with ${memberNames(supporters)} it has ${supporters.length + 1} of ${all} votes, a majority.`
}

/** Covers only leaders. A follower commits when a message tells it to, and that message is already a step. */
function ofCommits(chronicle: Chronicle, address: string, fromUs: number, toUs: number): Occasion[] {
  return chronicle.detailsBetween(address, fromUs, toUs).flatMap(({ atUs, facts: { role, commitIndex } }) => {
    const before = chronicle.detailAt(address, atUs - 1)?.facts
    if (role !== 'leader' || before?.role !== 'leader' || commitIndex === before.commitIndex) return []
    const text = (): string => `A majority now has entry ${commitIndex}, so ${memberName(address)} commits it.`
    return [{ atUs, isRoutine: true, text }]
  })
}
