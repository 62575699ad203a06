// Explains why a member started an election, denied a vote or became leader. Messages do not carry these reasons, so
// they are derived by applying Raft's rules (lib/store/raft/election.ts) to the member's state at that moment.

import type { ClusterHistory } from '../../../../observability/history/cluster/index.js'
import { formatDurationUs } from '../../../../observability/history/story/index.js'
import type { MessageRecord, RaftMessageSummary } from '../../../../runtime/trace/index.js'
import {
  isVoteRequest,
  memberName,
  memberNames,
  raftMemberAt,
  roundStartUs,
  supportersOf,
  votesSentUntil
} from './raft-members.js'

/**
 * The reason for a denied vote, both as a short label for the message and as a clause that ends a sentence about the
 * voter.
 */
export interface VoteRejection {
  readonly label: string
  readonly explanation: string
}

// A forced timeout takes effect within this time, because it waits only for the member's disk.
const forcedTimeoutUsMax = 20_000
/** This is shorter than an election timeout. The first member campaigns at startup without waiting for its timer. */
const startUsMax = 400_000

/** Derives the reason for a denied vote from the request and from the voter's state at the time of its response. */
export function explainVoteRejection(
  history: ClusterHistory,
  { from, to, sentUs }: MessageRecord,
  response: RaftMessageSummary
): VoteRejection {
  const request = votesSentUntil(history, sentUs).findLast(
    ({ type, message }) =>
      `${type}Response` === response.type && message.from === to && message.to === from && message.atUs <= sentUs
  )
  const voter = raftMemberAt(history, from, sentUs)
  const unknown = { label: 'no', explanation: 'the reason was not recorded' }
  if (request === undefined || voter === undefined) return unknown
  const { term, vote = '', leader, logIndex, details } = voter
  if (response.term > request.term)
    return { label: `no, this is term ${response.term}`, explanation: `it is already in term ${response.term}` }
  // A member sends its messages in batches, so it may have started the requested term after it denied the pre-vote.
  const wasInRequestedTerm = response.term === request.term && term === request.term
  if (wasInRequestedTerm && vote !== '' && vote !== to) {
    const other = memberName(vote)
    const explanation = `it already voted for ${vote === from ? 'itself' : other} in term ${term}`
    return { label: `no, I voted for ${vote === from ? 'myself' : other}`, explanation }
  }
  if (wasInRequestedTerm && leader !== '')
    return { label: 'no, we have a leader', explanation: `${memberName(leader)} is the leader of term ${term}` }
  const { lastIndex, lastTerm } = request.fields
  const ownTerm = details?.terms.at(-1)
  if (ownTerm !== undefined && ownTerm > Number(lastTerm))
    return {
      label: 'no, your log is older',
      explanation: `its own last entry is from term ${ownTerm}, and the candidate's is from term ${lastTerm}`
    }
  if (logIndex <= Number(lastIndex)) return unknown
  return {
    label: 'no, your log is shorter',
    explanation: `its own log ends at entry ${logIndex}, and the candidate's ends at ${lastIndex}`
  }
}

/**
 * Explains why the member started a pre-vote at the given time. `text` is a sentence without its full stop. `brief` is
 * a clause for the explanation of why the member is the leader.
 */
export function explainElectionStart(
  history: ClusterHistory,
  address: string,
  us: number
): { readonly text: string; readonly brief: string } {
  const name = memberName(address)
  const isForced = history
    .eventsBetween(us - forcedTimeoutUsMax, us)
    .some(event => event.what === 'deed' && event.deed === 'timeout' && event.targets.includes(address))
  if (isForced) return { text: `${name} times out because you forced it to`, brief: 'you forced it to time out' }
  const states = history.actorStates(address)
  const lastWithLeaderIndex = states.findLastIndex(({ atUs, facts }) => atUs <= us && (facts.leader ?? '') !== '')
  const leaderLostUs = states[lastWithLeaderIndex + 1]?.atUs ?? us
  const startedUs =
    states.findLast(({ atUs, facts }) => atUs <= us && facts.role === 'recovering')?.atUs ?? Number.NEGATIVE_INFINITY
  const sentWithoutLeader = votesSentUntil(history, us - 1).filter(
    ({ message }) => message.from === address && message.sentUs >= Math.max(leaderLostUs, startedUs)
  )
  if (sentWithoutLeader.some(isVoteRequest))
    return {
      text: `No leader was elected, and ${name}'s timer expires again`,
      brief: 'an election failed, its timer expired again'
    }
  if (sentWithoutLeader.some(({ type, fields }) => type === 'voteResponse' && fields.granted === true))
    return {
      text: `${name} has voted but heard of no winner, and its timer expires`,
      brief: 'it heard of no winner, its timer expired'
    }
  if (us - startedUs < startUsMax && startedUs >= (states[lastWithLeaderIndex]?.atUs ?? 0))
    return {
      text: `${name} has just started and has no leader, so it starts an election`,
      brief: 'it asked for votes first'
    }
  const leader =
    startedUs > (states[lastWithLeaderIndex]?.atUs ?? 0)
      ? address
      : String(states[lastWithLeaderIndex]?.facts.leader ?? address)
  if (leader === address) return { text: `${name} has no leader, and its timer expires`, brief: 'its timer expired' }
  const oldLeaderName = memberName(leader)
  const timeout = history.detailAt(address, us - 1)?.timeout
  const length = timeout === undefined ? '' : ` of ${formatDurationUs(timeout.untilUs - timeout.sinceUs)}`
  return {
    text: `${name}'s timer${length} expires with no message from ${oldLeaderName}`,
    brief: `${oldLeaderName} went silent, its own timer expired`
  }
}

/**
 * Explains why the member is the leader, for example "control-0 went silent, its own timer expired, and control-1 voted
 * for it". Returns an empty string if the election was not recorded.
 */
export function explainLeadership(history: ClusterHistory, address: string, term: number, us: number): string {
  const votes = votesSentUntil(history, us)
  const findRequest = (type: string) =>
    votes.findLast(sent => sent.type === type && sent.term === term && sent.message.from === address)
  const [preVote, vote] = [findRequest('preVote'), findRequest('vote')]
  const supporters = vote === undefined ? [] : supportersOf(votes, vote, us)
  if (supporters.length === 0) return ''
  const voted = `${memberNames(supporters)} voted for it`
  if (vote?.fields.force === true) return `the previous leader transferred leadership to it, and ${voted}`
  return preVote === undefined
    ? voted
    : `${explainElectionStart(history, address, roundStartUs(history, preVote)).brief}, and ${voted}`
}
