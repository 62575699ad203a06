// Lists the visible messages as text, as an accessible alternative to the diagram.

import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { compileMessageFilter, describeMessage, type MessageFilter } from '../../../views/index.js'
import type { DashboardState } from '../../dashboard-state.js'
import { formatDisplayTime, formatLatency } from '../../format-time.js'
import { useThrottled } from '../../throttled-signal.js'
import { visibleSpan } from './time-range.js'

const listedMax = 200

interface Props {
  readonly dashboard: DashboardState
  readonly filter: MessageFilter
  readonly children: ComponentChildren
}

export function MessageList({ dashboard, filter, children }: Props) {
  const [isOpen, setOpen] = useState(false)
  return (
    <details class="message-list" onToggle={event => setOpen(event.currentTarget.open)}>
      <summary>{children}</summary>
      {isOpen && (
        <Lines
          key={JSON.stringify([[...filter.topics], filter.text, filter.party])}
          dashboard={dashboard}
          filter={filter}
        />
      )}
    </details>
  )
}

function Lines({ dashboard, filter }: Omit<Props, 'children'>) {
  const lines = useThrottled(
    () => [dashboard.displayedUs.value, dashboard.spanUs.value, dashboard.historyVersion.value],
    () => {
      const { fromUs, toUs } = visibleSpan(dashboard)
      return dashboard.history.messagesBetween(fromUs, toUs).filter(compileMessageFilter(filter)).slice(-listedMax)
    }
  ).value
  return (
    <ol class="plain">
      {lines.length === listedMax && <li class="soft">The last {listedMax}:</li>}
      {lines.map(message => (
        <li key={message.id}>
          <button type="button" class="quiet" onClick={() => dashboard.select('message', String(message.id))}>
            <time>{formatDisplayTime(message.atUs, dashboard.spanUs.value)}</time>
            <span>
              {message.from} → {message.to} {describeMessage(message)}
              <span class="soft">
                {' '}
                {message.isLost === true ? 'lost' : `after ${formatLatency(message.sentUs, message.atUs)}`}
              </span>
            </span>
          </button>
        </li>
      ))}
    </ol>
  )
}
