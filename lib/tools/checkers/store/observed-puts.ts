// Collects what responses reveal about earlier revisions, such as which keys they put or created. The replay checks
// these facts at those earlier revisions too, not only at the revision of the response.

import type { StoreKeyValue } from '../../../store/storage/index.js'
import { equalKeyValues, type StoreOperation } from './history.js'
import { keyValuesOf } from './response-comparison.js'

const noKeys: ReadonlySet<string> = new Set()

export class ObservedPuts {
  readonly #puts = new Map<number, StoreKeyValue[]>()
  readonly #sources = new Map<StoreKeyValue, StoreOperation>()
  readonly #created = new Map<number, Set<string>>()

  add(operation: StoreOperation): void {
    for (const kv of keyValuesOf(operation)) {
      const existing = this.#puts.get(kv.modRevision)
      if (existing === undefined) this.#puts.set(kv.modRevision, [kv])
      else if (!existing.some(other => equalKeyValues(other, kv))) existing.push(kv)
      else continue
      this.#sources.set(kv, operation)
      const { createRevision, key } = kv
      this.#created.getOrInsertComputed(createRevision, () => new Set()).add(key)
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
  keysCreatedAt(revision: number): ReadonlySet<string> {
    return this.#created.get(revision) ?? noKeys
  }

  /** Returns the first operation whose response showed this put. */
  sourceOf(kv: StoreKeyValue): StoreOperation {
    return this.#sources.get(kv) as StoreOperation
  }
}
