// Shows the result of the last action for a few seconds. An error stays until the user closes it. While a
// result is slow to arrive, it says so.

import { useEffect, useState } from 'preact/hooks'
import type { DashboardState } from './dashboard-state.js'
import { pendingActions } from './pending-actions.js'

const displayMs = 8000
const slowAfterMs = 1000

export function Notice({ dashboard }: { readonly dashboard: DashboardState }) {
  const notice = dashboard.notice.value
  const isWaiting = useIsWaiting()
  const close = (): void => {
    dashboard.notice.value = undefined
  }
  useEffect(() => {
    if (notice === undefined || notice.isError) return
    const timer = setTimeout(close, displayMs)
    return () => clearTimeout(timer)
  }, [notice])
  return (
    <div role="status" class="notice">
      {isWaiting && (
        <p class="soft">
          <span>Waiting for the cluster to respond…</span>
        </p>
      )}
      {notice !== undefined && (
        <p class={notice.isError ? 'bad' : ''}>
          <span>{notice.text}</span>
          <button type="button" class="quiet" aria-label="Close" onClick={close}>
            ×
          </button>
        </p>
      )}
    </div>
  )
}

function useIsWaiting(): boolean {
  const isPending = pendingActions.value.length > 0
  const [isSlow, setSlow] = useState(false)
  useEffect(() => {
    if (!isPending) return setSlow(false)
    const timer = setTimeout(() => setSlow(true), slowAfterMs)
    return () => clearTimeout(timer)
  }, [isPending])
  return isPending && isSlow
}
