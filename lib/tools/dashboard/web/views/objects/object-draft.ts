// The text in which a user edits an object, or recreates a deleted one. Only its success or *Discard* ends a draft.

import { type Signal, signal } from '@preact/signals'
import type { TracedObject } from '../../../../../runtime/trace/index.js'
import type { DashboardState, Notice } from '../../dashboard-state.js'
import type { Edit, Recreation } from './edit.js'

const drafts = new WeakMap<DashboardState, Map<string, ObjectDraft>>()

/** Returns the same draft for as long as the page shows this cluster. */
export function draftOf(dashboard: DashboardState, key: string): ObjectDraft {
  const byKey = drafts.getOrInsertComputed(dashboard, () => new Map())
  return byKey.getOrInsertComputed(key, () => new ObjectDraft(dashboard, key))
}

export class ObjectDraft {
  readonly isOpen = signal(false)
  /** This is undefined until the object has been read. */
  readonly text: Signal<string | undefined> = signal(undefined)
  readonly isBusy = signal(false)
  readonly result: Signal<Notice | undefined> = signal(undefined)
  /** The newer changes that the user has been warned of. The next attempt overwrites them. */
  readonly overwritten: Signal<readonly string[]> = signal([])
  readonly #dashboard: DashboardState
  readonly #key: string
  #initialText: string | undefined
  #edit: Edit | Recreation | undefined

  constructor(dashboard: DashboardState, key: string) {
    this.#dashboard = dashboard
    this.#key = key
  }

  /** Shows the typed text again, or else starts from the object as it is now. */
  async open(deleted: TracedObject | undefined): Promise<void> {
    if (this.text.value === this.#initialText && !this.isBusy.value) this.discard()
    this.isOpen.value = true
    if (this.text.value !== undefined) return
    await this.#run(async () => {
      const { Edit, Recreation } = await import('./edit.js')
      this.#edit =
        deleted === undefined
          ? await Edit.start(this.#dashboard, this.#key)
          : new Recreation(this.#dashboard, this.#key, deleted)
      this.#initialText = this.#edit.text
      this.text.value = this.#initialText
    })
  }

  write(text: string): void {
    this.text.value = text
    this.overwritten.value = []
    // The success of the earlier text must not discard this one.
    if (this.result.value?.final !== undefined) this.result.value = undefined
  }

  discard(): void {
    this.isOpen.value = false
    this.text.value = undefined
    this.result.value = undefined
    this.overwritten.value = []
    this.#initialText = undefined
    this.#edit = undefined
  }

  apply(): Promise<void> {
    return this.#run(async () => {
      const text = this.text.value ?? ''
      const outcome = await this.#edit?.apply(text, this.overwritten.value)
      if (outcome === undefined) return
      this.overwritten.value = outcome.overwritten ?? []
      this.#showResult(outcome)
      void outcome.final?.then(final => this.result.value === outcome && this.#showResult(final))
    })
  }

  #showResult(result: Notice): void {
    const { notice } = this.#dashboard
    if (!result.isError && result.final === undefined) {
      notice.value = result
      return this.discard()
    }
    this.result.value = result
    const isInView = this.isOpen.value && this.#dashboard.selection.value?.name === this.#key
    notice.value = isInView ? undefined : result
  }

  async #run(work: () => Promise<void>): Promise<void> {
    if (this.isBusy.value) return
    this.isBusy.value = true
    this.result.value = undefined
    try {
      await work()
    } catch (error) {
      this.result.value = { text: (error as Error).message, isError: true }
    } finally {
      this.isBusy.value = false
    }
  }
}
