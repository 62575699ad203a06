// Remembers the last event that the watch cache has received. If the store no longer has it, the store has been
// restored from a backup. Its revision alone does not show that, because later writes raise it again.

import type { Flow } from '../../../../runtime/actor/index.js'
import { equalBytes } from '../../../../runtime/std/index.js'
import type { StoreEvent, StoreWatchBatch } from '../../../../store/storage/index.js'
import type { StoreClient } from '../store-client.js'

export class LastEvent {
  #event: StoreEvent | undefined

  /** The values must not have been decrypted. */
  observe(batches: readonly StoreWatchBatch[]): void {
    const event = batches.findLast(({ events }) => events.length > 0)?.events.at(-1)
    if (event !== undefined && event.kv.modRevision > (this.#event?.kv.modRevision ?? 0)) this.#event = event
  }

  clear(): void {
    this.#event = undefined
  }

  /** Returns false if the store cannot tell, as after a compaction. */
  *isUndoneIn(store: StoreClient, deadlineMs: number): Flow<boolean> {
    if (this.#event === undefined) return false
    const { type, kv } = this.#event
    const read = yield* store.rawRange({ key: kv.key, revision: kv.modRevision, packed: true }, deadlineMs)
    if (!read.ok) return read.error.code === 'future revision'
    const [found] = read.value.kvs
    if (type === 'delete') return found !== undefined
    return found?.modRevision !== kv.modRevision || !equalBytes(found.value, kv.value)
  }
}
