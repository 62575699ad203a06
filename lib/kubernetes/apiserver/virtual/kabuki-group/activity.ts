// Adds what an actor is doing to its object. How far its caches are behind is measured against this server's watch
// cache.

import type { ActorInspection } from '../../../../runtime/actor/index.js'
import { type CacheQuery, describeActivity } from '../../../health/index.js'
import { matchesFields, matchesLabels, parseFieldSelector, parseLabelSelector } from '../../../object/index.js'
import type { CacheReader } from '../../storage/storage-dependencies.js'
import type { CacheEntry } from '../../storage/watch-cache/entry.js'
import type { KabukiObject } from './protocol.js'

export function withActivity(reader: CacheReader, actor: KabukiObject, inspection: ActorInspection): KabukiObject {
  const activity = describeActivity(inspection, query => countMissedChanges(reader, query))
  return { ...actor, status: { ...actor.status, ...activity } }
}

function countMissedChanges({ catalogue, cache }: CacheReader, query: CacheQuery): number | undefined {
  const resource = catalogue.all.find(
    ({ groupKind }) => groupKind.kind === query.kind && groupKind.group === query.group
  )
  if (resource === undefined || query.revision > cache.newestRevision) return undefined
  const cacher = cache.cacherOf(resource.stored)
  if (cacher.lastRevision <= query.revision) return 0
  const events = cacher.eventsSince(query.revision)
  const labels = parseLabelSelector(query.labelSelector)
  const fields = parseFieldSelector(query.fieldSelector, {
    names: resource.kind.selectableFields,
    namespaced: resource.kind.namespaced
  })
  if (events === undefined || !labels.ok || !fields.ok) return undefined
  const prefix = query.namespace === '' ? resource.prefix : `${resource.prefix}${query.namespace}/`
  const isSelected = (entry: CacheEntry | undefined): boolean =>
    entry?.key.startsWith(prefix) === true &&
    matchesLabels(labels.selector, entry.labels) &&
    matchesFields(fields.selector, entry)
  const missed = events.filter(({ entry, prev }) => isSelected(entry) || isSelected(prev))
  return new Set(missed.map(({ entry }) => entry.key)).size
}
