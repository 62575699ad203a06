// The dependencies that code in the apiserver needs to read objects, or to read and write them.

import type { Gates } from '../../feature-gates/index.js'
import type { ServerContext } from '../context/actor-protocol.js'
import type { Catalogue, Resource } from '../resources/catalogue.js'
import type { EncryptionTransformer } from './encryption/encryption-transformer.js'
import type { RevisionAges } from './revision-ages.js'
import type { StoreClient } from './store-client.js'
import type { WatchCache } from './watch-cache/watch-cache.js'

/**
 * Read access to the watch cache, which may lag slightly behind the store. `ctx` lets the reader wait for the cache to
 * catch up.
 */
export interface CacheReader {
  readonly ctx: ServerContext
  readonly catalogue: Catalogue
  readonly cache: WatchCache
  readonly gates: Gates
}

export interface Storage extends CacheReader {
  readonly store: StoreClient
  /** Tracks which objects cannot be decrypted and which are encrypted with an old key. */
  readonly transformer: EncryptionTransformer
  /**
   * This is set if clients with other clocks write to the cluster. An object's timestamps are then not a reliable
   * measure of its age.
   */
  readonly ages?: RevisionAges | undefined
  readonly metrics: {
    recordStoreRequest(operation: string, resource: Resource, ms: number): void
    recordWatchEvents(resource: Resource, count: number): void
  }
}
