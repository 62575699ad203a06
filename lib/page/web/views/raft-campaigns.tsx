// Campaigns: each election vote by vote: who stood, whom it asked, who said yes or no and why, and when it was decided.

import { type Ballot, type Campaign, counted, duration, type Round } from '../../views/index.js'
import { moment } from '../clock.js'
import type { Play } from '../play.js'
import { memberName } from './raft.js'

const shownMax = 12
const margin = 1.3

export function Campaigns({ play, campaigns }: { readonly play: Play; readonly campaigns: readonly Campaign[] }) {
  const newest = campaigns.slice(-shownMax).reverse()
  if (newest.length === 0) return <p class="soft">No election before this moment is known.</p>
  return (
    <section aria-label="Elections">
      <h2>Elections, the last first</h2>
      <ol class="plain campaigns">
        {newest.map(campaign => (
          <Story key={`${campaign.candidate} ${campaign.atUs}`} play={play} campaign={campaign} />
        ))}
      </ol>
    </section>
  )
}

function Story({ play, campaign }: { readonly play: Play; readonly campaign: Campaign }) {
  const { candidate, term, atUs, untilUs, rounds, outcome, triesBefore, why } = campaign
  const tookUs = untilUs - atUs
  const see = (): void => {
    play.spanUs.value = Math.max(2_000, tookUs * margin)
    play.lookAt(untilUs + tookUs * 0.15)
    play.show('messages')
  }
  return (
    <li class={outcome}>
      <header>
        <time>{moment(atUs)}</time>
        <h3>
          {memberName(candidate)} {sentence(outcome)} in term {term}
          <span class="soft">
            {outcome === 'elected' ? ` after ${duration(tookUs)}` : ''}
            {why === '' ? '' : `: ${why.replace(/^it /, '')}`}
            {triesBefore > 0 && `, and had asked ${triesBefore === 1 ? 'once' : counted(triesBefore, 'time')} before`}
          </span>
        </h3>
        <button type="button" onClick={see}>
          See the messages
        </button>
      </header>
      {rounds.map(round => (
        <RoundLine key={round.kind} round={round} isOpen={outcome === 'open'} />
      ))}
    </li>
  )
}

const sentence = (outcome: Campaign['outcome']): string =>
  outcome === 'elected' ? 'is elected' : outcome === 'failed' ? 'is not elected' : 'stands for leader'

/** First it asks whether there is any use in standing. */
const questions: Readonly<Record<Round['kind'], string>> = { preVote: 'Would you vote for me?', vote: 'Vote for me.' }

function RoundLine({ round: { kind, ballots }, isOpen }: { readonly round: Round; readonly isOpen: boolean }) {
  return (
    <div class="round">
      <span class="question">{questions[kind]}</span>
      <ul class="plain">
        {ballots.map(ballot => (
          <Answer key={ballot.id} ballot={ballot} isOpen={isOpen} />
        ))}
      </ul>
    </div>
  )
}

const words: Readonly<Record<Ballot['verdict'], string>> = { yes: 'yes', no: 'no', silent: 'no answer' }

function Answer({ ballot: { voter, verdict, why, askedUs, answeredUs }, isOpen }: { readonly ballot: Ballot; readonly isOpen: boolean }) {
  return (
    <li class={verdict}>
      <b>{memberName(voter)}</b> {words[verdict]}
      {isOpen && verdict === 'silent' && why === '' && ' yet'}
      {why !== '' && `: ${why.replace(/([^ ]+)\/store/g, '$1')}`}
      {answeredUs !== undefined && <span class="soft"> {duration(answeredUs - askedUs)}</span>}
    </li>
  )
}
