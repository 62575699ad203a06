// Finds the effect of each apiserver request: the object and revision that the store wrote, and the watchers that saw it.

import type { MessageRecord } from '../../../runtime/trace/index.js'
import type { Chronicle } from '../../cluster-history/index.js'
import { keyWritten } from './message-words.js'
import { requestOf, revisionsTold, revisionWritten } from './revisions.js'

export interface Effect {
  /** The object's store key, such as `pods/default/web-1`. */
  readonly key: string
  /** The revision of the write, or 0 if it failed or is unknown. */
  revision: number
  /** The addresses of the watchers that were notified of the write. */
  readonly heard: Set<string>
}

/** Returns the effects by request id. `messages` must be in the order in which they were handled. */
export function effectsIn(chronicle: Chronicle, messages: readonly MessageRecord[]): ReadonlyMap<number, Effect> {
  const byRequest = new Map<number, Effect>()
  const byWrite = new Map<number, Effect>()
  const byRevision = new Map<number, Effect>()
  // Only messages with a single revision are tracked, because a batch does not show which watcher got which event.
  const tellings = new Map<number, number>()
  for (const message of messages) {
    const { id, cause, kind, to } = message
    const key = message.type === 'txn' ? keyWritten(message) : ''
    const request = key === '' ? undefined : requestOf(chronicle, message)
    if (request !== undefined && (byRequest.get(request.id)?.revision ?? 0) === 0) {
      const effect = { key, revision: 0, heard: new Set<string>() }
      byRequest.set(request.id, effect)
      byWrite.set(id, effect)
    }
    const revision = revisionWritten(message)
    const written = byWrite.get(cause)
    if (revision !== undefined && written !== undefined) {
      written.revision = revision
      byRevision.set(revision, written)
    }
    const news = revisionsTold(message)
    if (news !== undefined && news.first === news.last) tellings.set(id, news.last)
    if (news === undefined && kind === 'items') byRevision.get(tellings.get(cause) ?? 0)?.heard.add(to)
  }
  return byRequest
}
