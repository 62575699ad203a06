// Makes a double click, or an Enter key that is held down, press a button once.
//
// The first press often puts another button in its place: *Delete* becomes its confirmation, and *Pause* becomes
// *Resume*. So a button cannot tell by itself that a press is a repetition.

/** These buttons step through time or zoom, and users press them in quick succession. */
const steppers = '.time-line > button, .raft-steps [aria-label^="Step"], .zoom button'

function isRepetition(event: Event): boolean {
  if (!(event.target instanceof Element) || event.target.closest(steppers) !== null) return false
  if (event instanceof KeyboardEvent) return event.repeat && event.key === 'Enter' && isSubmitting(event, event.target)
  return (event as MouseEvent).detail > 1 && event.target.closest('button, [role="button"]') !== null
}

const isSubmitting = ({ ctrlKey, metaKey }: KeyboardEvent, target: Element): boolean =>
  ctrlKey || metaKey || target.matches('button, form input')

/** Returns a function that removes the listeners. */
export function ignoreRepeatedPresses(): () => void {
  const listening = new AbortController()
  const ignore = (event: Event): void => {
    if (!isRepetition(event)) return
    event.preventDefault()
    event.stopPropagation()
  }
  for (const type of ['click', 'keydown']) addEventListener(type, ignore, { capture: true, signal: listening.signal })
  return () => listening.abort()
}
