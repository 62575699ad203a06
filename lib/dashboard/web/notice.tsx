// Shows the result of the last action for a few seconds. An error stays until the user closes it.

import { useEffect } from 'preact/hooks'
import type { Play } from './play.js'

const shownMs = 8000

export function Notice({ play }: { readonly play: Play }) {
  const notice = play.notice.value
  const close = (): void => {
    play.notice.value = undefined
  }
  useEffect(() => {
    if (notice === undefined || notice.isBad) return
    const timer = setTimeout(close, shownMs)
    return () => clearTimeout(timer)
  }, [notice])
  return (
    <div role="status" class="notice">
      {notice !== undefined && (
        <p class={notice.isBad ? 'bad' : ''}>
          <span>{notice.text}</span>
          <button type="button" class="quiet" aria-label="Close" onClick={close}>
            ×
          </button>
        </p>
      )}
    </div>
  )
}
