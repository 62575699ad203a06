// An informer keeps a live copy of a collection and notifies handlers of changes, as client-go's does.
//
// Handlers see the changes of each object in revision order, at most once, and after the store has been updated.
// Intermediate states may be skipped, because a relist returns only the newest, but the final state never is. A
// deletion that the watch missed is reported with the last known state and `finalStateKnown: false`.
//
// As in client-go, a relist also reports each unchanged object as an update, whose two states are then identical.
//
// While a handler runs, `ctx.attribution` names the write that it is told of.
//
// There is no bound on staleness: a disconnected informer keeps serving its cached objects.

import {
  type CacheArrival,
  type Flow,
  type FlowHandle,
  type Inspector,
  unattributed
} from '../../runtime/actor/index.js'
import { deletionOf, writeOf } from '../aspects/index.js'
import { type ApiObject, formatHistoryKind, objectKey } from '../object/index.js'
import type { ApiClient, ClientContext } from './api-client.js'
import { type Indexer, isNewer, type Lister, ObjectStore } from './informer-cache.js'
import type { FeedReceiver, InformerFailure, InformerFeed, Notification } from './informer-feed.js'
import { Reflector, type ReflectorOptions } from './reflector.js'
import type { Resource } from './resource.js'
import { Subscription } from './subscription.js'
import { withoutManagedFields } from './watch-decoder.js'

export interface ResourceEventHandler<T> {
  /** `initial` is true if the object was part of the informer's initial list. */
  add?(object: T, initial: boolean): void
  update?(old: T, object: T): void
  delete?(object: T, finalStateKnown: boolean): void
  /**
   * Called after each list, once the resulting changes have been reported. Changes between the last event and the list
   * may have been skipped.
   */
  listed?(): void
}

/** The options of an informer that has all objects of its kind, and that can therefore be shared. */
export interface KindInformerOptions<T extends ApiObject> {
  readonly resource: Resource<T>
  readonly indexers?: Readonly<Record<string, Indexer<T>>>
  /**
   * How often, on the cluster clock, `update` is called for every cached object even though it is unchanged. By default
   * there is no resync.
   */
  readonly resyncMs?: number
}

export interface InformerOptions<T extends ApiObject> extends KindInformerOptions<T>, ReflectorOptions<T> {}

const arrivalsMax = 16

export class Informer<T extends ApiObject> {
  readonly resource: Resource<T>
  /** This is called with each notification, before the handlers are. */
  onNotification: ((notification: Notification<T>) => void) | undefined
  readonly #ctx: ClientContext
  readonly #client: ApiClient
  readonly #options: InformerOptions<T>
  readonly #store: ObjectStore<T>
  readonly #feed: InformerFeed
  readonly #handlers: ResourceEventHandler<T>[] = []
  #syncCallbacks: (() => void)[] = []
  #flows: FlowHandle[] = []
  #listed = false
  #changedRevision = 0 // The revision of the last event that was no bookmark.
  readonly #arrivals: CacheArrival[] = []
  #failure: InformerFailure | undefined
  #stopInspections: (() => void) | undefined

  constructor(ctx: ClientContext, client: ApiClient, options: InformerOptions<T>) {
    this.resource = options.resource
    this.#ctx = ctx
    this.#client = client
    this.#options = options
    this.#store = new ObjectStore(options.indexers)
    const receiver: FeedReceiver<T> = {
      cached: key => this.#store.get(key),
      notify: notification => this.#handle(notification)
    }
    const { owner } = client.informerOptions
    this.#feed =
      owner === undefined
        ? new Reflector(ctx, client, options, receiver)
        : new Subscription(owner, options.resource, receiver)
  }

  get store(): Lister<T> {
    return this.#store
  }

  /** Whether the initial list has completed. */
  get synced(): boolean {
    return this.#listed
  }

  /** This is undefined while the informer is healthy, and before its first attempt has finished. */
  get failure(): InformerFailure | undefined {
    return this.#failure
  }

  get resourceVersion(): string {
    return this.#feed.revision
  }

