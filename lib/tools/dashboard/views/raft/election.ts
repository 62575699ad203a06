// Reconstructs the store's elections from its messages: the candidates, each vote with its reason, and the outcome.

import type { ClusterHistory } from '../../../../observability/history/cluster/index.js'
import { type MessageRecord, parseRaftSummary } from '../../../../runtime/trace/index.js'
import { findLeaderLossUs } from './leader-loss.js'

export interface Ballot {
  readonly voter: string
  readonly requestedUs: number
  /** The time at which the candidate received the response, or undefined if it received none. */
  readonly respondedUs: number | undefined
  readonly verdict: 'yes' | 'no' | 'silent'
  /** The reason for a denied or missing vote. Empty if unknown. */
  readonly why: string
  /** The ID of the message that requested the vote. */
  readonly id: number
}

/**
 * One round of an election. A candidate first checks in a `preVote` round, which changes no state, whether it could
 * win. It then requests real votes.
 */
export interface VotingRound {
  readonly kind: 'preVote' | 'vote'
  readonly ballots: readonly Ballot[]
}

export interface Campaign {
  readonly candidate: string
  readonly term: number
  readonly atUs: number
  readonly untilUs: number
  readonly rounds: readonly VotingRound[]
  /** The number of earlier, unsuccessful pre-vote rounds of this candidate for the same term. */
  readonly previousAttempts: number
  readonly outcome: 'elected' | 'failed' | 'open'
  /** The reason why the campaign failed, if the ballots do not explain it. */
  readonly failureReason: string
  /** If the candidate is elected, when the store had lost its last leader. */
  readonly leaderLostUs?: number | undefined
}

export const campaignsMax = 50
const electionMessagesMax = 2_000 // The limit counts both requests and responses.
const responseUsMax = 2_000_000 // A voter that takes longer than this to respond counts as silent.

interface ElectionMessage {
  readonly message: MessageRecord
  readonly type: string
  readonly term: number
  readonly granted: boolean
  readonly lastIndex: number
}

/** Returns the last `campaignsMax` campaigns between the two times, oldest first. */
export function findCampaigns(history: ClusterHistory, fromUs: number, toUs: number): Campaign[] {
  const votes = history
    .votesBefore(toUs, electionMessagesMax)
    .flatMap(message => (message.atUs < fromUs ? [] : parseElectionMessages(message)))
  const requests = votes
    .filter(({ type }) => type === 'preVote' || type === 'vote')
    .sort((a, b) => a.message.sentUs - b.message.sentUs)
  // A round consists of the requests that one member sends to all others at the same time.
  const rounds = new Map<string, ElectionMessage[]>()
  for (const request of requests) {
    const { from, sentUs } = request.message
    const key = `${from} ${request.type} ${request.term} ${sentUs}`
    rounds.getOrInsert(key, []).push(request)
  }
  const campaigns: Campaign[] = []
  for (const round of rounds.values())
    addRound(campaigns, buildRound(history, round, votes, toUs), round[0] as ElectionMessage)
  const latestTerm = Math.max(...campaigns.map(({ term }) => term))
  return campaigns.slice(-campaignsMax).map(campaign => withOutcome(history, campaign, toUs, latestTerm))
}

function parseElectionMessages(message: MessageRecord): ElectionMessage[] {
  return parseRaftSummary(message.text).flatMap(({ type, term, fields }) =>
    /vote/i.test(type)
      ? [{ message, type, term, granted: fields.granted === true, lastIndex: Number(fields.lastIndex ?? 0) }]
      : []
  )
}

/**
 * Adds a round to the candidate's last campaign, or starts a new campaign. A vote joins the campaign of the pre-vote
 * that allowed it, and a retried vote is merged into the original round. A repeated pre-vote counts as a new attempt.
 */
function addRound(campaigns: Campaign[], round: VotingRound, { message, term }: ElectionMessage): void {
  const index = campaigns.findLastIndex(({ candidate }) => candidate === message.from)
  const last = campaigns[index]
  const untilUs = Math.max(message.sentUs, ...round.ballots.map(({ respondedUs = 0 }) => respondedUs))
  const followsPreVote = last?.term === term && round.kind === 'vote' && last.rounds.at(-1)?.kind === 'preVote'
  if (last !== undefined && followsPreVote) {
    campaigns[index] = { ...last, untilUs, rounds: [...last.rounds, round] }
    return
  }
  const [previousRound] = last?.term === term && round.kind === 'vote' ? last.rounds.slice(-1) : []
  if (last !== undefined && previousRound !== undefined) {
    campaigns[index] = {
      ...last,
      untilUs: Math.max(last.untilUs, untilUs),
      rounds: [...last.rounds.slice(0, -1), mergeRetriedRound(previousRound, round)]
    }
    return
  }
  const isPreVoteRetry =
    last?.term === term && round.kind === 'preVote' && last.rounds.every(({ kind }) => kind === 'preVote')
  if (isPreVoteRetry) campaigns.splice(index, 1)
  const previousAttempts = isPreVoteRetry ? (last as Campaign).previousAttempts + 1 : 0
  campaigns.push({
    candidate: message.from,
    term,
    atUs: message.sentUs,
    untilUs,
    rounds: [round],
    previousAttempts,
    outcome: 'open',
    failureReason: ''
  })
}

