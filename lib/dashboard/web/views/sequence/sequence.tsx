// The sequence diagram of a user's system, with its legend. It is scrolled to its end, where the violation is.

import { type Signal, useSignal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { counted } from '../../../../runtime/std/index.js'
import { type Sequence, type SequenceRow, sequenceOf } from '../../../views/index.js'
import { useCalm } from '../../calm.js'
import { moment } from '../../clock.js'
import type { Play } from '../../play.js'
import type { Violation } from '../../verdict.js'
import { ActorNote, Fold, type Layout, Message } from './rows.js'

const pageRows = 150
const rowsMax = 3_000
const unfoldedMax = 300
const legendMax = 40
/** Red is left out, because it marks faults. */
const hues = [258, 150, 310, 65, 200, 350, 115, 285]

function colourAt(index: number): string {
  const hue = (hues[index % hues.length] ?? 0) + 17 * Math.floor(index / hues.length)
  return `light-dark(oklch(0.48 0.15 ${hue}), oklch(0.79 0.13 ${hue}))`
}

function toggle(set: Signal<ReadonlySet<string>>, member: string): void {
  const next = new Set(set.value)
  if (!next.delete(member)) next.add(member)
  set.value = next
}

interface Props {
  readonly play: Play
  /** This component is passed as a prop, because importing it would split the main bundle into more files. */
  readonly Violation: typeof Violation
  /** The children are rendered at the start of the toolbar. */
  readonly children: ComponentChildren
}

export function SequenceDiagram({ play, Violation, children }: Props) {
  const hidden = useSignal<ReadonlySet<string>>(new Set())
  const shownRows = useSignal(pageRows)
  const showsUnrelated = useSignal(false)
  const options = () => ({
    untilUs: play.momentUs.value,
    rowsMax: shownRows.value,
    hiddenTypes: hidden.value,
    showsUnrelated: showsUnrelated.value
  })
  const sequence = useCalm(
    () => [options(), play.changes.value],
    () => sequenceOf(play.chronicle, options())
  ).value
  const { lanes, types, unrelated, hasEarlier } = sequence
  const layout: Layout = {
    placeOf: address => (lanes.indexOf(address) + 0.5) / lanes.length,
    colourOf: type => colourAt(types.indexOf(type))
  }
  return (
    <div class="sequence">
      <div class="messages-tools">
        {children}
        <fieldset class="topics" aria-label="Message types">
          {types.slice(0, legendMax).map(type => (
            <button
              key={type}
              type="button"
              style={{ '--tone': layout.colourOf(type) }}
              aria-pressed={!hidden.value.has(type)}
              onClick={() => toggle(hidden, type)}
            >
              {type}
            </button>
          ))}
        </fieldset>
        {unrelated > 0 && (
          <button type="button" class="link" onClick={() => (showsUnrelated.value = !showsUnrelated.value)}>
            {showsUnrelated.value ? 'Hide' : 'Show'} {counted(unrelated, 'unrelated message')}
          </button>
        )}
      </div>
      <Sheet play={play} sequence={sequence} layout={layout}>
        {hasEarlier && shownRows.value >= rowsMax && <p class="earlier soft">To see earlier steps, move back on the timeline.</p>}
        {hasEarlier && shownRows.value < rowsMax && (
          <button type="button" class="earlier" onClick={() => (shownRows.value += pageRows)}>
            Show earlier steps
          </button>
        )}
      </Sheet>
      {sequence.verdict !== undefined && (
        <div role="alert">
          <Violation play={play} verdict={sequence.verdict} />
        </div>
      )}
    </div>
  )
}

interface SheetProps {
  readonly play: Play
  readonly sequence: Sequence
  readonly layout: Layout
  readonly children: ComponentChildren
}

function Sheet({ play, sequence: { lanes, rows, verdict }, layout, children }: SheetProps) {
  const unfolded = useSignal<ReadonlySet<string>>(new Set())
  const drawn = rows.flatMap(row => opened(row, unfolded.value))
  const outages = outagesOf(play, lanes, drawn)
  const last = verdict?.guarantee.startsWith('always: ') === true ? rows.findLast(row => row.what === 'actor') : undefined
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: keyboard users must be able to scroll it
    <section class="scroller" aria-label="Messages in order" tabIndex={0}>
      <div class="sheet" style={{ '--lanes': Math.max(1, lanes.length) }}>
        <header>
          {lanes.map(address => (
            <button key={address} type="button" class="quiet" title={address} onClick={() => play.select('actor', address)}>
              {address}
            </button>
          ))}
        </header>
        {children}
        {rows.length === 0 && <p class="earlier soft">Nothing has happened yet.</p>}
        <ol class="plain">
          {drawn.map((row, at) => (
            <li key={row.key}>
              <time>{moment(row.atUs) !== moment(drawn[at - 1]?.atUs ?? -1e6) && moment(row.atUs)}</time>
              <div class="track">
                {outages[at]?.map(([address, state]) => (
                  <i key={address} class={`outage is-${state}`} style={{ '--at': layout.placeOf(address) }} />
                ))}
                {row.what === 'message' && <Message row={row} layout={layout} />}
                {row.what === 'actor' && <ActorNote row={row} layout={layout} isLast={row === last} />}
                {row.what === 'fault' && <p class={row.isHarm ? 'fault harm' : 'fault'}>{row.text}</p>}
                {row.what === 'fold' && (
                  <Fold row={row} layout={layout} isOpen={unfolded.value.has(row.key)} toggle={() => toggle(unfolded, row.key)} />
                )}
              </div>
            </li>
          ))}
        </ol>
      </div>
    </section>
  )
}

/** A long fold opens in parts, from its end. Its button follows its rows, so that the button stays in place. */
function opened(row: SequenceRow, unfolded: ReadonlySet<string>): SequenceRow[] {
  if (row.what !== 'fold' || !unfolded.has(row.key)) return [row]
  const rest = { ...row, key: `${row.key}+`, rows: row.rows.slice(0, -unfoldedMax) }
  return [...(rest.rows.length === 0 ? [] : opened(rest, unfolded)), ...row.rows.slice(-unfoldedMax), row]
}

/** Returns, for each row, the actors that are down or paused as it begins. */
function outagesOf(play: Play, lanes: readonly string[], rows: readonly SequenceRow[]): (readonly [string, string])[][] {
  const states = new Map(lanes.map(address => [address, play.chronicle.actorAt(address, (rows[0]?.atUs ?? 0) - 1)?.state ?? 'running']))
  return rows.map(row => {
    const outages = [...states].filter(([, state]) => state !== 'running')
    if (row.what !== 'actor') return outages
    if (row.event === 'down' || row.event === 'paused') states.set(row.address, row.event)
    if (row.event === 'restarts' || row.event === 'resumes') states.set(row.address, 'running')
    return outages
  })
}
