// The text in the editor of manifests. It outlives the panel, so that closing the panel loses nothing.

import { signal } from '@preact/signals'
import { examples } from './example-manifests.js'

export const isEditorOpen = signal(false)
export const manifestDraft = signal('')

/** An example replaces another one, but follows whatever the user has typed. */
export function addExample(example: string): void {
  const draft = manifestDraft.value
  const isTyped = draft.trim() !== '' && !examples.some(({ text }) => text === draft)
  manifestDraft.value = isTyped ? `${draft.replace(/\n?$/, '\n')}---\n${example}` : example
  isEditorOpen.value = true
}
