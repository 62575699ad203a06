// Tracks the writes of a client that its informers have not observed yet. A controller that acts on a cache that lags
// behind its own writes repeats them: it may create a second pod for one replica, count a failure twice, or assign one
// address twice.
//
// Each acknowledged write gets a sequence number. Once `isObserved` returns true for a number, every tracked informer
// reflects all writes up to that number, or a later state. Writes that got no response are not covered. Neither are
// informers with a selector, which may never observe a write.
//
// After five minutes a write counts as observed, just as upstream's expectations expire. A level-triggered controller
// can recover from doing something twice, but not from waiting forever.

import { type ApiObject, isBeingDeleted, objectKey } from '../object/index.js'
import type { Informer } from './informer.js'
import type { Resource } from './resource.js'

/** The outcome that the server reported for a write of one object. */
export type TrackedWrite =
  | { readonly outcome: 'stored'; readonly object: ApiObject }
  /** `cachedRevision` is the result of `cachedRevisionOf` from before the request. */
  | { readonly outcome: 'created'; readonly object: ApiObject; readonly cachedRevision: number }
  /**
   * `deleted` means that the object was deleted or is terminating. `missing` means that the server has no such object.
   */
  | {
      readonly outcome: 'deleted' | 'missing'
      readonly metadata: Pick<ApiObject['metadata'], 'namespace' | 'name' | 'uid'>
    }

interface UnobservedWrite {
  readonly write: TrackedWrite
  readonly sequence: number
  readonly expiresAtMs: number
  /**
   * The number of consistent lists that the informer had started by the time of the write. Any later one reflects it.
   */
  readonly listCount: number
}

const observeTimeoutMs = 300_000

export class WriteTracker {
  readonly #clock: { readonly nowMs: number }
  readonly #unobserved = new Map<Informer<ApiObject>, UnobservedWrite[]>() // Each list is ordered oldest first.
  #lastSequence = 0

  constructor(clock: { readonly nowMs: number }) {
    this.#clock = clock
  }

  trackInformer(informer: Informer<ApiObject>): void {
    if (!informer.isUnfiltered) return
    this.#unobserved.set(informer, [])
    const listed = (): void => {
      const stillPending = this.#unobserved
        .get(informer)
        ?.filter(({ listCount }) => listCount >= informer.counters.consistentLists)
      this.#unobserved.set(informer, stillPending ?? [])
    }
    informer.addHandler({ listed })
  }

  /** Returns the highest revision that an informer of a resource has reached, or 0 if there is none. */
  cachedRevisionOf({ group, plural }: Resource): number {
    let revision = 0
    for (const { resource, resourceVersion } of this.#unobserved.keys())
      if (resource.plural === plural && resource.group === group) revision = Math.max(revision, Number(resourceVersion))
    return revision
  }

  record({ group, plural }: Resource, write: TrackedWrite): void {
    for (const [{ resource, counters }, unobserved] of this.#unobserved) {
      if (resource.plural !== plural || resource.group !== group) continue
      unobserved.push({
        write,
        sequence: ++this.#lastSequence,
        expiresAtMs: this.#clock.nowMs + observeTimeoutMs,
        listCount: counters.consistentLists
      })
    }
  }

  /** The sequence number of the most recent write. */
  get lastSequence(): number {
    return this.#lastSequence
  }

  isObserved(sequence: number): boolean {
    this.pruneObserved()
    for (const [first] of this.#unobserved.values()) if (first !== undefined && first.sequence <= sequence) return false
    return true
  }

  pruneObserved(): void {
    for (const [informer, unobserved] of this.#unobserved) {
      // Writes are checked in order, because an object that is missing from the cache may be one whose creation has not
      // been observed yet.
      const first = unobserved.findIndex(
        ({ write, expiresAtMs }) => this.#clock.nowMs < expiresAtMs && !isReflectedIn(informer, write)
      )
      unobserved.splice(0, first < 0 ? unobserved.length : first)
    }
  }

  /** When the oldest unobserved write expires, on the monotonic clock. */
  get dueMs(): number {
    let dueMs = Number.POSITIVE_INFINITY
    for (const [first] of this.#unobserved.values()) dueMs = Math.min(dueMs, first?.expiresAtMs ?? dueMs)
    return dueMs
  }
}

function isReflectedIn({ store, resourceVersion }: Informer<ApiObject>, write: TrackedWrite): boolean {
  const metadata = 'object' in write ? write.object.metadata : write.metadata
  const found = store.get(objectKey(metadata))
  const cached = found?.metadata.uid === metadata.uid ? found : undefined
  if (!('object' in write)) return cached === undefined || (write.outcome === 'deleted' && isBeingDeleted(cached))
  const revision = Number(write.object.metadata.resourceVersion)
  // A creation gets a revision that an informer had already reached only if the store was restored without a bump. The
  // informer's revision then proves nothing. Updates do not wait in that case, since upstream expects only creations
  // and deletions.
  if (write.outcome === 'created' && revision <= write.cachedRevision) return cached !== undefined
  if (Number(resourceVersion) < revision) return false
  // A write that removes the last finalizer deletes the object, and its response may have the revision of the previous
  // state.
  return cached === undefined || !isBeingDeleted(write.object) || hasFinalizers(write.object) || !hasFinalizers(cached)
}

const hasFinalizers = ({ metadata }: ApiObject): boolean => (metadata.finalizers ?? []).length > 0
