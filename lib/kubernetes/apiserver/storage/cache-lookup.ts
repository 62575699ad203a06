// Looks up objects in the watch cache.

import { ask, type Flow, sleep } from '../../../runtime/actor/index.js'
import { getOwn } from '../../../runtime/std/index.js'
import type { Kind } from '../../kinds/index.js'
import type { ApiObject } from '../../object/index.js'
import type { CacheReader } from './storage-dependencies.js'
import type { CacheEntry } from './watch-cache/entry.js'
import { freshTimeoutMs } from './watch-cache/reflector.js'

/**
 * Returns the entry, or undefined if it does not exist. The cache may lag behind a recent create, so a miss is retried
 * after the cache has caught up.
 */
export function* findEntry(
  reader: CacheReader,
  kind: Kind,
  name: string,
  namespace?: string
): Flow<CacheEntry | undefined> {
  const entry = cachedEntry(reader, kind, name, namespace)
  if (entry !== undefined) return entry
  yield* ask(reader.ctx.self, freshTimeoutMs, 'fresh', { prefix: reader.cache.cacherOf(kind).prefix })
  return cachedEntry(reader, kind, name, namespace)
}

export function cachedEntry(
  { cache }: CacheReader,
  kind: Kind,
  name: string,
  namespace?: string
): CacheEntry | undefined {
  const cacher = cache.cacherOf(kind)
  return cacher.get(namespace === undefined ? cacher.prefix + name : `${cacher.prefix}${namespace}/${name}`)
}

/** Returns all objects of a kind, or only those in one namespace. */
export function entriesOf({ cache }: CacheReader, kind: Kind, namespace?: string): readonly CacheEntry[] {
  const cacher = cache.cacherOf(kind)
  if (cacher.size === 0) return noEntries
  const entries: CacheEntry[] = []
  cacher.visit(
    namespace === undefined ? cacher.prefix : `${cacher.prefix}${namespace}/`,
    '',
    entry => void entries.push(entry)
  )
  return entries
}

const noEntries: readonly CacheEntry[] = []

/** Memoizes `read` for as long as the watch cache holds that revision of the object. */
export function memoizePerEntry<T extends object>(read: (entry: CacheEntry) => T): (entry: CacheEntry) => T {
  const results = new WeakMap<CacheEntry, T>()
  return entry => results.get(entry) ?? (results.set(entry, read(entry)).get(entry) as T)
}

/** Returns the name of the newest object that is annotated as the default. Ties go to the alphabetically first name. */
export function findDefaultName(reader: CacheReader, kind: Kind, annotations: readonly string[]): string | undefined {
  const marked = entriesOf(reader, kind)
    .map(entry => entry.object())
    .filter(({ metadata }) => annotations.some(name => getOwn(metadata.annotations, name) === 'true'))
  const timeOf = ({ metadata }: ApiObject): string => metadata.creationTimestamp ?? ''
  const nameOf = ({ metadata }: ApiObject): string => metadata.name ?? ''
  const [first] = marked.sort((a, b) =>
    timeOf(a) === timeOf(b) ? (nameOf(a) < nameOf(b) ? -1 : 1) : timeOf(a) > timeOf(b) ? -1 : 1
  )
  return first?.metadata.name
}

const freshRetryMs = 1_000

/** Waits for as long as it takes. A task that deletes what an old state shows could delete something newer. */
export function* awaitFreshCache({ ctx }: Pick<CacheReader, 'ctx'>): Flow<void> {
  while (!(yield* ask(ctx.self, freshTimeoutMs, 'fresh')).ok) yield* sleep('monotonic', freshRetryMs)
}
