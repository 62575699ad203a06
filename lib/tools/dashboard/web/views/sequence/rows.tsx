// Draws one row of the sequence diagram. Horizontal positions are shares of the diagram's width, so the style sheet
// does the layout.

import type { ComponentChildren } from 'preact'
import { formatDurationUs } from '../../../../../observability/history/story/index.js'
import { formatCount } from '../../../../../runtime/std/index.js'
import { type ActorRow, countFoldedMessages, type FoldRow, type MessageRow } from '../../../views/index.js'

export interface SequenceLayout {
  /** The position of an actor's lane, from 0 to 1. */
  positionOf(address: string): number
  colourOf(type: string): string
}

const changesMax = 8

export function Message({ row, layout }: { readonly row: MessageRow; readonly layout: SequenceLayout }) {
  const { from, to, type, role, text, delay } = row
  const start = layout.positionOf(from)
  const ends = to.map(({ address }) => layout.positionOf(address))
  const nearest = ends.reduce((a, b) => (Math.abs(b - start) < Math.abs(a - start) ? b : a))
  const lost = to.filter(({ isLost }) => isLost).map(({ address }) => address)
  return (
    <div class={`sent ${role} ${delay?.end ?? ''}`} style={{ '--tone': layout.colourOf(type) }}>
      <p class="said" style={{ '--at': (start + nearest) / 2 }}>
        <span class="heard">
          {from} to {to.map(({ address }) => address).join(', ')}:{' '}
        </span>
        <b>{role === 'request' ? type : `${type} ${role}`}</b> {text}
        {lost.length > 0 && (
          <em class="bad"> {lost.length === to.length ? 'lost' : `lost on the way to ${lost.join(', ')}`}</em>
        )}
        {delay?.end === 'leaves' && <em> delayed by {formatDurationUs(delay.us)}</em>}
        {delay?.end === 'arrives' && <em> arrives, sent {formatDurationUs(delay.us)} ago</em>}
      </p>
      {to.map(({ address, isLost }) => {
        const end = layout.positionOf(address)
        const direction = end === start ? 'self' : end < start ? 'left' : 'right'
        const style = { '--from': Math.min(start, end), '--width': Math.abs(end - start) }
        return <i key={address} class={`arrow ${direction} ${isLost ? 'lost' : ''}`} style={style} />
      })}
    </div>
  )
}

interface FoldProps {
  readonly row: FoldRow
  readonly layout: SequenceLayout
  readonly isOpen: boolean
  readonly toggle: () => void
}

export function Fold({ row, layout, isOpen, toggle }: FoldProps) {
  const { types, lost } = countFoldedMessages(row)
  const count = types.values().reduce((sum, times) => sum + times, 0)
  return (
    <button type="button" class="fold" aria-expanded={isOpen} onClick={toggle}>
      {formatCount(count, 'repeated message')} in {formatDurationUs((row.rows.at(-1)?.atUs ?? row.atUs) - row.atUs)}:
      {[...types].map(([type, times]) => (
        <span key={type} style={{ color: layout.colourOf(type) }}>
          {' '}
          <b>{type}</b> ×{times}
        </span>
      ))}
      {lost > 0 && <em class="bad"> {lost === count ? 'all' : lost} lost</em>}
    </button>
  )
}

const verbs: Readonly<Record<ActorRow['event'], string>> = {
  starts: 'starts',
  restarts: 'restarts',
  changes: '',
  down: 'goes down:',
  paused: 'is paused',
  resumes: 'resumes',
  logs: 'logs:',
  receives: 'receives'
}

export function ActorNote({
  row,
  layout,
  isLast
}: {
  readonly row: ActorRow
  readonly layout: SequenceLayout
  readonly isLast: boolean
}) {
  const { address, event, text, changes } = row
  const values = (before: string | undefined, after: string | undefined): ComponentChildren => (
    <>
      {event !== 'starts' && `${before ?? '–'} → `}
      <b>{after ?? '–'}</b>
    </>
  )
  return (
    <p class={`said note note-${event} ${isLast ? 'violating' : ''}`} style={{ '--at': layout.positionOf(address) }}>
      <span class="who">
        {address} {verbs[event]}
      </span>{' '}
      {text}
      {changes.slice(0, changesMax).map(({ name, before, after }) => (
        <span key={name} class="change">
          {name}: {values(before, after)}{' '}
        </span>
      ))}
      {changes.length > changesMax && `and ${changes.length - changesMax} more`}
    </p>
  )
}
