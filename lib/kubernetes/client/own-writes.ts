// Tracks the writes of a client that its informers have not observed yet. A controller that acts on a cache that lags
// behind its own writes repeats them: it may create a second pod for one replica, count a failure twice, or assign one
// address twice.
//
// Each acknowledged write gets a sequence number. Once `isSeen` returns true for a number, every tracked informer
// reflects all writes up to that number, or a later state. Writes that got no response are not covered. Neither are
// informers with a selector, which may never observe a write.
//
// After five minutes a write counts as observed, just as upstream's expectations expire. A level-triggered controller
// can recover from doing something twice, but not from waiting forever.

import { type ApiObject, isBeingDeleted, objectKey } from '../object/index.js'
import type { Informer } from './informer.js'
import type { Resource } from './resource.js'

/** The outcome that the server reported for a write of one object. */
export type Write =
  | { readonly is: 'stored'; readonly object: ApiObject }
  /** `deleted` means that the object was deleted or is terminating. `missing` means that the server has no such object. */
  | { readonly is: 'deleted' | 'missing'; readonly metadata: Pick<ApiObject['metadata'], 'namespace' | 'name' | 'uid'> }

interface Unseen {
  readonly write: Write
  readonly number: number
  readonly untilMs: number
  /** The number of lists that the informer had started by the time of the write. Any later list reflects the write. */
  readonly lists: number
}

const unseenMaxMs = 300_000

export class OwnWrites {
  readonly #clock: { readonly nowMs: number }
  readonly #unseen = new Map<Informer<ApiObject>, Unseen[]>() // Each list is ordered oldest first.
  #last = 0

  constructor(clock: { readonly nowMs: number }) {
    this.#clock = clock
  }

  follow(informer: Informer<ApiObject>): void {
    if (!informer.isUnfiltered) return
    this.#unseen.set(informer, [])
    const listed = (): void => {
      const later = this.#unseen.get(informer)?.filter(({ lists }) => lists >= informer.counters.lists)
      this.#unseen.set(informer, later ?? [])
    }
    informer.addHandler({ listed })
  }

  note({ group, plural }: Resource, write: Write): void {
    for (const [{ resource, counters }, unseen] of this.#unseen) {
      if (resource.plural !== plural || resource.group !== group) continue
      unseen.push({ write, number: ++this.#last, untilMs: this.#clock.nowMs + unseenMaxMs, lists: counters.lists })
    }
  }

  /** The sequence number of the most recent write. */
  get mark(): number {
    return this.#last
  }

  isSeen(mark: number): boolean {
    this.forgetSeen()
    for (const [first] of this.#unseen.values()) if (first !== undefined && first.number <= mark) return false
    return true
  }

  forgetSeen(): void {
    for (const [informer, unseen] of this.#unseen) {
      // Writes are checked in order, because an object that is missing from the cache may be one whose creation has not
      // been observed yet.
      const first = unseen.findIndex(({ write, untilMs }) => this.#clock.nowMs < untilMs && !isShown(informer, write))
      unseen.splice(0, first < 0 ? unseen.length : first)
    }
  }

  /** When the oldest unobserved write expires, on the real clock. */
  get dueMs(): number {
    let dueMs = Number.POSITIVE_INFINITY
    for (const [first] of this.#unseen.values()) dueMs = Math.min(dueMs, first?.untilMs ?? dueMs)
    return dueMs
  }
}

function isShown({ store, resourceVersion }: Informer<ApiObject>, write: Write): boolean {
  const metadata = write.is === 'stored' ? write.object.metadata : write.metadata
  const found = store.get(objectKey(metadata))
  const known = found?.metadata.uid === metadata.uid ? found : undefined
  if (write.is !== 'stored') return known === undefined || (write.is === 'deleted' && isBeingDeleted(known))
  if (Number(resourceVersion) < Number(write.object.metadata.resourceVersion)) return false
  // A write that removes the last finalizer deletes the object, and its response may have the revision of the previous state.
  return known === undefined || !isBeingDeleted(write.object) || hasFinalizers(write.object) || !hasFinalizers(known)
}

const hasFinalizers = ({ metadata }: ApiObject): boolean => (metadata.finalizers ?? []).length > 0
