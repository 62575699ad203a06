// Storage: what a part of the apiserver is handed to read objects, or to write them too.

import type { Gates } from '../../gates/index.js'
import type { ServerContext } from '../context/context.js'
import type { Catalogue, Resource } from '../resources/catalogue.js'
import type { EncryptionTransformer } from './encryption/encryption-transformer.js'
import type { RevisionAges } from './revision-ages.js'
import type { StoreClient } from './store-client.js'
import type { WatchCache } from './watch-cache/watch-cache.js'

/** Reads the watch cache, which may be a moment behind the store. `ctx` is there to wait for it. */
export interface CacheReader {
  readonly ctx: ServerContext
  readonly catalogue: Catalogue
  readonly cache: WatchCache
  readonly gates: Gates
}

export interface Storage extends CacheReader {
  readonly store: StoreClient
  /** Knows which objects cannot be decrypted, and which have an old key. */
  readonly transformer: EncryptionTransformer
  /** Present where others write by other clocks: then times in objects do not tell how old these are. */
  readonly ages?: RevisionAges | undefined
  readonly metrics: {
    stored(operation: string, resource: Resource, ms: number): void
    watchEvents(resource: Resource, count: number): void
  }
}
