// What the two recorders of Events share: references, names and retries.

import { type Flow, sleepBeforeRetry } from '../../runtime/actor/index.js'
import { crc32c } from '../../runtime/std/index.js'
import type { ApiObject, ObjectReference } from '../object/index.js'
import type { ClientContext } from './api-client.js'
import type { ApiResult } from './result.js'

// These are client-go's values.
const sendAttemptsMax = 12
const sendRetryMs = 10_000

/** Repeating a write is safe, because a creation has a fixed name and a patch has an absolute count. */
export function* sendEvent<V>(ctx: ClientContext, write: () => Flow<ApiResult<V>>): Flow<ApiResult<V>> {
  for (let attempts = 1; ; attempts++) {
    const result = yield* write()
    const hasResponded = result.ok || result.error.code !== 0
    if (hasResponded || attempts >= sendAttemptsMax) return result
    yield* sleepBeforeRetry(attempts === 1 ? sendRetryMs * ctx.random() : sendRetryMs)
  }
}

/**
 * As in upstream, an event's name is the object's name plus the time in hexadecimal, so that lists are in time order.
 * The counter distinguishes events within one millisecond. It starts elsewhere in each source, or two could choose one
 * name.
 */
export class EventNamer {
  #counter: number

  constructor(source: string) {
    this.#counter = crc32c(new TextEncoder().encode(source)) % 500_000
  }

  nameOf(regarding: ObjectReference, atMs: number): string {
    const nanos = BigInt(Math.floor(atMs)) * 1_000_000n + BigInt(++this.#counter % 1_000_000)
    return `${regarding.name ?? ''}.${nanos.toString(16)}`
  }
}

/** Returns a reference to the object, like upstream's `reference.GetReference`. */
export function referenceOf(object: ApiObject | ObjectReference): ObjectReference {
  if (!('metadata' in object)) return object
  const { apiVersion, kind, metadata } = object
  const reference: ObjectReference = { apiVersion, kind }
  for (const field of ['namespace', 'name', 'uid', 'resourceVersion'] as const) {
    const value = metadata[field]
    if (value !== undefined) reference[field] = value
  }
  return reference
}
