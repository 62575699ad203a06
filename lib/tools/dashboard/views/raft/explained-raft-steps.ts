// Splits the store's activity into steps, each with a sentence that explains it.
//
// A message is a step while it is in flight, where the user can see and drop it. A change in a member's state is a step
// when it happens. No two steps have the same time. Steps in the last few milliseconds may still change, because a
// message is recorded only when it arrives.

import type { ClusterHistory } from '../../../../observability/history/cluster/index.js'
import { formatDurationUs } from '../../../../observability/history/story/index.js'
import type { ActorRecord, MessageRecord } from '../../../../runtime/trace/index.js'
import { explainElectionStart } from './election-reasons.js'
import { describeRaftMessage } from './message-descriptions.js'
import {
  isSplitVote,
  isVoteRequest,
  memberName,
  memberNames,
  raftMemberAt,
  raftMembersAt,
  roundStartUs,
  storesAt,
  supportersOf,
  type VoteMessage,
  votesIn,
  votesSentUntil
} from './raft-members.js'
import { droppedUs } from './ring-diagram-model.js'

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
export type StepGranularity = 'message' | 'election'

/**
 * An event that may become a step. Its text is computed lazily, and an empty text means that the event is not a step.
 */
type PotentialStep = Omit<RaftStep, 'text'> & { readonly text: () => string }

const firstSpanUs = 20_000
/**
 * The fraction of a message's flight time at which its step is placed. The end of the flight may be a wait in the
 * mailbox.
 */
const flightFraction = 0.4
const flightOffsetUsMax = 2_000
// Messages that are sent together are spread over this many microseconds, so that each one gets its own step.
const spreadUs = 8
// The longest delay before a member publishes that it is the leader, or responds to a vote request.
const saveUsMax = 20_000
const captionUsMax = 5_000_000
const votesMax = 2_000

/** Returns the last step at or before the given time. */
export const stepAt = (
  history: ClusterHistory,
  us: number,
  granularity: StepGranularity = 'message'
): RaftStep | undefined => findAdjacentStep(history, Math.floor(us) + 1, -1, granularity)

/** The sentence under the ring. An old step would read as if it were happening now, so its age replaces it. */
export function captionOf({ time }: ClusterHistory, step: RaftStep | undefined, us: number): string {
  if (step === undefined) return ''
  const ageUs = time.elapsedUs(step.atUs, us)
  return ageUs <= captionUsMax
    ? step.text
    : `No member has voted, stopped or started in the last ${formatDurationUs(Math.floor(ageUs / 1e6) * 1e6)}.`
}

/** Returns the first step after the given time if `direction` is 1, or the last step before it if `direction` is -1. */
export function findAdjacentStep(
  history: ClusterHistory,
  us: number,
  direction: 1 | -1,
  granularity: StepGranularity = 'message'
): RaftStep | undefined {
  const { sinceUs, untilUs } = history
  let nearUs = direction > 0 ? Math.floor(us) + 1 : Math.ceil(us) - 1
  for (let spanUs = firstSpanUs; direction > 0 ? nearUs <= untilUs : nearUs >= sinceUs; spanUs *= 4) {
    const farUs = nearUs + direction * spanUs
    const [fromUs, toUs] = [Math.min(nearUs, farUs), Math.max(nearUs, farUs)]
    const potentialSteps = potentialStepsBetween(history, fromUs, toUs, granularity).filter(
      ({ atUs }) => fromUs <= atUs && atUs <= toUs
    )
    const first = potentialSteps.sort((a, b) => direction * (a.atUs - b.atUs)).find(({ text }) => text() !== '')
    if (first !== undefined)
      return mergeSteps(potentialSteps.filter(({ atUs, text }) => atUs === first.atUs && text() !== ''))
    nearUs = farUs + direction
  }
  return undefined
}

function mergeSteps(simultaneous: readonly PotentialStep[]): RaftStep {
  return {
    ...(simultaneous[0] as PotentialStep),
    text: [...new Set(simultaneous.map(({ text }) => text()))].join(' '),
    isRoutine: simultaneous.every(({ isRoutine }) => isRoutine)
  }
}

