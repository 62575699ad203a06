// Counts the writes to some objects, or says why their number is not known.
//
// The simulator reports each write when it is stored. On threads, a watch delivers them, and a watch that cannot be
// resumed has missed an unknown number.

import { objectKey } from '../../../kubernetes/object/index.js'
import type { TracedObject } from '../../../runtime/trace/index.js'
import { describeApiError, type ExperimentApiClient } from './api-client.js'
import { type ExperimentHost, startDeadline, type Task } from './cluster-interface.js'
import { type ConditionObserver, keepWatching } from './condition-observer.js'
import type { ObjectSelection } from './expected-condition.js'
import type { FollowedObjects } from './followed-objects.js'
import { selectionMatcherOf, storagePrefixOf } from './stored-objects.js'

interface Write {
  readonly atMs: number
  readonly revision: number
}

const writesMax = 1_000_000
const catchUpTimeoutMs = 30_000

const revisionOf = ({ metadata }: TracedObject): number => Number(metadata.resourceVersion)

export class WriteCounter {
  readonly #host: ExperimentHost
  readonly #client: ExperimentApiClient
  readonly #selection: ObjectSelection
  readonly #writes: Write[] = []
  /** The selected objects that the simulator has reported, with their revisions. */
  readonly #stored = new Map<string, number>()
  /** When the objects were last listed again. */
  #relistedMs: number | undefined
  /** When the last watch began that ran to its end. */
  #watchedFromMs = Number.NEGATIVE_INFINITY
  #revision = 0

  constructor(host: ExperimentHost, client: ExperimentApiClient, selection: ObjectSelection) {
    this.#host = host
    this.#client = client
    this.#selection = selection
  }

  /** Reads the initial state, and returns a task that follows the writes until it is cancelled. */
  *start(observer: ConditionObserver): Task<Task<unknown>> {
    const resource = yield* this.#client.resolveResource(this.#selection)
    const isSelected = selectionMatcherOf(resource, this.#selection)
    const onStored = (object: TracedObject, isDeleted: boolean): void => {
      const key = objectKey(object.metadata)
      if (this.#stored.delete(key) || isSelected(object)) this.#add(revisionOf(object))
      if (isSelected(object) && !isDeleted) this.#stored.set(key, revisionOf(object))
    }
    const stored = this.#host.followStored?.(storagePrefixOf(resource), onStored)
    for (const object of stored?.filter(isSelected) ?? [])
      this.#stored.set(objectKey(object.metadata), revisionOf(object))
    return yield* observer.follow(
      this.#selection,
      (objects, change) => {
        this.#revision = change.revision
        if (change.type === 'relist') this.#onRelist(objects, change.revision)
        else if (change.type === 'event' && stored === undefined) this.#add(change.revision)
        return keepWatching
      },
      () => false,
      (isComplete, beganMs) => {
        if (isComplete) this.#watchedFromMs = beganMs
      }
    )
  }

  /** Returns the number of writes from that time until now, or the reason why it is not known. */
  *countSince(fromMs: number): Task<number | string> {
    const lastRevision = this.#host.followStored === undefined ? yield* this.#catchUp(fromMs) : Number.POSITIVE_INFINITY
    if (typeof lastRevision === 'string') return lastRevision
    if (this.#writes.length >= writesMax) return `a run can count at most ${writesMax}`
    return this.#writes.filter(({ atMs, revision }) => atMs >= fromMs && revision <= lastRevision).length
  }

  /** Waits until the watch has delivered every write up to now, and returns the present revision. */
  *#catchUp(fromMs: number): Task<number | string> {
    const list = yield* this.#client.list(this.#selection)
    if (!list.ok) return describeApiError(list.error)
    const listedMs = this.#host.nowMs()
    const newest = list.value.items.reduce((revision, item) => Math.max(revision, revisionOf(item)), 0)
    const isOver = startDeadline(this.#host, catchUpTimeoutMs)
    for (; this.#watchedFromMs < listedMs || this.#revision < newest; yield)
      if (isOver()) return 'the API did not deliver the last writes'
    if (this.#relistedMs !== undefined && this.#relistedMs >= fromMs)
      return 'a watch could not be resumed, so it missed some writes: use the simulator'
    return Number(list.value.revision)
  }

  /** The simulator does not report a deletion that was stored while no API server ran. */
  #onRelist(objects: FollowedObjects, listRevision: number): void {
    this.#relistedMs = this.#host.nowMs()
    const listed = new Set(objects.list().map(({ metadata }) => objectKey(metadata)))
    for (const [key, revision] of this.#stored) {
      if (listed.has(key) || revision > listRevision) continue
      this.#stored.delete(key)
      this.#add(listRevision)
    }
  }

  #add(revision: number): void {
    if (this.#writes.length < writesMax) this.#writes.push({ atMs: this.#host.nowMs(), revision })
  }
}
