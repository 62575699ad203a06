// The playground's guided tour. The leader loses power and another member wins the election. The user then rewinds and causes a split vote,
// which random timeouts resolve.
//
// Each stop is found in the records, so the tour works for any seed. The split vote is certain: two members with equal logs that time out
// together grant each other's pre-vote, and links preserve order, so each becomes a candidate before the other's vote request arrives.

import type { Action } from '../../actions/index.js'
import type { Chronicle } from '../../cluster-history/index.js'
import { duration, machineOf } from '../naming.js'
import { isSplit, memberName, memberNames, raftMembersAt, storesAt, supportersOf, votesBy } from './raft-members.js'

export interface TourStop {
  readonly text: string
  readonly chapter: number
  readonly of: number
  /** The members that the text refers to. */
  readonly about: readonly string[]
  /** Playback skips ahead to this time. It is undefined if nothing is skipped, or if the time is not known yet. */
  readonly beginUs?: number | undefined
  /** Playback pauses at this time. It is undefined if the time is not known yet. */
  readonly holdUs: number | undefined
  /** The button that continues the tour. It is present only once playback has reached `holdUs`. */
  readonly offer?: TourOffer
}

export interface TourOffer {
  readonly title: string
  /** The time to rewind to before the actions are applied. */
  readonly fromUs?: number
  readonly actions: readonly Action[]
  readonly progress: TourProgress
  readonly isLast?: true
}

/** The user's position in the tour. The tour starts with an empty object. */
export interface TourProgress {
  readonly part?: 'silence' | 'again' | 'split' | 'chance' | 'return'
  /** The leader whose power was cut. */
  readonly fallen?: string
  /** The time at which the user started the current chapter. */
  readonly sinceUs?: number
}

interface Scene extends Required<Omit<TourProgress, 'part'>> {
  readonly chronicle: Chronicle
  readonly us: number
  readonly others: readonly string[]
}

/** One chapter of the tour. `text` is displayed during playback, and `stop` replaces it when playback pauses. */
interface Chapter extends Pick<TourStop, 'text' | 'about' | 'beginUs' | 'holdUs'> {
  readonly stop?: Pick<TourStop, 'text' | 'about'> & { readonly offer: TourOffer }
}

const parts = [undefined, 'silence', 'again', 'split', 'chance', 'return'] as const
/** The cluster has finished its startup writes after this time. */
const calmUs = 120_000
/** The tour first pauses two heartbeats after startup. The prerecorded opening extends slightly beyond this time. */
export const firstStopUs = 450_000
/** This long after the power cut, all of the old leader's messages have arrived and no election timer has expired yet. */
const silenceUs = 100_000
/** This long after an election, the new leader's first entry has been replicated. */
const settledUs = 2_500
/** If the event that a chapter waits for does not happen within this time, the user has done something else, and the tour ends. */
const patienceUs = 3_000_000

export function tourAt(chronicle: Chronicle, us: number, { part, fallen = '', sinceUs = 0 }: TourProgress): TourStop {
  const others = storesAt(chronicle, us).flatMap(({ address }) => (address === fallen ? [] : [address]))
  const scene = { chronicle, us, fallen, sinceUs, others: others.sort() }
  const chapter = part === undefined ? heartbeats(scene) : { silence, again, split, chance, return: comeback }[part](scene)
  const { stop, ...running } = chapter.holdUs === undefined && us > sinceUs + patienceUs ? astray(scene) : chapter
  const isThere = running.holdUs !== undefined && us >= running.holdUs
  return { chapter: parts.indexOf(part) + 1, of: parts.length, ...running, ...(isThere ? stop : {}) }
}

const leaderAt = (chronicle: Chronicle, us: number): string | undefined =>
  raftMembersAt(chronicle, us).find(({ state, role }) => state === 'running' && role === 'leader')?.address

function heartbeats({ chronicle, us, others }: Scene): Chapter {
  const leader = leaderAt(chronicle, us)
  if (leader === undefined)
    return {
      text: 'Three store members hold the state of this cluster. They are electing a leader.',
      about: others,
      beginUs: calmUs,
      holdUs: undefined
    }
  const name = memberName(leader)
  const kill: Action = { action: 'kill', targets: [machineOf(leader)], power: true, stayDown: true }
  const text = `${name} is the leader. The other members' timers count down, and each message from ${name} resets them.`
  const offer: TourOffer = { title: 'Cut its power', actions: [kill], progress: { part: 'silence', fallen: leader, sinceUs: us } }
  return {
    text,
    about: [leader],
    beginUs: calmUs,
    holdUs: firstStopUs,
    stop: { text: `${text} What if it goes silent?`, about: [leader], offer }
  }
}

/** Returns the first election that was won after the current chapter started. */
function victoryIn({ chronicle, sinceUs, others }: Scene) {
  const [won] = others
    .flatMap(address => chronicle.actorStates(address).filter(({ atUs, facts }) => atUs > sinceUs && facts.role === 'leader'))
    .sort((a, b) => a.atUs - b.atUs)
  if (won === undefined) return undefined
  const { address, atUs, facts } = won
  const votes = votesBy(chronicle, atUs)
  const asked = votes.findLast(({ type, message }) => type === 'vote' && message.from === address)
  const first = votes.find(({ type, message }) => type === 'preVote' && message.sentUs > sinceUs)?.message
  return { address, atUs, term: facts.term, first, voters: memberNames(asked === undefined ? [] : supportersOf(votes, asked, atUs)) }
}

