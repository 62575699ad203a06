// The playground's guided tour. The leader loses power and another member wins the election. The user then rewinds and
// causes a split vote, which random timeouts resolve.
//
// Each stop is found in the records, so the tour works for any seed. The split vote is certain: two members with equal
// logs that time out together grant each other's pre-vote, and links preserve order, so each becomes a candidate before
// the other's vote request arrives.

import type { ClusterHistory } from '../../../../observability/history/cluster/index.js'
import { formatDurationUs, machineOf } from '../../../../observability/history/story/index.js'
import type { Action } from '../../actions/index.js'
import {
  isSplitVote,
  memberName,
  memberNames,
  raftMembersAt,
  storesAt,
  supportersOf,
  votesSentUntil
} from './raft-members.js'

export interface TourStop {
  readonly text: string
  readonly chapter: number
  readonly chapterCount: number
  /** The members that the text refers to. */
  readonly highlighted: readonly string[]
  /** Playback skips ahead to this time. It is undefined if nothing is skipped, or if the time is not known yet. */
  readonly skipToUs?: number | undefined
  /** Playback pauses at this time. It is undefined if the time is not known yet. */
  readonly pauseUs: number | undefined
  /** The button that continues the tour. It is present only once playback has reached `pauseUs`. */
  readonly button?: TourButton
}

export interface TourButton {
  readonly title: string
  /** The time to rewind to before the actions are applied. */
  readonly rewindToUs?: number
  readonly actions: readonly Action[]
  readonly progress: TourProgress
  readonly isLast?: true
}

/** The user's position in the tour. The tour starts with an empty object. */
export interface TourProgress {
  readonly part?: 'silence' | 'again' | 'split' | 'chance' | 'return'
  /** The leader whose power was cut. */
  readonly oldLeader?: string
  /** The trace time at which the current chapter started. */
  readonly sinceUs?: number
}

interface TourContext extends Required<Omit<TourProgress, 'part'>> {
  readonly history: ClusterHistory
  readonly us: number
  readonly others: readonly string[]
}

/** One chapter of the tour. `text` is displayed during playback, and `stop` replaces it when playback pauses. */
interface Chapter extends Pick<TourStop, 'text' | 'highlighted' | 'skipToUs' | 'pauseUs'> {
  readonly stop?: Pick<TourStop, 'text' | 'highlighted'> & { readonly button: TourButton }
}

const chapterOrder = [undefined, 'silence', 'again', 'split', 'chance', 'return'] as const
/** The cluster has finished its startup writes after this time. */
const startupUs = 120_000
/** The tour first pauses a few heartbeats after startup. The prerecorded opening extends slightly beyond this time. */
export const firstStopUs = 450_000
/**
 * This long after the power cut, all of the old leader's messages have arrived and no election timer has expired yet.
 */
const silenceUs = 100_000
/** This long after an election, the new leader's first entry has been replicated. */
const settledUs = 2_500
/**
 * If the event that a chapter waits for does not happen within this time, the user has done something else, and the
 * tour ends.
 */
const chapterTimeoutUs = 8_000_000

export function tourAt(
  history: ClusterHistory,
  us: number,
  { part, oldLeader = '', sinceUs = 0 }: TourProgress
): TourStop {
  const others = storesAt(history, us).flatMap(({ address }) => (address === oldLeader ? [] : [address]))
  const context = { history, us, oldLeader, sinceUs, others: others.sort() }
  const chapter =
    part === undefined
      ? heartbeatsChapter(context)
      : {
          silence: leaderDownChapter,
          again: rewindChapter,
          split: splitVoteChapter,
          chance: randomTimeoutsChapter,
          return: restartChapter
        }[part](context)
  const { stop, ...running } =
    chapter.pauseUs === undefined && us > sinceUs + chapterTimeoutUs ? divergedChapter(context) : chapter
  const hasReachedStop = running.pauseUs !== undefined && us >= running.pauseUs
  return {
    chapter: chapterOrder.indexOf(part) + 1,
    chapterCount: chapterOrder.length,
    ...running,
    ...(hasReachedStop ? stop : {})
  }
}

