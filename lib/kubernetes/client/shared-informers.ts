// Holds one informer for each kind, and streams what it learns to other actors, as client-go's SharedInformerFactory
// does for the controllers of one process.
//
// A subscriber that does not read delays nobody else. It misses changes, and gets a new list when it reads again.
//
// The kinds in `resources` have whole objects. All others have only metadata, and are watched only while they have a
// subscriber, because they may be removed.

import type { Sink } from '../../runtime/actor/index.js'
import { type ApiObject, apiVersionOf } from '../object/index.js'
import type { ApiClient, ClientContext } from './api-client.js'
import { Informer } from './informer.js'
import type { Notification } from './informer-feed.js'
import { groupResource, type Resource, resources } from './resource.js'

interface SharedInformer {
  readonly key: string
  readonly informer: Informer<ApiObject>
  /** The subscribers that have every notification so far. */
  readonly upToDate: Set<Sink<Notification>>
  subscriberCount: number
}

const typedNames = new Set(Object.values(resources).map(groupResource))
const isTyped = (resource: Resource): boolean => typedNames.has(groupResource(resource))

export class SharedInformers {
  readonly #ctx: ClientContext
  readonly #client: ApiClient
  readonly #byKey = new Map<string, SharedInformer>()
  readonly #bySubscriber = new Map<Sink<Notification>, SharedInformer>()

  constructor(ctx: ClientContext, client: ApiClient) {
    this.#ctx = ctx
    this.#client = client
  }

  informerOf(resource: Resource): Informer<ApiObject> {
    return this.#start(resource).informer
  }

  subscribe(resource: Resource, subscriber: Sink<Notification>): Sink<Notification> {
    const shared = this.#start(resource)
    shared.subscriberCount++
    this.#bySubscriber.set(subscriber, shared)
    sendState(shared, subscriber)
    return subscriber
  }

  handleSinkEvent(subscriber: Sink<Notification>, event: 'credit' | 'closed'): void {
    const shared = this.#bySubscriber.get(subscriber)
    if (shared === undefined) return
    if (event === 'closed') this.#unsubscribe(shared, subscriber)
    else if (!shared.upToDate.has(subscriber)) sendState(shared, subscriber)
  }

  #unsubscribe(shared: SharedInformer, subscriber: Sink<Notification>): void {
    this.#bySubscriber.delete(subscriber)
    shared.upToDate.delete(subscriber)
    shared.subscriberCount--
    if (shared.subscriberCount > 0 || isTyped(shared.informer.resource)) return
    shared.informer.stop()
    this.#byKey.delete(shared.key)
  }

  #start(resource: Resource): SharedInformer {
    const { plural, kind, namespaced } = resource
    return this.#byKey.getOrInsertComputed(`${apiVersionOf(resource)} ${plural} ${kind} ${namespaced}`, key => {
      const informer = new Informer(this.#ctx, this.#client, { resource, metadataOnly: !isTyped(resource) })
      const upToDate = new Set<Sink<Notification>>()
      informer.onNotification = notification => {
        for (const subscriber of upToDate) if (!subscriber.push(notification)) upToDate.delete(subscriber)
      }
      informer.start()
      return { key, informer, upToDate, subscriberCount: 0 }
    })
  }
}

/** A subscriber that is too far behind for this stays out of date until it reads again. */
function sendState({ informer, upToDate }: SharedInformer, subscriber: Sink<Notification>): void {
  const { synced, store, resourceVersion: revision, failure } = informer
  if (synced && !subscriber.push({ type: 'list', objects: [...store.values()], revision })) return
  if (subscriber.push({ type: 'health', failure })) upToDate.add(subscriber)
}
