// OwnWrites: what a client has written and its informers do not show yet. Whoever decides by an informer that lies behind its own writes does
// them again: a second pod for one replica, a failure counted twice, one address given to two.
//
// Guarantee: once `isSeen(mark)`, every informer that is followed shows each write that was answered before `mark` was read, or a later state.
// It says nothing of writes without an answer, nor of informers with a selector, which need never show a write. After five minutes a write
// counts as seen, as upstream's expectations expire: a level-triggered controller survives doing something twice, but not waiting for ever.

import { type ApiObject, isBeingDeleted, objectKey } from '../object/index.js'
import type { Informer } from './informer.js'
import type { Resource } from './resource.js'

/** What the server answered to a write of one object. */
export type Write =
  | { readonly is: 'stored'; readonly object: ApiObject }
  /** `deleted`: it is gone or on its way out. `missing`: the server has no such object. */
  | { readonly is: 'deleted' | 'missing'; readonly metadata: Pick<ApiObject['metadata'], 'namespace' | 'name' | 'uid'> }

interface Unseen {
  readonly write: Write
  readonly number: number
  readonly untilMs: number
  readonly lists: number // How many the informer had begun: a later one shows all that was written.
}

const unseenMaxMs = 300_000

export class OwnWrites {
  readonly #clock: { readonly nowMs: number }
  readonly #unseen = new Map<Informer<ApiObject>, Unseen[]>() // The oldest first.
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

  /** Stands for all writes so far. */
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
      // In their order: an object that is not there may be one whose creation is still to be shown.
      const first = unseen.findIndex(({ write, untilMs }) => this.#clock.nowMs < untilMs && !isShown(informer, write))
      unseen.splice(0, first < 0 ? unseen.length : first)
    }
  }

  /** When the oldest write is given up, on the real clock. */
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
  // A write that takes the last finalizer deletes the object, and its answer may have the revision of the state before.
  return known === undefined || !isBeingDeleted(write.object) || hasFinalizers(write.object) || !hasFinalizers(known)
}

const hasFinalizers = ({ metadata }: ApiObject): boolean => (metadata.finalizers ?? []).length > 0
