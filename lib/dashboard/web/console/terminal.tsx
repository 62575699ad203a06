// A terminal that keeps a shell open in a container while it is shown. xterm.js is loaded when the first terminal opens.

import { useSignal } from '@preact/signals'
import { useEffect, useRef } from 'preact/hooks'
import type { ConsoleProps } from './pane.js'
import type { Screen } from './screen.js'
import { openShell } from './shell.js'

export function Terminal({ target, container }: ConsoleProps) {
  const box = useRef<HTMLDivElement>(null)
  const screen = useSignal<Screen | undefined>(undefined)
  const note = useSignal('')
  /** The reason why the shell ended, or empty if it has not ended. */
  const end = useSignal('')
  const attempts = useSignal(0)
  const isHeard = useSignal(false)
  useEffect(() => {
    const tell = (text: string): void => {
      note.value = text
    }
    const made = import('./screen.js').then(
      ({ Screen }) => (screen.value = box.current === null ? undefined : new Screen(box.current, tell)),
      () => void tell('The terminal could not be loaded. Reload the page.')
    )
    return () => void made.then(one => one?.dispose())
  }, [])
  // The shell opens once the container is running. This flag then stays set, because an open shell detects the
  // container's exit by itself.
  const hasRun = useRef(false)
  hasRun.current ||= container.isRunning
  useEffect(() => {
    if (screen.value === undefined || !hasRun.current) return
    return openShell(target, screen.value, text => (end.value = text))
  }, [screen.value, hasRun.current, attempts.value])
  const again = (): void => {
    end.value = note.value = ''
    hasRun.current = false
    screen.value?.reset()
    attempts.value++
  }
  const hear = (): void => {
    isHeard.value = !isHeard.value
    screen.value?.setHeard(isHeard.value)
  }
  const stopped = container.isRunning ? '' : `Container ${container.state}.${hasRun.current ? '' : ' A shell will open when it starts.'}`
  return (
    <>
      <button type="button" class="console-for-readers" aria-pressed={isHeard.value} onClick={hear}>
        Screen reader mode
      </button>
      <div class="console-body console-screen" ref={box} />
      <div class="console-foot">
        <p role="status" class={end.value || stopped ? '' : 'soft'}>
          {[end.value, stopped].filter(Boolean).join(' ') || `Shift+Tab leaves the terminal. ${note.value || 'Closing it ends the shell.'}`}
        </p>
        {end.value !== '' && (
          <button type="button" onClick={again}>
            New shell
          </button>
        )}
      </div>
    </>
  )
}
