// Links messages to store revisions. The store batches writes and watch events, so a watch event's recorded cause is
// just the last message in the batch. The revision identifies the write that really caused it.

import type { ClusterHistory } from '../../../../observability/history/cluster/index.js'
import { type MessageRecord, parseWatchEventSummary } from '../../../../runtime/trace/index.js'
import { apiCallOf } from './parse-api-request.js'

const writeResponsePattern = /^succeeded true, revision (\d+)/
const watchBatchPattern = /^revision (\d+)(?:, from (\d+))?, events (.*)$/

/** Returns the revision in a store's response to a successful write. */
export function writtenRevisionOf({ kind, text }: MessageRecord): number | undefined {
  const revision = kind === 'answer' ? writeResponsePattern.exec(text)?.[1] : undefined
  return revision === undefined ? undefined : Number(revision)
}

export interface RevisionRange {
  readonly first: number
  readonly last: number
}

/** The range of revisions in a store's watch message. Traces up to format 4 have only the last one. */
export function watchRevisionsOf({ kind, text }: MessageRecord): RevisionRange | undefined {
  const [, revision, from, events = ''] = kind === 'items' ? (watchBatchPattern.exec(text) ?? []) : []
  if (revision === undefined || events === 'none') return undefined
  if (from !== undefined) return { first: Number(from), last: Number(revision) }
  const count = events.matchAll(/(?:^|, )(\d+) [a-z]+/g).reduce((sum, [, number]) => sum + Number(number), 0)
  return { first: Number(revision) - Math.max(1, count) + 1, last: Number(revision) }
}

/** The revision of the last event in a watch message of an API server, or of a shared informer. */
export const deliveredRevisionOf = ({ kind, type, text }: MessageRecord): number | undefined =>
  kind === 'items' || type === 'write' ? parseWatchEventSummary(text)?.revision : undefined

/** Returns the request that wrote the oldest known version of an object. */
export function findCreatingRequest(history: ClusterHistory, key: string): MessageRecord | undefined {
  const [first] = history.objectVersions(key)
  if (first === undefined) return undefined
  const write = findWrite(history, { first: first.revision, last: first.revision }, first.atUs)
  return write === undefined ? undefined : (findApiRequest(history, write) ?? write)
}

const readsMax = 50 // The maximum number of messages between an API request and its write.

/** Returns the API request that led to a store request. There may be store reads in between. */
export function findApiRequest(history: ClusterHistory, storeRequest: MessageRecord): MessageRecord | undefined {
  let message = history.message(storeRequest.cause)
  for (let steps = 0; message !== undefined && steps < readsMax; steps++) {
    if (apiCallOf(message) !== undefined) return message
    message = history.message(message.cause)
  }
  return undefined
}

const searchRadius = 4_000 // The number of messages in each direction to search for a write's response.

/** Returns the transaction that wrote one of these revisions. It prefers the latest. */
export function findWrite(
  history: ClusterHistory,
  { first, last }: RevisionRange,
  atUs: number
): MessageRecord | undefined {
  const { messages } = history
  const center = history.messageCountAt(atUs)
  let found: MessageRecord | undefined
  let newest = 0
  for (
    let index = Math.max(0, center - searchRadius);
    index < Math.min(messages.length, center + searchRadius);
    index++
  ) {
    const response = messages[index] as MessageRecord
    const revision = writtenRevisionOf(response)
    if (revision === undefined || revision < first || revision > last) continue
    const write = history.message(response.cause)
    if (write === undefined) continue
    if (revision >= newest) found = write
    newest = Math.max(newest, revision)
  }
  return found
}