/** Merges a retry into the original round, because a voter that was silent at first may have responded to the retry. */
const mergeRetriedRound = ({ kind, ballots }: VotingRound, retry: VotingRound): VotingRound => ({
  kind,
  ballots: ballots.map(
    ballot => (ballot.verdict === 'silent' && retry.ballots.find(({ voter }) => voter === ballot.voter)) || ballot
  )
})

function buildRound(
  history: ClusterHistory,
  requests: readonly ElectionMessage[],
  votes: readonly ElectionMessage[],
  toUs: number
): VotingRound {
  const ballots = requests.map((request): Ballot => {
    const { message, type, term } = request
    const isResponse = ({ message: response, type: kind }: ElectionMessage): boolean =>
      kind === `${type}Response` &&
      response.from === message.to &&
      response.to === message.from &&
      response.sentUs >= message.atUs
    const response =
      message.isLost === true
        ? undefined
        : votes.find(vote => isResponse(vote) && vote.message.atUs - message.atUs < responseUsMax)
    const base = { voter: message.to, requestedUs: message.sentUs, id: message.id }
    if (response === undefined || response.message.isLost === true || response.message.atUs > toUs)
      return { ...base, respondedUs: undefined, verdict: 'silent', why: explainMissingVote(history, request, response) }
    const verdict = response.granted ? 'yes' : 'no'
    return {
      ...base,
      respondedUs: response.message.atUs,
      verdict,
      why: response.granted ? '' : explainDeniedVote(history, request, response, term, votes)
    }
  })
  return { kind: requests[0]?.type === 'vote' ? 'vote' : 'preVote', ballots }
}

function explainMissingVote(
  history: ClusterHistory,
  { message }: ElectionMessage,
  response: ElectionMessage | undefined
): string {
  const voter = history.actorAt(message.to, message.atUs)
  if (voter === undefined || voter.state === 'down') return 'it is down'
  if (voter.state === 'paused') return 'it is paused'
  if (message.isLost === true) return 'the request was lost'
  if (response !== undefined) return response.message.isLost === true ? 'its response was lost' : ''
  // A member that is in contact with a leader ignores vote requests, so that candidates cannot disrupt the leader (Raft
  // paper, section 6).
  const { leader = '' } = voter.facts
  if (leader === message.to) return 'it is the leader'
  return leader === '' ? '' : `it still follows ${leader}`
}

function explainDeniedVote(
  history: ClusterHistory,
  request: ElectionMessage,
  response: ElectionMessage,
  term: number,
  votes: readonly ElectionMessage[]
): string {
  const { from, to } = request.message
  if (response.term > term) return `it is already in term ${response.term}`
  const { leader = '', logIndex = 0 } = history.actorAt(to, response.message.sentUs)?.facts ?? {}
  if (leader !== '') return leader === to ? `it is the leader of term ${response.term}` : `it follows ${leader}`
  const ownVoteRequest = votes.find(vote => vote.message.from === to && vote.type === 'vote' && vote.term === term)
  if (ownVoteRequest !== undefined && ownVoteRequest.message.sentUs <= response.message.sentUs)
    return 'it is a candidate itself'
  const grantedVote = votes.find(
    vote => vote.message.from === to && vote.message.to !== from && vote.type === 'voteResponse' && vote.granted
  )
  if (grantedVote?.term === term) return `it already voted for ${grantedVote.message.to}`
  return Number(logIndex) > request.lastIndex ? `its log is longer and ends at entry ${logIndex}` : 'its log is newer'
}

/**
 * Determines the outcome of a campaign. The candidate counts as elected if it reported being the leader of the
 * campaign's term.
 */
function withOutcome(history: ClusterHistory, campaign: Campaign, toUs: number, latestTerm: number): Campaign {
  const { candidate, term, atUs, untilUs } = campaign
  const leaderState = history
    .actorStates(candidate)
    .find(
      state => state.atUs >= atUs && state.atUs <= toUs && state.facts.role === 'leader' && state.facts.term === term
    )
  if (leaderState !== undefined) {
    const leaderLostUs = findLeaderLossUs(history, term, leaderState.atUs)
    return { ...campaign, outcome: 'elected', untilUs: leaderState.atUs, leaderLostUs }
  }
  const died = history
    .actorStates(candidate)
    .some(state => state.state === 'down' && state.atUs >= atUs && state.atUs <= untilUs + responseUsMax / 4)
  const isOver = died || term < latestTerm || toUs - untilUs > responseUsMax / 4
  return { ...campaign, outcome: isOver ? 'failed' : 'open', failureReason: died ? 'it went down' : '' }
}
