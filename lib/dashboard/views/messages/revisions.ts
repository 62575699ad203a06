// Links messages to store revisions. The store batches writes and watch events, so a watch event's recorded cause is just the last message
// in the batch. The revision identifies the write that really caused it.

import type { MessageRecord } from '../../../runtime/trace/index.js'
import type { Chronicle } from '../../cluster-history/index.js'
import { apiCallOf } from './api-call.js'

const written = /^succeeded true, revision (\d+)/
const told = /^revision (\d+), events (.*)$/

/** Returns the revision in a store's response to a successful write. */
export function revisionWritten({ kind, text }: MessageRecord): number | undefined {
  const revision = kind === 'answer' ? written.exec(text)?.[1] : undefined
  return revision === undefined ? undefined : Number(revision)
}

export interface Revisions {
  readonly first: number
  readonly last: number
}

/** The range of revisions in a store's watch message. */
export function revisionsTold({ kind, text }: MessageRecord): Revisions | undefined {
  const [, revision, events = ''] = kind === 'items' ? (told.exec(text) ?? []) : []
  if (revision === undefined) return undefined
  const count = [...events.matchAll(/(?:^|, )(\d+) [a-z]+/g)].reduce((sum, [, number]) => sum + Number(number), 0)
  return { first: Number(revision) - Math.max(1, count) + 1, last: Number(revision) }
}

/** Returns the request that wrote the oldest known version of an object. */
export function makerOf(chronicle: Chronicle, key: string): MessageRecord | undefined {
  const [first] = chronicle.objectVersions(key)
  if (first === undefined) return undefined
  const write = writeOf(chronicle, { first: first.revision, last: first.revision }, first.atUs, key)
  return write === undefined ? undefined : (requestOf(chronicle, write) ?? write)
}

const readsMax = 50 // The maximum number of messages between an API request and its write.

/** Returns the API request that led to a store request. There may be store reads in between. */
export function requestOf(chronicle: Chronicle, asked: MessageRecord): MessageRecord | undefined {
  let message = chronicle.message(asked.cause)
  for (let steps = 0; message !== undefined && steps < readsMax; steps++) {
    if (apiCallOf(message) !== undefined) return message
    message = chronicle.message(message.cause)
  }
  return undefined
}

const nearMax = 4_000 // The number of messages in each direction to search for a write's response.

/** Returns the transaction that wrote one of these revisions. It prefers the one that mentions `key`, and otherwise the latest. */
export function writeOf(chronicle: Chronicle, { first, last }: Revisions, atUs: number, key: string): MessageRecord | undefined {
  const { messages } = chronicle
  const place = chronicle.placeOf(atUs)
  let found: MessageRecord | undefined
  let newest = 0
  for (let at = Math.max(0, place - nearMax); at < Math.min(messages.length, place + nearMax); at++) {
    const answer = messages[at] as MessageRecord
    const revision = revisionWritten(answer)
    if (revision === undefined || revision < first || revision > last) continue
    const write = chronicle.message(answer.cause)
    if (write === undefined) continue
    if (key !== '' && write.text.includes(key)) return write
    if (revision >= newest) found = write
    newest = Math.max(newest, revision)
  }
  return found
}
