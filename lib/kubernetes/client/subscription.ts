// Feeds an informer from the shared informer of another actor (see `shared-informers.ts`).

import { type Flow, open, type Ref, type Stream, sleepBeforeRetry } from '../../runtime/actor/index.js'
import type { ApiObject } from '../object/index.js'
import type { FeedReceiver, InformerFeed, Notification } from './informer-feed.js'
import type { Resource } from './resource.js'

export interface SharedInformersProtocol {
  /** Streams a list of all objects of the kind, as soon as there is one, and then their changes. */
  subscribe(resource: Resource): Stream<Notification>
}

const openTimeoutMs = 60_000
const reopenDelayMs = 1_000
/** A subscriber that falls further behind gets a new list instead of the changes. */
const notificationsMax = 8_192

export class Subscription<T extends ApiObject> implements InformerFeed {
  revision = ''
  readonly apiserver = undefined
  readonly #owner: Ref<SharedInformersProtocol>
  readonly #resource: Resource
  readonly #receiver: FeedReceiver<T>

  constructor(
    owner: Ref<SharedInformersProtocol>,
    { group, version, kind, plural, namespaced }: Resource<T>,
    receiver: FeedReceiver<T>
  ) {
    this.#owner = owner
    this.#resource = { group, version, kind, plural, namespaced }
    this.#receiver = receiver
  }

  *run(): Flow<void> {
    for (; ; yield* sleepBeforeRetry(reopenDelayMs)) {
      const opened = yield* open(this.#owner, openTimeoutMs, 'subscribe', this.#resource, notificationsMax)
      if (!opened.ok) continue
      const source = opened.value
      try {
        for (let batch = yield* source.next(); batch.kind === 'items'; batch = yield* source.next())
          for (const notification of batch.items) this.#pass(notification as Notification<T>)
      } finally {
        source.close()
      }
    }
  }

  #pass(notification: Notification<T>): void {
    if (notification.type === 'list') this.revision = notification.revision
    else if (notification.type !== 'health') this.revision = notification.object.metadata.resourceVersion ?? ''
    this.#receiver.notify(notification)
  }
}
