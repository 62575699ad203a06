// The event list, newest first. It highlights the event at the displayed time, and a click jumps to an event.

import type { RefObject } from 'preact'
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import { brief, currentAt, type Sentence } from '../views/index.js'
import { useCalm } from './calm.js'
import { moment } from './clock.js'
import type { Play } from './play.js'

const drawnMax = 200 // Only this many events around the current one are rendered.
const linesLow = 5

export function Story({ play }: { readonly play: Play }) {
  const told = useCalm(
    () => play.changes.value,
    () => play.story.sentences()
  ).value
  const current = currentAt(told, play.momentUs.value)
  const first = Math.max(0, Math.min(current - drawnMax / 2, told.length - drawnMax))
  const list = useRef<HTMLOListElement>(null)
  const [isTall, setTall] = useState(false)
  useInSight(list, [current, told, isTall])
  const lines = useMemo(() => {
    const drawn = told.slice(first, first + drawnMax)
    return drawn
      .map((sentence, at) => (
        <Line
          key={first + at}
          play={play}
          sentence={sentence}
          place={first + at - current}
          isReached={first + at === Math.max(0, current)}
        />
      ))
      .reverse()
  }, [told, current, first])
  const step = (event: KeyboardEvent): void => {
    const side = { ArrowUp: 'previousElementSibling', ArrowDown: 'nextElementSibling' }[event.key] as 'nextElementSibling' | undefined
    if (side === undefined) return
    event.preventDefault()
    document.activeElement?.closest('li')?.[side]?.querySelector('button')?.focus()
  }
  return (
    <section class={isTall ? 'story tall' : 'story'} aria-label="What happened">
      <p class="heard" aria-live="polite">
        {play.heldUs.value === undefined && told.at(-1)?.text}
      </p>
      {told.length === 0 && <p class="soft">Events will appear here.</p>}
      <ol class="plain" ref={list} reversed onKeyDown={step}>
        {lines}
      </ol>
      {told.length > linesLow && (
        <button
          type="button"
          class="quiet more"
          aria-expanded={isTall}
          title={isTall ? 'Show less' : 'Show more'}
          onClick={() => setTall(!isTall)}
        >
          <span>{isTall ? 'less' : `all ${told.length}`}</span>
        </button>
      )}
    </section>
  )
}

/** Keeps the current event scrolled into view, except while the pointer is over the list, because the user is then reading it. */
function useInSight(list: RefObject<HTMLOListElement | null>, changes: readonly unknown[]): void {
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
  }, [...changes, height])
}

interface LineProps {
  readonly play: Play
  readonly sentence: Sentence
  readonly place: number
  readonly isReached: boolean
}

/**
 * One event of the list. Tab focuses the current event, and the arrow keys move from there. `place` is positive for
 * events after the displayed time.
 */
function Line({ play, sentence, place, isReached }: LineProps) {
  const { atUs, sinceUs, text, after, tone } = sentence
  return (
    <li class={place > 0 ? 'later' : tone} aria-current={place === 0 ? 'time' : undefined}>
      <button type="button" class="quiet" tabIndex={isReached ? 0 : -1} onClick={() => play.lookAt(atUs, sinceUs)}>
        <time>{moment(atUs)}</time>
        <span>
          {brief(text)}
          {after !== '' && <em> {after}</em>}
        </span>
      </button>
    </li>
  )
}
