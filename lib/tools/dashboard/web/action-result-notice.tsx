// Shows the result of the last action for a few seconds. An error stays until the user closes it.

import { useEffect } from 'preact/hooks'
import type { DashboardState } from './dashboard-state.js'

const displayMs = 8000

export function Notice({ dashboard }: { readonly dashboard: DashboardState }) {
  const notice = dashboard.notice.value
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
