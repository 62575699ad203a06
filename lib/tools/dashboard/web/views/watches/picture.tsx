// Draws the fan-out of a write as a grid with three columns: who, when and what happened. The lines between rows span
// the grid's rows, so a row can be as high as its text needs.

import { formatDurationUs } from '../../../../../observability/history/story/index.js'
import type { FanOutLayout, Hop, Picture, PictureRow, RowState, WriteId } from '../../../views/index.js'
import type { DashboardState } from '../../dashboard-state.js'

interface PictureProps {
  readonly dashboard: DashboardState
  readonly layout: FanOutLayout
  readonly picture: Picture
  readonly choose: (id: WriteId) => void
}

const percent = (position: number): string => `${(100 * position).toFixed(2)}%`

/** The axis takes the first row of the grid. */
const firstLine = 2
/** A narrow picture has room for this many labels on its axis. */
const narrowLabelsMax = 3

export function FanOutPicture({ dashboard, layout, picture, choose }: PictureProps) {
  const { rows, now } = picture
  const { axis, fanOut } = layout
  const firstEffect = rows.findIndex(({ level }) => level === 'effect')
  // A heading takes one row of the grid before the effects.
  const lineOf = (index: number): number => firstLine + index + (firstEffect >= 0 && index >= firstEffect ? 1 : 0)
  const labelStep = Math.ceil(axis.ticks.length / narrowLabelsMax)
  const us = dashboard.displayedUs.value
  const hasUnrecorded = rows.some(({ state }) => state === 'unrecorded')
  return (
    <figure>
      <div class="fan-out">
        <div class="axis-title">Time since the commit</div>
        <div class="axis">
          {axis.ticks.map(({ position, text }, index) => (
            <span key={text} class={index % labelStep === 0 ? '' : 'minor'} style={{ left: percent(position) }}>
              {text}
            </span>
          ))}
        </div>
        <div class="axis-note">each grid line is 10 times later</div>
        <div class="grid-lines" style={{ gridRow: `${firstLine} / ${lineOf(rows.length - 1) + 1}` }}>
          {axis.ticks.map(({ position, text }) => (
            <i key={text} style={{ left: percent(position) }} />
          ))}
          {now < 1 && <i class="now" style={{ left: percent(now) }} />}
        </div>
        {rows.map(
          ({ hop, level }, index) =>
            hop && <HopLine key={index} hop={hop} level={level} from={lineOf(hop.row)} to={lineOf(index)} />
        )}
        {firstEffect >= 0 && <h3 style={{ gridRow: firstLine + firstEffect }}>Writes that it set off</h3>}
        {rows.map((row, index) => (
          <Row key={index} dashboard={dashboard} row={row} line={lineOf(index)} choose={choose} />
        ))}
      </div>
      <figcaption>
        <Legend rows={rows} shownUs={now < 1 ? Math.max(0, us - fanOut.committedUs) : undefined} />
        {hasUnrecorded && (
          <p>
            {fanOut.hasGapUntil(us)
              ? 'The record lacks some messages from this time, because busy threads are sampled and old messages are dropped.'
              : 'A message is recorded once it arrives. A running cluster records its contents only while a dashboard is open.'}
          </p>
        )}
      </figcaption>
    </figure>
  )
}

interface RowProps {
  readonly dashboard: DashboardState
  readonly row: PictureRow
  readonly line: number
  readonly choose: (id: WriteId) => void
}

function Row({ dashboard, row, line, choose }: RowProps) {
  const { level, label, names, address, state, text, marks, bar, lostAt, next } = row
  const isSpread = names !== '' && level === 'watcher'
  return (
    <div class={`row ${level} ${state}`} style={{ gridRow: line }}>
      <div class="who" title={names}>
        {address === undefined ? (
          label
        ) : (
          <button type="button" class="link" onClick={() => dashboard.select('actor', address)}>
            {label}
          </button>
        )}
      </div>
      <div class="when">
        {bar && <i class={`bar ${bar.state}`} style={{ width: percent(bar.to) }} />}
        {state === 'filtered' && <i class="bar filtered" />}
        {lostAt !== undefined && <i class="cross" style={{ left: percent(lostAt) }} />}
        {marks.map(({ position, weight }) => (
          <i
            key={position}
            class={isSpread ? 'spread' : 'mark'}
            style={{ left: percent(position), '--weight': weight }}
          />
        ))}
      </div>
      <div class="what">
        {next === undefined ? (
          text
        ) : (
          <button type="button" class="link" title="Follow this write" onClick={() => choose(next)}>
            {text}
          </button>
        )}
      </div>
    </div>
  )
}

interface HopProps {
  readonly hop: Hop
  readonly level: PictureRow['level']
  /** These are rows of the grid. */
  readonly from: number
  readonly to: number
}

function HopLine({ hop, level, from, to }: HopProps) {
  const startY = from < to ? 0 : 1
  const endY = startY + (1 - 2 * startY) * hop.share
  const pointAt = (position: number): string => `${hop.from + (position - hop.from) * hop.share},${endY}`
  return (
    <div class={`hop ${level}`} style={{ gridRow: `${Math.min(from, to)} / ${Math.max(from, to)}` }}>
      <svg viewBox="0 0 1 1" preserveAspectRatio="none" aria-hidden="true">
        <polygon points={`${hop.from},${startY} ${pointAt(hop.first)} ${pointAt(hop.last)}`} />
      </svg>
    </div>
  )
}

const hasState = (wanted: RowState) => (row: PictureRow) => row.state === wanted

/** The legend has only the symbols that the picture uses. */
const symbols: readonly (readonly [string, string, (row: PictureRow) => boolean])[] = [
  ['mark', 'the write arrives', () => true],
  ['line', 'a message carries it', ({ hop, level }) => hop !== undefined && level !== 'effect'],
  ['spread', 'arrivals in a group, higher for more', ({ names, marks }) => names !== '' && marks.length > 0],
  ['bar behind', 'behind', ({ bar }) => bar?.state === 'behind'],
  ['cross', 'the message is lost', ({ lostAt }) => lostAt !== undefined],
  ['bar filtered', 'never sent, because of a filter', hasState('filtered')],
  ['bar unrecorded', 'not recorded', hasState('unrecorded')],
  ['line reaction', 'the watcher reacts', ({ hop, level }) => hop !== undefined && level === 'effect'],
  ['diamond', 'a new write: click its text to follow it', hasState('effect')]
]

function Legend({ rows, shownUs }: { readonly rows: readonly PictureRow[]; readonly shownUs: number | undefined }) {
  return (
    <ul class="plain key">
      {symbols
        .filter(([, , isUsed]) => rows.some(isUsed))
        .map(([symbol, text]) => (
          <li key={symbol}>
            <i class={symbol} /> {text}
          </li>
        ))}
      {shownUs !== undefined && (
        <li>
          <i class="now" /> the displayed time, {formatDurationUs(shownUs)} after the commit
        </li>
      )}
    </ul>
  )
}
