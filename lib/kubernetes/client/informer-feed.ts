// Defines how an informer learns of its collection. Its feed is either a `Reflector`, which lists and watches through
// the API, or a `Subscription` to the informer of another actor.

import type { Flow } from '../../runtime/actor/index.js'
import type { ApiObject } from '../object/index.js'
import type { ApiRef } from './api-protocol.js'
import type { ApiError } from './result.js'

/** Describes why an informer cannot list or watch its collection. */
export interface InformerFailure {
  readonly error: ApiError // The most recent error.
  readonly sinceMs: number // When the first failed attempt started, on the monotonic clock.
  readonly count: number // The number of consecutive failed attempts.
}

/** This is plain data, so an informer can pass it on to other actors. */
export type Notification<T extends ApiObject = ApiObject> =
  | { readonly type: 'list'; readonly objects: readonly T[]; readonly revision: string }
  | { readonly type: 'put' | 'delete'; readonly key: string; readonly object: T }
  | { readonly type: 'health'; readonly failure: InformerFailure | undefined }

export interface FeedReceiver<T extends ApiObject> {
  cached(key: string): T | undefined
  notify(notification: Notification<T>): void
}

export interface InformerFeed {
  /** The revision of the last list, event or bookmark. It is empty before the first list. */
  readonly revision: string
  /** The API server that serves the current watch. */
  readonly apiserver: ApiRef | undefined
  /** Feeds the informer until the flow is cancelled. */
  run(): Flow<void>
}