const leaderAt = (history: ClusterHistory, us: number): string | undefined =>
  raftMembersAt(history, us).find(({ state, role }) => state === 'running' && role === 'leader')?.address

function heartbeatsChapter({ history, us, others }: TourContext): Chapter {
  const leader = leaderAt(history, us)
  if (leader === undefined)
    return {
      text: 'Three store members hold the state of this cluster. They are electing a leader.',
      highlighted: others,
      skipToUs: startupUs,
      pauseUs: undefined
    }
  const name = memberName(leader)
  const kill: Action = { action: 'kill', targets: [machineOf(leader)], power: true, stayDown: true }
  const text = `${name} is the leader. The other members' timers count down, and each message from ${name} resets them.`
  const button: TourButton = {
    title: 'Cut its power',
    actions: [kill],
    progress: { part: 'silence', oldLeader: leader, sinceUs: us }
  }
  return {
    text,
    highlighted: [leader],
    skipToUs: startupUs,
    pauseUs: firstStopUs,
    stop: { text: `${text} What if it goes silent?`, highlighted: [leader], button }
  }
}

/** Returns the first election that was won after the current chapter started. */
function findElectionWin({ history, sinceUs, others }: TourContext) {
  const [won] = others
    .flatMap(address =>
      history.actorStates(address).filter(({ atUs, facts }) => atUs > sinceUs && facts.role === 'leader')
    )
    .sort((a, b) => a.atUs - b.atUs)
  if (won === undefined) return undefined
  const { address, atUs, facts } = won
  const votes = votesSentUntil(history, atUs)
  const request = votes.findLast(({ type, message }) => type === 'vote' && message.from === address)
  const first = votes.find(({ type, message }) => type === 'preVote' && message.sentUs > sinceUs)?.message
  return {
    address,
    atUs,
    term: facts.term,
    first,
    voters: memberNames(request === undefined ? [] : supportersOf(votes, request, atUs))
  }
}

/** Describes the current phase of the election. Returns undefined if no election timer has expired yet. */
function describeCampaign({
  history,
  us,
  oldLeader,
  sinceUs
}: TourContext): Pick<Chapter, 'text' | 'highlighted'> | undefined {
  const before = raftMembersAt(history, sinceUs)
  const members = raftMembersAt(history, us).filter(
    ({ address, role, term }, at) =>
      address !== oldLeader && role !== 'follower' && (role !== before[at]?.role || term !== before[at]?.term)
  )
  const highlighted = members.map(({ address }) => address)
  const [first] = members
  if (first === undefined) return undefined
  const name = memberNames(highlighted)
  if (first.role === 'leader')
    return { text: `${name} has won. Its first entry is committed once a majority has it.`, highlighted }
  if (first.role === 'preCandidate')
    return { text: `${name} has timed out. It first asks whether it could win an election.`, highlighted }
  return {
    text: `${name} could win, so it starts term ${first.term}, votes for itself, and needs one more vote.`,
    highlighted
  }
}

function leaderDownChapter(context: TourContext): Chapter {
  const { oldLeader, sinceUs, others } = context
  const waiting = {
    text: `The others are not told that ${memberName(oldLeader)} is down, but nothing resets their timers.`,
    highlighted: others
  }
  const running = describeCampaign(context) ?? waiting
  const won = findElectionWin(context)
  if (won === undefined) return { ...running, pauseUs: undefined }
  const reason =
    won.first?.from === won.address
      ? 'its timer expired first'
      : 'the first candidate got no votes, then its own timer expired'
  const text = `${memberName(won.address)} won: ${reason}, and ${won.voters} voted for it. What if both timers expire together?`
  const rewindToUs = sinceUs + silenceUs
  const button: TourButton = {
    title: 'Go back and try',
    rewindToUs,
    actions: [],
    progress: { part: 'again', oldLeader, sinceUs: rewindToUs }
  }
  return { ...running, pauseUs: won.atUs + settledUs, stop: { text, highlighted: [won.address], button } }
}

