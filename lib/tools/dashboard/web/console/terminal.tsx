// A terminal that keeps a shell open in a container while it is shown. xterm.js is loaded when the first terminal
// opens.

import { useSignal } from '@preact/signals'
import { useEffect, useRef } from 'preact/hooks'
import { openShell } from './exec-websocket.js'
import type { ConsoleProps } from './pane.js'
import type { TerminalScreen } from './xterm-screen.js'

export function Terminal({ target, container }: ConsoleProps) {
  const box = useRef<HTMLDivElement>(null)
  const screen = useSignal<TerminalScreen | undefined>(undefined)
  const note = useSignal('')
  /** The reason why the shell ended, or empty if it has not ended. */
  const endReason = useSignal('')
  const attempts = useSignal(0)
  const isScreenReaderMode = useSignal(false)
  useEffect(() => {
    const notify = (text: string): void => {
      note.value = text
    }
    const created = import('./xterm-screen.js').then(
      ({ TerminalScreen }) =>
        (screen.value = box.current === null ? undefined : new TerminalScreen(box.current, notify)),
      () => void notify('The terminal could not be loaded. Reload the page.')
    )
    return () => void created.then(instance => instance?.dispose())
  }, [])
  // The shell opens once the container is running. This flag then stays set, because an open shell detects the
  // container's exit by itself.
  const hasRun = useRef(false)
  hasRun.current ||= container.isRunning
  useEffect(() => {
    if (screen.value === undefined || !hasRun.current) return
    return openShell(target, screen.value, text => (endReason.value = text))
  }, [screen.value, hasRun.current, attempts.value])
  const restartShell = (): void => {
    endReason.value = note.value = ''
    hasRun.current = false
    screen.value?.reset()
    attempts.value++
  }
  const toggleScreenReaderMode = (): void => {
    isScreenReaderMode.value = !isScreenReaderMode.value
    screen.value?.setScreenReaderMode(isScreenReaderMode.value)
  }
  const stopped = container.isRunning
    ? ''
    : `Container ${container.state}.${hasRun.current ? '' : ' A shell will open when it starts.'}`
  return (
    <>
      <button
        type="button"
        class="console-for-readers"
        aria-pressed={isScreenReaderMode.value}
        onClick={toggleScreenReaderMode}
      >
        Screen reader mode
      </button>
      <div class="console-body console-screen" ref={box} />
      <div class="console-foot">
        <p role="status" class={endReason.value || stopped ? '' : 'soft'}>
          {[endReason.value, stopped].filter(Boolean).join(' ') ||
            `Shift+Tab leaves the terminal. ${note.value || 'Closing it ends the shell.'}`}
        </p>
        {endReason.value !== '' && (
          <button type="button" onClick={restartShell}>
            New shell
          </button>
        )}
      </div>
    </>
  )
}