/** Describes the current phase of the election. Returns undefined if no election timer has expired yet. */
function campaigning({ chronicle, us, fallen, sinceUs }: Scene): Pick<Chapter, 'text' | 'about'> | undefined {
  const before = raftMembersAt(chronicle, sinceUs)
  const members = raftMembersAt(chronicle, us).filter(
    ({ address, role, term }, at) => address !== fallen && role !== 'follower' && (role !== before[at]?.role || term !== before[at]?.term)
  )
  const about = members.map(({ address }) => address)
  const [first] = members
  if (first === undefined) return undefined
  const name = memberNames(about)
  if (first.role === 'leader') return { text: `${name} has won. Its first entry is committed once a majority has it.`, about }
  if (first.role === 'preCandidate') return { text: `${name} has timed out. It first asks whether it could win an election.`, about }
  return { text: `${name} could win, so it starts term ${first.term}, votes for itself, and needs one more vote.`, about }
}

function silence(scene: Scene): Chapter {
  const { fallen, sinceUs, others } = scene
  const waiting = { text: `The others are not told that ${memberName(fallen)} is down, but nothing resets their timers.`, about: others }
  const running = campaigning(scene) ?? waiting
  const won = victoryIn(scene)
  if (won === undefined) return { ...running, holdUs: undefined }
  const why = won.first?.from === won.address ? 'its timer expired first' : 'the first candidate got no votes, then its own timer expired'
  const text = `${memberName(won.address)} won: ${why}, and ${won.voters} voted for it. What if both timers expire together?`
  const fromUs = sinceUs + silenceUs
  const offer: TourOffer = { title: 'Go back and try', fromUs, actions: [], progress: { part: 'again', fallen, sinceUs: fromUs } }
  return { ...running, holdUs: won.atUs + settledUs, stop: { text, about: [won.address], offer } }
}

function again({ us, fallen, sinceUs, others }: Scene): Chapter {
  const running = { text: `You are back before the election: ${memberName(fallen)} is down, and both timers are running.`, about: others }
  const offer: TourOffer = {
    title: 'Expire both timers',
    ...(us === sinceUs ? {} : { fromUs: sinceUs }),
    actions: [{ action: 'timeout', targets: others }],
    progress: { part: 'split', fallen, sinceUs }
  }
  return { ...running, holdUs: sinceUs, stop: { ...running, offer } }
}

function split({ chronicle, fallen, sinceUs, others }: Scene): Chapter {
  const running = { text: 'Both ask at the same moment, and each would vote for the other, so both become candidates.', about: others }
  const refusals = votesBy(chronicle, sinceUs + silenceUs / 2)
    .filter(({ type, fields, message }) => type === 'voteResponse' && fields.granted !== true && message.sentUs > sinceUs)
    .map(({ message }) => message)
  const last = refusals[1]
  if (last === undefined || !isSplit(raftMembersAt(chronicle, last.atUs))) return { ...running, holdUs: undefined }
  const holdUs = Math.floor((last.sentUs + last.atUs) / 2) // Pause while the second rejection is in flight.
  const text = 'The vote is split. Each member voted for itself, so neither has 2 of 3 votes. How is the tie broken?'
  const offer: TourOffer = { title: 'Continue', actions: [], progress: { part: 'chance', fallen, sinceUs: holdUs } }
  return { ...running, holdUs, stop: { text, about: others, offer } }
}

function chance(scene: Scene): Chapter {
  const { chronicle, us, fallen, sinceUs, others } = scene
  const waits = others.map(address => {
    const leftUs = (chronicle.detailAt(address, sinceUs)?.timeout?.untilUs ?? sinceUs) - sinceUs
    return `${memberName(address)} has ${duration(leftUs)}`
  })
  const running = campaigning(scene) ?? { text: `Each member picked a new random timeout: ${waits.join(', ')}.`, about: others }
  const won = victoryIn(scene)
  if (won === undefined) return { ...running, holdUs: undefined }
  const text = `${memberName(won.address)} had the shorter timeout, and ${won.voters} could vote again in term ${won.term}. This is why timeouts are random.`
  const offer: TourOffer = {
    title: `Restart ${memberName(fallen)}`,
    actions: [{ action: 'resume', targets: [machineOf(fallen)] }],
    progress: { part: 'return', fallen, sinceUs: us }
  }
  return { ...running, holdUs: won.atUs + settledUs, stop: { text, about: [won.address], offer } }
}

function comeback({ chronicle, fallen, sinceUs }: Scene): Chapter {
  const name = memberName(fallen)
  const running = { text: `${name} reads its term and log from disk and waits to hear from a leader.`, about: [fallen] }
  const follows = chronicle
    .actorStates(fallen)
    .find(({ atUs, state, facts }) => atUs > sinceUs && state === 'running' && (facts.leader ?? '') !== '')
  if (follows === undefined) return { ...running, holdUs: undefined }
  const text = `${name} has learned of term ${follows.facts.term} and has caught up. ${yours}`
  // Skip ahead, because the machine's other components also start and cause many writes.
  return { ...running, beginUs: follows.atUs + calmUs, holdUs: follows.atUs + calmUs, stop: { text, about: [fallen], offer: done } }
}

const yours = 'Now step through the election, drop a message, or break any machine.'
const done: TourOffer = { title: 'Done', actions: [], progress: {}, isLast: true }

function astray({ sinceUs }: Scene): Chapter {
  const stop = { text: `This run no longer matches the tour. ${yours}`, about: [] }
  const offer: TourOffer = { ...done, title: 'Heal all', actions: [{ action: 'heal', targets: [], all: true }] }
  return { ...stop, holdUs: sinceUs + patienceUs, stop: { ...stop, offer } }
}
