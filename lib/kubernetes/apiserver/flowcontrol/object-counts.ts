// Knows how many objects each kind had when they were last counted, from which a list's seats are estimated.
//
// Upstream counts only every one to two minutes (apiserver, pkg/registry/generic/registry/store.go). Until then, a list
// of many new objects takes a single seat, so hundreds of them can run at once.

import type { CacheReader } from '../storage/storage-dependencies.js'
import type { Cacher } from '../storage/watch-cache/watch-cache.js'

export interface ObjectCount {
  readonly size: number
  readonly bytes: number
}

/** The default of --etcd-count-metric-poll-period, to which upstream adds a random share of up to `jitter`. */
const periodMs = 60_000
const jitter = 1.2
const noObjects: ObjectCount = { size: 0, bytes: 0 }

export class ObjectCounts {
  readonly #reader: CacheReader
  readonly #counts = new WeakMap<Cacher, ObjectCount & { readonly dueMs: number }>()

  constructor(reader: CacheReader) {
    this.#reader = reader
  }

  of(cacher: Cacher): ObjectCount {
    return this.#counts.get(cacher) ?? noObjects
  }

  /** Counts the kinds whose period is over. Call this when the cache has been loaded, and then regularly. */
  refresh(): void {
    const { ctx, cache } = this.#reader
    if (cache.revision === 0) return
    const { nowMs } = ctx
    for (const cacher of cache.cachers) {
      if (nowMs < (this.#counts.get(cacher)?.dueMs ?? nowMs)) continue
      let bytes = 0
      if (cacher.size > 0)
        cacher.visit(cacher.prefix, '', entry => {
          bytes += entry.jsonBytes
          return undefined
        })
      this.#counts.set(cacher, { size: cacher.size, bytes, dueMs: nowMs + periodMs * (1 + jitter * ctx.random()) })
    }
  }
}
