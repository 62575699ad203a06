// Finds the effect of each apiserver request: the object and revision that the store wrote, and the watchers that saw
// it.

import type { ClusterHistory } from '../../../../observability/history/cluster/index.js'
import type { MessageRecord } from '../../../../runtime/trace/index.js'
import { isApiserver } from '../watches/watch-streams.js'
import { writtenKeyOf } from './message-descriptions.js'
import { deliveredRevisionOf, findApiRequest, watchRevisionsOf, writtenRevisionOf } from './message-revision-links.js'

export interface RequestEffect {
  /** The object's store key, such as `pods/default/web-1`. */
  readonly key: string
  /** The revision of the write, or 0 if it failed or is unknown. */
  revision: number
  /** The addresses of the watchers that were notified of the write. */
  readonly notifiedWatchers: Set<string>
}

/** Returns the effects by request id. `messages` must be in the order in which they were handled. */
export function findRequestEffects(
  history: ClusterHistory,
  messages: readonly MessageRecord[]
): ReadonlyMap<number, RequestEffect> {
  const byRequest = new Map<number, RequestEffect>()
  const byWrite = new Map<number, RequestEffect>()
  const byRevision = new Map<number, RequestEffect>()
  // Only messages with a single revision are tracked, because a batch does not show which watcher got which event.
  const revisionByWatchMessage = new Map<number, number>()
  for (const message of messages) {
    const { id, cause, kind, to } = message
    const key = message.type === 'txn' ? writtenKeyOf(message) : ''
    const request = key === '' ? undefined : findApiRequest(history, message)
    if (request !== undefined && (byRequest.get(request.id)?.revision ?? 0) === 0) {
      const effect = { key, revision: 0, notifiedWatchers: new Set<string>() }
      byRequest.set(request.id, effect)
      byWrite.set(id, effect)
    }
    const revision = writtenRevisionOf(message)
    const written = byWrite.get(cause)
    if (revision !== undefined && written !== undefined) {
      written.revision = revision
      byRevision.set(revision, written)
    }
    const range = watchRevisionsOf(message)
    if (range !== undefined && range.first === range.last) revisionByWatchMessage.set(id, range.last)
    if (kind === 'items' && isApiserver(message.from))
      byRevision.get(revisionByWatchMessage.get(cause) ?? deliveredRevisionOf(message) ?? 0)?.notifiedWatchers.add(to)
  }
  return byRequest
}
