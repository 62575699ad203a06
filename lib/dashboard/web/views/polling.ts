// A hook that polls for data that is not in the trace, for as long as a view shows it.

import { useEffect } from 'preact/hooks'

const restMs = 500

/** Polls with one request at a time, and skips requests while the tab is hidden. `ask` must not reject. */
export function usePolling(ask: (() => Promise<void>) | undefined): void {
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined
    let isOver = false
    const poll = async (): Promise<void> => {
      if (!document.hidden) await ask?.()
      if (!isOver) timer = setTimeout(poll, restMs)
    }
    if (ask !== undefined) void poll()
    return () => {
      isOver = true
      clearTimeout(timer)
    }
  }, [])
}
