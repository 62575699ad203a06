// Lists the elections vote by vote: the candidate, each member's response with its reason, and the outcome.

import { counted } from '../../../../runtime/std/index.js'
import { type Ballot, type Campaign, campaignsIn, duration, memberName, type Round } from '../../../views/index.js'
import { useCalm } from '../../calm.js'
import { moment } from '../../clock.js'
import type { Play } from '../../play.js'
import { watching } from './course.js'

const shownMax = 12

export function Campaigns({ play }: { readonly play: Play }) {
  const campaigns = useCalm(
    () => [play.momentUs.value, play.changes.value],
    (): readonly Campaign[] => campaignsIn(play.chronicle, 0, play.momentUs.value)
  ).value
  const newest = campaigns.at(-1)
  if (newest === undefined) return <p class="soft">No election was recorded before this time.</p>
  const told = campaigns.filter(campaign => !isUnderWay(campaign)).slice(-shownMax)
  // If there were several candidates, show the winner first.
  const first = newest.outcome === 'open' ? told.find(one => one === newest) : (told.findLast(one => one.outcome === 'elected') ?? newest)
  const others = told.filter(one => one !== first).reverse()
  return (
    <section class="campaigns" aria-label="Elections">
      {first !== undefined && <Story play={play} campaign={first} />}
      {others.length > 0 && (
        <details>
          <summary>{counted(others.length, 'other election')}</summary>
          {others.map(campaign => (
            <Story key={`${campaign.candidate} ${campaign.atUs}`} play={play} campaign={campaign} />
          ))}
        </details>
      )}
    </section>
  )
}

/**
 * A first attempt that is in progress is not listed, because the ring displays it. A repeated attempt is listed,
 * because it may never finish.
 */
const isUnderWay = ({ outcome, triesBefore }: Campaign): boolean => outcome === 'open' && triesBefore === 0

function Story({ play, campaign }: { readonly play: Play; readonly campaign: Campaign }) {
  const { candidate, term, atUs, untilUs, rounds, outcome, triesBefore, why } = campaign
  const tookUs = untilUs - atUs
  const watch = (): void => {
    play.hold(atUs - 1)
    play.steer(watching(play.chronicle, () => (outcome === 'open' ? undefined : untilUs)))
    document.querySelector('.ring')?.scrollIntoView({ block: 'nearest' })
  }
  return (
    <article class={outcome}>
      <header>
        <h3>
          {memberName(candidate)} {sentence(outcome)} in term {term}
          <span class="soft">
            {outcome === 'elected' ? ` after ${duration(tookUs)}` : ''}
            {why === '' ? '' : `: ${why.replace(/^it /, '')}`}
            {triesBefore > 0 && ` (attempt ${triesBefore + 1})`}
          </span>
        </h3>
        <time>{moment(atUs)}</time>
        <button type="button" class="link" onClick={watch}>
          Replay
        </button>
      </header>
      {rounds.map(round => (
        <RoundLine key={round.kind} round={round} isOpen={outcome === 'open'} />
      ))}
    </article>
  )
}

const sentence = (outcome: Campaign['outcome']): string =>
  outcome === 'elected' ? 'is elected' : outcome === 'failed' ? 'is not elected' : 'is a candidate'

/** The label of each round. In the pre-vote, a member checks whether it could win before it becomes a candidate. */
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

const words: Readonly<Record<Ballot['verdict'], string>> = { yes: 'yes', no: 'no', silent: 'no response' }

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
