// Watches one shard of the watch cache at one member of the store.
//
// Upstream has a watch for each resource, at a random member. Here the resources of one member share a stream. As
// upstream, a watch stays with its member however slow that is. It moves only if the stream fails, or if the member has
// no leader. It then resumes after the last applied revision, so no event is lost or repeated.

import { type Flow, type Source, sleep } from '../../../../runtime/actor/index.js'
import type { StoreRef, StoreWatchBatch } from '../../../../store/storage/index.js'
import type { StoreClient } from '../store-client.js'
import type { Shard, WatchCache } from './watch-cache.js'

/** A shard also has the keys that are no API objects, so its watch reports every revision of the store. */
const everyKey = { key: '\0', end: '\0' }
const openTimeoutMs = 2_000
const idleMs = 1_000
export const reopenDelayMs = 10
const watchWindow = 1024
/** etcd ends a watch that requires a leader after this many election timeouts without one. */
const leaderlessTimeoutsMax = 3

export interface ShardListener {
  /** Returns whether the store is known to have revisions that the shard lacks. */
  isBehind(): boolean
  apply(batches: readonly StoreWatchBatch[]): Flow<void>
  /** This is called when the watch opens after all members have failed, as they do during a restore. */
  onRecovered(): Flow<void>
}

export class ShardWatch {
  readonly #cache: WatchCache
  readonly #shard: Shard
  readonly #store: StoreClient
  readonly #listener: ShardListener
  #member: StoreRef

  constructor(cache: WatchCache, shard: Shard, store: StoreClient, listener: ShardListener) {
    this.#cache = cache
    this.#shard = shard
    this.#store = store
    this.#listener = listener
    this.#member = store.memberAt(shard.index)
  }

  /** Returns when the store has compacted revisions that the shard has not seen. */
  *run(): Flow<void> {
    for (let failedOpens = 0; ; yield* sleep('monotonic', reopenDelayMs)) {
      const shard = { ...this.#cache.sharding, index: this.#shard.index }
      const request = { ...everyKey, startRevision: this.#shard.revision + 1, packed: true, shard }
      const opened = yield* this.#store.connectionTo(this.#member).open(openTimeoutMs, 'watch', request, watchWindow)
      const code = opened.ok
        ? yield* this.#consume(opened.value, failedOpens >= this.#store.memberCount)
        : opened.error.code
      if (code === 'compacted') return
      failedOpens = opened.ok ? 0 : failedOpens + 1
      this.#member = this.#store.memberAfter(this.#member)
    }
  }

  /** Returns the code of the failure, if there is one. */
  *#consume(source: Source<StoreWatchBatch>, hasRecovered: boolean): Flow<string | undefined> {
    const leaderlessMsMax = leaderlessTimeoutsMax * this.#store.timing.electionTimeoutMs
    try {
      if (hasRecovered) yield* this.#listener.onRecovered()
      for (let silentMs = 0; ;) {
        const batch = yield* source.next(idleMs)
        if (batch.kind === 'end') return undefined
        if (batch.kind === 'failed') return batch.error.code
        silentMs = batch.kind === 'idle' ? silentMs + idleMs : 0
        if (batch.kind === 'items') yield* this.#listener.apply(batch.items)
        else if (silentMs > leaderlessMsMax && (yield* this.#lacksLeader())) return undefined
      }
    } finally {
      source.close()
    }
  }

  /** The question is asked only if the rest of the store has moved on. */
  *#lacksLeader(): Flow<boolean> {
    if (!this.#listener.isBehind()) return false
    const outcome = yield* this.#store.connectionTo(this.#member).ask(idleMs, 'revision', undefined)
    return !outcome.ok && outcome.error.code === 'no leader'
  }
}
