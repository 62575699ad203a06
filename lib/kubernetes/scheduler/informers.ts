// The informers that fill a scheduler's cache.
//
// `synced` is false while data that a known pod needs is still loading, and the scheduler waits until it is true.

import { type ApiClient, type ClientContext, Informer } from '../client/index.js'
import type { Pod } from '../kinds/index.js'
import type { ApiObject } from '../object/index.js'
import { type EventHandler, eventHandlers } from './event-handlers.js'
import type { Scheduler } from './scheduler.js'

export class SchedulerInformers {
  readonly #ctx: ClientContext
  readonly #client: ApiClient
  readonly #scheduler: Scheduler
  readonly #informers: Informer<ApiObject>[] = []
  /** The revision of the latest change that was seen, by kind. */
  readonly seen: Record<string, number> = {}
  #unstarted: readonly EventHandler[] = [] // The handlers whose kind no pod has needed yet.

  constructor(ctx: ClientContext, client: ApiClient, scheduler: Scheduler) {
    this.#ctx = ctx
    this.#client = client
    this.#scheduler = scheduler
    this.#unstarted = eventHandlers.filter(({ neededBy }) => neededBy !== undefined)
    for (const handler of eventHandlers) if (!this.#unstarted.includes(handler)) this.#startInformer(handler)
  }

  podOf(key: string): Pod | undefined {
    return this.#informers.find(({ resource }) => resource.kind === 'Pod')?.store.get(key) as Pod | undefined
  }

  /** Returns whether these informers have caught up with the revisions that another thread has seen. */
  hasSeen(seen: Readonly<Record<string, number>>): boolean {
    return this.#informers.every(
      ({ resource, resourceVersion }) => Number(resourceVersion) >= (seen[resource.kind] ?? 0)
    )
  }

  get synced(): boolean {
    return this.#informers.every(({ synced }) => synced)
  }

  #startInformer(handler: EventHandler): void {
    const { resource, metadataOnly } = handler
    const informer = new Informer(this.#ctx, this.#client, { resource, ...(metadataOnly && { metadataOnly }) })
    const { kind } = resource
    const recordRevision = ({ metadata }: ApiObject): void => {
      this.seen[kind] = Math.max(this.seen[kind] ?? 0, Number(metadata.resourceVersion ?? 0))
    }
    const set = (object: ApiObject): void => {
      if (kind === 'Pod' && this.#unstarted.length > 0) this.#startInformersFor(object as Pod)
      recordRevision(object)
      this.#apply(handler.set, object)
    }
    informer.addHandler({
      add: set,
      update: (old, object) => (old === object ? undefined : set(object)),
      delete: object => {
        recordRevision(object)
        this.#apply(handler.delete, object)
      }
    })
    this.#informers.push(informer)
    informer.start()
  }

  #apply(update: EventHandler['set'], object: ApiObject): void {
    const { helpfulChanges } = this.#scheduler
    helpfulChanges.current = this.#ctx.attribution.causes[0]
    update(this.#scheduler, object, this.#ctx.clusterMs)
    helpfulChanges.current = undefined
  }

  #startInformersFor(pod: Pod): void {
    const needed = this.#unstarted.filter(({ neededBy }) => neededBy?.(pod, this.#scheduler.cluster.gates) === true)
    if (needed.length === 0) return
    this.#unstarted = this.#unstarted.filter(handler => !needed.includes(handler))
    for (const handler of needed) this.#startInformer(handler)
  }
}
