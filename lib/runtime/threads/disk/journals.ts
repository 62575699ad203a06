// Journals: those of the actors of one thread, each opened when it is first written.

import * as path from 'node:path'
import { Journal, syncedBytes } from './journal.js'
import { markFileOf } from './journal-mark.js'

export class Journals {
  readonly #root: string
  readonly #opened: (owner: string, directory: string, synced: SharedArrayBuffer) => void
  readonly #journals = new Map<string, Journal>()

  constructor(root: string, opened: (owner: string, directory: string, synced: SharedArrayBuffer) => void) {
    this.#root = root
    this.#opened = opened
  }

  of(owner: string): Journal {
    const known = this.#journals.get(owner)
    if (known !== undefined) return known
    const synced = new SharedArrayBuffer(syncedBytes)
    const journal = new Journal(path.join(this.#root, owner), synced, markFileOf(path.dirname(this.#root), owner))
    this.#journals.set(owner, journal)
    this.#opened(owner, journal.directory, synced)
    return journal
  }

  end(owner: string): void {
    this.#journals.get(owner)?.close()
    this.#journals.delete(owner)
  }

  close(): void {
    for (const journal of this.#journals.values()) journal.close()
  }
}
