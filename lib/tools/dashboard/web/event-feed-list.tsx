// The event list, newest first. It highlights the event at the displayed time, and a click jumps to an event. The list
// reaches back further than the cluster's recorded state, and says where that ends.

import type { RefObject } from 'preact'
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import { abbreviateLongWords, type Sentence } from '../../../observability/history/story/index.js'
import { currentSentenceIndex } from '../views/index.js'
import type { DashboardState } from './dashboard-state.js'
import { formatDisplayTime } from './format-time.js'
import { useThrottled } from './throttled-signal.js'
import { WhatIfNot } from './what-if-not.js'

const renderedMax = 200 // Only this many events around the current one are rendered.
const collapsedLines = 5

export function Story({ dashboard }: { readonly dashboard: DashboardState }) {
  const sentences = useThrottled(
    () => dashboard.historyVersion.value,
    () => dashboard.sentences()
  ).value
  const current = currentSentenceIndex(sentences, dashboard.displayedUs.value)
  const first = Math.max(0, Math.min(current - renderedMax / 2, sentences.length - renderedMax))
  const list = useRef<HTMLOListElement>(null)
  const [isExpanded, setExpanded] = useState(false)
  useScrollToCurrent(list, [current, sentences, isExpanded])
  const { sinceUs } = dashboard.history
  const lines = useMemo(() => {
    const rendered = sentences.slice(first, first + renderedMax)
    return rendered
      .map((sentence, at) => (
        <Line
          key={first + at}
          dashboard={dashboard}
          sentence={sentence}
          offset={first + at - current}
          isTabStop={first + at === Math.max(0, current)}
          hasState={sentence.atUs >= sinceUs}
        />
      ))
      .reverse()
  }, [sentences, current, first, sinceUs])
  const step = (event: KeyboardEvent): void => {
    const side = { ArrowUp: 'previousElementSibling', ArrowDown: 'nextElementSibling' }[event.key] as
      | 'nextElementSibling'
      | undefined
    if (side === undefined) return
    event.preventDefault()
    const column = document.activeElement?.matches('.ask') === true ? '.ask' : 'button'
    document.activeElement?.closest('li')?.[side]?.querySelector<HTMLElement>(column)?.focus()
  }
  return (
    <section class={isExpanded ? 'story tall' : 'story'} aria-label="What happened">
      <p class="heard" aria-live="polite">
        {dashboard.playheadUs.value === undefined && sentences.at(-1)?.text}
      </p>
      {sentences.length === 0 && <p class="soft">Events will appear here.</p>}
      <ol class="plain" ref={list} reversed onKeyDown={step}>
        {lines}
      </ol>
      {sentences.length > collapsedLines && (
        <button
          type="button"
          class="quiet more"
          aria-expanded={isExpanded}
          title={isExpanded ? 'Show less' : 'Show more'}
          onClick={() => setExpanded(!isExpanded)}
        >
          <span>{isExpanded ? 'less' : `all ${sentences.length}`}</span>
        </button>
      )}
    </section>
  )
}

/**
 * Keeps the current event scrolled into view, except while the pointer is over the list, because the user is then
 * reading it.
 */
function useScrollToCurrent(list: RefObject<HTMLOListElement | null>, dependencies: readonly unknown[]): void {
  const [height, setHeight] = useState(0)
  useLayoutEffect(() => {
    const observer = new ResizeObserver(([entry]) => setHeight(entry?.contentRect.height ?? 0))
    observer.observe(list.current as HTMLOListElement)
    return () => observer.disconnect()
  }, [])
  useLayoutEffect(() => {
    const { current: box } = list
    const line = box?.querySelector<HTMLElement>('[aria-current]')
    if (box === null || line === null || line === undefined || box.matches(':hover')) return
    if (line.offsetTop < box.scrollTop) box.scrollTop = line.offsetTop
    else if (line.offsetTop + line.offsetHeight > box.scrollTop + box.clientHeight)
      box.scrollTop = line.offsetTop + line.offsetHeight - box.clientHeight
  }, [...dependencies, height])
}

interface LineProps {
  readonly dashboard: DashboardState
  readonly sentence: Sentence
  readonly offset: number
  readonly isTabStop: boolean
  /** Whether the record still has the cluster's state at the time of the event. */
  readonly hasState: boolean
}

/**
 * One event of the list. Tab focuses the current event, and the arrow keys move from there. `offset` is positive for
 * events after the displayed time.
 */
function Line({ dashboard, sentence, offset, isTabStop, hasState }: LineProps) {
  const { atUs, sinceUs, text, after, tone } = sentence
  const show = (): void => {
    if (hasState) return dashboard.seekTo(atUs, sinceUs)
    const start = formatDisplayTime(dashboard.history.sinceUs)
    const text = `The record no longer has the cluster's state at this moment. It has the state from ${start} on.`
    dashboard.notice.value = { text, isError: false }
  }
  return (
    <li class={offset > 0 ? 'later' : tone} aria-current={offset === 0 ? 'time' : undefined}>
      <button type="button" class="quiet" tabIndex={isTabStop ? 0 : -1} onClick={show}>
        <time>{formatDisplayTime(atUs)}</time>
        <span>
          {abbreviateLongWords(text)}
          {after !== '' && <em> {after}</em>}
          {!hasState && <small class="soft"> (state no longer recorded)</small>}
        </span>
      </button>
      {dashboard.source.isSystem !== true && (
        <button
          type="button"
          class="quiet ask"
          title="Show the recorded causes"
          tabIndex={isTabStop ? 0 : -1}
          onClick={() => {
            dashboard.question.value = { sentence }
          }}
        >
          Why
        </button>
      )}
      <WhatIfNot dashboard={dashboard} sentence={sentence} isTabStop={isTabStop} />
    </li>
  )
}
