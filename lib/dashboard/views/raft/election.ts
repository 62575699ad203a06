// Reconstructs the store's elections from its messages: the candidates, each vote with its reason, and the outcome.

import { type MessageRecord, readRaftText } from '../../../runtime/trace/index.js'
import type { Chronicle } from '../../cluster-history/index.js'

export interface Ballot {
  readonly voter: string
  readonly askedUs: number
  /** The time at which the candidate received the response, or undefined if it received none. */
  readonly answeredUs: number | undefined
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
export interface Round {
  readonly kind: 'preVote' | 'vote'
  readonly ballots: readonly Ballot[]
}

export interface Campaign {
  readonly candidate: string
  readonly term: number
  readonly atUs: number
  readonly untilUs: number
  readonly rounds: readonly Round[]
  /** The number of earlier, unsuccessful pre-vote rounds of this candidate for the same term. */
  readonly triesBefore: number
  readonly outcome: 'elected' | 'failed' | 'open'
  /** The reason why the campaign failed, if the ballots do not explain it. */
  readonly why: string
}

export const campaignsMax = 50
const votesMax = 2_000 // The limit counts both requests and responses.
const answerUsMax = 2_000_000 // A voter that takes longer than this to respond counts as silent.

interface Said {
  readonly message: MessageRecord
  readonly type: string
  readonly term: number
  readonly granted: boolean
  readonly lastIndex: number
}

/** Returns the last `campaignsMax` campaigns between the two times, oldest first. */
export function campaignsIn(chronicle: Chronicle, fromUs: number, toUs: number): Campaign[] {
  const votes = chronicle.votesBefore(toUs, votesMax).flatMap(message => (message.atUs < fromUs ? [] : votesIn(message)))
  const asked = votes.filter(({ type }) => type === 'preVote' || type === 'vote').sort((a, b) => a.message.sentUs - b.message.sentUs)
  const rounds = new Map<string, Said[]>() // A round consists of the requests that one member sends to all others at the same time.
  for (const said of asked) {
    const { from, sentUs } = said.message
    const key = `${from} ${said.type} ${said.term} ${sentUs}`
    rounds.set(key, [...(rounds.get(key) ?? []), said])
  }
  const campaigns: Campaign[] = []
  for (const round of rounds.values()) join(campaigns, roundOf(chronicle, round, votes, toUs), round[0] as Said)
  const termLast = Math.max(...campaigns.map(({ term }) => term))
  return campaigns.slice(-campaignsMax).map(campaign => concluded(chronicle, campaign, toUs, termLast))
}

function votesIn(message: MessageRecord): Said[] {
  return readRaftText(message.text).flatMap(({ type, term, fields }) =>
    /vote/i.test(type) ? [{ message, type, term, granted: fields.granted === true, lastIndex: Number(fields.lastIndex ?? 0) }] : []
  )
}

/**
 * Adds a round to the candidate's last campaign, or starts a new campaign. A vote joins the campaign of the pre-vote
 * that allowed it, and a retried vote is merged into the original round. A repeated pre-vote counts as a new attempt.
 */
function join(campaigns: Campaign[], round: Round, { message, term }: Said): void {
  const at = campaigns.findLastIndex(({ candidate }) => candidate === message.from)
  const last = campaigns[at]
  const untilUs = Math.max(message.sentUs, ...round.ballots.map(({ answeredUs = 0 }) => answeredUs))
  const isNext = last?.term === term && round.kind === 'vote' && last.rounds.at(-1)?.kind === 'preVote'
  if (last !== undefined && isNext) {
    campaigns[at] = { ...last, untilUs, rounds: [...last.rounds, round] }
    return
  }
  const [asked] = last?.term === term && round.kind === 'vote' ? last.rounds.slice(-1) : []
  if (last !== undefined && asked !== undefined) {
    campaigns[at] = { ...last, untilUs: Math.max(last.untilUs, untilUs), rounds: [...last.rounds.slice(0, -1), answered(asked, round)] }
    return
  }
  const isAgain = last?.term === term && round.kind === 'preVote' && last.rounds.every(({ kind }) => kind === 'preVote')
  if (isAgain) campaigns.splice(at, 1)
  const triesBefore = isAgain ? (last as Campaign).triesBefore + 1 : 0
  campaigns.push({ candidate: message.from, term, atUs: message.sentUs, untilUs, rounds: [round], triesBefore, outcome: 'open', why: '' })
}

/** Merges a retry into the original round, because a voter that was silent at first may have responded to the retry. */
const answered = ({ kind, ballots }: Round, again: Round): Round => ({
  kind,
  ballots: ballots.map(ballot => (ballot.verdict === 'silent' && again.ballots.find(({ voter }) => voter === ballot.voter)) || ballot)
})

function roundOf(chronicle: Chronicle, asked: readonly Said[], votes: readonly Said[], toUs: number): Round {
  const ballots = asked.map((question): Ballot => {
    const { message, type, term } = question
    const isAnswer = ({ message: answer, type: kind }: Said): boolean =>
      kind === `${type}Response` && answer.from === message.to && answer.to === message.from && answer.sentUs >= message.atUs
    const answer =
      message.isLost === true ? undefined : votes.find(said => isAnswer(said) && said.message.atUs - message.atUs < answerUsMax)
    const outline = { voter: message.to, askedUs: message.sentUs, id: message.id }
    if (answer === undefined || answer.message.isLost === true || answer.message.atUs > toUs)
      return { ...outline, answeredUs: undefined, verdict: 'silent', why: whySilent(chronicle, question, answer) }
    const verdict = answer.granted ? 'yes' : 'no'
    return {
      ...outline,
      answeredUs: answer.message.atUs,
      verdict,
      why: answer.granted ? '' : whyNot(chronicle, question, answer, term, votes)
    }
  })
  return { kind: asked[0]?.type === 'vote' ? 'vote' : 'preVote', ballots }
}

function whySilent(chronicle: Chronicle, { message }: Said, answer: Said | undefined): string {
  const voter = chronicle.actorAt(message.to, message.atUs)
  if (voter === undefined || voter.state === 'down') return 'it is down'
  if (voter.state === 'paused') return 'it is paused'
  if (message.isLost === true) return 'the request was lost'
  if (answer !== undefined) return answer.message.isLost === true ? 'its response was lost' : ''
  // A member that is in contact with a leader ignores vote requests, so that candidates cannot disrupt the leader (Raft
  // paper, section 6).
  const { leader = '' } = voter.facts
  if (leader === message.to) return 'it is the leader'
  return leader === '' ? '' : `it still follows ${leader}`
}

function whyNot(chronicle: Chronicle, question: Said, answer: Said, term: number, votes: readonly Said[]): string {
  const { from, to } = question.message
  if (answer.term > term) return `it is already in term ${answer.term}`
  const { leader = '', logIndex = 0 } = chronicle.actorAt(to, answer.message.sentUs)?.facts ?? {}
  if (leader !== '') return leader === to ? `it is the leader of term ${answer.term}` : `it follows ${leader}`
  const own = votes.find(said => said.message.from === to && said.type === 'vote' && said.term === term)
  if (own !== undefined && own.message.sentUs <= answer.message.sentUs) return 'it is a candidate itself'
  const given = votes.find(said => said.message.from === to && said.message.to !== from && said.type === 'voteResponse' && said.granted)
  if (given?.term === term) return `it already voted for ${given.message.to}`
  return Number(logIndex) > question.lastIndex ? `its log is longer and ends at entry ${logIndex}` : 'its log is newer'
}

/** Determines the outcome of a campaign. The candidate counts as elected if it reported being the leader of the campaign's term. */
function concluded(chronicle: Chronicle, campaign: Campaign, toUs: number, termLast: number): Campaign {
  const { candidate, term, atUs, untilUs } = campaign
  const led = chronicle
    .actorStates(candidate)
    .find(state => state.atUs >= atUs && state.atUs <= toUs && state.facts.role === 'leader' && state.facts.term === term)
  if (led !== undefined) return { ...campaign, outcome: 'elected', untilUs: led.atUs }
  const died = chronicle
    .actorStates(candidate)
    .some(state => state.state === 'down' && state.atUs >= atUs && state.atUs <= untilUs + answerUsMax / 4)
  const isOver = died || term < termLast || toUs - untilUs > answerUsMax / 4
  return { ...campaign, outcome: isOver ? 'failed' : 'open', why: died ? 'it went down' : '' }
}
