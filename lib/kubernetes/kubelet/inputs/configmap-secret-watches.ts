// Watches the ConfigMaps and Secrets that this node's pods refer to. Each object has one watch by name for as
// long as a pod uses it. As in upstream's watch-based manager, the watch stops if the object is immutable.
//
// Trust bundles and certificate requests are watched as whole collections, also once and only while a pod needs them.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { type ApiClient, type ClientContext, Informer, type InformerOptions, resources } from '../../client/index.js'
import type { ConfigMap, Secret } from '../../kinds/index.js'
import type { ApiObject } from '../../object/index.js'

export type ProjectedObject = ConfigMap | Secret
export type ProjectedKind = 'configMaps' | 'secrets'

/** Upstream waits this long for a new watch. */
const syncTimeoutMs = 1_000
const syncPollMs = { min: 1, max: 50 }

/** Returns upstream's error message for a watch that has not synced in time. */
export const cacheSyncFailure = (kind: ProjectedKind): string =>
  `failed to sync ${kind === 'secrets' ? 'secret' : 'configmap'} cache: timed out waiting for the condition`

/** Receives the current object and then every change. The argument is undefined if the object does not exist. */
type Watcher = (object: ProjectedObject | undefined) => void

interface WatchEntry<T extends ApiObject = ProjectedObject> {
  readonly informer: Informer<T>
  readonly watchers: Set<(object: T | undefined) => void>
}

export interface SharedWatch<T extends ApiObject> {
  readonly informer: Informer<T>
  release(): void
}

export class ObjectWatches {
  readonly #ctx: ClientContext
  readonly #client: ApiClient
  readonly #entries = new Map<string, WatchEntry>()

  constructor(ctx: ClientContext, client: ApiClient) {
    this.#ctx = ctx
    this.#client = client
  }

  get size(): number {
    return this.#entries.size
  }

  /** Returns a function that removes the watcher. The watch stops when its last watcher is removed. */
  watch(kind: ProjectedKind, namespace: string, name: string, watcher: Watcher): () => void {
    const key = keyOf(kind, namespace, name)
    const entry = this.#entries.get(key) ?? this.#startWatch(key, kind, namespace, name)
    entry.watchers.add(watcher)
    if (entry.informer.synced) watcher(currentObject(entry))
    return this.#releaser(key, entry, watcher)
  }

  isSynced(kind: ProjectedKind, namespace: string, name: string): boolean {
    return this.#entries.get(keyOf(kind, namespace, name))?.informer.synced === true
  }

  /** Returns the last known state of a watched object. */
  find(kind: ProjectedKind, namespace: string, name: string): ProjectedObject | undefined {
    const entry = this.#entries.get(keyOf(kind, namespace, name))
    return entry && currentObject(entry)
  }

  /** Waits briefly for the watches of these objects. Returns the name of one whose watch has still not synced. */
  *awaitSync(kind: ProjectedKind, namespace: string, names: ReadonlySet<string>): Flow<string | undefined> {
    const deadlineMs = this.#ctx.nowMs + syncTimeoutMs
    let pollMs = syncPollMs.min
    for (const name of names) {
      while (!this.isSynced(kind, namespace, name)) {
        if (this.#ctx.nowMs >= deadlineMs) return name
        yield* sleep('monotonic', pollMs)
        pollMs = Math.min(2 * pollMs, syncPollMs.max)
      }
    }
    return undefined
  }

  /**
   * Calls `watcher` for each object that is added, updated or deleted, and with undefined once the initial list has
   * synced.
   */
  watchAll<T extends ApiObject>(options: InformerOptions<T>, watcher: (object: T | undefined) => void): SharedWatch<T> {
    const key = `${options.resource.plural}?${options.fieldSelector}`
    const existing = this.#entries.get(key) as WatchEntry<T> | undefined
    const entry: WatchEntry<T> = existing ?? {
      informer: new Informer(this.#ctx, this.#client, options),
      watchers: new Set()
    }
    const { informer, watchers } = entry
    watchers.add(watcher)
    if (existing === undefined) {
      this.#entries.set(key, entry as unknown as WatchEntry)
      const notify = (object?: T): void => {
        for (const listener of [...watchers]) listener(object)
      }
      informer.addHandler({
        add: (object, initial) => initial || notify(object),
        update: (old, object) => (old === object ? undefined : notify(object)),
        delete: notify
      })
      informer.whenSynced(notify)
      informer.start()
    }
    return { informer, release: this.#releaser(key, entry, watcher) }
  }

  #releaser<T extends ApiObject>(
    key: string,
    entry: WatchEntry<T>,
    watcher: (object: T | undefined) => void
  ): () => void {
    return () => {
      if (!entry.watchers.delete(watcher) || entry.watchers.size > 0) return
      this.#entries.delete(key)
      this.#stop(entry)
    }
  }

  #startWatch(key: string, kind: ProjectedKind, namespace: string, name: string): WatchEntry {
    const options = { resource: resources[kind], namespace, fieldSelector: `metadata.name=${name}` }
    const entry: WatchEntry = {
      informer: new Informer<ProjectedObject>(this.#ctx, this.#client, options),
      watchers: new Set()
    }
    this.#entries.set(key, entry)
    const notify = (object: ProjectedObject | undefined): void => {
      for (const watcher of [...entry.watchers]) watcher(object)
      if (object?.immutable === true) this.#stop(entry)
    }
    entry.informer.addHandler({
      add: notify,
      update: (old, object) => (old === object ? undefined : notify(object)),
      delete: () => notify(undefined)
    })
    entry.informer.whenSynced(() => {
      if (currentObject(entry) === undefined) notify(undefined)
    })
    entry.informer.start()
    return entry
  }

  // The informer is stopped in a separate turn, because it must not be stopped from within its own handler.
  #stop<T extends ApiObject>({ informer }: WatchEntry<T>): void {
    this.#ctx.run(
      (function* () {
        yield* sleep('monotonic', 0)
        informer.stop()
      })()
    )
  }
}

const keyOf = (kind: ProjectedKind, namespace: string, name: string): string => `${kind}/${namespace}/${name}`

const currentObject = ({ informer }: WatchEntry): ProjectedObject | undefined => [...informer.store.values()][0]
