// Reads the one object that a request names.

import type { Flow } from '../../../runtime/actor/index.js'
import type { ResourceCall } from '../request/resource-request-and-response.js'
import { keyOf } from '../resources/catalogue.js'
import type { CacheEntry } from '../storage/watch-cache/entry.js'
import { readEntry } from './guaranteed-update.js'
import type { Registry } from './handler-dependencies.js'
import { awaitRevision } from './wait-for-resource-version.js'

/**
 * Without a version, upstream reads the object from etcd. A cache that has caught up has the same object and spares
 * that read, unless the store has been restored.
 */
export function* getEntry(registry: Registry, call: ResourceCall, version = ''): Flow<CacheEntry | undefined> {
  const key = keyOf(call.resource, call.target.namespace, call.target.name)
  yield* awaitRevision(registry, version, call)
  return version === '' && registry.cache.hasDiverged ? yield* readEntry(registry, call, key) : call.cacher.get(key)
}
