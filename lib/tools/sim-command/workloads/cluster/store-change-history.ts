// Holds every change to the API objects in the store, in the order in which one watcher received them, and answers
// queries about the changes. The store workloads verify that watches are correct, so this history serves as the
// reference for all other checks.

import { type ApiObject, withoutNulls } from '../../../../kubernetes/object/index.js'
import { type Flow, open, sleep } from '../../../../runtime/actor/index.js'
import type { StoreEvent, StoreRef } from '../../../../store/storage/index.js'
import type { ApiChange, ApiRecorder } from '../../../checkers/index.js'

const registryRoot = '/registry/'
const registryEnd = '/registry0'
const openTimeoutMs = 1_000
const idleMs = 2_000
const pauseMs = 50
const window = 4096

interface Change {
  readonly revision: number
  /** The object's key, for example `configmaps/default/a`. */
  readonly key: string
  /** The stored bytes of the object, without its resource version. It is undefined for a deletion. */
  readonly value: Uint8Array | undefined
}

/** A `Change` whose value has been parsed into an object. */
interface ObjectChange<T extends ApiObject> {
  readonly key: string
  readonly revision: number
  readonly state: T | undefined
}

const decoder = new TextDecoder()
function parse<T extends ApiObject>(value: Uint8Array): T {
  const text = decoder.decode(value)
  return withoutNulls(JSON.parse(text) as T, text)
}

/** Rewrites the storage prefixes of resources that the apiserver does not store directly under their own name. */
const storagePrefixes = new Map([
  ['services/specs/', 'services/'],
  ['services/endpoints/', 'endpoints/'],
  ['apiextensions.k8s.io/', ''],
  ['chaos.kabuki.dev/', '']
])

function keyOf(stored: string): string {
  const key = stored.slice(registryRoot.length)
  for (const [prefix, resource] of storagePrefixes)
    if (key.startsWith(prefix)) return resource + key.slice(prefix.length)
  return key
}

export class ClusterHistory {
  readonly #changes: Change[] = []
  revision = 0
  readonly #parsedByResource = new Map<string, readonly ObjectChange<ApiObject>[]>() // Caches the results of `objects`.
  readonly #stores: readonly StoreRef[]
  #storeIndex = 0

  constructor(stores: readonly StoreRef[]) {
    this.#stores = stores
  }

  *follow(): Flow<void> {
    for (;;) {
      yield* this.#watchOnce()
      this.#storeIndex++
      yield* sleep('monotonic', pauseMs)
    }
  }

  *#watchOnce(): Flow<void> {
    const store = this.#stores[this.#storeIndex % this.#stores.length] as StoreRef
    const request = { key: registryRoot, end: registryEnd, startRevision: this.revision + 1 }
    const opened = yield* open(store, openTimeoutMs, 'watch', request, window)
    if (!opened.ok) return
    try {
      for (;;) {
        const batch = yield* opened.value.next(idleMs)
        if (batch.kind !== 'items') return
        for (const { events, revision } of batch.items) {
          for (const event of events) this.#recordEvent(event)
          this.revision = Math.max(this.revision, revision)
        }
      }
    } finally {
      opened.value.close()
    }
  }

  #recordEvent({ type, kv: { key, modRevision: revision, value } }: StoreEvent): void {
    if (revision > this.revision)
      this.#changes.push({ revision, key: keyOf(key), value: type === 'delete' ? undefined : value })
  }

  /** Returns all changes to a resource. The result is cached, so call this only after the run has ended. */
  objects<T extends ApiObject>(resource: string): readonly ObjectChange<T>[] {
    const cached = this.#parsedByResource.get(resource) as readonly ObjectChange<T>[] | undefined
    if (cached !== undefined) return cached
    const resourceChanges = this.#changes.filter(({ key }) => key.startsWith(`${resource}/`))
    const objects = resourceChanges.map(({ key, revision, value }) => ({
      key,
      revision,
      state: value === undefined ? undefined : parse<T>(value)
    }))
    this.#parsedByResource.set(resource, objects)
    return objects
  }

  /** Returns the revision of the last change to any of these resources, or 0 if none has changed yet. */
  lastChangeOf(resources: readonly string[]): number {
    return (
      this.#changes.findLast(({ key }) => resources.some(resource => key.startsWith(`${resource}/`)))?.revision ?? 0
    )
  }

  /** The current revision of each object of a resource, by `namespace/name`. */
  currentRevisions(resource: string): ReadonlyMap<string, number> {
    const revisions = new Map<string, number>()
    for (const { key, revision, value } of this.#changes) {
      if (!key.startsWith(`${resource}/`)) continue
      const name = key.slice(resource.length + 1)
      if (value === undefined) revisions.delete(name)
      else revisions.set(name, revision)
    }
    return revisions
  }

  /** Yields the stored changes against which the API guarantees are checked. */
  *apiChanges(resources: Iterable<string>, recorder: ApiRecorder): Iterable<ApiChange> {
    for (const resource of resources) {
      for (const { key, revision, state } of this.objects(resource))
        yield {
          key,
          revision,
          state: state === undefined ? undefined : recorder.storedState(resource, state, revision)
        }
    }
  }
}
