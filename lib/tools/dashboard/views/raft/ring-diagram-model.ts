// The model of the Raft ring at one moment: the members with their timers and logs, the messages in flight, and the
// leader.
//
// It depends only on the records, so stepping back needs no extra state. Anything that was not recorded is undefined,
// never guessed.

import type { ClusterHistory } from '../../../../observability/history/cluster/index.js'
import type { MessageRecord } from '../../../../runtime/trace/index.js'
import type { Action } from '../../actions/index.js'
import { explainLeadership } from './election-reasons.js'
import { describeRaftMessage, type RaftMessageDescription } from './message-descriptions.js'
import { isSplitVote, memberName, memberNames, type RaftMember, raftMembersAt, termOfEntry } from './raft-members.js'

export interface Ring {
  /** A sentence that says which member is the leader and why, or why there is no leader. */
  readonly headline: string
  /** A sentence that says what this data source does not record. It is empty if nothing is missing. */
  readonly missingDataNote: string
  readonly members: readonly RingMember[]
  readonly messages: readonly RingMessage[]
  /** The last index of the longest log. */
  readonly lastIndex: number
}

export interface RingMember extends Omit<RaftMember, 'details'> {
  readonly name: string
  /**
   * The member's election timer. It is undefined if the member is the leader or is not running, or if the timer was not
   * recorded.
   */
  readonly timer: { readonly sinceUs: number; readonly untilUs: number } | undefined
  /** The member's log entries near the ring's `lastIndex`. An entry's term is undefined if it is unknown. */
  readonly entries: readonly {
    readonly index: number
    readonly term: number | undefined
    readonly isCommitted: boolean
  }[]
  /** The action that expires the member's election timer, or undefined if no timer is running. */
  readonly timeoutAction: Action | undefined
}

export interface RingMessage
  extends Pick<MessageRecord, 'id' | 'from' | 'to' | 'sentUs' | 'atUs'>,
    Pick<RaftMessageDescription, 'kind' | 'label'> {
  /** A message that the user dropped counts as lost from that time on, and stops moving. */
  readonly state: 'flying' | 'lost'
  /** The fraction of the distance that the message has travelled, from 0 to 1. */
  readonly progress: number
  /** The action that drops the message, or undefined if the message is not in flight. */
  readonly dropAction: Action | undefined
}

const entriesMax = 12
const messagesMax = 16
/**
 * A lost message stays visible for this long. Otherwise a message on a cut link, which has no flight time, would never
 * be seen.
 */
const lostVisibleUs = 400

export function ringAt(history: ClusterHistory, us: number): Ring {
  const members = raftMembersAt(history, us)
  const lastIndex = Math.max(0, ...members.map(({ logIndex }) => logIndex))
  const firstIndex = Math.max(1, lastIndex - entriesMax + 1)
  const hasDetails = members.every(({ details }) => details !== undefined)
  const spans = hasDetails ? [] : termSpans(history, members, us)
  const isMember = (name: string): boolean => members.some(({ address }) => address === name)
  const messages = history
    .messagesBetween(us - lostVisibleUs, us)
    .filter(
      message =>
        message.type === 'raft' && isMember(message.from) && isMember(message.to) && visibleUntilUs(message) > us
    )
  return {
    headline: headlineOf(history, members, us),
    missingDataNote: hasDetails ? '' : 'Only the playground records the timers and the term of every entry.',
    members: members.map(member => toRingMember(member, firstIndex, spans)),
    messages: messages.slice(-messagesMax).map(message => toRingMessage(history, message, us)),
    lastIndex
  }
}

function headlineOf(history: ClusterHistory, members: readonly RaftMember[], us: number): string {
  const running = members.filter(({ state }) => state === 'running')
  const [leader, former] = running.filter(({ role }) => role === 'leader').sort((a, b) => b.term - a.term)
  if (leader !== undefined) {
    const reason = explainLeadership(history, leader.address, leader.term, us)
    const rival = former === undefined ? '' : ` ${memberName(former.address)} does not know that yet.`
    return `${memberName(leader.address)} is the leader of term ${leader.term}${reason === '' ? '' : `: ${reason}`}.${rival}`
  }
  const voters = members.filter(({ role }) => role !== 'learner')
  const count = voters.filter(({ state }) => state === 'running').length
  if (count > 0 && count * 2 <= voters.length)
    return `No leader can be elected: ${count} of ${voters.length} members is not a majority.`
  const candidates = running
    .filter(({ role }) => role === 'candidate' || role === 'preCandidate')
    .map(({ address }) => address)
  if (isSplitVote(members))
    return `Split vote in term ${running[0]?.term}: ${memberNames(candidates)} each have only their own vote.`
  if (candidates.length > 0)
    return `There is no leader: ${memberNames(candidates)} ${candidates.length === 1 ? 'is' : 'are'} asking for votes.`
  const silent = members.find(
    ({ address, state }) => state !== 'running' && running.some(({ leader }) => leader === address)
  )
  if (silent === undefined) return 'There is no leader.'
  return `There is no leader: ${memberName(silent.address)} is ${silent.state}, and the others are still waiting for its heartbeat.`
}

