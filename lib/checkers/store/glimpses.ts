// Collects what responses reveal about earlier revisions, such as which keys they put or created. The replay checks these facts at those
// earlier revisions too, not only at the revision of the response.

import type { StoreKeyValue } from '../../store/storage/index.js'
import { keyValuesOf } from './answers.js'
import { equalKeyValues, type Operation } from './history.js'

const none: ReadonlySet<string> = new Set()

export class Glimpses {
  readonly #puts = new Map<number, StoreKeyValue[]>()
  readonly #by = new Map<StoreKeyValue, Operation>()
  readonly #created = new Map<number, Set<string>>()

  add(operation: Operation): void {
    for (const kv of keyValuesOf(operation)) {
      const there = this.#puts.get(kv.modRevision)
      if (there === undefined) this.#puts.set(kv.modRevision, [kv])
      else if (!there.some(other => equalKeyValues(other, kv))) there.push(kv)
      else continue
      this.#by.set(kv, operation)
      const { createRevision, key } = kv
      const created = this.#created.get(createRevision)
      if (created === undefined) this.#created.set(createRevision, new Set([key]))
      else created.add(key)
    }
  }

  putsOf(revision: number): readonly StoreKeyValue[] | undefined {
    return this.#puts.get(revision)
  }

  /** Returns the observed puts of all revisions. */
  all(): StoreKeyValue[] {
    return [...this.#puts.values()].flat()
  }

  /** Returns the keys that are known to have been created at this revision. */
  createdAt(revision: number): ReadonlySet<string> {
    return this.#created.get(revision) ?? none
  }

  /** Returns the first operation whose response showed this put. */
  by(kv: StoreKeyValue): Operation {
    return this.#by.get(kv) as Operation
  }
}
