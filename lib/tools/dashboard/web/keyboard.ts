// The global keyboard shortcuts. They do not apply when the focused element handles the key. While the user is typing,
// only Escape applies.

import type { DashboardState } from './dashboard-state.js'
import { isEditorOpen } from './manifest-draft.js'
import { viewsOf } from './views/index.js'

interface Shortcut {
  /** The key's name as it appears in the help panel. */
  readonly name: string
  readonly description: string
  /** Whether the shortcut applies only to a cluster, and not to a user's system of actors. */
  readonly isClusterOnly?: true
  readonly matches: (event: KeyboardEvent) => boolean
  readonly press: (dashboard: DashboardState, event: KeyboardEvent) => void
}

const matchesKey = (name: string) => (event: KeyboardEvent) => event.key === name
let speedBeforePause = 1

const shortcuts: readonly Shortcut[] = [
  {
    name: 'Space',
    description: 'pause or resume',
    matches: matchesKey(' '),
    press: dashboard => {
      if (dashboard.speed.value > 0) speedBeforePause = dashboard.speed.value
      dashboard.setSpeed(dashboard.speed.value > 0 ? 0 : speedBeforePause)
    }
  },
  {
    name: '←',
    description: 'previous event; in Raft: previous message',
    matches: matchesKey('ArrowLeft'),
    press: dashboard => dashboard.step(-1)
  },
  {
    name: '→',
    description: 'next event; in Raft: next message',
    matches: matchesKey('ArrowRight'),
    press: dashboard => dashboard.step(1)
  },
  {
    name: 'Home',
    description: 'go to the start',
    matches: matchesKey('Home'),
    press: dashboard => dashboard.seekTo(dashboard.history.sinceUs)
  },
  { name: 'End', description: 'go to the present', matches: matchesKey('End'), press: dashboard => dashboard.follow() },
  {
    name: '1 – 9',
    description: 'switch to a view',
    isClusterOnly: true,
    matches: ({ key: digit }) => /^[1-9]$/.test(digit),
    press: (dashboard, { key: digit }) =>
      dashboard.showView(viewsOf(dashboard.source)[Number(digit) - 1]?.name ?? dashboard.view.value)
  },
  {
    name: 'a',
    description: 'apply your own objects',
    isClusterOnly: true,
    matches: matchesKey('a'),
    press: dashboard => {
      if (dashboard.source.perform !== undefined) isEditorOpen.value = true
    }
  },
  {
    name: 'Esc',
    description: 'close the side panel',
    matches: matchesKey('Escape'),
    press: dashboard => {
      if (dashboard.isHelpOpen.value) dashboard.isHelpOpen.value = false
      else if (isEditorOpen.value) isEditorOpen.value = false
      else if (dashboard.question.value !== undefined) dashboard.question.value = undefined
      else dashboard.selection.value = undefined
    }
  },
  {
    name: '?',
    description: 'show this help',
    matches: matchesKey('?'),
    press: dashboard => (dashboard.isHelpOpen.value = !dashboard.isHelpOpen.value)
  }
]

export const shortcutsFor = (isSystem: boolean): readonly Shortcut[] =>
  isSystem
    ? shortcuts.flatMap(shortcut =>
        shortcut.isClusterOnly ? [] : [{ ...shortcut, description: shortcut.description.replace(/; in Raft.*/, '') }]
      )
    : shortcuts

const isTextInput = (target: EventTarget | null): boolean =>
  target instanceof HTMLElement && (target.isContentEditable || /^(INPUT|TEXTAREA|SELECT)$/.test(target.tagName))

/** Installs the keyboard shortcuts, and returns a function that removes them. */
export function listenToKeys(dashboard: DashboardState): () => void {
  const handleKeyDown = (event: KeyboardEvent): void => {
    if (event.defaultPrevented || event.ctrlKey || event.metaKey || event.altKey) return
    if (isTextInput(event.target) && event.key !== 'Escape') return
    // The space bar activates the focused button.
    if (event.key === ' ' && event.target instanceof HTMLButtonElement) return
    const found = shortcutsFor(dashboard.source.isSystem === true).find(({ matches }) => matches(event))
    if (found === undefined) return
    event.preventDefault()
    found.press(dashboard, event)
  }
  addEventListener('keydown', handleKeyDown)
  return () => removeEventListener('keydown', handleKeyDown)
}
