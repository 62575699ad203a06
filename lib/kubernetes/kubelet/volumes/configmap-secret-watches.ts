// Watches the ConfigMaps and Secrets that are mounted by this node's pods. Each object has one watch by name for as
// long as a pod uses it. As in upstream's watch-based manager, the watch stops if the object is immutable.
//
// Trust bundles and certificate requests are watched as whole collections, also once and only while a pod needs them.

import { sleep } from '../../../runtime/actor/index.js'
import { type ApiClient, type ClientContext, Informer, type InformerOptions, resources } from '../../client/index.js'
import type { ConfigMap, Secret } from '../../kinds/index.js'
import type { ApiObject } from '../../object/index.js'

export type ProjectedObject = ConfigMap | Secret
export type ProjectedKind = 'configMaps' | 'secrets'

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
    const key = `${kind}/${namespace}/${name}`
    const entry = this.#entries.get(key) ?? this.#startWatch(key, kind, namespace, name)
    entry.watchers.add(watcher)
    if (entry.informer.synced) watcher(currentObject(entry))
    return this.#releaser(key, entry, watcher)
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
        update: (_old, object) => notify(object),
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
      update: (_old, object) => notify(object),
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

const currentObject = ({ informer }: WatchEntry): ProjectedObject | undefined => [...informer.store.values()][0]
