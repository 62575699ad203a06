// Lists the elections vote by vote: the candidate, each member's response with its reason, and the outcome.

import { formatCount } from '../../../../../runtime/std/index.js'
import { type Ballot, type Campaign, findCampaigns, memberName, type VotingRound } from '../../../views/index.js'
import type { DashboardState } from '../../dashboard-state.js'
import { formatDisplayTime, formatElapsed, formatLatency } from '../../format-time.js'
import { useThrottled } from '../../throttled-signal.js'
import { playbackDriver } from './playback-speed.js'

const displayedMax = 12

export function Campaigns({ dashboard }: { readonly dashboard: DashboardState }) {
  const campaigns = useThrottled(
    () => [dashboard.displayedUs.value, dashboard.historyVersion.value],
    (): readonly Campaign[] => findCampaigns(dashboard.history, 0, dashboard.displayedUs.value)
  ).value
  const newest = campaigns.at(-1)
  if (newest === undefined) return <p class="soft">No election was recorded before this time.</p>
  const displayed = campaigns.filter(campaign => !isFirstAttemptInProgress(campaign)).slice(-displayedMax)
  // Unless an election is in progress, show the last successful campaign first.
  const first =
    newest.outcome === 'open'
      ? displayed.find(campaign => campaign === newest)
      : (displayed.findLast(campaign => campaign.outcome === 'elected') ?? newest)
  const isCutShort = campaigns.length > displayedMax || dashboard.history.gaps.length > 0
  const others = displayed.filter(campaign => campaign !== first).reverse()
  return (
    <section class="campaigns" aria-label="Elections">
      {first !== undefined && <CampaignCard dashboard={dashboard} campaign={first} />}
      {others.length > 0 && (
        <details>
          <summary>{formatCount(others.length, isCutShort ? 'other recent election' : 'other election')}</summary>
          {others.map(campaign => (
            <CampaignCard key={`${campaign.candidate} ${campaign.atUs}`} dashboard={dashboard} campaign={campaign} />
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
const isFirstAttemptInProgress = ({ outcome, previousAttempts }: Campaign): boolean =>
  outcome === 'open' && previousAttempts === 0

function CampaignCard({ dashboard, campaign }: { readonly dashboard: DashboardState; readonly campaign: Campaign }) {
  const { candidate, term, atUs, untilUs, rounds, outcome, previousAttempts, failureReason } = campaign
  const replay = (): void => {
    dashboard.pauseAt(atUs - 1)
    dashboard.startTimeDriver(playbackDriver(dashboard.history, () => (outcome === 'open' ? undefined : untilUs)))
    document.querySelector('.ring')?.scrollIntoView({ block: 'nearest' })
  }
  return (
    <article class={outcome}>
      <header>
        <h3>
          {memberName(candidate)} {outcomeText(outcome)} in term {term}
          <span class="soft">
            {failureReason === '' ? '' : `: ${failureReason.replace(/^it /, '')}`}
            {previousAttempts > 0 && ` (attempt ${previousAttempts + 1})`}
            {outcome === 'elected' && describeDurations(campaign)}
          </span>
        </h3>
        <time>{formatDisplayTime(atUs)}</time>
        <button type="button" class="link" onClick={replay}>
          Replay
        </button>
      </header>
      {rounds.map(round => (
        <RoundLine key={round.kind} round={round} isOpen={outcome === 'open'} />
      ))}
    </article>
  )
}

/** Most of the time without a leader passes before the vote, while the followers wait for their timeouts. */
function describeDurations({ atUs, untilUs, leaderLostUs }: Campaign): string {
  const vote = `The vote took ${formatElapsed(atUs, untilUs)}.`
  return leaderLostUs === undefined
    ? `. ${vote}`
    : ` after ${formatElapsed(leaderLostUs, untilUs)} without a leader. ${vote}`
}

const outcomeText = (outcome: Campaign['outcome']): string =>
  outcome === 'elected' ? 'is elected' : outcome === 'failed' ? 'is not elected' : 'is a candidate'

/** The label of each round. In the pre-vote, a member checks whether it could win before it becomes a candidate. */
const roundLabels: Readonly<Record<VotingRound['kind'], string>> = {
  preVote: 'Would you vote for me?',
  vote: 'Vote for me.'
}

function RoundLine({ round: { kind, ballots }, isOpen }: { readonly round: VotingRound; readonly isOpen: boolean }) {
  return (
    <div class="round">
      <span class="question">{roundLabels[kind]}</span>
      <ul class="plain">
        {ballots.map(ballot => (
          <BallotLine key={ballot.id} ballot={ballot} isOpen={isOpen} />
        ))}
      </ul>
    </div>
  )
}

const verdictLabels: Readonly<Record<Ballot['verdict'], string>> = { yes: 'yes', no: 'no', silent: 'no response' }

function BallotLine({
  ballot: { voter, verdict, why, requestedUs, respondedUs },
  isOpen
}: {
  readonly ballot: Ballot
  readonly isOpen: boolean
}) {
  return (
    <li class={verdict}>
      <b>{memberName(voter)}</b> {verdictLabels[verdict]}
      {isOpen && verdict === 'silent' && why === '' && ' yet'}
      {why !== '' && `: ${why.replace(/([^ ]+)\/store/g, '$1')}`}
      {respondedUs !== undefined && <span class="soft"> {formatLatency(requestedUs, respondedUs)}</span>}
    </li>
  )
}
