// The names of the diagram's lanes. A click selects the actor or machine.

import { useMemo } from 'preact/hooks'
import { actorIn, isClients, type Lane, othersInWords, othersKey, sharersInWords } from '../../../views/index.js'
import type { Play } from '../../play.js'
import { type Ground, isFirstOfMachine } from './ground.js'

const apartPx = 40 // If lanes are at least this far apart, each one repeats its machine's name.

export function LaneNames({ play, ground: { lanes, ys } }: { readonly play: Play; readonly ground: Ground }) {
  return (
    <ul class="plain lanes">
      {lanes.map((lane, at) => (
        <li key={lane.key} style={{ top: `${ys[at]}px` }}>
          {(isFirstOfMachine(lanes, at) || (ys[at] ?? 0) - (ys[at - 1] ?? 0) >= apartPx) && lane.key !== othersKey && (
            <span class="lane-machine">{lane.machine}</span>
          )}
          <LaneName play={play} lane={lane} />
        </li>
      ))}
    </ul>
  )
}

interface NameProps {
  readonly play: Play
  readonly lane: Lane
}

function LaneName({ play, lane }: NameProps) {
  const { key, machine } = lane
  const others = useMemo(() => (key === othersKey ? othersInWords(lane) : ''), [lane])
  if (key === othersKey) return <span class="soft">{others}</span>
  const isMachine = key === machine
  const record = isMachine ? undefined : play.chronicle.actorAt(key, play.momentUs.value)
  const leads = record?.facts.role === 'leader' || record?.facts.leader === true
  const look = record?.state === 'down' ? 'down' : leads ? 'leads' : ''
  const label = isMachine ? `${key}: ${sharersInWords(lane)}` : look === '' ? key : `${key}, ${look === 'leads' ? 'leader' : look}`
  return (
    <button
      type="button"
      class={`quiet ${look}`}
      title={label}
      aria-label={label}
      tabIndex={-1} // Keyboard users can select actors in the machine list, so Tab skips these buttons.
      aria-pressed={play.selection.value?.name === key}
      onClick={() => play.select(isMachine ? 'machine' : 'actor', key)}
    >
      {isMachine ? sharersInWords(lane) : isClients(key) ? 'clients' : actorIn(key)}
    </button>
  )
}
