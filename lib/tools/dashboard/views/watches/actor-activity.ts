// Describes what an actor is doing. How far its caches are behind is measured against the newest recorded objects.

import { type ActorActivity, type CacheQuery, describeActivity } from '../../../../kubernetes/health/index.js'
import type { ClusterHistory } from '../../../../observability/history/cluster/index.js'
import type { ActorInspection } from '../../../../runtime/actor/index.js'
import { ChangeIndex, resourceOf, type WatchQuery } from './change-index.js'
import { parseSelectors } from './watches.js'

export function activityOf(history: ClusterHistory, inspection: ActorInspection): ActorActivity {
  let changes: ChangeIndex | undefined
  return describeActivity(inspection, query => {
    changes ??= new ChangeIndex(history, history.untilUs)
    return changes.missedBy(watchQueryOf(query), query.revision).behind
  })
}

const watchQueryOf = ({ kind, namespace, labelSelector, fieldSelector, isOwnershipOnly }: CacheQuery): WatchQuery => ({
  ...parseSelectors(labelSelector, fieldSelector),
  resource: resourceOf(kind),
  namespace,
  isOwnershipOnly,
  filterText: ''
})
