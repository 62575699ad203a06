// Holds the journals of one thread's actors, and opens each on first use.

import * as path from 'node:path'
import type { Scheduler } from '../clocks/host-timers.js'
import { diskConditionOf } from './disk-faults.js'
import { corruptJournal, Journal, syncedBytes } from './journal.js'
import { markFileOf } from './journal-synced-position-file.js'

export class Journals {
  readonly #root: string
  readonly #published: ReadonlyMap<string, unknown>
  readonly #scheduler: Scheduler
  readonly #onOpened: (owner: string, directory: string, synced: SharedArrayBuffer) => void
  readonly #journals = new Map<string, Journal>()

  constructor(
    root: string,
    published: ReadonlyMap<string, unknown>,
    scheduler: Scheduler,
    onOpened: (owner: string, directory: string, synced: SharedArrayBuffer) => void
  ) {
    this.#root = root
    this.#published = published
    this.#scheduler = scheduler
    this.#onOpened = onOpened
  }

  of(owner: string): Journal {
    const existing = this.#journals.get(owner)
    if (existing !== undefined) return existing
    const synced = new SharedArrayBuffer(syncedBytes)
    const condition = () => diskConditionOf(this.#published, owner)
    const journal = new Journal(
      path.join(this.#root, owner),
      synced,
      markFileOf(path.dirname(this.#root), owner),
      condition
    )
    this.#journals.set(owner, journal)
    this.#onOpened(owner, journal.directory, synced)
    return journal
  }

  /**
   * Returns true if the save is complete. Returns false if a fault has slowed the disk, and calls `onSaved` after the
   * delay.
   */
  save(owner: string, bytes: Uint8Array, segment: number, onSaved: () => void): boolean {
    const journal = this.of(owner)
    journal.append(bytes, segment)
    const delayMs = journal.condition()?.delayMs
    if (delayMs !== undefined) this.#scheduler.after(delayMs, onSaved)
    return delayMs === undefined
  }

  closeJournal(owner: string): void {
    this.#journals.get(owner)?.close()
    this.#journals.delete(owner)
  }

  close(): void {
    for (const journal of this.#journals.values()) journal.close()
  }
}

/**
 * Corrupts an actor's journal, which the actor notices when it next reads it. Returns false if the actor has saved
 * nothing.
 */
export const corruptDisk = (dataDir: string, owner: string): boolean =>
  corruptJournal(path.join(dataDir, 'disks', owner), markFileOf(dataDir, owner))