/** Returns all potential steps between the two times. The result may also include some outside that range. */
function potentialStepsBetween(
  history: ClusterHistory,
  fromUs: number,
  toUs: number,
  granularity: StepGranularity
): PotentialStep[] {
  const messages =
    granularity === 'election'
      ? history.votesBefore(toUs, votesMax).filter(({ atUs }) => atUs >= fromUs - flightOffsetUsMax)
      : history.messagesBetween(fromUs - flightOffsetUsMax, toUs).filter(({ type }) => type === 'raft')
  const stores = storesAt(history, toUs).map(({ address }) => address)
  return [
    ...stores.flatMap(address => stepsForStateChanges(history, address, fromUs, toUs + saveUsMax)),
    ...(granularity === 'election' ? [] : stores.flatMap(address => stepsForCommits(history, address, fromUs, toUs))),
    ...messages.flatMap(message => stepsForMessage(history, message))
  ]
}

// Messages ----------------------------------------------------------------------------------------------------

function stepsForMessage(history: ClusterHistory, message: MessageRecord): PotentialStep[] {
  const { id, from, to, sentUs, atUs, isLost } = message
  if (/^heartbeatResponse[^;]*$/.test(message.text) && isLost !== true) return []
  const votes = votesIn(message)
  const base = { isRoutine: votes.length === 0, message: id }
  const approximateUs =
    sentUs + Math.max(spreadUs, Math.min(flightOffsetUsMax - spreadUs, Math.floor((atUs - sentUs) * flightFraction)))
  const inFlightUs = approximateUs - (approximateUs % spreadUs) + (id % spreadUs)
  const dropUs = droppedUs(history, message)
  const describe = (): string =>
    `${describeRaftMessage(history, message).sentence}${dropUs === undefined ? describeLoss(history, message) : ''}`
  const potentialSteps: PotentialStep[] =
    dropUs !== undefined && dropUs <= inFlightUs ? [] : [{ ...base, atUs: inFlightUs, text: describe }]
  if (dropUs !== undefined) {
    const text = (): string =>
      `You drop “${describeRaftMessage(history, message).label}”. ${memberName(to)} never receives it, and ${memberName(from)} is not notified.`
    potentialSteps.push({ ...base, isRoutine: false, atUs: dropUs, text })
  }
  return [...potentialSteps, ...votes.flatMap(vote => stepsForVote(history, vote))]
}

/**
 * Returns steps that explain why an election message was sent and, if no response shows it, how it affects the
 * receiver.
 */
function stepsForVote(history: ClusterHistory, vote: VoteMessage): PotentialStep[] {
  const { message } = vote
  const { from, atUs, isLost } = message
  const sentUs = isVoteRequest(vote) ? roundStartUs(history, vote) : message.sentUs
  const potentialSteps: PotentialStep[] = []
  const sender = { isRoutine: false, atUs: sentUs }
  if (vote.type === 'preVote')
    potentialSteps.push({ ...sender, text: () => `${explainElectionStart(history, from, sentUs).text}.` })
  if (vote.type === 'vote') {
    const text = (): string =>
      `${explainCandidacy(history, vote, sentUs)}. It starts term ${vote.term} and votes for itself.`
    potentialSteps.push({ ...sender, text })
  }
  if (isLost === true) return potentialSteps
  const describeArrival = isVoteRequest(vote)
    ? () => describeIgnoredRequest(history, message, vote.term)
    : () => describeSplitVote(history, message, vote.type)
  return [...potentialSteps, { isRoutine: false, atUs, text: describeArrival }]
}

function explainCandidacy(
  history: ClusterHistory,
  { term, fields, message: { from } }: VoteMessage,
  us: number
): string {
  if (fields.force === true) return `${memberName(from)} was told to take over`
  const hadPreVote = votesSentUntil(history, us).some(
    sent => sent.type === 'preVote' && sent.term === term && sent.message.from === from
  )
  return hadPreVote
    ? `${memberName(from)} knows that a majority would vote for it`
    : explainElectionStart(history, from, us).text
}

function describeLoss(history: ClusterHistory, { to, atUs, isLost }: MessageRecord): string {
  if (isLost !== true) return ''
  return history.actorAt(to, atUs)?.state === 'down' ? ` But ${memberName(to)} is down.` : ' But the network loses it.'
}

/**
 * Explains why a vote request got no response. A member that is in contact with a leader ignores such requests (Raft
 * thesis, section 9.6).
 */
