// Tracks, for each key of a work queue, the writes that a controller has made and that its informers do not show yet. A
// controller that acted without them would repeat them, and might create a second pod for one replica.
//
// A write is tracked only if its client has an `Expectation`, and gets a response. As upstream, it expires after five
// minutes, because a controller can recover from doing something twice, but not from waiting forever.

import { type ApiObject, isBeingDeleted, objectKey } from '../object/index.js'
import type { Informer } from './informer.js'
import type { Resource } from './resource.js'

/** The outcome that the server reported for a write of one object. */
export type TrackedWrite =
  | { readonly outcome: 'stored' | 'created'; readonly object: ApiObject }
  /**
   * `deleted` means that the object was deleted or is terminating. `missing` means that the server has no such object.
   */
  | {
      readonly outcome: 'deleted' | 'missing'
      readonly metadata: Pick<ApiObject['metadata'], 'namespace' | 'name' | 'uid'>
    }

/** A client calls this before it sends a write, and calls the result with the outcome. */
export type Expectation = (resource: Resource) => (write: TrackedWrite) => void

interface UnobservedWrite {
  readonly write: TrackedWrite
  readonly informer: Informer<ApiObject>
  /** The revision that the informer had before the request. */
  readonly cachedRevision: number
  readonly expiresAtMs: number
}

const timeoutMs = 300_000

const informerOf = (informers: readonly Informer<ApiObject>[], { group, plural }: Resource) =>
  informers.find(({ resource }) => resource.plural === plural && resource.group === group)

/** Puts each written object into its informer at once, so that there is nothing to wait for. */
export const cachingIn =
  (informers: readonly Informer<ApiObject>[]): Expectation =>
  resource =>
  write => {
    if ('object' in write) informerOf(informers, resource)?.assume(write.object)
  }

export class Expectations {
  readonly #clock: { readonly nowMs: number }
  readonly #informers: readonly Informer<ApiObject>[]
  readonly #unobserved = new Map<string, UnobservedWrite[]>() // Each list is ordered oldest first.
  readonly #callbacks = new Map<string, (() => void)[]>()

  /** Only the writes to the kinds of these informers are tracked. The list may grow later. */
  constructor(clock: { readonly nowMs: number }, informers: readonly Informer<ApiObject>[]) {
    this.#clock = clock
    this.#informers = informers
  }

  of(key: string): Expectation {
    return resource => {
      const informer = informerOf(this.#informers, resource)
      const cachedRevision = Number(informer?.resourceVersion)
      return write => {
        if (informer === undefined) return
        const expiresAtMs = this.#clock.nowMs + timeoutMs
        this.#unobserved.getOrInsert(key, []).push({ write, informer, cachedRevision, expiresAtMs })
      }
    }
  }

  /** Returns whether the informers show all writes of the key. If not, `onMet` is called once they do. */
  areMet(key: string, onMet?: () => void): boolean {
    const unobserved = this.#unobserved.get(key)
    if (unobserved === undefined || this.#prune(unobserved)) return true
    if (onMet !== undefined) this.#callbacks.getOrInsert(key, []).push(onMet)
    return false
  }

  /** Forgets the writes that are observed or have expired. Call it after each batch of messages, and at `dueMs`. */
  settle(): void {
    for (const [key, unobserved] of this.#unobserved) {
      if (!this.#prune(unobserved)) continue
      const callbacks = this.#callbacks.get(key) ?? []
      this.#unobserved.delete(key)
      this.#callbacks.delete(key)
      for (const onMet of callbacks) onMet()
    }
  }

  /** When the oldest unobserved write expires, on the monotonic clock. */
  get dueMs(): number {
    let dueMs = Number.POSITIVE_INFINITY
    for (const [first] of this.#unobserved.values()) dueMs = Math.min(dueMs, first?.expiresAtMs ?? dueMs)
    return dueMs
  }

  /**
   * Returns true if no write is left. Writes are checked in order, because an object that is missing from the cache may
   * be one whose creation has not been observed yet.
   */
  #prune(unobserved: UnobservedWrite[]): boolean {
    const first = unobserved.findIndex(write => this.#clock.nowMs < write.expiresAtMs && !isObserved(write))
    unobserved.splice(0, first < 0 ? unobserved.length : first)
    return first < 0
  }
}

function isObserved({ write, informer: { store, resourceVersion }, cachedRevision }: UnobservedWrite): boolean {
  const metadata = 'object' in write ? write.object.metadata : write.metadata
  const found = store.get(objectKey(metadata))
  const cached = found?.metadata.uid === metadata.uid ? found : undefined
  if (!('object' in write)) return cached === undefined || (write.outcome === 'deleted' && isBeingDeleted(cached))
  const revision = Number(write.object.metadata.resourceVersion)
  // A creation gets a revision that an informer had already reached only if the store was restored without a bump. The
  // informer's revision then proves nothing.
  if (write.outcome === 'created' && revision <= cachedRevision) return cached !== undefined
  if (Number(resourceVersion) < revision) return false
  // A write that removes the last finalizer deletes the object, and its response may have the revision of the previous
  // state.
  return cached === undefined || !isBeingDeleted(write.object) || hasFinalizers(write.object) || !hasFinalizers(cached)
}

const hasFinalizers = ({ metadata }: ApiObject): boolean => (metadata.finalizers ?? []).length > 0
