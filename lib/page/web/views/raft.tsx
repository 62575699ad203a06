// Raft: how the store's members agree: who led when, how far each log goes at the moment looked at, and each election vote by vote.

import { useMemo } from 'preact/hooks'
import {
  actorIn,
  type Campaign,
  campaignsIn,
  counted,
  duration,
  type Member,
  machineOf,
  membersAt,
  type Reign,
  reignsOf
} from '../../views/index.js'
import { useCalm } from '../calm.js'
import { moment } from '../clock.js'
import type { Play } from '../play.js'
import { Campaigns } from './raft-campaigns.js'
import type { View } from './view.js'

const entriesMin = 24 // The log is drawn from so many entries before its end, or from where the one begins to lack who is most behind.
const cellsMax = 60

/** `control-2`, since of each machine one store is a member. */
export const memberName = (address: string): string => (actorIn(address) === 'store' ? machineOf(address) : address)

function Raft({ play }: { readonly play: Play }) {
  const reigns = useCalm(
    () => play.changes.value,
    () => reignsOf(play.chronicle)
  ).value
  const us = play.momentUs.value
  const members = membersAt(play.chronicle, us)
  const campaigns = useCalm(
    () => [play.momentUs.value, play.changes.value],
    (): readonly Campaign[] => campaignsIn(play.chronicle, 0, play.momentUs.value)
  ).value
  if (members.length === 0) return <p class="soft">No store of this cluster is known yet.</p>
  return (
    <div class="raft">
      <Terms play={play} reigns={reigns} />
      <Members play={play} members={members} />
      <Campaigns play={play} campaigns={campaigns} />
    </div>
  )
}

// Terms -------------------------------------------------------------------------------------------------------

function Terms({ play, reigns }: { readonly play: Play; readonly reigns: readonly Reign[] }) {
  const { sinceUs, untilUs } = play.chronicle
  const us = play.momentUs.value
  const place = (at: number): string => `${(Math.max(0, Math.min(1, (at - sinceUs) / Math.max(1, untilUs - sinceUs))) * 100).toFixed(3)}%`
  const now = reigns.findLast(({ fromUs, toUs }) => fromUs <= us && us <= toUs)
  return (
    <section aria-label="Terms">
      <h2>
        {now === undefined ? <span class="bad">Nobody leads</span> : `${memberName(now.leader)} leads, term ${now.term}`}
        {now !== undefined && us > now.fromUs && <span class="soft"> for {duration(us - now.fromUs)}</span>}
      </h2>
      <ol class="plain terms">
        {reigns.map((reign, at) => (
          <li
            key={`${reign.term} ${reign.leader}`}
            style={{ left: place(reign.fromUs), right: `calc(100% - ${place(endOf(reign, reigns[at + 1]))})` }}
          >
            <button
              type="button"
              aria-current={reign === now ? 'true' : undefined}
              title={`Term ${reign.term}: ${memberName(reign.leader)} led for ${duration(reign.toUs - reign.fromUs)}, from ${moment(reign.fromUs)}`}
              onClick={() => play.lookAt(reign.fromUs + 1)}
            >
              {reign.term}
              <span> {memberName(reign.leader)}</span>
            </button>
          </li>
        ))}
        <li class="now" aria-hidden="true" style={{ left: place(us) }} />
      </ol>
    </section>
  )
}

/** Who was paused or cut off may believe for longer that it leads. */
const endOf = ({ toUs }: Reign, next: Reign | undefined): number => Math.min(toUs, next?.fromUs ?? toUs)

// Members -----------------------------------------------------------------------------------------------------

function Members({ play, members }: { readonly play: Play; readonly members: readonly Member[] }) {
  const last = Math.max(...members.map(({ logIndex }) => logIndex))
  const least = Math.min(...members.filter(({ state }) => state !== 'down').map(({ commitIndex }) => commitIndex), last)
  const first = useMemo(() => Math.max(0, Math.min(last - entriesMin, least - 2)), [last, least])
  return (
    <section aria-label="Members">
      <table>
        <thead>
          <tr>
            <th scope="col">Member</th>
            <th scope="col">Role</th>
            <th scope="col">Term</th>
            <th scope="col" class="wide">
              Log, from entry {first + 1} to {last}
            </th>
            <th scope="col">Last</th>
            <th scope="col">Decided</th>
            <th scope="col">Applied</th>
          </tr>
        </thead>
        <tbody>
          {members.map(member => (
            <MemberRow key={member.address} play={play} member={member} first={first} last={last} />
          ))}
        </tbody>
      </table>
      <p class="soft legend">
        <span class="cell decided" /> decided: a majority has it. <span class="cell" /> only in the log so far.
      </p>
    </section>
  )
}

interface RowProps {
  readonly play: Play
  readonly member: Member
  readonly first: number
  readonly last: number
}

function MemberRow({ play, member, first, last }: RowProps) {
  const { address, state, role, term, logIndex, commitIndex, appliedIndex } = member
  const look = state !== 'running' ? state : role
  const width = (index: number): string => `${(Math.max(0, index - first) / Math.max(1, last - first)) * 100}%`
  const cells = last - first
  const behind = last - logIndex
  return (
    <tr class={look}>
      <th scope="row">
        <button
          type="button"
          class="quiet"
          aria-pressed={play.selection.value?.name === address}
          onClick={() => play.select('actor', address)}
        >
          {memberName(address)}
        </button>
      </th>
      <td class="role">{look}</td>
      <td>{term}</td>
      <td class="wide">
        <div
          class={cells <= cellsMax ? 'log cells' : 'log'}
          style={{ '--cells': cells }}
          title={behind > 0 ? `${counted(behind, 'entry').replace('entrys', 'entries')} behind` : ''}
        >
          <span style={{ width: width(logIndex) }} />
          <span class="decided" style={{ width: width(commitIndex) }} />
        </div>
        <p class="soft numbers">
          {logIndex}, decided {commitIndex}, applied {appliedIndex}
        </p>
      </td>
      <td>{logIndex}</td>
      <td>{commitIndex}</td>
      <td>{appliedIndex}</td>
    </tr>
  )
}

export const raft: View = { name: 'raft', title: 'Raft', Component: Raft }
