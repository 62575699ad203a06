// Reads the one object that a request names.

import type { Flow } from '../../../runtime/actor/index.js'
import type { ResourceCall } from '../request/resource-request-and-response.js'
import { keyOf } from '../resources/catalogue.js'
import type { CacheEntry } from '../storage/watch-cache/entry.js'
import { readEntry } from './guaranteed-update.js'
import type { Registry } from './handler-dependencies.js'
import { awaitRevision, readStoreRevision } from './wait-for-resource-version.js'

/**
 * Without a version, upstream reads the object from etcd. A cache that is up to date has the same object and spares
 * that read, unless the store has been restored.
 */
export function* getEntry(registry: Registry, call: ResourceCall, version = ''): Flow<CacheEntry | undefined> {
  const key = keyOf(call.resource, call.target.namespace, call.target.name)
  if (version !== '') yield* awaitRevision(registry, version, call)
  else if (!(yield* isUpToDate(registry, call))) return yield* readEntry(registry, call, key)
  return call.cacher.get(key)
}

function* isUpToDate(registry: Registry, call: ResourceCall): Flow<boolean> {
  const { cache } = registry
  if (call.cacher.revision < cache.newestRevision) return false
  const revision = yield* readStoreRevision(registry, call)
  return call.cacher.revision >= revision && !cache.hasDiverged
}
