// Assigns resource versions to objects that are polled, and keeps their latest changes for watches. The changes since a
// revision always lead to the current state, but an object that appears and disappears between two polls is missed.

import type { KabukiObject, KabukiObjectChange } from '../../../kubernetes/apiserver/index.js'

const changesMax = 1_000

export class ObjectJournal {
  readonly #objects = new Map<string, { readonly text: string; readonly object: KabukiObject }>()
  #changes: KabukiObjectChange[] = []
  #revision: number

  /** `revision` must be higher than any revision of an earlier process, so that old watches expire. */
  constructor(revision: number) {
    this.#revision = revision
  }

  get revision(): number {
    return this.#revision
  }

  /** All objects, sorted by name. */
  get objects(): KabukiObject[] {
    return [...this.#objects.keys()].sort().map(name => this.get(name) as KabukiObject)
  }

  get(name: string): KabukiObject | undefined {
    return this.#objects.get(name)?.object
  }

  /**
   * Replaces the full set of objects, and records the differences. A changed UID counts as a deletion and a creation.
   */
  sync(objects: readonly KabukiObject[]): void {
    const uids = new Map(objects.map(({ metadata }) => [metadata.name, metadata.uid]))
    for (const [name, { object }] of this.#objects) {
      if (uids.get(name) === object.metadata.uid) continue
      this.#objects.delete(name)
      this.#changes.push({ before: object, revision: ++this.#revision })
    }
    for (const current of objects) {
      const [name, text] = [current.metadata.name ?? '', JSON.stringify(current)]
      const cached = this.#objects.get(name)
      if (cached?.text === text) continue
      const revision = ++this.#revision
      const object = { ...current, metadata: { ...current.metadata, resourceVersion: String(revision) } }
      this.#objects.set(name, { text, object })
      this.#changes.push({ ...(cached && { before: cached.object }), after: object, revision })
    }
    this.#changes = this.#changes.slice(-changesMax)
  }

  /** Returns the changes after a revision, or undefined if they were discarded or the revision is unknown. */
  changesSince(revision: number): readonly KabukiObjectChange[] | undefined {
    const count = this.#revision - revision
    return count < 0 || count > this.#changes.length ? undefined : this.#changes.slice(this.#changes.length - count)
  }
}
