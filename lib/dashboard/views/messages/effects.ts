// Finds the effect of each apiserver request: the object and revision that the store wrote, and the watchers that saw it.

import type { MessageRecord } from '../../../runtime/trace/index.js'
import type { Chronicle } from '../../cluster-history/index.js'
import { keyWritten } from './message-words.js'
import { requestOf, revisionsTold, revisionWritten } from './revisions.js'

export interface Effect {
  /** `pods/default/web-1`. */
  readonly key: string
  /** 0: not written, or not known. */
  revision: number
  /** Whom a watch told of it. */
  readonly heard: Set<string>
}

/** By the id of the request, from messages in the order of their handling. */
export function effectsIn(chronicle: Chronicle, messages: readonly MessageRecord[]): ReadonlyMap<number, Effect> {
  const byRequest = new Map<number, Effect>()
  const byWrite = new Map<number, Effect>()
  const byRevision = new Map<number, Effect>()
  const tellings = new Map<number, number>() // Single revisions only: a batch does not say which watcher got which.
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
