// The Messages view: a lane for each actor and an arrow for each message, with time running to the right. The user can
// follow one message. A user's system can also be shown as a sequence diagram.

import { signal, useComputed, useSignal } from '@preact/signals'
import { useEffect, useMemo } from 'preact/hooks'
import {
  type CausalChain,
  causalChainOf,
  formatRecordedCount,
  hasAllMessages,
  type MessageHighlight,
  type MessageTopic,
  messagesOfSteps,
  topics
} from '../../../views/index.js'
import type { DashboardState } from '../../dashboard-state.js'
import { formatElapsed } from '../../format-time.js'
import { loadStyle } from '../../load-style-sheet.js'
import { useThrottled } from '../../throttled-signal.js'
import { Violation } from '../../violation-banner.js'
import type { SequenceDiagram } from '../sequence/sequence.js'
import type { View } from '../view.js'
import { ChainPanel } from './causal-chain-panel.js'
import { DiagramCanvas, type VisibleMessageCount } from './diagram-canvas.js'
import type { FocusedMessageId } from './diagram-controller.js'
import { DiagramRenderer } from './diagram-renderer.js'
import { MessageList } from './list.js'
import { visibleSpan, zoomToFit } from './time-range.js'
import { MessageToolbar, SpacingChoice } from './toolbar.js'

/**
 * Only a user's system needs the sequence diagram, so it is loaded lazily. Until then, the time diagram stands in for
 * it.
 */
const sequence = signal<typeof SequenceDiagram | undefined>(undefined)

async function loadSequence(): Promise<void> {
  sequence.value ??= (
    await Promise.all([import('../sequence/sequence.js'), loadStyle('sequence.css')])
  )[0].SequenceDiagram
}

function Messages({ dashboard }: { readonly dashboard: DashboardState }) {
  const { value: Diagram } = sequence
  useEffect(() => {
    if (dashboard.source.isSystem !== true) return
    loadSequence().catch(() => {
      dashboard.spacing.value = 'time'
      dashboard.notice.value = { text: 'The sequence diagram could not be loaded. Reload the page.', isError: true }
    })
  }, [dashboard.spacing.value])
  if (dashboard.spacing.value === 'time' || Diagram === undefined) return <TimeDiagram dashboard={dashboard} />
  return (
    <Diagram dashboard={dashboard} Violation={Violation}>
      <SpacingChoice dashboard={dashboard} />
    </Diagram>
  )
}

function TimeDiagram({ dashboard }: { readonly dashboard: DashboardState }) {
  const renderer = useMemo(() => new DiagramRenderer(dashboard.history), [dashboard])
  const filterState = {
    topics: useSignal<ReadonlySet<MessageTopic>>(new Set(topics)),
    text: useSignal(''),
    isSelectionOnly: useSignal(false)
  }
  const visibleCount = useSignal<VisibleMessageCount>({ count: 0, isAggregated: false })
  const focusedId: FocusedMessageId = useSignal(undefined)
  const chain = useThrottled(
    () => [dashboard.selection.value, dashboard.historyVersion.value],
    () => selectedChain(dashboard)
  ).value
  const explained = useComputed(() => explainedMessages(dashboard)).value
  const selected = dashboard.selection.value
  const filtersBySelection =
    filterState.isSelectionOnly.value && (selected?.what === 'actor' || selected?.what === 'machine')
  const filter = {
    topics: filterState.topics.value,
    text: filterState.text.value,
    party: filtersBySelection ? selected?.name : undefined
  }
  const { count, isAggregated } = visibleCount.value
  const { fromUs, toUs } = visibleSpan(dashboard)
  const isExplanationVisible = explained?.messages.some(({ sentUs, atUs }) => sentUs <= toUs && atUs >= fromUs) === true
  return (
    <div class={chain === undefined ? 'messages' : 'messages has-chain'}>
      <MessageToolbar
        dashboard={dashboard}
        filterState={filterState}
        unmatchedFilter={count === 0 && (filter.text !== '' || filtersBySelection) ? filter : undefined}
      />
      <DiagramCanvas
        dashboard={dashboard}
        renderer={renderer}
        filter={filter}
        chain={chain ?? (isExplanationVisible ? explained : undefined)}
        visibleCount={visibleCount}
        focusedId={focusedId}
      />
      {chain !== undefined && (
        <ChainPanel
          dashboard={dashboard}
          chain={chain}
          focusedId={focusedId}
          onFit={(...ends) => zoomToFit(dashboard, ...ends)}
        />
      )}
      <MessageList dashboard={dashboard} filter={filter}>
        {formatRecordedCount(count, 'message', hasAllMessages(dashboard.history, { fromUs, toUs }))} in{' '}
        {formatElapsed(fromUs, toUs)}
        {isAggregated && ': each stroke combines many messages; click to zoom in'}
        {!isAggregated && count > 0 && '; idle actors are hidden'}
      </MessageList>
    </div>
  )
}

function selectedChain(dashboard: DashboardState): CausalChain | undefined {
  const selected = dashboard.selection.value
  return selected?.what === 'message' ? causalChainOf(dashboard.history, Number(selected.name)) : undefined
}

/** Returns the messages of the answer in the Why panel. An answer without a chain dims nothing. */
function explainedMessages({ history, answer }: DashboardState): MessageHighlight | undefined {
  const steps = answer.value?.steps ?? []
  return steps.length === 0 ? undefined : { messages: messagesOfSteps(history, steps) }
}

export const messages: View = { name: 'messages', title: 'Messages', Component: Messages }
