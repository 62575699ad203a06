// The panel that lists the steps in the selected message's causal chain.

import { useMemo } from 'preact/hooks'
import { formatDurationUs, formatNameList } from '../../../../../observability/history/story/index.js'
import {
  breakDownLatency,
  type CausalChain,
  type ChainStep,
  formatRecordedCount,
  type LatencyBreakdown,
  summarizeChain
} from '../../../views/index.js'
import type { DashboardState } from '../../dashboard-state.js'
import { formatDisplayTime, formatLatency } from '../../format-time.js'
import type { FocusedMessageId } from './diagram-controller.js'

interface ChainProps {
  readonly dashboard: DashboardState
  readonly chain: CausalChain
  readonly focusedId: FocusedMessageId
  /** Zooms the diagram to the given time range. */
  readonly onFit: (fromUs: number, toUs: number) => void
}

export function ChainPanel({ dashboard, chain, focusedId, onFit }: ChainProps) {
  const summary = useMemo(() => summarizeChain(dashboard.history, chain), [chain])
  const latency = useMemo(() => breakDownLatency(dashboard.history, chain.selected), [chain])
  const { steps, omittedCount, eventWriteCount } = summary
  const isExact = chain.isComplete && !chain.hasGaps
  const startUs = steps[0]?.atUs ?? chain.selected.sentUs
  const endUs = chain.messages.at(-1)?.atUs ?? startUs
  const stop = (): void => {
    dashboard.selection.value = undefined
  }
  return (
    <aside class="chain" aria-label="Causes and consequences">
      <header>
        <h2>Causes and consequences</h2>
        <button type="button" class="quiet" aria-label="Stop following" title="Stop following (Esc)" onClick={stop}>
          ×
        </button>
      </header>
      <p class="soft summary">
        <span>
          {formatRecordedCount(chain.messages.length, 'message', isExact)} in {formatLatency(startUs, endUs)}
        </span>
        <button type="button" onClick={() => onFit(startUs, Math.max(...steps.map(({ untilUs }) => untilUs)))}>
          Zoom to fit
        </button>
      </p>
      {latency !== undefined && <LatencyPanel answered={latency} />}
      <ol class="plain">
        {steps.map(step => (
          <StepLine
            key={step.ids[0]}
            dashboard={dashboard}
            step={step}
            focusedId={focusedId}
            startUs={startUs}
            isSelected={step.ids.includes(chain.selected.id)}
          />
        ))}
      </ol>
      {omittedCount > 0 && <p class="soft">and {omittedCount} more steps</p>}
      {eventWriteCount > 0 && (
        <p class="soft">
          Events written: {isExact ? '' : 'at least '}
          {eventWriteCount}
        </p>
      )}
      {!chain.isComplete && <p class="soft">The chain is too long to show in full.</p>}
      {chain.hasGaps && <p class="soft">Some messages of this time were not recorded, so steps may be missing.</p>}
    </aside>
  )
}

function LatencyPanel({ answered: { totalUs, waits } }: { readonly answered: LatencyBreakdown }) {
  return (
    <section class="waits" aria-label="Latency breakdown">
      <p>
        The selected request took <b>{formatDurationUs(totalUs)}</b>
        {waits.length > 0 && ', including'}
      </p>
      <ul class="plain">
        {waits.map(({ text, us }) => (
          <li key={text} style={{ '--share': us / totalUs }}>
            <span>{formatDurationUs(us)}</span>
            <span>{text}</span>
          </li>
        ))}
      </ul>
    </section>
  )
}

interface StepProps {
  readonly dashboard: DashboardState
  readonly step: ChainStep
  readonly focusedId: FocusedMessageId
  readonly startUs: number
  readonly isSelected: boolean
}

function StepLine({ dashboard, step, focusedId, startUs, isSelected }: StepProps) {
  const { atUs, untilUs, actor, text, notifiedWatchers, ids } = step
  const revealStep = (): void => {
    const { value: span } = dashboard.spanUs
    const { value: us } = dashboard.displayedUs
    if (atUs < us - span || atUs > us) dashboard.seekTo(atUs + span / 2)
    focusedId.value = ids[0]
  }
  return (
    <li class={isSelected ? 'chosen' : ''}>
      <button type="button" class="quiet" aria-current={isSelected ? 'step' : undefined} onClick={revealStep}>
        <time>{atUs === startUs ? formatDisplayTime(atUs) : `+${formatLatency(startUs, atUs)}`}</time>
        <span>
          <b>{actor}</b> {text}
          {untilUs - atUs > 1000 && ids.length > 1 && <span class="soft">, within {formatLatency(atUs, untilUs)}</span>}
          {notifiedWatchers.length > 0 && <span class="soft told">seen by {formatNameList(notifiedWatchers)}</span>}
        </span>
      </button>
    </li>
  )
}