  /** A handler that is added after the initial list immediately receives an `add` call for every cached object. */
  addHandler(handler: ResourceEventHandler<T>): void {
    this.#handlers.push(handler)
    if (!this.#listed) return
    const outer = this.#ctx.attribution
    for (const object of this.#store.values()) {
      this.#attributeTo(object)
      handler.add?.(object, true)
    }
    this.#ctx.attribution = outer
    handler.listed?.()
  }

  /** Calls `callback` when the initial list has completed, or immediately if it already has. */
  whenSynced(callback: () => void): void {
    if (this.#listed) callback()
    else this.#syncCallbacks.push(callback)
  }

  /** Takes the result of a write before the watch reports it, as client-go's MutationCache does. */
  assume(object: T): void {
    const key = objectKey(object.metadata)
    const old = this.#store.get(key)
    const hasArrived = Number(object.metadata.resourceVersion) <= Number(this.#feed.revision)
    if (hasArrived || (old !== undefined && !isNewer(object, old))) return
    const outer = this.#ctx.attribution
    this.#put(key, withoutManagedFields({ ...object }), old)
    this.#ctx.attribution = outer
  }

  start(): void {
    if (this.#flows.length > 0) return
    this.#stopInspections = this.#ctx.onInspect(this.#inspect)
    this.#flows = [this.#ctx.run(this.#runFeed())]
    if (this.#options.resyncMs !== undefined) this.#flows.push(this.#ctx.run(this.#resync(this.#options.resyncMs)))
  }

  /** This must not be called from one of this informer's handlers. */
  stop(): void {
    for (const run of this.#flows) run.cancel()
    this.#flows = []
    this.#stopInspections?.()
  }

  readonly #inspect: Inspector = ({ caches, apiservers }) => {
    const { resource, namespace, labelSelector, fieldSelector } = this.#options
    apiservers.push(this.#client.connection.apiserver)
    caches.push({
      kind: formatHistoryKind(resource.kind, resource.group),
      namespace,
      selector: [labelSelector, fieldSelector].filter(selector => selector !== undefined).join(','),
      revision: Number(this.#feed.revision),
      changedRevision: this.#changedRevision,
      arrivals: [...this.#arrivals],
      objects: this.#store.size,
      apiserver: this.#feed.apiserver,
      error: this.#failure?.error.message
    })
  }

  #recordArrival(revision: number): void {
    const from = this.#arrivals.at(-1)?.to ?? 0
    this.#arrivals.push({ from, to: revision, atMs: this.#ctx.clusterMs })
    if (this.#arrivals.length > arrivalsMax) this.#arrivals.shift()
  }

  #attributeTo(object: T): void {
    if (this.#ctx.keepsHistory) this.#ctx.attribution = { causes: [writeOf(object)] }
  }

  *#runFeed(): Flow<void> {
    this.#ctx.attribution = unattributed
    yield* this.#feed.run()
  }

  #handle(notification: Notification<T>): void {
    this.onNotification?.(notification)
    if (notification.type === 'health') this.#failure = notification.failure
    else if (notification.type === 'list') this.#replace(notification.objects, notification.revision)
    else this.#applyChange(notification.type, notification.key, notification.object)
  }

  #replace(objects: readonly T[], revision: string): void {
    const listed = new Map(objects.map(object => [objectKey(object.metadata), object]))
    for (const key of [...this.#store.keys()]) if (!listed.has(key)) this.#remove(key, undefined)
    for (const [key, object] of listed) {
      const old = this.#store.get(key)
      // A listed object replaces the cached one even if it is older, because restoring etcd with a bumped revision
      // brings older objects back.
      if (old === undefined || isNewer(object, old) || isNewer(old, object)) this.#put(key, object, old)
      else this.#reportUnchanged(old)
    }
    this.#ctx.attribution = unattributed
    this.#recordArrival(Number(revision))
    for (const handler of this.#handlers) handler.listed?.()
    if (this.#listed) return
    this.#listed = true
    const callbacks = this.#syncCallbacks
    this.#syncCallbacks = []
    for (const callback of callbacks) callback()
  }

  #applyChange(type: 'put' | 'delete', key: string, object: T): void {
    const old = this.#store.get(key)
    if (type === 'delete') this.#remove(key, object)
    else if (old === undefined || isNewer(object, old)) this.#put(key, object, old)
    this.#changedRevision = Number(object.metadata.resourceVersion)
    this.#recordArrival(this.#changedRevision)
  }

  #put(key: string, object: T, old: T | undefined): void {
    this.#store.set(object, key)
    this.#attributeTo(object)
    this.#client.failures?.end(object)
    if (old !== undefined && old.metadata.uid === object.metadata.uid) {
      for (const handler of this.#handlers) handler.update?.(old, object)
      return
    }
    // A different UID means that the object was deleted and recreated, even though a relist does not show the deletion.
    if (old !== undefined) for (const handler of this.#handlers) handler.delete?.(old, false)
    for (const handler of this.#handlers) handler.add?.(object, !this.#listed)
  }

  #remove(key: string, finalState: T | undefined): void {
    const old = this.#store.delete(key)
    if (old === undefined) return
    const deletedObject = finalState ?? old
    this.#client.failures?.end(deletedObject)
    if (finalState === undefined) this.#ctx.attribution = { causes: [deletionOf(old)] }
    else this.#attributeTo(finalState)
    for (const handler of this.#handlers) handler.delete?.(deletedObject, finalState !== undefined)
  }

  #reportUnchanged(object: T): void {
    this.#ctx.attribution = unattributed
    for (const handler of this.#handlers) handler.update?.(object, object)
  }

  *#resync(periodMs: number): Flow<void> {
    for (;;) {
      yield { step: 'sleep', clock: 'cluster', delayMs: periodMs }
      for (const object of this.#store.values()) this.#reportUnchanged(object)
    }
  }
}
