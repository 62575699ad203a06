// Describes what an actor is doing. How far its caches are behind is measured against the newest recorded objects.

import { type ActorActivity, type CacheQuery, describeActivity } from '../../../../kubernetes/health/index.js'
import type { ClusterHistory } from '../../../../observability/history/cluster/index.js'
import type { ActorInspection } from '../../../../runtime/actor/index.js'
import type { TracedObject } from '../../../../runtime/trace/index.js'
import { exclusionOf, resourceOf, watchQueryOf } from './watch-query.js'

interface LastChange {
  readonly revision: number
  /** For a deletion, this is the last version of the object. */
  readonly object: TracedObject
}

export function activityOf(history: ClusterHistory, inspection: ActorInspection): ActorActivity {
  let changes: ReadonlyMap<string, readonly LastChange[]> | undefined
  return describeActivity(inspection, cache => {
    changes ??= lastChangesByResource(history)
    return countMissed(cache, changes.get(resourceOf(cache.kind)) ?? [])
  })
}

function lastChangesByResource(history: ClusterHistory): Map<string, LastChange[]> {
  const changes = new Map<string, LastChange[]>()
  for (const { key, revision, object: last } of history.objectRecordsAt(history.untilUs)) {
    const object = last ?? history.objectVersions(key).findLast(version => version.object !== null)?.object
    if (object) changes.getOrInsert(resourceOf(object.kind), []).push({ revision, object })
  }
  return changes
}

function countMissed(cache: CacheQuery, changes: readonly LastChange[]): number {
  const { kind, namespace, labelSelector: labelText, fieldSelector: fieldText, revision } = cache
  if (revision === 0) return 0
  const query = watchQueryOf({ resource: resourceOf(kind), namespace, labelText, fieldText })
  const newer = changes.filter(change => change.revision > revision)
  return newer.filter(({ object }) => exclusionOf(query, object) === undefined).length
}
