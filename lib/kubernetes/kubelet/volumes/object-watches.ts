// ObjectWatches: the ConfigMaps and Secrets that volumes of this node's pods show: each is watched once, by its name, for as long as
// a pod uses it. As upstream's watch-based manager, an immutable one is not watched on: it cannot change.

import { sleep } from '../../../runtime/actor/index.js'
import { type ApiClient, type ClientContext, Informer, resources } from '../../client/index.js'
import type { ConfigMap, Secret } from '../../kinds/index.js'

export type ShownObject = ConfigMap | Secret
export type ShownKind = 'configMaps' | 'secrets'

/** Told of each state from then on, the present one first; undefined: there is no such object. */
type Watcher = (object: ShownObject | undefined) => void

interface Entry {
  readonly informer: Informer<ShownObject>
  readonly watchers: Set<Watcher>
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

  /** Answers what ends it. */
  watch(kind: ShownKind, namespace: string, name: string, watcher: Watcher): () => void {
    const key = `${kind}/${namespace}/${name}`
    const entry = this.#entries.get(key) ?? this.#begin(key, kind, namespace, name)
    entry.watchers.add(watcher)
    if (entry.informer.synced) watcher(present(entry))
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

  // In a turn of its own: an informer is not stopped by its handler.
  #stop({ informer }: Entry): void {
    this.#ctx.run(
      (function* () {
        yield* sleep('real', 0)
        informer.stop()
      })()
    )
  }
}

const present = ({ informer }: Entry): ShownObject | undefined => [...informer.store.values()][0]