function rewindChapter({ us, oldLeader, sinceUs, others }: TourContext): Chapter {
  const running = {
    text: `You are back before the election: ${memberName(oldLeader)} is down, and both timers are running.`,
    highlighted: others
  }
  const button: TourButton = {
    title: 'Expire both timers',
    ...(us === sinceUs ? {} : { rewindToUs: sinceUs }),
    actions: [{ action: 'timeout', targets: others }],
    progress: { part: 'split', oldLeader, sinceUs }
  }
  return { ...running, pauseUs: sinceUs, stop: { ...running, button } }
}

function splitVoteChapter({ history, oldLeader, sinceUs, others }: TourContext): Chapter {
  const running = {
    text: 'Both ask at the same moment, and each would vote for the other, so both become candidates.',
    highlighted: others
  }
  const rejections = votesSentUntil(history, sinceUs + silenceUs / 2)
    .filter(
      ({ type, fields, message }) => type === 'voteResponse' && fields.granted !== true && message.sentUs > sinceUs
    )
    .map(({ message }) => message)
  const last = rejections[1]
  if (last === undefined || !isSplitVote(raftMembersAt(history, last.atUs))) return { ...running, pauseUs: undefined }
  const pauseUs = Math.floor((last.sentUs + last.atUs) / 2) // Pause while the second rejection is in flight.
  const text = 'The vote is split. Each member voted for itself, so neither has 2 of 3 votes. How is the tie broken?'
  const button: TourButton = {
    title: 'Continue',
    actions: [],
    progress: { part: 'chance', oldLeader, sinceUs: pauseUs }
  }
  return { ...running, pauseUs, stop: { text, highlighted: others, button } }
}

function randomTimeoutsChapter(context: TourContext): Chapter {
  const { history, us, oldLeader, sinceUs, others } = context
  const waits = others.map(address => {
    const remainingUs = (history.detailAt(address, sinceUs)?.timeout?.untilUs ?? sinceUs) - sinceUs
    return `${memberName(address)} has ${formatDurationUs(remainingUs)}`
  })
  const running = describeCampaign(context) ?? {
    text: `Each member picked a new random timeout: ${waits.join(', ')}.`,
    highlighted: others
  }
  const won = findElectionWin(context)
  if (won === undefined) return { ...running, pauseUs: undefined }
  const text = `${memberName(won.address)} had the shorter timeout, and ${won.voters} could vote again in term ${won.term}. This is why timeouts are random.`
  const button: TourButton = {
    title: `Restart ${memberName(oldLeader)}`,
    actions: [{ action: 'resume', targets: [machineOf(oldLeader)] }],
    progress: { part: 'return', oldLeader, sinceUs: us }
  }
  return { ...running, pauseUs: won.atUs + settledUs, stop: { text, highlighted: [won.address], button } }
}

function restartChapter({ history, oldLeader, sinceUs }: TourContext): Chapter {
  const name = memberName(oldLeader)
  const running = {
    text: `${name} reads its term and log from disk and waits to hear from a leader.`,
    highlighted: [oldLeader]
  }
  const followerState = history
    .actorStates(oldLeader)
    .find(({ atUs, state, facts }) => atUs > sinceUs && state === 'running' && (facts.leader ?? '') !== '')
  if (followerState === undefined) return { ...running, pauseUs: undefined }
  const text = `${name} has learned of term ${followerState.facts.term} and has caught up. ${closingText}`
  // Skip ahead, because the machine's other components also start and cause many writes.
  return {
    ...running,
    skipToUs: followerState.atUs + startupUs,
    pauseUs: followerState.atUs + startupUs,
    stop: { text, highlighted: [oldLeader], button: doneButton }
  }
}

const closingText = 'Now step through the election, drop a message, or break any machine.'
const doneButton: TourButton = { title: 'Done', actions: [], progress: {}, isLast: true }

function divergedChapter({ sinceUs }: TourContext): Chapter {
  const stop = { text: `This run no longer matches the tour. ${closingText}`, highlighted: [] }
  const button: TourButton = { ...doneButton, title: 'Heal all', actions: [{ action: 'heal', targets: [], all: true }] }
  return { ...stop, pauseUs: sinceUs + chapterTimeoutUs, stop: { ...stop, button } }
}
