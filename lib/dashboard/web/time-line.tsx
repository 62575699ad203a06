// The timeline: the whole recording, with marks for important events and a handle for the displayed time.

import { useMemo, useRef, useState } from 'preact/hooks'
import { brief, duration, marksIn, snapped, type TimeWindow, windowWith } from '../views/index.js'
import { useCalm } from './calm.js'
import { moment } from './clock.js'
import type { Play } from './play.js'

const minuteUs = 60_000_000
const lengths: readonly (readonly [us: number, label: string])[] = [
  [Number.POSITIVE_INFINITY, 'all'],
  [10 * minuteUs, '10 min'],
  [minuteUs, '1 min'],
  [minuteUs / 6, '10 s'],
  [minuteUs / 60, '1 s']
]

const nearPixels = 4
const titlesMax = 6

export function TimeLine({ play }: { readonly play: Play }) {
  const [lengthUs, setLength] = useState(Number.POSITIVE_INFINITY)
  const before = useRef<TimeWindow | undefined>(undefined)
  play.changes.value // Subscribe to changes, because the recording can grow while the displayed time stays the same.
  const us = play.momentUs.value
  const known = { fromUs: play.chronicle.sinceUs, toUs: Math.max(play.chronicle.untilUs, play.chronicle.sinceUs + 1) }
  const shown = windowWith(lengthUs, us, known, before.current)
  before.current = shown
  const place = (at: number): string => `${Math.max(0, Math.min(1, (at - shown.fromUs) / (shown.toUs - shown.fromUs))) * 100}%`
  const step = (event: KeyboardEvent): void => {
    const direction = { ArrowLeft: -1, ArrowDown: -1, ArrowRight: 1, ArrowUp: 1 }[event.key]
    if (direction === undefined || event.shiftKey) return
    event.preventDefault()
    play.step(direction as 1 | -1)
  }
  return (
    <section class="time-line" aria-label="Time">
      <button type="button" title="Previous event (←)" aria-label="Previous event" onClick={() => play.step(-1)}>
        ‹
      </button>
      <div class="strip" style={{ '--from': place(us - play.spanUs.value), '--at': place(us) }}>
        <Marks play={play} shown={shown} />
        <input
          type="range"
          aria-label="Displayed time"
          aria-valuetext={moment(us)}
          min={shown.fromUs}
          max={shown.toUs}
          value={us}
          onKeyDown={step}
          onMouseMove={event => {
            const { offsetX, currentTarget } = event
            const at = shown.fromUs + (offsetX / currentTarget.clientWidth) * (shown.toUs - shown.fromUs)
            currentTarget.title = nearest(play, at, (nearPixels / currentTarget.clientWidth) * (shown.toUs - shown.fromUs))
          }}
          onInput={({ currentTarget: { value, clientWidth } }) =>
            play.lookAt(snapped(play.story.sentences(), Number(value), (nearPixels / clientWidth) * (shown.toUs - shown.fromUs)))
          }
        />
      </div>
      <button type="button" title="Next event (→)" aria-label="Next event" onClick={() => play.step(1)}>
        ›
      </button>
      <Where play={play} />
      <Length lengthUs={lengthUs} knownUs={known.toUs - known.fromUs} choose={setLength} />
    </section>
  )
}

interface LengthProps {
  readonly lengthUs: number
  readonly knownUs: number
  readonly choose: (lengthUs: number) => void
}

/** Selects how much time the timeline covers. It is hidden while the recording is too short to offer a choice. */
function Length({ lengthUs, knownUs, choose }: LengthProps) {
  const shorter = lengths.filter(([length]) => length === Number.POSITIVE_INFINITY || length < knownUs)
  if (shorter.length < 2) return null
  return (
    <select aria-label="Timeline range" value={String(lengthUs)} onChange={event => choose(Number(event.currentTarget.value))}>
      {shorter.map(([length, label]) => (
        <option key={label} value={String(length)}>
          {label}
        </option>
      ))}
    </select>
  )
}

/** Returns the tooltip that lists the events near the pointer. */
function nearest(play: Play, us: number, withinUs: number): string {
  const near = play.story.sentences().filter(({ atUs, tone }) => Math.abs(atUs - us) <= withinUs && tone !== 'soft')
  return near
    .slice(0, titlesMax)
    .map(({ atUs, text }) => `${moment(atUs)}  ${brief(text)}`)
    .join('\n')
}

function Where({ play }: { readonly play: Play }) {
  const heldUs = play.heldUs.value
  const { kind, pace } = play.source
  if (heldUs === undefined && kind === 'live' && !play.isOver.value) return <Freshness lagMs={play.lagMs.value} />
  if (heldUs === undefined || heldUs >= (play.frontUs.value ?? Number.POSITIVE_INFINITY))
    return <p class="where soft">{play.isOver.value ? `ended after ${duration(play.momentUs.value)}` : 'now'}</p>
  return (
    <p class="where">
      <button type="button" class="back" title="End" onClick={() => play.follow()}>
        {play.isOver.value ? 'Go to the end' : 'Back to now'}
      </button>
      <span class="soft">
        {duration((play.frontUs.value ?? play.chronicle.untilUs) - heldUs)} earlier
        {pace !== undefined && <span class="hint">. Your next action continues the run from here.</span>}
      </span>
    </p>
  )
}

function Freshness({ lagMs }: { readonly lagMs: number | undefined }) {
  if (lagMs === undefined || lagMs === 0) return <p class="where soft">{lagMs === 0 ? 'live' : 'loading'}</p>
  return (
    <p class="where lagging" title="The cluster may have changed since this state was recorded">
      {duration(lagMs * 1000)} behind
    </p>
  )
}

function Marks({ play, shown }: { readonly play: Play; readonly shown: TimeWindow }) {
  const told = useCalm(
    () => play.changes.value,
    () => play.story.sentences()
  ).value
  const marks = useMemo(() => marksIn(told, shown), [told, shown.fromUs, shown.toUs])
  return (
    <svg viewBox="0 0 1 1" preserveAspectRatio="none" aria-hidden="true">
      {Object.entries(marks).map(([name, path]) => (
        <path key={name} class={name} d={path} />
      ))}
    </svg>
  )
}
