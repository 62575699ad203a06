// Lookup: objects as the watch cache has them.

import { ask, type Flow } from '../../../runtime/actor/index.js'
import { getOwn } from '../../../runtime/std/index.js'
import type { Kind } from '../../kinds/index.js'
import type { ApiObject } from '../../object/index.js'
import type { CacheReader } from './storage.js'
import type { Entry } from './watch-cache/entry.js'
import { freshTimeoutMs } from './watch-cache/feed.js'

/** Undefined: there is none. The cache may be a moment behind whoever made the object, so what it misses is looked for once more. */
export function* findEntry(reader: CacheReader, kind: Kind, name: string, namespace?: string): Flow<Entry | undefined> {
  const entry = cachedEntry(reader, kind, name, namespace)
  if (entry !== undefined) return entry
  yield* ask(reader.ctx.self, freshTimeoutMs, 'fresh')
  return cachedEntry(reader, kind, name, namespace)
}

export function cachedEntry({ cache }: CacheReader, kind: Kind, name: string, namespace?: string): Entry | undefined {
  const cacher = cache.cacherOf(kind)
  return cacher.get(namespace === undefined ? cacher.prefix + name : `${cacher.prefix}${namespace}/${name}`)
}

/** All objects of a kind, or those of one namespace. */
export function entriesOf({ cache }: CacheReader, kind: Kind, namespace?: string): readonly Entry[] {
  const cacher = cache.cacherOf(kind)
  if (cacher.size === 0) return none
  const found: Entry[] = []
  cacher.visit(namespace === undefined ? cacher.prefix : `${cacher.prefix}${namespace}/`, '', entry => void found.push(entry))
  return found
}

const none: readonly Entry[] = []

/** Keeps what `read` makes of an entry for as long as the cache has that revision of the object. */
export function oncePerEntry<T extends object>(read: (entry: Entry) => T): (entry: Entry) => T {
  const known = new WeakMap<Entry, T>()
  return entry => known.get(entry) ?? (known.set(entry, read(entry)).get(entry) as T)
}

/** Returns the newest object that is marked as the default. Ties go to the first name. */
export function defaultOf(reader: CacheReader, kind: Kind, annotations: readonly string[]): string | undefined {
  const marked = entriesOf(reader, kind)
    .map(entry => entry.object())
    .filter(({ metadata }) => annotations.some(name => getOwn(metadata.annotations, name) === 'true'))
  const timeOf = ({ metadata }: ApiObject): string => metadata.creationTimestamp ?? ''
  const nameOf = ({ metadata }: ApiObject): string => metadata.name ?? ''
  const [first] = marked.sort((a, b) => (timeOf(a) === timeOf(b) ? (nameOf(a) < nameOf(b) ? -1 : 1) : timeOf(a) > timeOf(b) ? -1 : 1))
  return first?.metadata.name
}
