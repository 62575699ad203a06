// The panel in which the user applies objects as YAML or JSON and sees the result.

import { useEffect, useState } from 'preact/hooks'
import { readAction } from '../actions/index.js'
import type { DashboardState, Notice } from './dashboard-state.js'
import { examples } from './example-manifests.js'
import { addExample, isEditorOpen, manifestDraft } from './manifest-draft.js'
import { performOnce } from './pending-actions.js'

export function Editor({ dashboard }: { readonly dashboard: DashboardState }) {
  const [isBusy, setBusy] = useState(false)
  const [result, setResult] = useState<Notice | undefined>(undefined)
  const text = manifestDraft.value
  useEffect(() => {
    let isCurrent = true
    void result?.final?.then(final => {
      if (!isCurrent) return
      setResult(final)
      if (dashboard.notice.value === final) dashboard.notice.value = undefined
    })
    return () => {
      isCurrent = false
    }
  }, [result])
  const apply = async (): Promise<void> => {
    if (isBusy || text.trim() === '') return
    const action = readAction({ action: 'apply', text })
    if (typeof action === 'string') return setResult({ text: `Nothing was applied: ${action}.`, isError: true })
    setBusy(true)
    setResult(undefined)
    const notice = await performOnce(dashboard, action)
    // Close the editor on a phone, which has no space for both the editor and the applied objects.
    if (notice?.isError === false && matchMedia('(width < 640px)').matches) {
      isEditorOpen.value = false
      return
    }
    // Display the result next to the manifest instead of as a notice.
    setResult(notice)
    dashboard.notice.value = undefined
    setBusy(false)
  }
  return (
    <section class="panel editor" aria-label="Objects">
      <header>
        <h2>Apply objects</h2>
        <button
          type="button"
          class="quiet"
          aria-label="Close"
          title="Close (Esc)"
          onClick={() => (isEditorOpen.value = false)}
        >
          ×
        </button>
      </header>
      <Examples />
      <textarea
        aria-label="YAML or JSON"
        placeholder="YAML or JSON. Separate objects with ---"
        spellcheck={false}
        autocomplete="off"
        value={text}
        ref={focusIfEmpty}
        onInput={event => (manifestDraft.value = event.currentTarget.value)}
        onKeyDown={event => {
          if (event.key !== 'Enter' || !(event.ctrlKey || event.metaKey)) return
          event.preventDefault()
          void apply()
        }}
      />
      <p>
        <button type="button" class="main" aria-disabled={isBusy || text.trim() === ''} onClick={apply}>
          {isBusy ? 'Applying…' : 'Apply'}
        </button>{' '}
        <span class="soft">{isBusy ? busyReason(dashboard) : 'Ctrl-Enter'}</span>
      </p>
      {result !== undefined && (
        <p role="status" class={result.isError ? 'result bad' : 'result'}>
          {result.text}
        </p>
      )}
    </section>
  )
}

function busyReason(dashboard: DashboardState): string {
  if (dashboard.speed.value === 0) return 'Time is paused. Resume it to continue.'
  const hasApiserver = dashboard.history
    .actorsAt(dashboard.displayedUs.value)
    .some(({ actor, state }) => actor === 'apiserver' && state !== 'down')
  return hasApiserver ? '' : 'Waiting for an apiserver to start.'
}

const Examples = () => (
  <p class="examples">
    {examples.map(({ title, text }) => (
      <button key={title} type="button" onClick={() => addExample(text)}>
        {title}
      </button>
    ))}
  </p>
)

/** Focuses the text area when it is mounted empty, because the user is about to type. */
const focusIfEmpty = (element: HTMLTextAreaElement | null): void => {
  if (element !== null && element.value === '') element.focus()
}
