// The message diagram's toolbar: filters by topic, text and actor, and the zoom.

import type { Signal } from '@preact/signals'
import { chainOf, duration, makerOf, nearest, stepsOf, type Topic, topics, type Wish } from '../../../views/index.js'
import type { Play } from '../../play.js'
import { fit, zoom } from './time.js'

export interface Wishes {
  readonly topics: Signal<ReadonlySet<Topic>>
  readonly text: Signal<string>
  /** Whether to display only the messages that the selected actor or machine sends or receives. */
  readonly isAlone: Signal<boolean>
}

const topicNames: Readonly<Record<Topic, string>> = {
  vote: 'votes',
  log: 'log, heartbeats',
  request: 'requests',
  watch: 'watches',
  loss: 'deaths'
}

interface Props {
  readonly play: Play
  readonly wishes: Wishes
  /** The current filter if no message in the visible range matches it, and otherwise undefined. */
  readonly lacking: Wish | undefined
}

export function MessageTools({ play, wishes, lacking }: Props) {
  const { topics: shown, text, isAlone } = wishes
  const chosen = play.selection.value
  const toggle = (topic: Topic): void => {
    const next = new Set(shown.value)
    if (!next.delete(topic)) next.add(topic)
    shown.value = next
  }
  return (
    <div class="messages-tools">
      {play.source.isSystem === true && <SpacingChoice play={play} />}
      {play.source.isSystem !== true && (
        <fieldset class="topics" aria-label="Message types">
          {topics.map(topic => (
            <button key={topic} type="button" class={topic} aria-pressed={shown.value.has(topic)} onClick={() => toggle(topic)}>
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
      {(chosen?.what === 'actor' || chosen?.what === 'machine') && (
        <button type="button" aria-pressed={isAlone.value} onClick={() => (isAlone.value = !isAlone.value)}>
          Only {chosen.name}
        </button>
      )}
      {lacking !== undefined && (
        <button type="button" onClick={() => seek(play, lacking)}>
          Find the nearest match
        </button>
      )}
      {chosen?.what === 'object' && <FollowObject play={play} name={chosen.name} />}
      <fieldset class="zoom" aria-label="Time shown">
        <button type="button" aria-label="Zoom in" title="Zoom in (+)" onClick={() => zoom(play, 0.5)}>
          +
        </button>
        <output>{duration(play.spanUs.value)}</output>
        <button type="button" aria-label="Zoom out" title="Zoom out (−)" onClick={() => zoom(play, 2)}>
          −
        </button>
      </fieldset>
    </div>
  )
}

export const SpacingChoice = ({ play: { spacing } }: { readonly play: Play }) => (
  <fieldset class="choice" aria-label="Spacing of messages">
    {(['order', 'time'] as const).map(one => (
      <button key={one} type="button" aria-pressed={spacing.value === one} onClick={() => (spacing.value = one)}>
        By {one}
      </button>
    ))}
  </fieldset>
)

/** Moves to the nearest matching message, preferring the last one before the displayed time. */
function seek(play: Play, wish: Wish): void {
  const found = nearest(play.chronicle, wish, play.momentUs.value)
  if (found === undefined) play.notice.value = { text: 'No recorded message matches.', isBad: false }
  else play.lookAt(found.atUs + play.spanUs.value * foundPlace)
}

const foundPlace = 0.1 // The fraction of the diagram that lies to the right of the matching message.

export function followObject(play: Play, name: string): void {
  const maker = makerOf(play.chronicle, name)
  const chain = maker && chainOf(play.chronicle, maker.id)
  if (chain === undefined) {
    play.notice.value = { text: `The request that created ${name} is no longer in the recording.`, isBad: false }
    return
  }
  play.select('message', String(chain.chosen.id))
  fit(play, chain.chosen.sentUs, Math.max(...stepsOf(play.chronicle, chain).steps.map(({ untilUs }) => untilUs)))
}

const FollowObject = ({ play, name }: { readonly play: Play; readonly name: string }) => (
  <button type="button" onClick={() => followObject(play, name)}>
    Follow the creation of {name.split('/').at(-1)}
  </button>
)
