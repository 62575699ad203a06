// Lists the visible messages as text, as an accessible alternative to the diagram.

import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { duration, saying, type Wish, wisher } from '../../../views/index.js'
import { useCalm } from '../../calm.js'
import { moment } from '../../clock.js'
import type { Play } from '../../play.js'
import { spanOf } from './time.js'

const listedMax = 200

interface Props {
  readonly play: Play
  readonly wish: Wish
  readonly children: ComponentChildren
}

export function MessageList({ play, wish, children }: Props) {
  const [isOpen, setOpen] = useState(false)
  return (
    <details class="message-list" onToggle={event => setOpen(event.currentTarget.open)}>
      <summary>{children}</summary>
      {isOpen && <Lines key={JSON.stringify([[...wish.topics], wish.text, wish.party])} play={play} wish={wish} />}
    </details>
  )
}

function Lines({ play, wish }: Omit<Props, 'children'>) {
  const lines = useCalm(
    () => [play.momentUs.value, play.spanUs.value, play.changes.value],
    () => {
      const { fromUs, toUs } = spanOf(play)
      return play.chronicle.messagesBetween(fromUs, toUs).filter(wisher(wish)).slice(-listedMax)
    }
  ).value
  return (
    <ol class="plain">
      {lines.length === listedMax && <li class="soft">The last {listedMax}:</li>}
      {lines.map(message => (
        <li key={message.id}>
          <button type="button" class="quiet" onClick={() => play.select('message', String(message.id))}>
            <time>{moment(message.atUs, play.spanUs.value)}</time>
            <span>
              {message.from} → {message.to} {saying(message)}
              <span class="soft"> {message.isLost === true ? 'lost' : `after ${duration(message.atUs - message.sentUs)}`}</span>
            </span>
          </button>
        </li>
      ))}
    </ol>
  )
}
