// Lookup: objects that a plugin goes by, as the watch cache has them.

import { ask, type Flow } from '../../../runtime/actor/index.js'
import type { Kind } from '../../kinds/index.js'
import type { ApiObject } from '../../object/index.js'
import type { Serving } from '../serving.js'
import type { Entry } from './watch-cache/entry.js'
import { freshTimeoutMs } from './watch-cache/feed.js'

/** Undefined: there is none. The cache may be a moment behind whoever made the object, so what it misses is looked for once more. */
export function* findEntry(serving: Serving, kind: Kind, name: string, namespace?: string): Flow<Entry | undefined> {
  const cacher = serving.cache.cacherOf(kind)
  const key = `${cacher.prefix}${namespace === undefined ? '' : `${namespace}/`}${name}`
  const entry = cacher.get(key)
  if (entry !== undefined) return entry
  yield* ask(serving.ctx.self, freshTimeoutMs, 'fresh')
  return cacher.get(key)
}

/** All objects of a kind, or those of one namespace. */
export function entriesOf({ cache }: Serving, kind: Kind, namespace?: string): readonly Entry[] {
  const cacher = cache.cacherOf(kind)
  if (cacher.size === 0) return none
  const found: Entry[] = []
  cacher.visit(namespace === undefined ? cacher.prefix : `${cacher.prefix}${namespace}/`, '', entry => void found.push(entry))
  return found
}

const none: readonly Entry[] = []

/** Of those marked as the default the newest, and of several as new the first by name. */
export function defaultOf(serving: Serving, kind: Kind, annotations: readonly string[]): string | undefined {
  const marked = entriesOf(serving, kind)
    .map(entry => entry.object())
    .filter(({ metadata }) => annotations.some(name => metadata.annotations?.[name] === 'true'))
  const timeOf = ({ metadata }: ApiObject): string => metadata.creationTimestamp ?? ''
  const nameOf = ({ metadata }: ApiObject): string => metadata.name ?? ''
  const [first] = marked.sort((a, b) => (timeOf(a) === timeOf(b) ? (nameOf(a) < nameOf(b) ? -1 : 1) : timeOf(a) > timeOf(b) ? -1 : 1))
  return first?.metadata.name
}
