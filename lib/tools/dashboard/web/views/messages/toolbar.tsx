// The message diagram's toolbar: filters by topic, text and actor, and the zoom.

import type { Signal } from '@preact/signals'
import {
  causalChainOf,
  findCreatingRequest,
  findNearestMessage,
  type MessageFilter,
  type MessageTopic,
  summarizeChain,
  topics
} from '../../../views/index.js'
import type { DashboardState } from '../../dashboard-state.js'
import { formatElapsed } from '../../format-time.js'
import { zoom, zoomToFit } from './time-range.js'

export interface MessageFilterState {
  readonly topics: Signal<ReadonlySet<MessageTopic>>
  readonly text: Signal<string>
  /** Whether to display only the messages that the selected actor or machine sends or receives. */
  readonly isSelectionOnly: Signal<boolean>
}

const topicNames: Readonly<Record<MessageTopic, string>> = {
  vote: 'votes',
  log: 'log, heartbeats',
  request: 'requests',
  watch: 'watches',
  loss: 'deaths'
}

interface Props {
  readonly dashboard: DashboardState
  readonly filterState: MessageFilterState
  /**
   * The current filter, if it selects by text, actor or machine and matches no message in the visible range. Otherwise
   * it is undefined.
   */
  readonly unmatchedFilter: MessageFilter | undefined
}

export function MessageToolbar({ dashboard, filterState, unmatchedFilter }: Props) {
  const { topics: enabledTopics, text, isSelectionOnly } = filterState
  const selected = dashboard.selection.value
  const toggle = (topic: MessageTopic): void => {
    const next = new Set(enabledTopics.value)
    if (!next.delete(topic)) next.add(topic)
    enabledTopics.value = next
  }
  return (
    <div class="messages-tools">
      {dashboard.source.isSystem === true && <SpacingChoice dashboard={dashboard} />}
      {dashboard.source.isSystem !== true && (
        <fieldset class="topics" aria-label="Message types">
          {topics.map(topic => (
            <button
              key={topic}
              type="button"
              class={topic}
              aria-pressed={enabledTopics.value.has(topic)}
              onClick={() => toggle(topic)}
            >
              {topicNames[topic]}
            </button>
          ))}
        </fieldset>
      )}
      <input
        type="search"
        placeholder="Actor, kind, text"
        aria-label="Search messages"
        value={text.value}
        onInput={event => (text.value = event.currentTarget.value)}
      />
      {(selected?.what === 'actor' || selected?.what === 'machine') && (
        <button
          type="button"
          aria-pressed={isSelectionOnly.value}
          onClick={() => (isSelectionOnly.value = !isSelectionOnly.value)}
        >
          Only {selected.name}
        </button>
      )}
      {unmatchedFilter !== undefined && (
        <button type="button" onClick={() => seekToMatch(dashboard, unmatchedFilter)}>
          Find the nearest match
        </button>
      )}
      {selected?.what === 'object' && <FollowObject dashboard={dashboard} name={selected.name} />}
      <fieldset class="zoom" aria-label="Time shown">
        <button type="button" aria-label="Zoom in" title="Zoom in (+)" onClick={() => zoom(dashboard, 0.5)}>
          +
        </button>
        <output>
          {formatElapsed(dashboard.displayedUs.value - dashboard.spanUs.value, dashboard.displayedUs.value)}
        </output>
        <button type="button" aria-label="Zoom out" title="Zoom out (−)" onClick={() => zoom(dashboard, 2)}>
          −
        </button>
      </fieldset>
    </div>
  )
}

export const SpacingChoice = ({ dashboard: { spacing } }: { readonly dashboard: DashboardState }) => (
  <fieldset class="choice" aria-label="Spacing of messages">
    {(['order', 'time'] as const).map(mode => (
      <button key={mode} type="button" aria-pressed={spacing.value === mode} onClick={() => (spacing.value = mode)}>
        By {mode}
      </button>
    ))}
  </fieldset>
)

/** Moves to the nearest matching message, preferring the last one before the displayed time. */
function seekToMatch(dashboard: DashboardState, filter: MessageFilter): void {
  const found = findNearestMessage(dashboard.history, filter, dashboard.displayedUs.value)
  if (found === undefined) dashboard.notice.value = { text: 'No recorded message matches.', isError: false }
  else dashboard.seekTo(found.atUs + dashboard.spanUs.value * matchOffsetFraction)
}

const matchOffsetFraction = 0.1 // The fraction of the diagram that lies to the right of the matching message.

export function followObject(dashboard: DashboardState, name: string): void {
  const createRequest = findCreatingRequest(dashboard.history, name)
  const chain = createRequest && causalChainOf(dashboard.history, createRequest.id)
  if (chain === undefined) {
    dashboard.notice.value = { text: `The request that created ${name} is no longer in the recording.`, isError: false }
    return
  }
  dashboard.select('message', String(chain.selected.id))
  zoomToFit(
    dashboard,
    chain.selected.sentUs,
    Math.max(...summarizeChain(dashboard.history, chain).steps.map(({ untilUs }) => untilUs))
  )
}

const FollowObject = ({ dashboard, name }: { readonly dashboard: DashboardState; readonly name: string }) => (
  <button type="button" onClick={() => followObject(dashboard, name)}>
    Follow the creation of {name.split('/').at(-1)}
  </button>
)
