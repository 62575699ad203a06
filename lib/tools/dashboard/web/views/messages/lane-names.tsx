// The names of the diagram's lanes. A click selects the actor or machine.

import { useMemo } from 'preact/hooks'
import { actorNameOf } from '../../../../../observability/history/story/index.js'
import { formatOthersLane, formatSharedLane, isClientPort, type Lane, othersKey } from '../../../views/index.js'
import type { DashboardState } from '../../dashboard-state.js'
import { type DiagramGeometry, isFirstOfMachine } from './geometry.js'

const repeatMachineNamePx = 40 // If lanes are at least this far apart, each one repeats its machine's name.

export function LaneNames({
  dashboard,
  geometry: { lanes, ys }
}: {
  readonly dashboard: DashboardState
  readonly geometry: DiagramGeometry
}) {
  return (
    <ul class="plain lanes">
      {lanes.map((lane, at) => (
        <li key={lane.key} style={{ top: `${ys[at]}px` }}>
          {(isFirstOfMachine(lanes, at) || (ys[at] ?? 0) - (ys[at - 1] ?? 0) >= repeatMachineNamePx) &&
            lane.key !== othersKey && <span class="lane-machine">{lane.machine}</span>}
          <LaneName dashboard={dashboard} lane={lane} />
        </li>
      ))}
    </ul>
  )
}

interface NameProps {
  readonly dashboard: DashboardState
  readonly lane: Lane
}

function LaneName({ dashboard, lane }: NameProps) {
  const { key, machine } = lane
  const others = useMemo(() => (key === othersKey ? formatOthersLane(lane) : ''), [lane])
  if (key === othersKey) return <span class="soft">{others}</span>
  const isMachine = key === machine
  const record = isMachine ? undefined : dashboard.history.actorAt(key, dashboard.displayedUs.value)
  const isLeader = record?.facts.role === 'leader' || record?.facts.leader === true
  const status = record?.state === 'down' ? 'down' : isLeader ? 'leads' : ''
  const label = isMachine
    ? `${key}: ${formatSharedLane(lane)}`
    : status === ''
      ? key
      : `${key}, ${status === 'leads' ? 'leader' : status}`
  return (
    <button
      type="button"
      class={`quiet ${status}`}
      title={label}
      aria-label={label}
      tabIndex={-1} // Keyboard users can select actors in the machine list, so Tab skips these buttons.
      aria-pressed={dashboard.selection.value?.name === key}
      onClick={() => dashboard.select(isMachine ? 'machine' : 'actor', key)}
    >
      {isMachine ? formatSharedLane(lane) : isClientPort(key) ? 'clients' : actorNameOf(key)}
    </button>
  )
}