function describeIgnoredRequest(history: ClusterHistory, { from, to, atUs }: MessageRecord, term: number): string {
  const voter = raftMemberAt(history, to, atUs)
  if (voter === undefined || voter.leader === '' || term <= voter.term) return ''
  const isResponse = ({ message }: { readonly message: MessageRecord }): boolean =>
    message.from === to && message.to === from && message.sentUs >= atUs
  const isSilent =
    voter.details?.isBound ??
    (history.untilUs > atUs + saveUsMax && !votesSentUntil(history, atUs + saveUsMax).some(isResponse))
  if (!isSilent) return ''
  const reason =
    voter.leader === to
      ? 'it is the leader, and a majority still responds to it'
      : `it heard from ${memberName(voter.leader)} too recently to support an election`
  return `${memberName(to)} does not respond to ${memberName(from)}: ${reason}.`
}

function describeSplitVote(history: ClusterHistory, { to, atUs }: MessageRecord, type: string): string {
  const members = raftMembersAt(history, atUs)
  if (type !== 'voteResponse' || !isSplitVote(members)) return ''
  const needed = Math.floor(members.filter(({ role }) => role !== 'learner').length / 2) + 1
  return `The vote is split: ${memberName(to)} has only its own vote and needs ${needed}. It waits for a new random timeout.`
}

// Members -----------------------------------------------------------------------------------------------------

function stepsForStateChanges(history: ClusterHistory, address: string, fromUs: number, toUs: number): PotentialStep[] {
  const name = memberName(address)
  return history.actorStates(address).flatMap((now, at, states): PotentialStep[] => {
    const before = states[at - 1]
    if (before === undefined || now.atUs < fromUs || now.atUs > toUs) return []
    const wasLeader = before.facts.role === 'leader'
    if (now.state !== before.state)
      return [{ isRoutine: false, atUs: now.atUs, text: () => `${name} ${describeStateChange(before, now)}` }]
    if (wasLeader === (now.facts.role === 'leader')) return []
    // A member publishes its role only after saving to disk, so the exact time of the change comes from its detail
    // records.
    const hasNewRole = ({ facts }: Pick<ActorRecord, 'facts'>): boolean =>
      facts.term === now.facts.term && (facts.role === 'leader') !== wasLeader
    const atUs =
      history.detailsBetween(address, now.atUs - saveUsMax, now.atUs + saveUsMax).find(hasNewRole)?.atUs ?? now.atUs
    const reason =
      now.facts.term === before.facts.term
        ? 'no majority responded within an election timeout'
        : `it has seen term ${now.facts.term}`
    return [
      {
        isRoutine: false,
        atUs,
        text: () =>
          wasLeader
            ? `${name} steps down: ${reason}.`
            : describeElectionWin(history, address, Number(now.facts.term), atUs)
      }
    ]
  })
}

function describeStateChange(before: ActorRecord, now: ActorRecord): string {
  const silence =
    before.facts.role === 'leader' ? ' Its heartbeats stop, so the other members no longer reset their timers.' : ''
  if (now.state === 'down') return `goes down.${silence}`
  if (now.state === 'paused') return `is paused.${silence}`
  return before.state === 'paused'
    ? 'resumes, unaware of what happened while it was paused.'
    : 'starts and reads its term, vote and log from disk.'
}

function describeElectionWin(history: ClusterHistory, address: string, term: number, us: number): string {
  const votes = votesSentUntil(history, us)
  const request = votes.findLast(vote => vote.type === 'vote' && vote.term === term && vote.message.from === address)
  const supporters = request === undefined ? [] : supportersOf(votes, request, us)
  const name = memberName(address)
  if (supporters.length === 0) return `${name} becomes the leader of term ${term}.`
  const voterCount = raftMembersAt(history, us).filter(({ role }) => role !== 'learner').length
  return `${name} becomes the leader of term ${term}: with ${memberNames(supporters)} it has ${supporters.length + 1} of ${voterCount} votes, a majority.`
}

/** Covers only leaders. A follower commits when a message tells it to, and that message is already a step. */
function stepsForCommits(history: ClusterHistory, address: string, fromUs: number, toUs: number): PotentialStep[] {
  return history.detailsBetween(address, fromUs, toUs).flatMap(({ atUs, facts: { role, commitIndex } }) => {
    const before = history.detailAt(address, atUs - 1)?.facts
    if (role !== 'leader' || before?.role !== 'leader' || commitIndex === before.commitIndex) return []
    const text = (): string => `A majority now has entry ${commitIndex}, so ${memberName(address)} commits it.`
    return [{ atUs, isRoutine: true, text }]
  })
}
