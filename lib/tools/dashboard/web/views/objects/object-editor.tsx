// The form in which a user edits an object. Escape hides it, and keeps its text.

import { useEffect, useRef } from 'preact/hooks'
import type { ObjectDraft } from './object-draft.js'

export function ObjectEditor({ draft, title }: { readonly draft: ObjectDraft; readonly title: string }) {
  const text = draft.text.value
  const result = draft.result.value
  const isBusy = draft.isBusy.value
  const form = useRef<HTMLFormElement>(null)
  useEffect(() => void form.current?.scrollIntoView({ block: 'nearest' }), [text === undefined, result])
  const area = useRef<HTMLTextAreaElement>(null)
  useEffect(() => {
    // The form also appears when the user selects an object that has an open draft. The focus then stays in the tree.
    if (area.current?.closest('.details')?.contains(document.activeElement) !== true) return
    area.current.focus({ preventScroll: true })
    area.current.setSelectionRange(0, 0)
  }, [text === undefined])
  const handleKeyDown = (event: KeyboardEvent): void => {
    event.stopPropagation()
    if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) void draft.apply()
    if (event.key === 'Escape') draft.isOpen.value = false
  }
  return (
    <form
      class="draft"
      data-opened-by="edit-object"
      ref={form}
      onSubmit={event => {
        event.preventDefault()
        void draft.apply()
      }}
    >
      {text === undefined && isBusy && <p class="soft">Reading the object…</p>}
      {text !== undefined && (
        <textarea
          aria-label={`${title} as YAML`}
          ref={area}
          rows={16}
          spellcheck={false}
          readOnly={isBusy}
          value={text}
          onInput={event => draft.write(event.currentTarget.value)}
          onKeyDown={handleKeyDown}
        />
      )}
      {result !== undefined && (
        <p role="status" class={result.isError ? 'result bad' : 'result'}>
          {result.text}
        </p>
      )}
      {text !== undefined && (
        <div class="actions">
          <button type="submit" class="main" aria-disabled={isBusy}>
            {draft.overwritten.value.length > 0 ? 'Overwrite' : 'Apply'}
          </button>
          <button type="button" disabled={isBusy} onClick={() => draft.discard()}>
            Discard
          </button>
        </div>
      )}
    </form>
  )
}
