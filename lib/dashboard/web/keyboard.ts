// The global keyboard shortcuts. They do not apply while the user is typing or when the focused element handles the key.

import type { Play } from './play.js'
import { viewsOf } from './views/index.js'

interface Key {
  /** The key's name as it appears in the help panel. */
  readonly name: string
  readonly does: string
  /** Whether the shortcut applies only to a cluster, and not to a user's system of actors. */
  readonly isOfCluster?: true
  readonly is: (event: KeyboardEvent) => boolean
  readonly press: (play: Play, event: KeyboardEvent) => void
}

const key = (name: string) => (event: KeyboardEvent) => event.key === name
let speedBefore = 1

const keys: readonly Key[] = [
  {
    name: 'Space',
    does: 'pause or resume',
    is: key(' '),
    press: play => {
      if (play.speed.value > 0) speedBefore = play.speed.value
      play.setSpeed(play.speed.value > 0 ? 0 : speedBefore)
    }
  },
  { name: '←', does: 'previous event; in Raft: previous message', is: key('ArrowLeft'), press: play => play.step(-1) },
  { name: '→', does: 'next event; in Raft: next message', is: key('ArrowRight'), press: play => play.step(1) },
  { name: 'Home', does: 'go to the start', is: key('Home'), press: play => play.lookAt(play.chronicle.sinceUs) },
  { name: 'End', does: 'go to the present', is: key('End'), press: play => play.follow() },
  {
    name: '1 – 9',
    does: 'switch to a view',
    isOfCluster: true,
    is: ({ key: digit }) => /^[1-9]$/.test(digit),
    press: (play, { key: digit }) => play.show(viewsOf(play.source)[Number(digit) - 1]?.name ?? play.view.value)
  },
  {
    name: 'a',
    does: 'apply your own objects',
    isOfCluster: true,
    is: key('a'),
    press: play => {
      if (play.source.perform !== undefined) play.draft.value ??= ''
    }
  },
  {
    name: 'Esc',
    does: 'close the side panel',
    is: key('Escape'),
    press: play => {
      if (play.isHelpOpen.value) play.isHelpOpen.value = false
      else if (play.draft.value !== undefined) play.draft.value = undefined
      else play.selection.value = undefined
    }
  },
  {
    name: '?',
    does: 'show this help',
    is: key('?'),
    press: play => (play.isHelpOpen.value = !play.isHelpOpen.value)
  }
]

export const keysFor = (isSystem: boolean): readonly Key[] =>
  isSystem ? keys.flatMap(one => (one.isOfCluster ? [] : [{ ...one, does: one.does.replace(/; in Raft.*/, '') }])) : keys

const writes = (target: EventTarget | null): boolean =>
  target instanceof HTMLElement && (target.isContentEditable || /^(INPUT|TEXTAREA|SELECT)$/.test(target.tagName))

/** Installs the keyboard shortcuts, and returns a function that removes them. */
export function listenToKeys(play: Play): () => void {
  const press = (event: KeyboardEvent): void => {
    if (event.defaultPrevented || event.ctrlKey || event.metaKey || event.altKey) return
    if (writes(event.target) && event.key !== 'Escape') return
    if (event.key === ' ' && event.target instanceof HTMLButtonElement) return // The space bar activates the focused button.
    const found = keysFor(play.source.isSystem === true).find(({ is }) => is(event))
    if (found === undefined) return
    event.preventDefault()
    found.press(play, event)
  }
  addEventListener('keydown', press)
  return () => removeEventListener('keydown', press)
}
