// A hook that polls for data that is not in the trace, for as long as a view shows it.

import { useEffect } from 'preact/hooks'

const intervalMs = 500

/** Polls with one request at a time, and skips requests while the tab is hidden. `request` must not reject. */
export function usePolling(request: (() => Promise<void>) | undefined): void {
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined
    let isStopped = false
    const poll = async (): Promise<void> => {
      if (!document.hidden) await request?.()
      if (!isStopped) timer = setTimeout(poll, intervalMs)
    }
    if (request !== undefined) void poll()
    return () => {
      isStopped = true
      clearTimeout(timer)
    }
  }, [])
}
