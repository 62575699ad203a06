// The sequence diagram of a user's system, with its legend. It is scrolled to its end, where the violation is.

import { type Signal, useSignal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { formatCount } from '../../../../../runtime/std/index.js'
import { buildSequence, type Sequence, type SequenceRow } from '../../../views/index.js'
import type { DashboardState } from '../../dashboard-state.js'
import { formatDisplayTime } from '../../format-time.js'
import { useThrottled } from '../../throttled-signal.js'
import type { Violation } from '../../violation-banner.js'
import { ActorNote, Fold, Message, type SequenceLayout } from './rows.js'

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
  readonly dashboard: DashboardState
  /** This component is passed as a prop, because importing it would split the main bundle into more files. */
  readonly Violation: typeof Violation
  /** The children are rendered at the start of the toolbar. */
  readonly children: ComponentChildren
}

export function SequenceDiagram({ dashboard, Violation, children }: Props) {
  const hidden = useSignal<ReadonlySet<string>>(new Set())
  const rowLimit = useSignal(pageRows)
  const showsUnrelated = useSignal(false)
  const options = () => ({
    untilUs: dashboard.displayedUs.value,
    rowsMax: rowLimit.value,
    hiddenTypes: hidden.value,
    showsUnrelated: showsUnrelated.value
  })
  const sequence = useThrottled(
    () => [options(), dashboard.historyVersion.value],
    () => buildSequence(dashboard.history, options())
  ).value
  const { lanes, types, unrelated, hasEarlier } = sequence
  const layout: SequenceLayout = {
    positionOf: address => (lanes.indexOf(address) + 0.5) / lanes.length,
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
            {showsUnrelated.value ? 'Hide' : 'Show'} {formatCount(unrelated, 'unrelated message')}
          </button>
        )}
      </div>
      <Sheet dashboard={dashboard} sequence={sequence} layout={layout}>
        {hasEarlier && rowLimit.value >= rowsMax && (
          <p class="earlier soft">To see earlier steps, move back on the timeline.</p>
        )}
        {hasEarlier && rowLimit.value < rowsMax && (
          <button type="button" class="earlier" onClick={() => (rowLimit.value += pageRows)}>
            Show earlier steps
          </button>
        )}
      </Sheet>
      {sequence.verdict !== undefined && (
        <div role="alert">
          <Violation dashboard={dashboard} verdict={sequence.verdict} />
        </div>
      )}
    </div>
  )
}

interface SheetProps {
  readonly dashboard: DashboardState
  readonly sequence: Sequence
  readonly layout: SequenceLayout
  readonly children: ComponentChildren
}

function Sheet({ dashboard, sequence: { lanes, rows, verdict }, layout, children }: SheetProps) {
  const unfolded = useSignal<ReadonlySet<string>>(new Set())
  const rendered = rows.flatMap(row => expandFold(row, unfolded.value))
  const outages = outagesOf(dashboard, lanes, rendered)
  const last =
    verdict?.guarantee.startsWith('always: ') === true ? rows.findLast(row => row.what === 'actor') : undefined
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: keyboard users must be able to scroll it
    <section class="scroller" aria-label="Messages in order" tabIndex={0}>
      <div class="sheet" style={{ '--lanes': Math.max(1, lanes.length) }}>
        <header>
          {lanes.map(address => (
            <button
              key={address}
              type="button"
              class="quiet"
              title={address}
              onClick={() => dashboard.select('actor', address)}
            >
              {address}
            </button>
          ))}
        </header>
        {children}
        {rows.length === 0 && <p class="earlier soft">Nothing has happened yet.</p>}
        <ol class="plain">
          {rendered.map((row, at) => (
            <li key={row.key}>
              <time>
                {formatDisplayTime(row.atUs) !== formatDisplayTime(rendered[at - 1]?.atUs ?? -1e6) &&
                  formatDisplayTime(row.atUs)}
              </time>
              <div class="track">
                {outages[at]?.map(([address, state]) => (
                  <i key={address} class={`outage is-${state}`} style={{ '--at': layout.positionOf(address) }} />
                ))}
                {row.what === 'message' && <Message row={row} layout={layout} />}
                {row.what === 'actor' && <ActorNote row={row} layout={layout} isLast={row === last} />}
                {row.what === 'fault' && <p class={row.isHarm ? 'fault harm' : 'fault'}>{row.text}</p>}
                {row.what === 'fold' && (
                  <Fold
                    row={row}
                    layout={layout}
                    isOpen={unfolded.value.has(row.key)}
                    toggle={() => toggle(unfolded, row.key)}
                  />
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
function expandFold(row: SequenceRow, unfolded: ReadonlySet<string>): SequenceRow[] {
  if (row.what !== 'fold' || !unfolded.has(row.key)) return [row]
  const rest = { ...row, key: `${row.key}+`, rows: row.rows.slice(0, -unfoldedMax) }
  return [...(rest.rows.length === 0 ? [] : expandFold(rest, unfolded)), ...row.rows.slice(-unfoldedMax), row]
}

/** Returns, for each row, the actors that are down or paused as it begins. */
function outagesOf(
  dashboard: DashboardState,
  lanes: readonly string[],
  rows: readonly SequenceRow[]
): (readonly [string, string])[][] {
  const states = new Map(
    lanes.map(address => [address, dashboard.history.actorAt(address, (rows[0]?.atUs ?? 0) - 1)?.state ?? 'running'])
  )
  return rows.map(row => {
    const outages = [...states].filter(([, state]) => state !== 'running')
    if (row.what !== 'actor') return outages
    if (row.event === 'down' || row.event === 'paused') states.set(row.address, row.event)
    if (row.event === 'restarts' || row.event === 'resumes') states.set(row.address, 'running')
    return outages
  })
}