// Members -----------------------------------------------------------------------------------------------------

/** A range of log entries that are known to belong to one term. */
interface TermSpan {
  readonly term: number
  readonly leader: string
  readonly firstIndex: number
  readonly commitIndex: number
}

/**
 * Infers the terms of entries from the leaders' reports. A leader's last entry always belongs to its own term (Raft
 * paper, section 8), and so does every entry that it appends later.
 */
function termSpans(history: ClusterHistory, members: readonly RaftMember[], us: number): TermSpan[] {
  const spans = new Map<number, TermSpan>()
  for (const { address: leader, role, term: currentTerm, commitIndex } of members) {
    for (const { atUs, facts } of history.actorStates(leader)) {
      if (atUs > us || facts.role !== 'leader' || facts.logIndex === undefined) continue
      const term = Number(facts.term)
      const firstIndex = spans.get(term)?.firstIndex ?? Number(facts.logIndex)
      spans.set(term, {
        term,
        leader,
        firstIndex,
        commitIndex: role === 'leader' && term === currentTerm ? commitIndex : Number(facts.commitIndex)
      })
    }
  }
  return [...spans.values()]
}

function termAt(member: RaftMember, index: number, spans: readonly TermSpan[]): number | undefined {
  const { address, term, role, commitIndex, details } = member
  if (details !== undefined) return termOfEntry(member, index)
  const isOwn = (span: TermSpan): boolean => role === 'leader' && span.leader === address && span.term === term
  return spans.find(
    span => index >= span.firstIndex && (isOwn(span) || index <= Math.min(commitIndex, span.commitIndex))
  )?.term
}

const clampedRatio = (part: number, whole: number): number => (whole <= 0 ? 1 : Math.max(0, Math.min(1, part / whole)))

function toRingMember(member: RaftMember, firstIndex: number, spans: readonly TermSpan[]): RingMember {
  const { details, ...fields } = member
  const { address, state, logIndex, commitIndex } = member
  const timeout = state === 'running' ? details?.timeout : undefined
  const indexes = Array.from({ length: Math.max(0, logIndex - firstIndex + 1) }, (_, at) => firstIndex + at)
  return {
    ...fields,
    name: memberName(address),
    timer: timeout,
    entries: indexes.map(index => ({ index, term: termAt(member, index, spans), isCommitted: index <= commitIndex })),
    timeoutAction: timeout && { action: 'timeout', targets: [address] }
  }
}

// Messages ----------------------------------------------------------------------------------------------------

const visibleUntilUs = ({ atUs, isLost }: MessageRecord): number => (isLost === true ? atUs + lostVisibleUs : atUs)

/** Returns the time at which the user dropped the message, or undefined if the user did not drop it. */
export function droppedUs(
  history: ClusterHistory,
  { from, to, sentUs, atUs, isLost }: MessageRecord
): number | undefined {
  if (isLost !== true) return undefined
  const isDrop = (targets: readonly string[]): boolean => targets[0] === from && targets[1] === to
  return history
    .eventsBetween(sentUs, atUs)
    .find(event => event.what === 'deed' && event.deed === 'drop' && isDrop(event.targets))?.atUs
}

function toRingMessage(history: ClusterHistory, message: MessageRecord, us: number): RingMessage {
  const { id, from, to, sentUs, atUs, isLost } = message
  const { kind, label } = describeRaftMessage(history, message)
  const stopsUs = droppedUs(history, message) ?? atUs
  const state = us < stopsUs ? 'flying' : 'lost'
  const progress =
    isLost === true && atUs === sentUs ? 0.5 : clampedRatio(Math.min(us, stopsUs) - sentUs, atUs - sentUs)
  const dropAction = state === 'flying' ? ({ action: 'drop', targets: [from, to], message: id } as const) : undefined
  return { id, from, to, sentUs, atUs, kind, label, state, progress, dropAction }
}
