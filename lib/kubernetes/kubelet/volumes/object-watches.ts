// Watches the ConfigMaps and Secrets that are mounted by this node's pods. Each object has one watch by name for as
// long as a pod uses it. As in upstream's watch-based manager, the watch stops if the object is immutable.
//
// Trust bundles and certificate requests are watched as whole collections, also once and only while a pod needs them.

import { sleep } from '../../../runtime/actor/index.js'
import { type ApiClient, type ClientContext, Informer, type InformerOptions, resources } from '../../client/index.js'
import type { ConfigMap, Secret } from '../../kinds/index.js'
import type { ApiObject } from '../../object/index.js'

export type ShownObject = ConfigMap | Secret
export type ShownKind = 'configMaps' | 'secrets'

/** Receives the current object and then every change. The argument is undefined if the object does not exist. */
type Watcher = (object: ShownObject | undefined) => void

interface Entry<T extends ApiObject = ShownObject> {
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
  readonly #entries = new Map<string, Entry>()

  constructor(ctx: ClientContext, client: ApiClient) {
    this.#ctx = ctx
    this.#client = client
  }

  get size(): number {
    return this.#entries.size
  }

  /** Returns a function that stops the watch. */
  watch(kind: ShownKind, namespace: string, name: string, watcher: Watcher): () => void {
    const key = `${kind}/${namespace}/${name}`
    const entry = this.#entries.get(key) ?? this.#begin(key, kind, namespace, name)
    entry.watchers.add(watcher)
    if (entry.informer.synced) watcher(present(entry))
    return this.#releaser(key, entry, watcher)
  }

  /** Calls `watcher` for each object that is added, updated or deleted, and with undefined once the initial list has synced. */
  watchAll<T extends ApiObject>(options: InformerOptions<T>, watcher: (object: T | undefined) => void): SharedWatch<T> {
    const key = `${options.resource.plural}?${options.fieldSelector}`
    const known = this.#entries.get(key) as Entry<T> | undefined
    const entry: Entry<T> = known ?? { informer: new Informer(this.#ctx, this.#client, options), watchers: new Set() }
    const { informer, watchers } = entry
    watchers.add(watcher)
    if (known === undefined) {
      this.#entries.set(key, entry as unknown as Entry)
      const tell = (object?: T): void => {
        for (const one of [...watchers]) one(object)
      }
      informer.addHandler({ add: (object, initial) => initial || tell(object), update: (_old, object) => tell(object), delete: tell })
      informer.whenSynced(tell)
      informer.start()
    }
    return { informer, release: this.#releaser(key, entry, watcher) }
  }

  #releaser<T extends ApiObject>(key: string, entry: Entry<T>, watcher: (object: T | undefined) => void): () => void {
    return () => {
      if (!entry.watchers.delete(watcher) || entry.watchers.size > 0) return
      this.#entries.delete(key)
      this.#stop(entry)
    }
  }

  #begin(key: string, kind: ShownKind, namespace: string, name: string): Entry {
    const options = { resource: resources[kind], namespace, fieldSelector: `metadata.name=${name}` }
    const entry: Entry = { informer: new Informer<ShownObject>(this.#ctx, this.#client, options), watchers: new Set() }
    this.#entries.set(key, entry)
    const tell = (object: ShownObject | undefined): void => {
      for (const watcher of [...entry.watchers]) watcher(object)
      if (object?.immutable === true) this.#stop(entry)
    }
    entry.informer.addHandler({ add: tell, update: (_old, object) => tell(object), delete: () => tell(undefined) })
    entry.informer.whenSynced(() => {
      if (present(entry) === undefined) tell(undefined)
    })
    entry.informer.start()
    return entry
  }

  // The informer is stopped in a separate turn, because it must not be stopped from within its own handler.
  #stop<T extends ApiObject>({ informer }: Entry<T>): void {
    this.#ctx.run(
      (function* () {
        yield* sleep('real', 0)
        informer.stop()
      })()
    )
  }
}

const present = ({ informer }: Entry): ShownObject | undefined => [...informer.store.values()][0]
